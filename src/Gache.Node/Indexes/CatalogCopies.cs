using Gache.Commands;
using Gache.Commands.Indexes;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Slots;

namespace Gache.Node.Indexes;

/// <summary>Brings the catalog of each spread scope to the shards that do not have its original.</summary>
/// <param name="router">Knows the shards.</param>
/// <param name="shard">Returns this node's shard, or null while the node starts.</param>
/// <param name="memory">Limits the replies.</param>
/// <param name="parts">The parts of this node's commands.</param>
internal sealed class CatalogCopies(Router router, Func<IShard?> shard, ByteBudget memory, CommandParts parts) : IDisposable
{
    private const int MaxReplyBytes = 1 << 20;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly CallOptions Options = new(IsVersion3: false, MaxReplyBytes, MaxReplyBytes);

    private ITimer? timer;
    private int checks; // that are running

    private CommandRunner Runner => field ??= new CommandRunner(router, Timeout, memory, parts);

    /// <summary>Begins to repair copies that no search asks for. Only a leader with indexes sends anything.</summary>
    public void Start() => timer = router.Time.CreateTimer(timerState => _ = CheckAsync(), null, CheckInterval, CheckInterval);

    /// <summary>Copies the original to each shard that has another catalog. Returns an error that a retry would get, too.</summary>
    /// <param name="scope">The owner of the catalog. If all its keys are in one slot, no other shard needs a copy.</param>
    /// <param name="timeLeft">The caller's time. A silent shard does not delay the copies of the others.</param>
    public async Task<RespError?> SpreadAsync(Scope scope, TimeSpan timeLeft)
    {
        if (scope.Slot is not null) return null;
        IEnumerable<Task<RespError?>> copies = ByShard(SlotSet.All)
            .Where(slots => !slots.Contains(CatalogKeys.HomeSlotOf(scope)))
            .Select(slots => CopyAsync(scope, slots.Slots.First(), timeLeft < Timeout ? timeLeft : Timeout));
        return Array.Find(await Task.WhenAll(copies).ConfigureAwait(false), static error => error is not null);
    }

    /// <summary>Splits slots by their shards, as far as this node knows them. Do not change the sets.</summary>
    public List<SlotSet> ByShard(SlotSet slots)
    {
        if (router.Cluster?.Map is not { Shards.Count: > 1 } map) return [slots];
        OrderedDictionary<ShardId, SlotSet> byOwner = [];
        for (int first = 0, last; first < Slot.Count; first = last + 1)
        {
            (ShardId owner, last) = (map.OwnerOf(first).Shard, map.LastLike(first));
            if (!byOwner.TryGetValue(owner, out SlotSet? part)) byOwner[owner] = part = new SlotSet();
            part.AddRange(first, last);
        }

        foreach (SlotSet part in byOwner.Values) part.Keep(slots);
        return [.. byOwner.Values.Where(static part => part.Count > 0)];
    }

    /// <inheritdoc/>
    public void Dispose() => timer?.Dispose();

    /// <summary>The shard of the original serves new shards. Each other one finds out by itself that its indexes were dropped.</summary>
    /// <remarks>There may be a thousand scopes, so they are checked one after the other.</remarks>
    private async Task CheckAsync()
    {
        try
        {
            if (Interlocked.Increment(ref checks) > 1 || shard()?.Status is not { Role: ReplicaRole.Leader } own) return;
            foreach (Scope scope in own.IndexedPrefixes.Keys)
            {
                if (scope.Slot is not null || router.Cluster?.Map is not { } map) continue;
                if (map.OwnerOf(CatalogKeys.HomeSlotOf(scope)).Shard == own.Shard) await SpreadAsync(scope, Timeout).ConfigureAwait(false);
                else if (map.SlotsOf(own.Shard) is [var range, ..]) await CopyAsync(scope, range.First, Timeout).ConfigureAwait(false);
            }
        }
        finally
        {
            Interlocked.Decrement(ref checks);
        }
    }

    /// <summary>The original is read after the shard's version. So no copy replaces a newer one, and versions need no order.</summary>
    private async Task<RespError?> CopyAsync(Scope scope, int slot, TimeSpan timeout)
    {
        using var late = new CancellationTokenSource(timeout, router.Time);
        CommandOperation check = await CallAsync(StoredCatalog.Checking(scope, slot), late.Token).ConfigureAwait(false);
        if (check.Error is not null) return null;
        CommandOperation read = await CallAsync(StoredCatalog.Reading(scope), late.Token).ConfigureAwait(false);
        if (read.Error is not null) return null;
        if (StoredCatalog.Copying(scope, slot, check.Result.Value.Span, read.Result.Value) is not { } copy) return null;
        CommandOperation copied = await CallAsync(copy, late.Token).ConfigureAwait(false);
        return copied is { Error.IsTemporary: false, IsUnknown: false } ? copied.Error : null;
    }

    private async Task<CommandOperation> CallAsync(Invocation command, CancellationToken late)
    {
        CommandOperation operation = new CommandOperation().Begin(Grant.Open.Present, command, Options);
        if (shard() is { } own)
            await Runner.RunAtLeadersAsync(own, [operation], () => !late.IsCancellationRequested, late).ConfigureAwait(false);
        if (!operation.IsDone) operation.FailAsLate();
        return operation;
    }
}
