using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;

namespace Gache.Store.Items;

/// <summary>The items of a compact collection, in the order that their type chooses. Each has a name, and perhaps a value.</summary>
/// <remarks><see cref="Collection"/> changes them. Bytes that were read are valid until then.</remarks>
public sealed unsafe class CompactItems
{
    /// <summary>A copy has space for an ordinary item more.</summary>
    private const int SpareBytes = 48;

    private const int MaxDigitsBytes = 4_096;

    private readonly byte* stored;
    private readonly int width; // the parts of an item
    private byte[]? own; // null while the bytes are those of the record
    private int length;
    private ByteWriter? edits;
    private bool notesEdits;
    private (int Part, int Offset) cursor;
    private (int Part, int Offset) found; // a change often searches its name twice
    private byte[] digits = [];
    private int usedDigits;

    /// <summary>Reads the items of a head in place. The store must not change before <see cref="BeginEdits"/>.</summary>
    internal CompactItems(BlockRecord head)
    {
        ReadOnlySpan<byte> bytes = head.Value;
        fixed (byte* native = bytes) stored = native;
        (length, width) = (bytes.Length, CompactFormat.PartsOfItem(CompactFormat.KindOf(bytes)));
    }

    /// <summary>Copies bytes of the <see cref="CompactFormat"/>.</summary>
    internal CompactItems(ReadOnlySpan<byte> bytes)
    {
        width = CompactFormat.PartsOfItem(CompactFormat.KindOf(bytes));
        Own(bytes, SpareBytes);
    }

    /// <summary>The number of items.</summary>
    public int Count => CompactFormat.PartsIn(Bytes) / width;

    /// <summary>The value of the head.</summary>
    internal ReadOnlySpan<byte> Bytes
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => own is null ? new ReadOnlySpan<byte>(stored, length) : own.AsSpan(0, length);
    }

    /// <summary>All changes since <see cref="BeginEdits"/>; empty if they are unknown, or longer than their result.</summary>
    internal ReadOnlySpan<byte> Edits => edits is not null && edits.Length < length ? edits.Written : default;

    /// <summary>Returns the rank of the item with this name, or -1.</summary>
    /// <remarks>It searches the bytes of all parts at once, and then checks whether a name begins at the match.</remarks>
    [SkipLocalsInit]
    public int RankOf(scoped ReadOnlySpan<byte> name)
    {
        if (name.Length > CompactFormat.MaxPartBytes) return -1;
        Span<byte> wanted = stackalloc byte[CompactFormat.MaxPartBytes];
        byte tag = CompactFormat.Write(name, wanted);
        wanted = wanted[..CompactFormat.LengthOf(tag)];
        ReadOnlySpan<byte> tags = CompactFormat.TagsIn(Bytes), parts = Bytes[(CompactFormat.HeadBytes + tags.Length)..];
        if (found.Part < tags.Length && tags[found.Part] == tag && parts[found.Offset..].StartsWith(wanted)) return found.Part / width;
        for (int part = 0, offset = 0; part < tags.Length && parts[offset..].IndexOf(wanted) is >= 0 and int distance;)
        {
            int match = offset + distance;
            for (int some = 128; some >= 16; some /= 8)
            {
                while (part + some <= tags.Length && offset + CompactFormat.LengthOf(tags.Slice(part, some)) is var end && end < match)
                    (part, offset) = (part + some, end);
            }

            for (; part < tags.Length && offset <= match; offset += CompactFormat.LengthOf(tags[part++]))
            {
                if (offset != match || tags[part] != tag || part % width != 0) continue;
                found = cursor = (part, offset);
                return part / width;
            }
        }

        return -1;
    }

    /// <summary>Returns the name of an item. It must exist.</summary>
    public ReadOnlySpan<byte> NameAt(int rank) => PartAt(rank * width);

    /// <summary>Returns the value of an item. It must exist.</summary>
    public ReadOnlySpan<byte> ValueAt(int rank) => width == 1 ? default : PartAt((rank * width) + 1);

    /// <summary>Returns true if there is space for an item.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="value">Its value.</param>
    /// <param name="replacedRank">The item whose place it takes, or -1.</param>
    public bool HasSpaceFor(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value, int replacedRank = -1)
    {
        if (Math.Max(name.Length, value.Length) > CompactFormat.MaxPartBytes) return false;
        if (replacedRank < 0 && Count >= CompactFormat.MaxItemsOf(CompactFormat.KindOf(Bytes))) return false;
        int added = CompactFormat.BytesOf(name) + (width == 1 ? 0 : CompactFormat.BytesOf(value));
        int freed = replacedRank < 0 ? 0 : width + CompactFormat.LengthOf(CompactFormat.TagsIn(Bytes).Slice(replacedRank * width, width));
        return Bytes.Length + added - freed <= CompactFormat.MaxBytes;
    }

    /// <summary>Returns a collection without items.</summary>
    internal static CompactItems Empty(ValueKind kind) => new([(byte)((byte)kind | CompactFormat.Flag), 0, 0]);

    /// <summary>Copies the bytes out of the store, and notes all changes from here on.</summary>
    /// <param name="buffer">Takes the copy, and has <see cref="CompactFormat.MaxBytes"/>; null for a new array.</param>
    internal void BeginEdits(byte[]? buffer)
    {
        Own(Bytes, SpareBytes, buffer);
        notesEdits = true;
    }

    /// <summary>Adds an item, or replaces one.</summary>
    [SkipLocalsInit]
    internal void Put(int rank, bool replaces, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        Span<byte> tags = stackalloc byte[2], parts = stackalloc byte[2 * CompactFormat.MaxPartBytes];
        tags[0] = CompactFormat.Write(name, parts);
        tags[1] = CompactFormat.Write(value, parts[CompactFormat.LengthOf(tags[0])..]);
        tags = tags[..width];
        Change(new CompactEdit(rank * width, replaces ? width : 0, tags, parts[..CompactFormat.LengthOf(tags)]));
    }

    /// <summary>Removes items from a rank on.</summary>
    internal void Remove(int first, int count) => Change(new CompactEdit(first * width, count * width, default, default));

    private void Change(scoped in CompactEdit edit)
    {
        int most = edit.Tags.Length + edit.Bytes.Length;
        if (own is null || length + most > own.Length) Own(Bytes, most + (Bytes.Length / 2) + SpareBytes);
        (length, cursor, found) = (CompactFormat.Change(own, length, edit), default, default);
        if (notesEdits) edit.WriteTo(edits ??= new ByteWriter(SpareBytes));
        if (edits is { Length: > CompactFormat.MaxBytes }) (edits, notesEdits) = (null, false);
    }

    private void Own(ReadOnlySpan<byte> bytes, int spareBytes, byte[]? buffer = null)
    {
        byte[] copy = buffer ?? GC.AllocateUninitializedArray<byte>(bytes.Length + spareBytes);
        bytes.CopyTo(copy);
        (own, length) = (copy, bytes.Length);
    }

    private ReadOnlySpan<byte> PartAt(int part)
    {
        ReadOnlySpan<byte> all = Bytes, tags = CompactFormat.TagsIn(all);
        int offset = part == cursor.Part ? cursor.Offset : OffsetOf(part, tags);
        ReadOnlySpan<byte> bytes = all.Slice(CompactFormat.HeadBytes + tags.Length + offset, CompactFormat.LengthOf(tags[part]));
        cursor = (part + 1, offset + bytes.Length);
        return CompactFormat.IsOfNumber(tags[part]) ? TextOf(CompactFormat.NumberOf(bytes)) : bytes;
    }

    private int OffsetOf(int part, ReadOnlySpan<byte> tags) => part > cursor.Part
        ? cursor.Offset + CompactFormat.LengthOf(tags[cursor.Part..part])
        : cursor.Offset - CompactFormat.LengthOf(tags[part..cursor.Part]);

    /// <summary>Never writes twice to one place, because callers may hold earlier texts.</summary>
    [SkipLocalsInit]
    private ReadOnlySpan<byte> TextOf(long number)
    {
        ReadOnlySpan<byte> text = DecimalText.Format(number, stackalloc byte[DecimalText.MaxBytes]);
        if (usedDigits + text.Length > digits.Length)
            (digits, usedDigits) = (new byte[Math.Clamp(4 * digits.Length, 2 * DecimalText.MaxBytes, MaxDigitsBytes)], 0);

        Span<byte> place = digits.AsSpan(usedDigits, text.Length);
        text.CopyTo(place);
        usedDigits += text.Length;
        return place;
    }
}
