using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Commands;
using Gache.Store.Idempotency;
using Gache.Store.Slots;

namespace Gache.Store;

/// <summary>Keeps the answers to writes with an Idempotency-Key, for repeats.</summary>
public sealed partial class KeyValueStore
{
    private const int ReleasedByACommand = 1_024; // later writes of the session release the rest
    private const int OverheadOfAnswer = 64; // the keys and heads of its record, and of its session's

    /// <summary>The number of answers that are kept for repeats.</summary>
    public long IdempotencyCount => table.IdempotencyCount;

    /// <summary>The approximate memory of these answers, in bytes. The answer of a transaction has the values that it has read.</summary>
    public long IdempotencyBytes => (table.IdempotencyCount * OverheadOfAnswer) + table.IdempotencyValueBytes;

    /// <summary>Returns the part of <see cref="IdempotencyCount"/> and <see cref="IdempotencyBytes"/> that an application has.</summary>
    public (long Count, long Bytes) AnswersOf(Scope application)
    {
        (long count, long valueBytes) = table.Answers.Of(application);
        return (count, (count * OverheadOfAnswer) + valueBytes);
    }

    /// <summary>
    /// Returns true if the answer to this command is already kept. The command is then a repeat and needs no new record. Use this before a proposal; apply checks again.
    /// </summary>
    /// <param name="command">An encoded command.</param>
    public bool Remembers(ReadOnlySpan<byte> command) =>
        Command.TryParse(command, out CommandView view) && Command.TryReadDigest(view, out int slot, out ReadOnlySpan<byte> digest)
        && TryRecall(slot, digest, out _);

    /// <summary>Returns true if the command would release a kept answer. Use this before a proposal.</summary>
    /// <param name="command">An encoded command.</param>
    public bool Releases(ReadOnlySpan<byte> command)
    {
        if (!Command.TryParse(command, out CommandView view) || view.Number.IsEmpty || !Command.TryReadDigest(view, out int slot, out _))
            return false;
        for ((uint window, uint last) = KeptWindows(slot); window <= last; window++)
        {
            if (SessionRecord.TryFind(table.Blocks, slot, window, view.Number.Session, view.Number.Floor - 1, out _)) return true;
        }

        return false;
    }

    /// <summary>Answers a repeated command with the answer to the first one.</summary>
    /// <returns>False if the command must be carried out: it has no Idempotency-Key, or no answer to it is kept.</returns>
    private bool TryAnswerRepeat(int slot, ReadOnlySpan<byte> digest, WriteNumber number, out ApplyResult answer)
    {
        answer = new ApplyResult(ApplyStatus.IdempotencyKeyReused, 0, false);
        if (digest.IsEmpty) return false;

        if (!TryRecall(slot, digest, out BlockRecord kept)) return !number.IsEmpty && IsUsed(slot, number);
        if (IdempotencyRecord.FingerprintIn(kept.Value).SequenceEqual(digest[IdempotencyDigest.IdentityBytes..]))
            answer = IdempotencyRecord.AnswerIn(kept);
        return true;
    }

    [SkipLocalsInit]
    private bool TryRecall(int slot, ReadOnlySpan<byte> digest, out BlockRecord record)
    {
        record = default;
        int tree = Trees.IdempotencyOf(slot);
        if (Planted.Is(PlantedFault.RepeatForgotten)) return false;
        Span<byte> key = stackalloc byte[IdempotencyRecord.KeyBytes];
        for ((uint window, uint last) = KeptWindows(slot); window <= last; window++)
        {
            IdempotencyRecord.WriteKey(key, window, digest[..IdempotencyDigest.IdentityBytes]);
            if (table.Blocks.TryFind(tree, key, out record)) return true;
        }

        return false;
    }

    /// <summary>Returns the windows that may have records. Expired ones do not count, even if their records are not deleted yet.</summary>
    private (uint First, uint Last) KeptWindows(int slot)
    {
        if (!TryFirstWindow(Trees.IdempotencyOf(slot), out uint window)) return (1, 0);
        ulong now = SlotTime(slot);
        return (Math.Max(window, IdempotencyRecord.FirstKeptAt(now)), IdempotencyRecord.WindowOf(now));
    }

    /// <summary>Returns the highest number of a session in a slot, and its floor. Both are 0 for a session without records.</summary>
    private (uint Number, uint Floor) SessionOf(int slot, ReadOnlySpan<byte> session)
    {
        (uint number, uint floor) = (0, 0);
        for ((uint window, uint last) = KeptWindows(slot); window <= last; window++)
        {
            if (!SessionRecord.TryFind(table.Blocks, slot, window, session, uint.MaxValue, out BlockRecord latest)) continue;
            (number, floor) = (Math.Max(number, SessionRecord.NumberIn(latest)), Math.Max(floor, SessionRecord.FloorIn(latest)));
        }

        return (number, floor);
    }

    /// <summary>Returns true for a late copy of a write whose answer is released, or for a repeat with another floor.</summary>
    private bool IsUsed(int slot, WriteNumber write)
    {
        (uint highest, uint floor) = SessionOf(slot, write.Session);
        if (write.Number < floor || write.Number > highest) return write.Number < floor;
        for ((uint window, uint last) = KeptWindows(slot); window <= last; window++)
        {
            if (SessionRecord.TryFind(table.Blocks, slot, window, write.Session, write.Number, out BlockRecord found)
                && SessionRecord.NumberIn(found) == write.Number) return true;
        }

        return false;
    }

    /// <summary>Adds a kept answer to its session, and releases the session's answers below the floor.</summary>
    private void AddToSession(int slot, ReadOnlySpan<byte> identity, WriteNumber write, ulong revision)
    {
        // Only the highest number raises the floor, because only its record is asked for the floor.
        (uint highest, uint floor) = SessionOf(slot, write.Session);
        if (write.Number >= highest) floor = Math.Max(floor, write.Floor);

        int tree = Trees.IdempotencyOf(slot);
        (uint window, uint last) = KeptWindows(slot);
        Span<byte> key = stackalloc byte[SessionRecord.KeyBytes], value = stackalloc byte[SessionRecord.ValueBytes];
        SessionRecord.WriteKey(key, last, write.Session, write.Number);
        SessionRecord.WriteValue(value, identity, floor);
        table.Set(tree, key, revision, value);
        NoteChange(tree, key);
        if (highest == 0 || floor == 0) return;

        Span<byte> answerKey = stackalloc byte[IdempotencyRecord.KeyBytes];
        for (int left = ReleasedByACommand; window <= last; window++)
        {
            for (; left > 0 && SessionRecord.TryFind(table.Blocks, slot, window, write.Session, floor - 1, out BlockRecord ended); left--)
            {
                ended.Key.CopyTo(key);
                IdempotencyRecord.WriteKey(answerKey, window, SessionRecord.IdentityIn(ended));
                Forget(tree, answerKey);
                Forget(tree, key);
            }
        }
    }

    private void Forget(int tree, ReadOnlySpan<byte> key)
    {
        table.Remove(tree, key);
        NoteChange(tree, key);
    }

    [SkipLocalsInit]
    private void Remember(int slot, ReadOnlySpan<byte> digest, WriteNumber number, in ApplyResult answer)
    {
        Span<byte> key = stackalloc byte[IdempotencyRecord.KeyBytes];
        Span<byte> value = answer.Body is { } body ? new byte[IdempotencyRecord.HeadBytes + body.Length] : stackalloc byte[IdempotencyRecord.MaxPlainValueBytes];
        IdempotencyRecord.WriteKey(key, IdempotencyRecord.WindowOf(SlotTime(slot)), digest[..IdempotencyDigest.IdentityBytes]);
        int tree = Trees.IdempotencyOf(slot);
        bool hadWindow = TryFirstWindow(tree, out uint first);
        table.Set(tree, key, answer.Revision, IdempotencyRecord.WriteValue(value, digest[IdempotencyDigest.IdentityBytes..], answer));
        NoteChange(tree, key);
        if (!number.IsEmpty) AddToSession(slot, digest[..IdempotencyDigest.IdentityBytes], number, answer.Revision);
        if (!hadWindow || (!number.IsEmpty && TryFirstWindow(tree, out uint window) && window != first)) Schedule(slot);
    }

    /// <summary>Deletes answers whose time window has expired.</summary>
    /// <param name="slot">The slot.</param>
    /// <param name="most">The maximum number of answers to delete.</param>
    /// <returns>The number of deleted answers.</returns>
    private int ForgetAnswers(int slot, int most)
    {
        int tree = Trees.IdempotencyOf(slot);
        ulong now = SlotTime(slot);
        int forgotten = 0;
        Span<byte> key = stackalloc byte[IdempotencyRecord.KeyBytes];
        for (; forgotten < most && table.Blocks.TryFirst(tree, out BlockRecord first); forgotten++)
        {
            if (IdempotencyRecord.EndOf(IdempotencyRecord.WindowIn(first.Key)) > now) break;
            first.Key.CopyTo(key);
            Forget(tree, key[..first.Key.Length]);
        }

        return forgotten;
    }

    private bool TryFirstWindow(int tree, out uint window)
    {
        window = 0;
        if (!table.Blocks.TryFirst(tree, out BlockRecord first)) return false;
        window = IdempotencyRecord.WindowIn(first.Key);
        return true;
    }
}
