using Gache.Primitives;
using Gache.Store.Backlogs;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Store.Transactions;

namespace Gache.Store.WriteLimits;

/// <summary>Tells a <see cref="CostTally"/> the keys that a plain write or an HTTP transaction would change.</summary>
/// <param name="store">The applied state. Writes that are under way do not count.</param>
public sealed class PlainCost(KeyValueStore store)
{
    /// <summary>Stands for the keys of a command that has no names, such as a part of a slot.</summary>
    private static readonly KeyGroup AnyKeys = new(Databases.None, ValueKind.String, "");

    private readonly CostTally tally = new(store);
    private readonly List<(ReadOnlyMemory<byte> Key, KeySize Old, KeySize Now, bool HasNewValue)> changed = [];
    private readonly ByteWriter names = new();
    private long growth;

    /// <summary>Returns the quota that an encoded command meets, with its length as the growth; null if it meets none.</summary>
    public QuotaUse? QuotaOf(ReadOnlySpan<byte> command) =>
        store.Applications.HasQuotas && store.Applications.Find(Command.ScopeOf(command).Application) is { MaxBytes: > 0 } owner
            ? new(owner.Id, Limit.OfQuota(store.QuotaBytesOf(owner.Id), owner.MaxBytes), command.Length, BigGroup: null)
            : null;

    /// <summary>Returns the cost of an encoded command that <see cref="Command.NeedsSpace"/>.</summary>
    /// <param name="command">The command.</param>
    /// <param name="limits">The limits that are left. Finding an old value takes time, so far from them the length is the cost.</param>
    /// <param name="isLogApplied">False if entries before its batch may still change the old value.</param>
    public WriteCost Of(ReadOnlySpan<byte> command, in BatchLimits limits, bool isLogApplied = true)
    {
        var kind = (CommandKind)command[0];
        bool isFar = command.Length < limits.FarBytes && QuotaOf(command) is null;
        if (isFar && (kind != CommandKind.SetDocument || limits.Indexed is null)) return new WriteCost { Bytes = command.Length };

        // The rest of a slot that is already handed over has no other place.
        if (!(kind.IsOfKey() || kind == CommandKind.Txn) || !Command.TryParse(command, out CommandView view))
        {
            int bytes = Command.IsOfHandedSlot(command) ? 0 : command.Length;
            return new WriteCost { Stores = true, Bytes = bytes, BigGroup = AnyKeys, LengthensQueue = true };
        }

        tally.Limits = kind == CommandKind.SetDocument ? limits : limits with { Indexed = null }; // no other write grows an index
        WriteCost cost = default;
        WriteOptionsView options = default;
        Begin();
        if (kind == CommandKind.Txn && TxnView.TryParse(view.Value, out TxnView txn))
        {
            // Either branch may run, so the one that the limits refuse counts.
            cost = Of(txn, txn.Then);
            if (limits.Decide(cost, null) == CommandEnd.Done && txn.Else.Length > 0)
            {
                WriteCost other = Of(txn, txn.Else);
                if (other.Bytes > cost.Bytes || limits.Decide(other, null) != CommandEnd.Done) cost = other;
            }
        }
        else if (kind != CommandKind.Txn && (view.Options.IsEmpty || WriteOptionsView.TryParse(view.Options, out options)))
        {
            Note(view.Key, kind, view.Value, options.Ttl, options.KeepsTtl || kind == CommandKind.SetDocument, options.Counter);
            cost = End();
        }

        // A write whose condition fails fills the log, and frees nothing.
        if (limits.IsDiskLow && (kind == CommandKind.Txn || !view.Options.IsEmpty)) cost.Bytes = Math.Max(0, cost.Bytes);

        // A pending RENAME may take the old value to another key. Such errors add up, so they get only three quarters of the reserve.
        bool mayGrow = !isLogApplied && limits.Node.UsedReserve >= 0.75 && kind != CommandKind.Touch && cost.Bytes <= 0;
        if (mayGrow) cost.BigGroup = AnyKeys;
        return mayGrow || Command.IsKeyed(command) ? cost with { Bytes = Math.Max(1, cost.Bytes) } : cost; // a keyed answer is kept
    }

    /// <summary>Notes the decision about a write, so that the alarm can name a refused group.</summary>
    public void NoteEnd(in WriteCost cost, CommandEnd end)
    {
        if (!ReferenceEquals(cost.BigGroup, AnyKeys)) tally.NoteEnd(cost, end);
    }

    private WriteCost Of(in TxnView txn, TxnOperationAt[] branch)
    {
        Begin();
        foreach (TxnOperationAt one in branch)
        {
            CommandKind kind = one.Kind switch
            {
                TxnOperationKind.Delete => CommandKind.Delete,
                TxnOperationKind.Add => CommandKind.Add,
                TxnOperationKind.Touch => CommandKind.Touch,
                _ => CommandKind.Set,
            };
            if (one.Kind != TxnOperationKind.Get) Note(txn.KeyOf(one), kind, txn.ValueOf(one), one.Ttl, one.KeepsTtl, one.Counter);
        }

        return End();
    }

    private void Begin()
    {
        tally.Begin();
        changed.Clear();
        names.Clear();
        growth = 0;
    }

    private void Note(ReadOnlySpan<byte> key, CommandKind kind, ReadOnlySpan<byte> bytes, ulong ttl, bool keepsTtl, CounterTerms? counter)
    {
        ValueKind type = kind == CommandKind.SetDocument ? ValueKind.Json : ValueKind.String;
        int slot = Slot.Of(key);
        bool exists = store.TryGet(slot, key, out ValueRef value);
        KeySize old = store.Table.Blocks.TryFind(slot, key, out BlockRecord record) ? tally.SizeOf(record) : default;
        if (!exists) old = old.AsHidden();
        KeySize now = kind switch
        {
            CommandKind.Delete => default,
            CommandKind.Touch => old with { Bytes = old.Bytes + (exists && !old.Expires ? sizeof(ulong) : 0) },
            _ => tally.SizeOf(key, type, StoredLength(kind, bytes, counter, value), ttl > 0 || (keepsTtl && value.Expires)),
        };
        names.WriteBytes(key);
        changed.Add((names.WrittenMemory[^key.Length..], old, now, kind != CommandKind.Touch));

        // Many writes under way may count on the same old key. So one key never pays for the growth of another.
        long added = now.Bytes - old.Bytes;
        growth = growth > 0 || added > 0 ? Math.Max(0, growth) + Math.Max(0, added) : growth + added;
    }

    private WriteCost End()
    {
        tally.NoteGrowth(growth, isMade: false);
        foreach ((ReadOnlyMemory<byte> key, KeySize old, KeySize now, bool hasNewValue) in changed)
            tally.NoteKey(key.Span, old, now, hasNewValue);

        return tally.End(stores: true, credit: null);
    }

    /// <summary>Returns the length of the bytes that the key's record holds after a write.</summary>
    private int StoredLength(CommandKind kind, ReadOnlySpan<byte> bytes, CounterTerms? counter, in ValueRef old)
    {
        if (kind == CommandKind.SetDocument && !old.Document.IsEmpty) return bytes.Length + old.Stored.Length - old.Document.Length;
        if (kind != CommandKind.Add) return bytes.Length + (store.NeedsStringRecord(bytes) ? StringRecord.HeadBytes : 0);
        return old.Value.Length <= DecimalText.MaxBytes && DecimalText.TryParse(old.Bytes, out long number)
            ? DecimalText.Format(unchecked(number + (counter?.Delta ?? 0)), stackalloc byte[DecimalText.MaxBytes]).Length
            : DecimalText.MaxBytes;
    }
}
