namespace Gache.Json;

/// <summary>The position of a value in canonical text.</summary>
/// <param name="Offset">The index of its first byte.</param>
/// <param name="Length">The number of its bytes.</param>
public readonly record struct JsonMatch(int Offset, int Length)
{
    /// <summary>The index behind its last byte.</summary>
    public int End => Offset + Length;

    /// <summary>Returns the value, given the text in which it was found.</summary>
    public ReadOnlySpan<byte> In(ReadOnlySpan<byte> document) => document.Slice(Offset, Length);
}
