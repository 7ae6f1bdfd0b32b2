using Gache.Store.Items;

namespace Gache.Commands.Types;

/// <summary>Lists a range of a <see cref="StoredString"/> for <c>foreach</c>. The bytes that no piece has are zeros.</summary>
internal ref struct StringPieces
{
    private readonly int start;
    private readonly int end;
    private readonly bool hasItems;
    private ReadOnlySpan<byte> unread;
    private ItemReader reader;

    /// <summary>Lists a range of an ordinary value.</summary>
    public StringPieces(ReadOnlySpan<byte> value, int start, int end)
    {
        this.start = start;
        unread = value[start..end];
    }

    /// <summary>Lists a range of a string that has items.</summary>
    /// <param name="items">The items.</param>
    /// <param name="start">The first byte.</param>
    /// <param name="end">The offset behind the last byte.</param>
    /// <param name="passes">True if the caller holds no bytes of the store (<see cref="Collection.Pass"/>).</param>
    public StringPieces(Collection items, int start, int end, bool passes = false)
    {
        (this.start, this.end, hasItems) = (start, end, start < end);
        long first = items.RankOf(StringItem.KeyOf(start, stackalloc byte[StringItem.KeyBytes]));
        reader = passes ? items.Pass(first) : items.Read(first);
    }

    /// <summary>The present piece.</summary>
    public StringPiece Current { get; private set; }

    /// <summary>Returns this list.</summary>
    public readonly StringPieces GetEnumerator() => this;

    /// <summary>Moves to the next piece. Returns false if there is none.</summary>
    public bool MoveNext()
    {
        if (!hasItems)
        {
            Current = new StringPiece(start, unread);
            unread = default;
            return !Current.Bytes.IsEmpty;
        }

        if (!reader.MoveNext()) return false;
        int offset = StringItem.OffsetOf(reader.Current.Key), skipped = Math.Max(0, start - offset);
        if (offset >= end) return false;
        Current = new StringPiece(offset + skipped, reader.Current.Value[skipped..Math.Min(StringItem.Bytes, end - offset)]);
        return true;
    }
}

/// <summary>Some bytes of a string.</summary>
internal readonly ref struct StringPiece(int start, ReadOnlySpan<byte> bytes)
{
    /// <summary>The offset of the first byte.</summary>
    public int Start { get; } = start;

    /// <summary>The bytes.</summary>
    public ReadOnlySpan<byte> Bytes { get; } = bytes;

    /// <summary>The offset behind the last byte.</summary>
    public int End => Start + Bytes.Length;
}
