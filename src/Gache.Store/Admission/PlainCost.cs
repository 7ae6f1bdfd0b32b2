using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Overflow;
using Gache.Store.Transactions;

namespace Gache.Store.Admission;

/// <summary>Computes the cost of a plain write or an HTTP transaction from the applied state.</summary>
/// <remarks>Finding the old value takes time. So a write that no limit can refuse gets no exact cost.</remarks>
public static class PlainCost
{
    /// <summary>Returns the cost of an encoded command that <see cref="Command.NeedsSpace"/>.</summary>
    /// <param name="command">The command.</param>
    /// <param name="store">The applied state. Writes that are under way do not count.</param>
    /// <param name="limits">The limits of its batch.</param>
    /// <param name="batchWrites">The most writes in a batch.</param>
    /// <param name="isLogApplied">False if entries before its batch may still change the old value.</param>
    public static WriteCost Of(
        ReadOnlySpan<byte> command, KeyValueStore store, in WriteLimits limits, int batchWrites, bool isLogApplied = true)
    {
        ArgumentNullException.ThrowIfNull(store);
        var kind = (CommandKind)command[0];
        var cost = new WriteCost { Stores = true };
        if (!limits.IsShort && limits.Backlog is null && kind != CommandKind.SetDocument) return cost;

        // The rest of a slot that is already handed over has no other place.
        if (!(kind.IsOfKey() || kind == CommandKind.Txn) || !Command.TryParse(command, out CommandView view))
            return cost with { Bytes = Command.IsOfHandedSlot(command) ? 0 : command.Length };

        if (kind != CommandKind.Txn)
        {
            WriteOptionsView options = default;
            if (!view.Options.IsEmpty && !WriteOptionsView.TryParse(view.Options, out options)) return cost;
            bool keepsTtl = options.KeepsTtl || kind == CommandKind.SetDocument;
            Add(ref cost, view.Key, new KeyWrite(kind, view.Value.Length, options.Ttl, keepsTtl, options.Counter), store, limits);
            if (kind == CommandKind.SetDocument) cost.IndexedBytes = IndexedBytesOf(view, store, limits.Indexed, batchWrites);
        }
        else if (TxnView.TryParse(view.Value, out TxnView txn))
        {
            // Either branch may run, so the one that the limits refuse counts.
            cost = Of(txn, txn.Then, store, limits);
            if (limits.Decide(cost, null) == CommandEnd.Done && txn.Else.Length > 0) cost = Of(txn, txn.Else, store, limits);
        }

        if (!limits.IsShort) return cost;

        // A write whose condition fails fills the log, and frees nothing.
        if (limits.IsDiskLow && (kind == CommandKind.Txn || !view.Options.IsEmpty)) cost.Bytes = Math.Max(0, cost.Bytes);

        // A pending RENAME may take the old value to another key. Such errors add up, so they get only half of the reserve.
        bool mayGrow = !isLogApplied && limits.WritableBytes <= 0 && limits.UsedReserve >= 0.5 && kind != CommandKind.Touch;
        return mayGrow || Command.IsKeyed(command) ? cost with { Bytes = Math.Max(1, cost.Bytes) } : cost; // a keyed answer is kept
    }

    private static WriteCost Of(in TxnView txn, TxnOperationAt[] branch, KeyValueStore store, in WriteLimits limits)
    {
        var cost = new WriteCost { Stores = true };
        foreach (TxnOperationAt one in branch)
        {
            if (one.Kind == TxnOperationKind.Get) continue;
            CommandKind kind = one.Kind switch
            {
                TxnOperationKind.Delete => CommandKind.Delete,
                TxnOperationKind.Add => CommandKind.Add,
                TxnOperationKind.Touch => CommandKind.Touch,
                _ => CommandKind.Set,
            };
            Add(ref cost, txn.KeyOf(one), new KeyWrite(kind, one.ValueLength, one.Ttl, one.KeepsTtl, one.Counter), store, limits);
        }

        return cost;
    }

    private static void Add(ref WriteCost cost, ReadOnlySpan<byte> key, in KeyWrite write, KeyValueStore store, in WriteLimits limits)
    {
        bool isListed = limits.Backlog?.Keys.Contains(key) is true;
        if (!isListed && !limits.IsShort) return;
        bool exists = store.TryGet(key, out ValueRef old);
        bool expires = write.Ttl > 0 || (write.KeepsTtl && old.Expires);
        long bytes = write.Kind switch
        {
            CommandKind.Delete => -store.MemoryOf(key),
            CommandKind.Touch => exists && !old.Expires ? KeyMemory.OfDueKey(key.Length) : 0,
            _ => KeyMemory.OfKey(key.Length, StoredLength(write, old), expires) - store.MemoryOf(key),
        };
        long overflowBytes = write.Kind == CommandKind.Touch || !isListed ? 0
            : ColdValues.BytesThatMayLeave(write.ValueBytes) - (old.MayLeaveMemory ? old.Value.Length : 0);
        bool removes = exists && write.Kind == CommandKind.Delete;
        if (write.Kind == CommandKind.Touch) cost.Reserve = ReserveShare.Whole; // the holder of a lock must be able to renew it
        else if (removes && cost.Reserve == ReserveShare.None) cost.Reserve = ReserveShare.Half;

        // Many writes under way may count on the same old key. So one key never pays for the growth of another.
        long memoryBytes = bytes - Math.Min(0, overflowBytes);
        cost.Bytes = cost.Bytes > 0 || memoryBytes > 0 ? Math.Max(0, cost.Bytes) + Math.Max(0, memoryBytes) : cost.Bytes + memoryBytes;
        if (!isListed) return;
        cost.ListedBytes = (cost.ListedBytes ?? 0) + (write.Kind == CommandKind.Touch ? 0 : bytes);
        cost.OverflowBytes += overflowBytes;
        cost.Expires |= expires;
        cost.IsOfWorker |= removes;
    }

    /// <summary>Returns the length of the bytes that the key's record holds after a write.</summary>
    private static int StoredLength(in KeyWrite write, in ValueRef old)
    {
        if (write.Kind == CommandKind.SetDocument && !old.Document.IsEmpty)
            return write.ValueBytes + old.Stored.Length - old.Document.Length;

        if (write.Kind != CommandKind.Add) return write.ValueBytes;
        return old.Value.Length <= DecimalText.MaxBytes && DecimalText.TryParse(old.Bytes, out long number)
            ? DecimalText.Format(unchecked(number + (write.Counter?.Delta ?? 0)), stackalloc byte[DecimalText.MaxBytes]).Length
            : DecimalText.MaxBytes;
    }

    private static long? IndexedBytesOf(in CommandView view, KeyValueStore store, IndexedWrites? indexed, int batchWrites)
    {
        if (indexed is not { } limits || !store.Indexes!.Cover(view.Key, ValueKind.Json)) return null;
        int bytes = view.Key.Length + view.Value.Length;
        bool isFarFromLimit = bytes <= Math.Min(limits.BatchBytes, limits.MaxGrowthBytes) / batchWrites;
        if (isFarFromLimit || limits.BatchBytes == 0) return bytes;
        return store.TryGet(view.Key, out ValueRef old) && !old.Document.IsEmpty ? view.Value.Length - old.Document.Length : bytes;
    }

    private readonly record struct KeyWrite(CommandKind Kind, int ValueBytes, ulong Ttl, bool KeepsTtl, CounterTerms? Counter);
}
