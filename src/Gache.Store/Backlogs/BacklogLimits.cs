using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Eviction;
using Gache.Store.Overflow;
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
        change.CountedBytes <= 0 ? CommandEnd.Done
        : UsedBytes + change.CountedBytes > LimitBytes / 100 * change.LimitPercent ? CommandEnd.NoBacklogMemory
        : IsDiskShort && change.GrowthBytes > 0 && !change.IsOfWorker ? CommandEnd.NoBacklogDisk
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
        var change = new BacklogChange(GrowthBytes: 0, AddsItems: false, hasExpiry, Removes: false);
        return view.Kind == CommandKind.Touch ? change : Add(change, view.Key, view.Value.Length, store);
    }

    /// <summary>Adds the write of a key to a change. The length of the value is null for a removal.</summary>
    private static BacklogChange Add(BacklogChange change, ReadOnlySpan<byte> key, int? valueBytes, KeyValueStore store)
    {
        long newBytes = valueBytes is { } length ? KeyMemory.OfKey(key.Length, length, expires: false) : 0;
        int oldOverflowBytes = store.TryGet(key, out ValueRef old) && old.MayLeaveMemory ? old.Value.Length : 0;
        return change with
        {
            GrowthBytes = change.GrowthBytes + newBytes - store.MemoryOf(key),
            OverflowBytes = change.OverflowBytes + ColdValues.BytesThatMayLeave(valueBytes ?? 0) - oldOverflowBytes,
            Removes = change.Removes || valueBytes is null,
        };
    }

    /// <summary>Either branch may run, so the one that grows more counts.</summary>
    private BacklogChange? ChangeOf(in TxnView txn, KeyValueStore store)
    {
        (BacklogChange? then, BacklogChange? otherwise) = (ChangeOf(txn, txn.Then, store), ChangeOf(txn, txn.Else, store));
        return then is null || otherwise?.CountedBytes > then.Value.CountedBytes ? otherwise : then;
    }

    private BacklogChange? ChangeOf(in TxnView txn, TxnOperationAt[] branch, KeyValueStore store)
    {
        BacklogChange? change = null;
        foreach (TxnOperationAt operation in branch)
        {
            ReadOnlySpan<byte> key = txn.KeyOf(operation);
            if (operation.Kind is TxnOperationKind.Get or TxnOperationKind.Touch || !Keys.Contains(key)) continue;
            BacklogChange before = (change ?? default) with { HasExpiry = change?.HasExpiry is true || operation.Ttl > 0 };
            change = Add(before, key, operation.Kind == TxnOperationKind.Delete ? null : operation.ValueLength, store);
        }

        return change;
    }
}
