using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Node.Commands;
using Gache.Node.Sessions;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Search;
using Gache.Store.Slots;

namespace Gache.Node.Indexes;

/// <summary>Reads and changes the cluster's catalog of indexes for one command, and copies it to the shards.</summary>
/// <param name="session">The session of the command.</param>
/// <param name="permit">The permit of the command.</param>
internal sealed class ClusterCatalog(RedisSession session, Permit permit)
{
    /// <summary>The catalog that this command or this node has read last. Only <see cref="ReadAsync"/> makes it current.</summary>
    public StoredCatalog Known { get; private set; } = session.Host.LastCatalog;

    /// <summary>Reads the original. Returns the error, or null.</summary>
    public async Task<RespError?> ReadAsync()
    {
        CommandOperation read = await ScriptLookup.RunAsync(session, StoredCatalog.Reading(), permit).ConfigureAwait(false);
        if (read.Error is null) session.Host.LastCatalog = Known = Known.UpdatedTo(Replies.ToArgs(read.Result.Value).Span(0));
        return read.Error;
    }

    /// <summary>Replaces the original if it still is <see cref="Known"/>. Returns null if another client was first.</summary>
    public async Task<CommandOutcome?> TryReplaceAsync(Catalog catalog)
    {
        var next = StoredCatalog.Of(catalog);
        if (next.Version == Known.Version) return new(CommandOutcomeKind.Done);
        CommandOperation written = await ScriptLookup.RunAsync(session, next.Replacing(Known.Version), permit).ConfigureAwait(false);
        if (written.Error is { } error) return CommandOutcome.OfError(error, written.IsUnknown);
        if (NumberOf(written) == 0) return null;
        session.Host.LastCatalog = Known = next;
        await SpreadAsync().ConfigureAwait(false); // a shard that misses the change gets it from the next search
        return new(CommandOutcomeKind.Done);
    }

    /// <summary>Drops all indexes. Returns the error, or null.</summary>
    public async Task<RespError?> ClearAsync()
    {
        while (true)
        {
            if (await ReadAsync().ConfigureAwait(false) is { } error) return error;
            if (await TryReplaceAsync(Catalog.Empty).ConfigureAwait(false) is { } outcome) return outcome.Error;
        }
    }

    /// <summary>Copies the original to the shards that have another catalog. Returns an error that a retry would get, too.</summary>
    /// <remarks>The original is read after the shards' versions. So no copy replaces a newer one, and no order is needed.</remarks>
    public async Task<RespError?> SpreadAsync()
    {
        int[] slots = [.. ByShard(SlotSet.All).Select(static part => part.Slots.First())];
        if (slots.Length == 1) return null;
        List<CommandOperation> versions = await AskAsync(slots.Select(StoredCatalog.Checking)).ConfigureAwait(false);
        if (await ReadAsync().ConfigureAwait(false) is { } unread) return unread;
        IEnumerable<Invocation> copies = versions
            .Where(version => version.Error is null && NumberOf(version) != Known.Version)
            .Select(version => Known.Copying(version.Slot, NumberOf(version)));
        List<CommandOperation> copied = await AskAsync(copies).ConfigureAwait(false);
        return copied.Find(static copy => copy is { Error.IsTemporary: false, IsUnknown: false })?.Error;
    }

    /// <summary>Splits slots by their shards, as far as this node knows them. Do not change the sets.</summary>
    public List<SlotSet> ByShard(SlotSet slots)
    {
        if (session.Host.Router.Cluster?.Map is not { Shards.Count: > 1 } map) return [slots];
        OrderedDictionary<ShardId, SlotSet> parts = [];
        for (int first = 0, last; first < Slot.Count; first = last + 1)
        {
            (ShardId owner, last) = (map.OwnerOf(first).Shard, map.LastLike(first));
            if (!parts.TryGetValue(owner, out SlotSet? part)) parts[owner] = part = new SlotSet();
            part.AddRange(first, last);
        }

        foreach (SlotSet part in parts.Values) part.Keep(slots);
        return [.. parts.Values.Where(static part => part.Count > 0)];
    }

    /// <summary>Sends commands to their shards at once. The task completes on a thread that must not block.</summary>
    /// <param name="commands">One command for each shard.</param>
    /// <param name="mayReadHere">True if this node's replica may answer, as it does for the client's other reads.</param>
    public async ValueTask<List<CommandOperation>> AskAsync(IEnumerable<Invocation> commands, bool mayReadHere = false)
    {
        CallOptions options = (mayReadHere ? session.ReadOptions : session.Options) with { ReportsKeys = false };
        List<CommandOperation> operations = [];
        foreach (Invocation command in commands)
            operations.Add(new CommandOperation { Deadline = session.Deadline }.Begin(permit, command, options));

        while (session.Host.Shard is { } own && session.Deadline.MayStart() && operations.FindAll(IsOpen) is [_, ..] open)
        {
            var run = new RunOptions(session.Deadline.MayStart) { Level = mayReadHere ? session.LevelOfReads(own) : null };
            await session.Host.Runner.RunAsync(own, open, run).ConfigureAwait(false);
            if (open.TrueForAll(IsOpen)) break;
        }

        foreach (CommandOperation operation in operations)
        {
            if (!operation.IsDone) operation.FailAsLate();
            session.RunMicroseconds += operation.Call!.RunMicroseconds;
        }

        return operations;

        static bool IsOpen(CommandOperation operation) => !operation.IsDone;
    }

    private static long NumberOf(CommandOperation operation)
    {
        ReadOnlySpan<byte> reply = operation.Result.Value.Span;
        return Replies.TakeHead(ref reply);
    }
}
