using System.Globalization;

namespace Gache.Log.Past;

/// <summary>A segment with the entries that count in it. Its other entries were replaced later.</summary>
/// <param name="Path">The file.</param>
/// <param name="Number">The number of the segment.</param>
/// <param name="FirstIndex">The first entry that counts.</param>
/// <param name="NextIndex">The first entry that counts in a later segment.</param>
/// <param name="IsRetired">True if the file is in the <see cref="PastFolder"/>.</param>
public sealed record KeptSegment(string Path, ulong Number, ulong FirstIndex, ulong NextIndex, bool IsRetired)
{
    private const string Extension = "segment";

    /// <summary>The name of the file in the <see cref="PastFolder"/>.</summary>
    internal string RetiredName => string.Create(CultureInfo.InvariantCulture, $"{Number:D20}-{FirstIndex}-{NextIndex}.{Extension}");

    /// <summary>Returns the segments among the files of a <see cref="PastFolder"/>.</summary>
    internal static IEnumerable<KeptSegment> Among(IEnumerable<string> paths)
    {
        foreach (string path in paths)
        {
            if (System.IO.Path.GetFileName(path).Split('-', '.') is not [var one, var two, var three, Extension]) continue;
            if (Parse(one) is { } number && Parse(two) is { } first && Parse(three) is { } next)
                yield return new KeptSegment(path, number, first, next, IsRetired: true);
        }
    }

    private static ulong? Parse(string digits) =>
        ulong.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out ulong number) ? number : null;
}
