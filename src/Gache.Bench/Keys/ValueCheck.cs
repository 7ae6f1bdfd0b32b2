namespace Gache.Bench.Keys;

/// <summary>Compares a value that arrives in pieces of any size with the value that its key must have. Stores none of it.</summary>
internal struct ValueCheck(KeySpace keys)
{
    /// <summary>Long values are compared in blocks of about this size. Each block holds whole copies of the URL.</summary>
    private const int BlockBytes = 4_096;

    private readonly byte[] block = new byte[Math.Max(BlockBytes, keys.MaxUrlBytes)];
    private int blockLength;
    private int wanted;
    private long seen;
    private bool differs;

    /// <summary>True if all bytes that came are right and none is missing.</summary>
    public readonly bool IsWhole => !differs && seen == wanted;

    /// <summary>True if the number of bytes is right.</summary>
    public readonly bool HasLength => seen == wanted;

    /// <summary>A description of how the value differs.</summary>
    public readonly string Difference => seen == wanted
        ? $"the value has the expected {wanted} bytes, but different content"
        : $"the value has {seen} bytes, but {wanted} bytes were written";

    /// <summary>Prepares for the value of this key.</summary>
    public void Begin(int key)
    {
        int url = keys.WriteUrl(block, key);
        wanted = keys.ValueLength(key);
        seen = 0;
        differs = false;
        // The block is not longer than the value. Most values are short, and filling more would be wasted work.
        int copies = Math.Clamp((wanted + url - 1) / url, 1, block.Length / url);
        blockLength = copies * url;
        KeySpace.Repeat(block.AsSpan(0, url), block.AsSpan(0, blockLength));
    }

    /// <summary>Compares the next bytes of the body.</summary>
    public void Take(ReadOnlySpan<byte> piece)
    {
        while (piece.Length > 0 && !differs)
        {
            ReadOnlySpan<byte> rest = block.AsSpan(0, blockLength)[(int)(seen % blockLength)..];
            int length = Math.Min(rest.Length, piece.Length);
            differs = !piece[..length].SequenceEqual(rest[..length]);
            piece = piece[length..];
            seen += length;
        }

        seen += piece.Length;
    }
}
