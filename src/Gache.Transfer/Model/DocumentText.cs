using System.IO.Hashing;
using Gache.Json;

namespace Gache.Transfer.Model;

/// <summary>Checks and compares the JSON documents of a source.</summary>
internal static class DocumentText
{
    /// <summary>Returns the canonical text of a document's only item.</summary>
    /// <exception cref="BadKeyException">The item is invalid JSON, or too deep.</exception>
    public static ReadOnlySpan<byte> Of(KeyItem item) =>
        JsonText.TryCanonicalize(item.Values[0], out ReadOnlySpan<byte> text, out string? error)
            ? text
            : throw new BadKeyException($"the document is invalid JSON: {error}");

    /// <summary>Returns a hash that ignores the order of members. RedisJSON changes that order when it removes one.</summary>
    /// <param name="value">Canonical text.</param>
    /// <param name="place">The hash of the value's path.</param>
    public static UInt128 HashOf(ReadOnlySpan<byte> value, long place = 0)
    {
        if (JsonText.KindOf(value) is not (JsonKind.List or JsonKind.Map)) return XxHash128.HashToUInt128(value, place);
        UInt128 sum = XxHash128.HashToUInt128(value[..1], place);
        long index = 0;
        for (var children = new JsonChildren(value); children.MoveNext(); index++)
            sum += HashOf(children.Value, (long)XxHash3.HashToUInt64(children.Name, children.Name.IsEmpty ? place + index : place));

        return sum;
    }
}
