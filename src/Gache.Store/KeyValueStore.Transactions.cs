using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Store.Transactions;

namespace Gache.Store;

/// <summary>Transactions: compare and change keys of this shard at one index.</summary>
public sealed partial class KeyValueStore
{
    private const int TxnResultBytes = 1 + sizeof(ulong) + sizeof(ulong); // the result of one operation, without a value

    private ApplyResult ApplyTxn(in CommandView view)
    {
        Invariant.Holds(TxnView.TryParse(view.Value, out TxnView txn), $"entry {AppliedIndex} is no transaction");
        if (!ownership.IsServed(txn.Slot)) return new ApplyResult(ApplyStatus.NotServed, Revision, false);
        ApplyResult? unserved = txn.SpansSlots ? FindUnservedSlot(txn) : null;
        if (txn.SpansSlots && unserved is null) NoteLinks(txn);

        // A repeat must also remove expired keys. Earlier versions do so, and replicas of all versions must apply an entry alike.
        if (unserved is null && HasHiddenKeys) ExpireKeysOf(txn);
        bool isRepeat = TryAnswerRepeat(txn.Slot, txn.Digest, view.Number, out ApplyResult answer); // also if the other slots have moved away
        if (!isRepeat)
        {
            if (unserved is { } refused) return refused; // not kept for repeats, because the slot may arrive
            answer = CompareAndCarryOut(txn);
            if (!txn.Digest.IsEmpty) Remember(txn.Slot, txn.Digest, view.Number, answer);
        }

        if (table.Dues.Version != scheduledVersion && !(isRepeat && Planted.Is(PlantedFault.RepeatNotScheduled))) ScheduleSlotsOf(txn);
        return answer;
    }

    /// <summary>Returns the refusal for a slot of the transaction that this shard does not serve, or null if it serves all.</summary>
    private ApplyResult? FindUnservedSlot(in TxnView txn)
    {
        ApplyResult? moving = null;
        foreach (int slot in txn.AllSlots)
        {
            if (ownership.IsServed(slot)) continue;
            bool isMoving = ownership.PhaseOf(slot) is SlotPhase.Handed or SlotPhase.Importing;
            if (!isMoving) return new ApplyResult(ApplyStatus.SlotElsewhere, 0, false, slot);
            moving ??= new ApplyResult(ApplyStatus.SlotMoving, 0, false, slot);
        }

        return moving;
    }

    private void ScheduleSlotsOf(in TxnView txn)
    {
        ScheduleChanged(txn.Slot);
        if (!txn.SpansSlots) return;
        foreach (int slot in txn.AllSlots) Schedule(slot);
    }

    private ApplyResult CompareAndCarryOut(in TxnView txn)
    {
        bool succeeded = Holds(txn);
        TxnOperationAt[] branch = succeeded ? txn.Then : txn.Else;
        return Foresee(txn, branch, out byte[]?[]? packed) is { } failed
            ? failed with { Existed = succeeded }
            : CarryOut(txn, branch, succeeded, packed);
    }

    private void ExpireKeysOf(in TxnView txn)
    {
        foreach (TxnCompareAt one in txn.Compare) ExpireIfOver(one.Slot, txn.KeyOf(one));
        foreach (TxnOperationAt one in txn.Then) ExpireIfOver(one.Slot, txn.KeyOf(one));
        foreach (TxnOperationAt one in txn.Else) ExpireIfOver(one.Slot, txn.KeyOf(one));
    }

    private bool Holds(in TxnView txn)
    {
        foreach (TxnCompareAt one in txn.Compare)
        {
            bool exists = table.Blocks.TryFind(one.Slot, txn.KeyOf(one), out BlockRecord present);
            bool holds = one.Asks switch
            {
                TxnComparison.Exists => exists,
                TxnComparison.Missing => !exists,
                _ => exists && present.Revision == one.Revision,
            };
            if (!holds) return false;
        }

        return true;
    }

    /// <summary>Checks, before anything changes, whether an operation would fail. If one does, none is carried out.</summary>
    /// <param name="txn">The transaction.</param>
    /// <param name="branch">Its operations.</param>
    /// <param name="packed">For each operation that reads the items of a string, hash or list, their packed bytes; or null.</param>
    /// <returns>The failure, with the position of the operation in <see cref="ApplyResult.Number"/>, or null if all operations can be done.</returns>
    private ApplyResult? Foresee(in TxnView txn, TxnOperationAt[] branch, out byte[]?[]? packed)
    {
        packed = null;
        Span<long> sums = stackalloc long[branch.Length];
        long answerBytes = 0;
        for (int i = 0; i < branch.Length; i++)
        {
            ref readonly TxnOperationAt one = ref branch[i];
            answerBytes += TxnResultBytes;
            if (one.Kind == TxnOperationKind.Get)
                answerBytes += sizeof(uint) + LengthBefore(txn, branch, i, sums, TxnCommand.MaxAnswerBytes - answerBytes, ref packed);

            if (answerBytes > TxnCommand.MaxAnswerBytes) return new ApplyResult(ApplyStatus.AnswerTooLarge, 0, false, i);
            if (one.Kind != TxnOperationKind.Add) continue;

            ApplyStatus status = NumberBefore(txn, branch, i, sums, out long number) ? ApplyStatus.Done : ApplyStatus.NotANumber;
            if (status == ApplyStatus.Done && !one.Counter.TryAdd(number, out sums[i])) status = ApplyStatus.OutOfRange;
            if (status != ApplyStatus.Done) return new ApplyResult(status, 0, false, i);
        }

        return null;
    }

    /// <summary>Returns the position of the last operation before <paramref name="i"/> that changes the value of the same key, or -1 if there is none.</summary>
    private static int ChangeBefore(in TxnView txn, TxnOperationAt[] branch, int i)
    {
        ReadOnlySpan<byte> key = txn.KeyOf(branch[i]);
        for (int before = i - 1; before >= 0; before--)
        {
            if (branch[before].Kind is not (TxnOperationKind.Get or TxnOperationKind.Touch) && txn.KeyOf(branch[before]).SequenceEqual(key)) return before;
        }

        return -1;
    }

    private bool TryFind(in TxnView txn, in TxnOperationAt one, out BlockRecord present) =>
        table.Blocks.TryFind(one.Slot, txn.KeyOf(one), out present);

    private bool NumberBefore(in TxnView txn, TxnOperationAt[] branch, int i, ReadOnlySpan<long> sums, out long number)
    {
        number = 0;
        int before = ChangeBefore(txn, branch, i);
        if (before < 0) return !TryFind(txn, branch[i], out BlockRecord present) || DecimalText.TryParse(present.NumberText, out number);
        if (branch[before].Kind == TxnOperationKind.Set) return DecimalText.TryParse(txn.ValueOf(branch[before]), out number);
        if (branch[before].Kind == TxnOperationKind.Add) number = sums[before];
        return true;
    }

    private int LengthBefore(in TxnView txn, TxnOperationAt[] branch, int i, ReadOnlySpan<long> sums, long free, ref byte[]?[]? packed)
    {
        int before = ChangeBefore(txn, branch, i);
        if (before < 0)
        {
            if (!TryFind(txn, branch[i], out BlockRecord present)) return 0;
            if (!present.IsHead) return present.ValueLength;
            var head = present.Head;
            if (!head.Size.HasPackedForm) return CollectionSize.Bytes;
            byte[]? bytes = (packed ??= new byte[branch.Length][])[i] = Pack(branch[i].Slot, new ValueRef(present, ledger), (int)free);
            if (bytes is null) return TxnCommand.MaxAnswerBytes; // the answer is too large then
            return head.Size.IsString ? AnswerLengthOf(bytes) : CollectionSize.Bytes + bytes.Length;
        }

        return branch[before].Kind switch
        {
            TxnOperationKind.Set => AnswerLengthOf(txn.ValueOf(branch[before])),
            TxnOperationKind.Add => DecimalText.Format(sums[before], stackalloc byte[DecimalText.MaxBytes]).Length,
            _ => 0,
        };
    }

    /// <summary>Returns the length of a string in an answer. The answer names its type if its bytes suggest another one.</summary>
    private int AnswerLengthOf(ReadOnlySpan<byte> value) => value.Length + (NeedsStringRecord(value) ? CollectionSize.Bytes : 0);

    private ApplyResult CarryOut(in TxnView txn, TxnOperationAt[] branch, bool succeeded, byte[]?[]? packed)
    {
        var answer = new ByteWriter(2 + branch.Length * TxnResultBytes);
        TxnAnswer.WriteHead(answer, succeeded, branch.Length);
        for (int i = 0; i < branch.Length; i++)
            CarryOut(txn, branch[i], packed?[i], answer, isLeftOut: i > 0 && Planted.Is(PlantedFault.TransactionHalfDone));

        return new ApplyResult(ApplyStatus.Done, Revision, false, 0, answer.Written.ToArray());
    }

    private void CarryOut(in TxnView txn, in TxnOperationAt one, byte[]? packed, ByteWriter answer, bool isLeftOut)
    {
        int slot = one.Slot;
        ReadOnlySpan<byte> key = txn.KeyOf(one);
        bool exists = table.Blocks.TryFind(slot, key, out BlockRecord present);
        if (one.Kind == TxnOperationKind.Get && exists && present.IsHead)
        {
            var head = present.Head;
            ReadOnlySpan<byte> value = packed ?? StringRecord.BytesOf(present.Value); // an earlier operation may have set that string
            if (!head.Size.IsString || NeedsStringRecord(value))
            {
                TxnAnswer.WriteCollection(answer, present.Revision, value, SizeOf(slot, head));
                return;
            }
        }

        if (one.Kind == TxnOperationKind.Get)
        {
            TxnAnswer.Write(answer, one.Kind, exists, exists ? present.Revision : 0);
            if (exists) answer.WriteBlob(packed is null ? present.Value : packed);
            return;
        }

        ulong newDue = one.Ttl != 0 ? SlotTime(slot) + one.Ttl : one.KeepsTtl && exists ? present.Due : 0;
        ApplyResult done = one.Kind switch
        {
            _ when isLeftOut => new ApplyResult(ApplyStatus.Done, Revision, exists),
            TxnOperationKind.Touch => exists ? Touch(slot, key, present, newDue) : new ApplyResult(ApplyStatus.Done, 0, false),
            TxnOperationKind.Add => Add(slot, key, exists, present, one.Counter, exists ? present.Due : newDue),
            TxnOperationKind.Delete => Write(slot, new CommandView(CommandKind.Delete, 0, key, default)),
            _ => Write(slot, new CommandView(CommandKind.Set, 0, key, txn.ValueOf(one)), newDue, setsTtl: one.Ttl != 0),
        };
        Invariant.Holds(done.Status == ApplyStatus.Done, $"an operation of the transaction at {AppliedIndex} was foreseen to be done, and came to {done.Status}");
        TxnAnswer.Write(answer, one.Kind, done.Existed, one.Kind == TxnOperationKind.Delete && !done.Existed ? 0 : done.Revision);
        if (one.Kind == TxnOperationKind.Add) answer.WriteUInt64((ulong)done.Number);
    }
}
