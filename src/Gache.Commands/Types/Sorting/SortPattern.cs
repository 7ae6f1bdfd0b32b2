using Gache.Commands.Types.Hashes;
using Gache.Store;

namespace Gache.Commands.Types.Sorting;

/// <summary>The argument of BY or GET. An element takes the place of its first star, and an arrow behind that names a field.</summary>
internal sealed class SortPattern
{
    private readonly ReadOnlyMemory<byte> beforeStar;
    private readonly ReadOnlyMemory<byte> afterStar;
    private readonly ReadOnlyMemory<byte> field; // empty for a string
    private readonly bool isElement;

    /// <summary>Reads a pattern.</summary>
    public SortPattern(ReadOnlyMemory<byte> text)
    {
        int star = text.Span.IndexOf((byte)'*');
        (isElement, NamesKeys) = (text.Span is [(byte)'#'], star >= 0);
        if (star < 0) return;
        (beforeStar, afterStar) = (text[..star], text[(star + 1)..]);
        int arrow = afterStar.Span.IndexOf("->"u8);
        if (arrow >= 0 && arrow + 2 < afterStar.Length) (afterStar, field) = (afterStar[..arrow], afterStar[(arrow + 2)..]);
    }

    /// <summary>True if the pattern has a star.</summary>
    public bool NamesKeys { get; }

    /// <summary>Finds the value for an element. A key that the caller may not read refuses the command (P13).</summary>
    /// <remarks>The value is valid until the next call. The element must be a copy.</remarks>
    /// <returns>False if the key or the field is missing, or if the key has another type.</returns>
    public bool TryFind(CommandContext context, ReadOnlySpan<byte> element, out ReadOnlySpan<byte> value)
    {
        value = isElement ? element : default;
        if (!NamesKeys) return isElement;
        int length = beforeStar.Length + element.Length + afterStar.Length;
        if (length > StoreLimits.MaxLongNameBytes) return false;
        context.Keys.Spend(8L * (length + field.Length));
        byte[] key = [.. beforeStar.Span, .. element, .. afterStar.Span];
        if (!context.Allows(KeyAccess.Read, key))
            return context.Refuse($"{CommandErrors.NoRight("key", KeyAccess.Read, key)}. Nothing was done.");

        context.Stored.FreeReadData();
        if (!field.IsEmpty) return Hash.TryFind(context, key, out Hash hash) && hash.TryGet(field.Span, out value);
        bool isString = StoredString.TryFind(context, key, out StoredString found);
        value = found.Read();
        return isString && found.Exists;
    }
}
