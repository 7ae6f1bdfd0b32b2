using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Time;

namespace Gache.Store.Effects;

/// <summary>Reads and writes the log entry that holds the outcome of one <see cref="Rehearsal"/>.</summary>
/// <remarks>
/// Format, little-endian, after the head of a <see cref="Command"/>: the leader's date in milliseconds since 1970 (8 bytes), the number of
/// changed records (4), the length of the receipts (4), the receipts, then effects up to the end (<see cref="KeyEffect"/>).
/// A receipt is its id (8, 8), a length (4) and bytes.
/// A part of a group has no receipts. In place of their length stands the number of entries that follow it in the group. All entries
/// of a group have the number of records that the whole group changes.
/// </remarks>
public ref struct EffectsEntry
{
    /// <summary>The bytes of an entry without receipts and effects.</summary>
    internal const int EmptyBytes = Command.HeadBytes + sizeof(ulong) + sizeof(int) + sizeof(uint);

    /// <summary>The bytes of a receipt beside its content.</summary>
    internal const int ReceiptHeadBytes = (2 * sizeof(ulong)) + sizeof(uint);

    private ByteReader receipts;
    private ByteReader effects;

    /// <summary>The date of the rehearsal, in milliseconds since 1970.</summary>
    public ulong Date { get; private init; }

    /// <summary>The number of records that apply changes for the effects. It tells how long that takes.</summary>
    public int Changes { get; private init; }

    /// <summary>True if effects are left to read.</summary>
    internal readonly bool HasEffects => effects.Remaining > 0;

    /// <summary>True if the entry, or the group that it ends, flushes databases. Ask before anything is read.</summary>
    internal readonly bool IsFlush => !Flush.IsEmpty;

    /// <summary>The encoded <see cref="DatabaseFlush"/> that names those databases; empty if there are none.</summary>
    /// <remarks>The flush of a transaction may stand behind any number of effects, or in an earlier part. So a receipt names it.</remarks>
    internal readonly ReadOnlySpan<byte> Flush
    {
        get
        {
            EffectsEntry rest = this;
            while (rest.TryReadReceipt(out ReceiptId id, out ReadOnlySpan<byte> content))
                if (id == ReceiptId.OfFlush && !content.IsEmpty) return content;

            EffectKind first = effects is { Remaining: > 0 } next ? (EffectKind)next.ReadByte() : default;
            if (first is not (EffectKind.Flush or EffectKind.DeferredFlush)) return default;
            return rest.TryReadEffect(out KeyEffect effect) ? effect.Value : default;
        }
    }

    /// <summary>Encodes an entry without effects. It only tells the time and the date, so it needs no rehearsal.</summary>
    public static byte[] EncodeEmpty(Moment now) => Encode(now, 0, default, default);

    /// <summary>Opens a log entry for its receipts. Returns false if it is another command.</summary>
    public static bool TryOpen(ReadOnlySpan<byte> command, out EffectsEntry entry)
    {
        entry = default;
        return (CommandKind)command[0] == CommandKind.Effects && TrySplit(command, out entry);
    }

    /// <summary>Returns the number of entries that follow a command in its group; 0 unless it is a part.</summary>
    public static uint FollowingOf(ReadOnlySpan<byte> command) => (CommandKind)command[0] == CommandKind.EffectsPart
        ? BinaryPrimitives.ReadUInt32LittleEndian(command[(EmptyBytes - sizeof(uint))..])
        : 0;

    /// <summary>Reads the next receipt. Returns false if there is none.</summary>
    public bool TryReadReceipt(out ReceiptId id, out ReadOnlySpan<byte> content)
    {
        id = default;
        content = default;
        if (receipts.Remaining == 0) return false;
        id = new ReceiptId(receipts.ReadUInt64(), receipts.ReadUInt64());
        content = receipts.ReadBlob();
        return receipts.IsValid;
    }

    /// <summary>Encodes an entry from encoded receipts and effects.</summary>
    internal static byte[] Encode(Moment now, int changes, ReadOnlySpan<byte> receipts, ReadOnlySpan<byte> effects)
    {
        byte[] entry = GC.AllocateUninitializedArray<byte>(EmptyBytes + receipts.Length + effects.Length);
        (entry[0], entry[1]) = ((byte)CommandKind.Effects, Command.Format);
        Command.StampTime(entry, now.StoreTime);
        BinaryPrimitives.WriteUInt64LittleEndian(entry.AsSpan(Command.HeadBytes), now.Date);
        BinaryPrimitives.WriteInt32LittleEndian(entry.AsSpan(Command.HeadBytes + sizeof(ulong)), changes);
        BinaryPrimitives.WriteInt32LittleEndian(entry.AsSpan(EmptyBytes - sizeof(uint)), receipts.Length);
        receipts.CopyTo(entry.AsSpan(EmptyBytes));
        effects.CopyTo(entry.AsSpan(EmptyBytes + receipts.Length));
        return entry;
    }

    /// <summary>Turns an entry without receipts into a part of a group.</summary>
    internal static void MakePart(Span<byte> entry, int changes, int following)
    {
        entry[0] = (byte)CommandKind.EffectsPart;
        BinaryPrimitives.WriteInt32LittleEndian(entry[(Command.HeadBytes + sizeof(ulong))..], changes);
        BinaryPrimitives.WriteInt32LittleEndian(entry[(EmptyBytes - sizeof(uint))..], following);
    }

    /// <summary>Checks a whole entry, which may be a part. Returns false if anything in it is malformed.</summary>
    internal static bool TryParse(ReadOnlySpan<byte> command, out EffectsEntry entry)
    {
        if (!TrySplit(command, out entry)) return false;
        EffectsEntry rest = entry;
        while (rest.receipts.Remaining > 0)
            if (!rest.TryReadReceipt(out _, out _)) return false;

        while (rest.HasEffects)
            if (!KeyEffect.TrySkip(ref rest.effects)) return false;

        return !Dates.Is(entry.Date) && entry.Changes >= 0;
    }

    /// <summary>Encodes a receipt.</summary>
    internal static void Write(ByteWriter writer, ReceiptId id, ReadOnlySpan<byte> content)
    {
        writer.WriteUInt64(id.Process);
        writer.WriteUInt64(id.Number);
        writer.WriteBlob(content);
    }

    /// <summary>Reads the next effect. Returns false if there is none, or if it is malformed.</summary>
    internal bool TryReadEffect(out KeyEffect effect)
    {
        effect = default;
        return HasEffects && KeyEffect.TryRead(ref effects, out effect);
    }

    /// <summary>Reads the next effect of an entry that <see cref="TryParse"/> has checked.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal KeyEffect ReadCheckedEffect() => new(ref effects);

    private static bool TrySplit(ReadOnlySpan<byte> command, out EffectsEntry entry)
    {
        var reader = new ByteReader(command[Command.HeadBytes..]);
        ulong date = reader.ReadUInt64();
        int changes = (int)reader.ReadUInt32();
        var kind = (CommandKind)command[0];
        bool isPart = kind == CommandKind.EffectsPart && reader.ReadUInt32() > 0;
        ReadOnlySpan<byte> receipts = isPart ? default : reader.ReadBlob();
        entry = new EffectsEntry { Date = date, Changes = changes, receipts = new ByteReader(receipts), effects = reader };
        return reader.IsValid && (isPart || kind == CommandKind.Effects);
    }
}

/// <summary>Names a request that a member has forwarded to its leader, so that the member finds the outcome in the log.</summary>
/// <param name="Process">The random number of the member's process. So an entry from before a restart never matches.</param>
/// <param name="Number">The number of the request in that process.</param>
public readonly record struct ReceiptId(ulong Process, ulong Number)
{
    /// <summary>Stands for no process. Such a receipt marks a slice of <c>FT.DROPINDEX DD</c>, and its number names the index.</summary>
    /// <remarks>Members skip the receipts of other processes. So those of earlier versions can apply the entry.</remarks>
    internal const ulong OfDroppedIndex = 0;

    /// <summary>Marks a transaction that flushes, from level 11 on. Unlike the mark of a dropped index, it has a content.</summary>
    internal static ReceiptId OfFlush => new(OfDroppedIndex, 0);
}
