using System.Globalization;
using Gache.Commands.Types;
using Gache.Store;

namespace Gache.Node.Scans;

/// <summary>Says where the next page of a collection begins. No node keeps anything for it.</summary>
/// <param name="Kind">The type of the key.</param>
/// <param name="Position">An index, the cursor of a scan, or the first part of an entry's id.</param>
/// <param name="Within">The items to skip in the reply of that scan, or the second part of the id.</param>
internal readonly record struct ItemCursor(ValueKind Kind, ulong Position = 0, ulong Within = 0)
{
    /// <summary>Reads the text that <see cref="Encode"/> returns. Returns null for any other.</summary>
    public static ItemCursor? Parse(string text)
    {
        if (text.Split('.') is not [[>= '1' and <= '9' and var digit], var first, var second]
            || !ulong.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out ulong position)
            || !ulong.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out ulong within))
        {
            return null;
        }

        var cursor = new ItemCursor((ValueKind)(digit - '0'), position, within);
        bool isValid = cursor.Kind.IsKnown() && DataType.Of(cursor.Kind).Paging switch
        {
            Paging.None => false,
            Paging.ByRank => position <= long.MaxValue / 2 && within == 0,
            Paging.ByScan => within <= StoreLimits.MaxValueBytes,
            Paging.ById => true,
        };
        return isValid ? cursor : null;
    }

    /// <summary>Returns the text for clients.</summary>
    public string Encode() => string.Create(CultureInfo.InvariantCulture, $"{(int)Kind}.{Position}.{Within}");
}
