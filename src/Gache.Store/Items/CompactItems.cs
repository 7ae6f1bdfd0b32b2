using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Primitives;

namespace Gache.Store.Items;

/// <summary>The items of a compact collection, in the order that their type chooses. Each has a name, and perhaps a value.</summary>
/// <remarks><see cref="Collection"/> changes them. Bytes that were read are valid until then.</remarks>
public sealed unsafe class CompactItems
{
    /// <summary>A copy has space for an ordinary item more.</summary>
    private const int SpareBytes = 48;

    /// <summary>Many edits take longer to apply than a whole collection, if they have more than this share of its bytes.</summary>
    private const int EditsShare = 4;

    private const int FewEdits = 4;
    private const int MaxDigitsBytes = 4_096;

    private readonly byte* stored;
    private readonly int width; // the parts of an item
    private byte[]? own; // null while the bytes are those of the record
    private int length;
    private ByteWriter? edits;
    private bool notesEdits;
    private int editCount;
    private (int Part, int Offset) cursor;
    private (int Part, int Offset) found; // a change often searches its name twice, and HSET names fields in their order
    private byte[] digits = [];
    private int usedDigits;

    /// <summary>Copies bytes of the <see cref="CompactFormat"/>.</summary>
    internal CompactItems(ReadOnlySpan<byte> bytes)
    {
        width = CompactFormat.PartsOfItem(CompactFormat.KindOf(bytes));
        Own(bytes, SpareBytes);
    }

    private CompactItems(byte* stored, byte[]? own, int length)
    {
        this.stored = stored;
        (this.own, this.length) = (own, length);
        width = CompactFormat.PartsOfItem(CompactFormat.KindOf(Bytes));
    }

    /// <summary>The number of items.</summary>
    public int Count => RankOfPart(CompactFormat.PartsIn(Bytes));

    /// <summary>The value of the head.</summary>
    internal ReadOnlySpan<byte> Bytes
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => own is null ? new ReadOnlySpan<byte>(stored, length) : own.AsSpan(0, length);
    }

    /// <summary>All changes since <see cref="BeginEdits"/>; empty if they are unknown, or too long.</summary>
    internal ReadOnlySpan<byte> Edits => edits is not null && edits.Length < length ? edits.Written : default;

    /// <summary>Returns the rank of the item with this name, or -1.</summary>
    [SkipLocalsInit]
    public int RankOf(scoped ReadOnlySpan<byte> name)
    {
        if (name.Length > CompactFormat.MaxPartBytes) return -1;
        Span<byte> wanted = stackalloc byte[CompactFormat.MaxPartBytes];
        byte tag = CompactFormat.Write(name, wanted, isInSet: width == 1);
        wanted = wanted[..CompactFormat.LengthOf(tag)];
        ReadOnlySpan<byte> all = Bytes;
        if (CompactFormat.HasOneTag(all))
            return all[CompactFormat.HeadBytes] == tag ? CompactSearch.FindAmongEqual(all[(CompactFormat.HeadBytes + 1)..], wanted) : -1;

        ReadOnlySpan<byte> tags = CompactFormat.TagsIn(all), parts = all[(CompactFormat.HeadBytes + tags.Length)..];
        (int Part, int Offset) place = found;
        if (place.Part >= tags.Length || tags[place.Part] != tag || !parts[place.Offset..].StartsWith(wanted))
            place = CompactSearch.Find(tags, parts, tag, wanted, hasValues: width > 1);

        if (place.Part < 0) return -1;
        found = cursor = place;
        return RankOfPart(place.Part);
    }

    /// <summary>Reads names and values in turn, from a rank of a hash or a sorted set on. The caller counts the work.</summary>
    /// <param name="rank">The first item.</param>
    /// <param name="buffer">Takes the digits of a number, and has <see cref="DecimalText.MaxBytes"/>.</param>
    public ListRun ReadPairs(int rank, Span<byte> buffer) => new(Bytes, 2 * rank, buffer);

    /// <summary>Returns a copy of a hash in the packed form.</summary>
    public PackedValue Pack() => new(ListCopy.Pack(Bytes, new ByteWriter(2 * length)));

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
        int free = CompactFormat.MaxBytes - CompactFormat.LengthWithAllTags(Bytes);
        if (free >= 2 * (1 + CompactFormat.MaxPartBytes)) return true;
        if (width == 1) return 1 + CompactFormat.LengthOf(CompactFormat.TagInSet(name)) <= free;
        int freed = replacedRank < 0 ? 0 : width + CompactFormat.LengthOf(CompactFormat.TagsIn(Bytes).Slice(replacedRank * width, width));
        return CompactFormat.BytesOf(name) + CompactFormat.BytesOf(value) - freed <= free;
    }

    /// <summary>Reads the value of a record in place. The store must not change before <see cref="BeginEdits"/>.</summary>
    internal static CompactItems InStore(ReadOnlySpan<byte> head)
    {
        fixed (byte* native = head) return new CompactItems(native, own: null, head.Length);
    }

    /// <summary>Copies a packed hash that fits, and has no field twice.</summary>
    internal static CompactItems Of(PackedValue hash)
    {
        byte[] bytes = new byte[CompactFormat.HeadBytes + hash.Items.Length + sizeof(long)];
        bytes[0] = (byte)ValueKind.Hash | CompactFormat.Flag;
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(1), (ushort)hash.Count);
        int end = CompactFormat.HeadBytes + hash.Count;
        foreach (ref byte tag in bytes.AsSpan(CompactFormat.HeadBytes, hash.Count))
        {
            tag = CompactFormat.Write(hash.Next(), bytes.AsSpan(end));
            end += CompactFormat.LengthOf(tag);
        }

        return new CompactItems(stored: null, bytes, end);
    }

    /// <summary>Returns a collection without items.</summary>
    internal static CompactItems Empty(ValueKind kind) => new([(byte)((byte)kind | CompactFormat.Flag), 0, 0]);

    /// <summary>Copies the bytes out of the store, and notes all changes from here on.</summary>
    /// <param name="buffers">Take the copy and the changes; null for new arrays.</param>
    internal void BeginEdits(CompactBuffers? buffers)
    {
        Own(Bytes, SpareBytes, buffers?.Copy);
        (notesEdits, edits) = (true, buffers?.Edits);
        edits?.Clear();
    }

    /// <summary>Adds an item.</summary>
    [SkipLocalsInit]
    internal void Add(int rank, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        Span<byte> tags = stackalloc byte[2], parts = stackalloc byte[2 * CompactFormat.MaxPartBytes];
        tags[0] = CompactFormat.Write(name, parts, isInSet: width == 1);
        tags[1] = CompactFormat.Write(value, parts[CompactFormat.LengthOf(tags[0])..]);
        tags = tags[..width];
        Change(new CompactEdit(rank * width, removed: 0, tags, parts[..CompactFormat.LengthOf(tags)]));
    }

    /// <summary>Replaces the value of an item.</summary>
    [SkipLocalsInit]
    internal void SetValue(int rank, ReadOnlySpan<byte> value)
    {
        Span<byte> bytes = stackalloc byte[CompactFormat.MaxPartBytes];
        byte tag = CompactFormat.Write(value, bytes);
        ReadOnlySpan<byte> tags = CompactFormat.TagsIn(Bytes);
        int part = (2 * rank) + 1, offset = OffsetOf(part, tags);
        var edit = new CompactEdit(part, removed: 1, new ReadOnlySpan<byte>(in tag), bytes[..CompactFormat.LengthOf(tag)]);
        if (own is not null && tags[part] == tag)
        {
            edit.Bytes.CopyTo(own.AsSpan(CompactFormat.HeadBytes + tags.Length + offset));
            Note(edit);
        }
        else Change(edit);

        found = cursor = (part + 1, offset + edit.Bytes.Length);
    }

    /// <summary>Removes items from a rank on.</summary>
    internal void Remove(int first, int count) => Change(new CompactEdit(first * width, count * width, default, default));

    private void Change(scoped in CompactEdit edit)
    {
        int most = edit.Tags.Length + edit.Bytes.Length + CompactFormat.LengthWithAllTags(Bytes) - length;
        if (own is null || length + most > own.Length) Own(Bytes, most + (Bytes.Length / 2) + SpareBytes);
        (length, cursor, found) = (CompactFormat.Change(own, length, edit), default, default);
        Note(edit);
    }

    private int RankOfPart(int part) => part >> (width - 1);

    private void Note(scoped in CompactEdit edit)
    {
        if (notesEdits) edit.WriteTo(edits ??= new ByteWriter(SpareBytes));
        if (++editCount > FewEdits && edits?.Length > length / EditsShare) (edits, notesEdits) = (null, false);
    }

    private void Own(ReadOnlySpan<byte> bytes, int spareBytes, byte[]? buffer = null)
    {
        byte[] copy = buffer ?? GC.AllocateUninitializedArray<byte>(bytes.Length + spareBytes);
        bytes.CopyTo(copy);
        (own, length) = (copy, bytes.Length);
    }

    private ReadOnlySpan<byte> PartAt(int part)
    {
        ReadOnlySpan<byte> all = Bytes, bytes;
        byte tag;
        if (CompactFormat.HasOneTag(all))
        {
            tag = all[CompactFormat.HeadBytes];
            bytes = all.Slice(CompactFormat.HeadBytes + 1 + (part * CompactFormat.LengthOf(tag)), CompactFormat.LengthOf(tag));
        }
        else
        {
            ReadOnlySpan<byte> tags = CompactFormat.TagsIn(all);
            int offset = part == cursor.Part ? cursor.Offset : OffsetOf(part, tags);
            tag = tags[part];
            bytes = all.Slice(CompactFormat.HeadBytes + tags.Length + offset, CompactFormat.LengthOf(tag));
            cursor = (part + 1, offset + bytes.Length);
        }

        return CompactFormat.IsOfNumber(tag) ? TextOf(CompactFormat.NumberOf(bytes)) : bytes;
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

/// <summary>The memory for changing one compact collection. The next command uses it again.</summary>
internal sealed class CompactBuffers
{
    public byte[] Copy { get; } = new byte[CompactFormat.MaxBytes];

    public ByteWriter Edits { get; } = new();
}
