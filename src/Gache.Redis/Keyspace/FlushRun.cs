using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Commands.Types;
using Gache.Node.Batches;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Scans;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Redis.Keyspace;

/// <summary>Empties databases, shard by shard: with one entry, or in slices where a shard has too many keys for that.</summary>
internal sealed class FlushRun(RedisSession session, Permit permit, ManyWork work, IShard own)
{
    private static readonly RequestFailure TooLate = new(new Declined(ProblemTable.NodeSilent, "the shard did not answer in time"));

    private readonly SlotSet sweeping = new(); // their flushed keys are hidden, and perhaps not deleted yet
    private bool hasDeleted;

    /// <summary>The number of keys that are known to be removed.</summary>
    public long Removed { get; private set; }

    /// <summary>True if a slice was lost with its leader, so that more keys may be removed.</summary>
    public bool HasLostSlice { get; private set; }

    /// <summary>True if a shard has dropped the search indexes together with its keys.</summary>
    public bool HasDroppedIndexes { get; private set; }

    /// <summary>Runs the flush. Each leader names the slots that it has, so a slot that moves meanwhile is flushed once.</summary>
    public async Task<CommandOutcome> RunAsync(DatabaseFlush flush)
    {
        var sliced = new SlotSet();
        for (SlotSet left = flush.Slots; left.Count > 0;)
        {
            var call = new CommandCall([ShardFlushCommand.Of(NextPartOf(flush with { Slots = left }))]) { Options = session.Options };
            CommandOperation ofShard = await session.CallAsync(permit, call).ConfigureAwait(false);
            if (ofShard.Error is { } error) return Failed(error, ofShard.Failure?.Detail ?? error.Text, ofShard.IsUnknown);
            (SlotSet slots, long? removed, bool isSweeping, bool hasDropped) = ShardFlushCommand.ReadReply(ofShard.Result.Value);
            HasDroppedIndexes |= hasDropped;
            if (isSweeping) sweeping.Add(slots);
            if (removed is null) sliced.Add(slots);
            Removed += removed ?? 0;
            (left, hasDeleted) = (left.Except(slots), hasDeleted || ofShard.Result.HasChanged);
        }

        for (int database = flush.First; database <= flush.Last; database++)
        {
            foreach ((int first, int last) in sliced.Ranges)
            {
                if (await DeleteInSlicesAsync(database, first, last).ConfigureAwait(false) is not { Declined: var why } stop) continue;
                return Failed(RedisErrors.Of(why), why.Detail, why.IsUnknown);
            }
        }

        return new CommandOutcome(CommandOutcomeKind.Done);
    }

    /// <summary>Waits until the shards have deleted the keys that the flush has hidden, so that their memory is free.</summary>
    /// <remarks>The flush has taken effect, and any leader completes it. So an error or the timeout only ends this wait.</remarks>
    public async Task WaitForSweepsAsync(DatabaseFlush flush)
    {
        RedisHost host = session.Host;
        long endsAt = host.NowMilliseconds + (long)host.Runner.LongTimeout.TotalMilliseconds;
        for (SlotSet left = sweeping; left.Count > 0 && host.NowMilliseconds < endsAt && !session.Deadline.HasClientLeft;)
        {
            session.Deadline.Start();
            var call = new CommandCall([ShardFlushCommand.CheckOf(flush with { Slots = left })]) { Options = session.Options };
            CommandOperation ofShard = await session.CallAsync(permit, call).ConfigureAwait(false);
            if (ofShard.Error is not null) return;
            (SlotSet slots, _, bool isSweeping, _) = ShardFlushCommand.ReadReply(ofShard.Result.Value);
            if (isSweeping) await host.Router.Loop.PauseAsync();
            else left = left.Except(slots);
        }
    }

    /// <summary>Lets the shard of the catalog go first. A client that has seen the flush at any shard may create new indexes.</summary>
    private DatabaseFlush NextPartOf(DatabaseFlush left)
    {
        if (!StoredCatalog.IsDroppedBy(left)) return left;
        List<SlotSet> byShard = session.Host.Node.CatalogCopies.ByShard(left.Slots);
        int homeSlot = CatalogKeys.HomeSlotOf(Scope.OfDatabase(left.First));
        return left with { Slots = byShard.First(slots => slots.Contains(homeSlot)) };
    }

    private async Task<RequestFailure?> DeleteInSlicesAsync(int database, int first, int last)
    {
        byte[] prefix = Databases.PrefixOf(database).ToArray();
        var deletion = new PrefixDeletion(permit, work, session.Host.Router, own, prefix, new(first, default), last, hidesFailovers: true);
        long before = Removed;
        while (!deletion.IsComplete)
        {
            // Soon after this time the client gets an error, and may write new keys. No slice may begin then.
            using CancellationTokenSource late = session.Deadline.LimitCalls();
            RequestFailure? stop = await deletion.ContinueAsync(late.Token).ConfigureAwait(false);
            (Removed, HasLostSlice) = (before + deletion.Deleted, HasLostSlice || deletion.HasLostSlice);
            hasDeleted |= deletion.Deleted > 0 || deletion.HasLostSlice;
            if (stop?.Refusal is { Code: RefusalCode.Busy } && session.Deadline.TryRenew()) continue;
            if (late.IsCancellationRequested && !deletion.IsComplete) stop ??= TooLate;
            if (stop is not null) return stop;
            if (!late.IsCancellationRequested) session.Deadline.Start();
        }

        return null;
    }

    /// <summary>Returns the outcome of a flush that stopped. Other errors than "outcome unknown" promise that nothing changed.</summary>
    private CommandOutcome Failed(RespError error, string detail, bool isUnknown) => hasDeleted
        ? CommandOutcome.OfError(RedisErrors.UnknownBecause($"only some keys were removed, because {detail}"), isUnknown: true)
        : CommandOutcome.OfError(error, isUnknown);
}
