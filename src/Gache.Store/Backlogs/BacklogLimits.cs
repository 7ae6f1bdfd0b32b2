using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Gache.Store.Transactions;

namespace Gache.Store.Backlogs;

/// <summary>Refuses the growth of the keys of <c>--overflow</c> early, so that other keys keep space. It holds for one batch.</summary>
/// <param name="Keys">The keys that may pile up.</param>
/// <param name="UsedBytes">The memory of the store that eviction cannot free.</param>
/// <param name="LimitBytes">The limit of the store.</param>
/// <param name="IsDiskShort">True if some voter needs its free disk space for the next snapshot and the log of a drain.</param>
/// <param name="HasDiskReserve">True if workers may write although a disk is nearly full.</param>
public readonly record struct BacklogLimits(CacheKeys Keys, long UsedBytes, long LimitBytes, bool IsDiskShort, bool HasDiskReserve)
{
    /// <summary>Returns <see cref="CommandEnd.Done"/> if a change is allowed, or else why it is refused.</summary>
    public CommandEnd Check(BacklogChange change) =>
        change.GrowthBytes <= 0 ? CommandEnd.Done
        : UsedBytes + change.GrowthBytes > LimitBytes / 100 * change.LimitPercent ? CommandEnd.NoBacklogMemory
        : IsDiskShort && !change.IsOfWorker ? CommandEnd.NoBacklogDisk
        : CommandEnd.Done;

    /// <summary>Returns what a plain write or an HTTP transaction would do to the listed keys; null if it stores none of them.</summary>
    /// <param name="command">The encoded command.</param>
    /// <param name="store">The applied state. Writes that are under way do not count.</param>
    public BacklogChange? ChangeOf(ReadOnlySpan<byte> command, KeyValueStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        if (!Command.TryParse(command, out CommandView view)) return null;
        if (view.Kind == CommandKind.Txn) return TxnView.TryParse(view.Value, out TxnView txn) ? ChangeOf(txn, store) : null;
        if (!view.Kind.IsOfKey() || !Keys.Contains(view.Key)) return null;
        bool hasExpiry = !view.Options.IsEmpty && WriteOptionsView.TryParse(view.Options, out WriteOptionsView options) && options.Ttl > 0;
        long growthBytes = view.Kind == CommandKind.Touch ? 0 : GrowthOf(view.Key, view.Value.Length, store);
        return new BacklogChange(growthBytes, AddsItems: false, hasExpiry, Removes: false);
    }

    private static long GrowthOf(ReadOnlySpan<byte> key, int valueBytes, KeyValueStore store) =>
        KeyMemory.OfKey(key.Length, valueBytes, expires: false) - store.MemoryOf(key);

    /// <summary>Either branch may run, so the one that grows more counts.</summary>
    private BacklogChange? ChangeOf(in TxnView txn, KeyValueStore store)
    {
        (BacklogChange? then, BacklogChange? otherwise) = (ChangeOf(txn, txn.Then, store), ChangeOf(txn, txn.Else, store));
        return then is null || otherwise?.GrowthBytes > then.Value.GrowthBytes ? otherwise : then;
    }

    private BacklogChange? ChangeOf(in TxnView txn, TxnOperationAt[] branch, KeyValueStore store)
    {
        BacklogChange? change = null;
        foreach (TxnOperationAt operation in branch)
        {
            ReadOnlySpan<byte> key = txn.KeyOf(operation);
            if (operation.Kind is TxnOperationKind.Get or TxnOperationKind.Touch || !Keys.Contains(key)) continue;
            bool removes = operation.Kind == TxnOperationKind.Delete;
            BacklogChange before = change ?? default;
            long growthBytes = before.GrowthBytes + (removes ? -store.MemoryOf(key) : GrowthOf(key, operation.ValueLength, store));
            change = new BacklogChange(growthBytes, AddsItems: false, before.HasExpiry || operation.Ttl > 0, before.Removes || removes);
        }

        return change;
    }
}
