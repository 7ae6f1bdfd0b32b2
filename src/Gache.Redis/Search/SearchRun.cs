using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Commands.Searching;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Search;
using Gache.Search.Cursors;
using Gache.Store.Slots;

namespace Gache.Redis.Search;

/// <summary>Runs one query: asks the shards until each slot was searched exactly once, and merges their parts.</summary>
/// <param name="session">The client's session.</param>
/// <param name="grant">The client's rights.</param>
/// <param name="command">The name and the arguments of the query.</param>
internal sealed class SearchRun(RedisSession session, Grant grant, byte[][] command)
{
    private const int LongestPauseMilliseconds = 32;

    /// <summary>Larger parts may take more than about a millisecond to merge, and much memory.</summary>
    private const int MaxQuickMergeBytes = 128 * 1024;

    private static readonly RespError NotReady = "TRYAGAIN the index is still being built, or is overloaded; try again in a moment";

    private readonly Permit permit = grant.Present;
    private readonly ClusterCatalog catalog = new(session, grant.Present);
    private readonly List<ReadOnlyMemory<byte>> parts = [];
    private SlotSet? left; // null once all slots were searched
    private long partBytes;
    private int rounds;
    private bool canKeepKeys;
    private bool areRowsTooLarge;

    private SearchScheduler Scheduler => session.Host.Node.Commands.Searches!;

    /// <summary>Writes the reply, or returns the error. A cursor whose rows are too large begins again with only keys.</summary>
    public async ValueTask<RespError?> RunAsync(RespWriter reply)
    {
        var writer = new SearchReply(reply, session.Host.SearchCursors, CursorOwner.Of(grant));
        RespError? error = await SearchAsync(writer).ConfigureAwait(false) ?? writer.Refusal;
        areRowsTooLarge = writer.IsTooLarge;
        bool needsKeys = error is not null && canKeepKeys && IsTooLarge(error);
        if (!needsKeys && writer.UnreadCursor is null) return error;
        DropParts();
        session.Deadline.TryRenew();
        return writer.UnreadCursor is long id
            ? await CursorCommand.ReadFirstAsync(session, grant, id, reply).ConfigureAwait(false)
            : await new SearchRun(session, grant, KeyCursor.Opening(command)).RunAsync(reply).ConfigureAwait(false);
    }

    /// <summary>Returns true if fewer or smaller rows would avoid an error.</summary>
    public bool IsTooLarge(RespError error) =>
        areRowsTooLarge || error.Kind is ErrorKind.ReplyTooLarge or ErrorKind.TooMuchMemory || error == session.Host.SearchCursors.TooLarge;

    /// <summary>Searches and merges. Returns the error, unless the writer has it.</summary>
    /// <remarks>
    /// The query begins with the catalog that this node has seen last. The shard of the original takes part in each search, and so
    /// confirms that catalog without a further round trip. An error needs a read of its own.
    /// </remarks>
    private async ValueTask<RespError?> SearchAsync(SearchReply writer)
    {
        while (true)
        {
            StoredCatalog used = catalog.Known;
            DropParts();
            var query = IndexQuery.Parse(command, used.Catalog, out string? wrong);
            canKeepKeys = query?.CanKeepKeys is true;
            wrong ??= SearchCommands.ErrorOfLimit(query, command[0], session.Host.Live.Values);
            RespError? error = SearchCommands.ErrorOfRights(grant, used.Catalog.Find(command[1]), KeyAccess.Read) ?? wrong;
            if (error is not null) error = await catalog.ReadAsync().ConfigureAwait(false) ?? error;
            while (error is null && left is not null && catalog.Known == used) error = await AskShardsAsync(used).ConfigureAwait(false);
            if (catalog.Known != used) continue;
            if (error is not null) return error;

            if (partBytes > MaxQuickMergeBytes || query!.IsCostlyToMerge)
            {
                using CommandDeadline.SearchWork work = session.Deadline.BeginSearch();
                return await Scheduler.MergeAsync(check => query!.WriteReply(parts, writer, check)).ConfigureAwait(false);
            }

            if (partBytes > SearchCommands.SmallBytes) await session.Host.Router.Yield(); // this thread has other requests to answer
            query.WriteReply(parts, writer);
            return null;
        }
    }

    /// <summary>Asks for the slots that are left. Returns the error, or null.</summary>
    private async ValueTask<RespError?> AskShardsAsync(StoredCatalog used)
    {
        // A follower gets only the first round. It may have just started, or have less memory, while the leader has the index.
        bool isFirst = rounds++ == 0, differs = false, isNotReady = false;
        int known = parts.Count;
        List<SlotSet> byShard = catalog.Scope.Slot is null ? session.Host.Node.CatalogCopies.ByShard(left!) : [left!];
        IEnumerable<Invocation> questions = byShard.Select(slots => SearchPart.Asking(catalog.Scope, slots, used, command));
        foreach (CommandOperation answer in await AskAsync(questions, mayReadHere: isFirst).ConfigureAwait(false))
        {
            if (answer.Error is { Kind: ErrorKind.Ordinary } && isFirst) continue;
            if (answer.Error is { } error) return error;
            var part = SearchPart.Read(answer.Result.Value);
            differs |= part.Outcome == PartOutcome.OtherCatalog;
            isNotReady |= part.Outcome == PartOutcome.NotReady;
            if (part.Outcome == PartOutcome.Found && Keep(part) is { } tooLarge) return tooLarge;
        }

        if (left is null) return null;
        if (parts.Count > known) session.Deadline.TryRenew(); // a part may take longer than other commands
        if (differs && await CompareCatalogsAsync(used).ConfigureAwait(false) is { } failure) return failure;
        if (isNotReady && !session.Deadline.TryRenew()) return NotReady;
        if (isFirst) return null;
        var pause = TimeSpan.FromMilliseconds(Math.Min(rounds - 1, LongestPauseMilliseconds));
        await Task.Delay(pause, session.Host.Router.Time).ConfigureAwait(false);
        return null;
    }

    /// <summary>Sends commands to their shards at once. The task completes on a thread that must not block.</summary>
    /// <param name="commands">One command for each shard.</param>
    /// <param name="mayReadHere">True if this node's replica may answer, as it does for the client's other reads.</param>
    private async ValueTask<List<CommandOperation>> AskAsync(IEnumerable<Invocation> commands, bool mayReadHere)
    {
        CallOptions options = (mayReadHere ? session.ReadOptions : session.Options) with { ReportsKeys = false };
        List<CommandOperation> operations = [];
        foreach (Invocation command in commands)
            operations.Add(new CommandOperation { Deadline = session.Deadline }.Begin(permit, command, options));

        // The own replica gets its part apart from the others. So a follower answers it, and no timeout of a call ends it.
        CommandOperation? near = operations.Find(one => !session.Host.Router.IsOfOtherShard(one.Slot));
        if (near is not null && session.Host.Shard is { } own && (mayReadHere || own.Status.Role == ReplicaRole.Leader))
        {
            ReadLevel? level = mayReadHere ? session.LevelOfReads(own) : ReadLevel.Linearizable;
            var onlyHere = new RunOptions(static () => false) { Level = level, Until = session.Connection.RequestAborted };
            ValueTask others = AskLeadersAsync(operations.FindAll(one => one != near));
            await session.Host.Runner.RunAsync(own, [near], onlyHere).ConfigureAwait(false);
            await others.ConfigureAwait(false);
        }

        await AskLeadersAsync(operations).ConfigureAwait(false);
        foreach (CommandOperation operation in operations)
        {
            if (!operation.IsDone) operation.FailAsLate();
            session.RunMicroseconds += operation.Call!.RunMicroseconds;
        }

        return operations;
    }

    private async ValueTask AskLeadersAsync(List<CommandOperation> operations)
    {
        while (session.Host.Shard is { } own && session.Deadline.MayStart() && operations.FindAll(IsOpen) is [_, ..] open)
        {
            await session.Host.Runner.RunAsync(own, open, new RunOptions(session.Deadline.MayStart) { Level = null }).ConfigureAwait(false);
            if (open.TrueForAll(IsOpen)) break;
        }

        static bool IsOpen(CommandOperation operation) => !operation.IsDone;
    }

    /// <summary>Finds out whether this node or a shard has an old catalog, and replaces that one. Returns the error, or null.</summary>
    private async Task<RespError?> CompareCatalogsAsync(StoredCatalog used) => await catalog.ReadAsync().ConfigureAwait(false)
        ?? (catalog.Known == used ? await catalog.SpreadAsync().ConfigureAwait(false) : null);

    private void DropParts()
    {
        (left, partBytes) = (SlotSet.All, 0);
        parts.Clear();
    }

    private RespError? Keep(in SearchPart part)
    {
        left = part.Slots.Count == left!.Count ? null : left.Except(part.Slots);
        parts.Add(part.Results);
        int maxBytes = session.Host.Settings.MaxReplyBytes;
        return (partBytes += part.Results.Length) > maxBytes ? RedisErrors.ReplyTooLarge(maxBytes) : session.ReserveReply(partBytes);
    }
}
