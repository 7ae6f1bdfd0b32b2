namespace Gache.Store.Blocks;

/// <summary>A record that will be written into a block.</summary>
internal readonly ref struct RecordDraft
{
    public RecordDraft(ReadOnlySpan<byte> key, ushort flags, ulong revision, ReadOnlySpan<byte> tail, ulong due = 0)
    {
        Key = key;
        Flags = (ushort)(flags | (due == 0 ? 0 : BlockRecord.ExpiresFlag));
        Due = due;
        Revision = revision;
        Tail = tail;
    }

    public ReadOnlySpan<byte> Key { get; }

    public ushort Flags { get; }

    public ulong Revision { get; }

    /// <summary>The time at which the record expires, in its slot's time, or 0 if it never does.</summary>
    public ulong Due { get; }

    /// <summary>The value, or the address of a large value.</summary>
    public ReadOnlySpan<byte> Tail { get; }

    /// <inheritdoc cref="BlockRecord.BytesOf"/>
    public int KeyBytes => BlockRecord.BytesOf(Key.Length, (Flags & BlockRecord.LargeFlag) != 0);

    /// <inheritdoc cref="BlockRecord.Elements"/>
    public int Elements => (Flags & BlockRecord.HeadFlag) != 0 ? Items.CompactFormat.PartsIn(Tail) : 1;

    /// <summary>Returns the length of the record in the blocks of a tree that have this level.</summary>
    public int LengthIn(int tree, int level) =>
        BlockRecord.HeadBytesIn(tree, level) + KeyBytes + (Due == 0 ? 0 : sizeof(ulong)) + Tail.Length;
}
