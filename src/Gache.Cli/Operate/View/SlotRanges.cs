using System.Globalization;

namespace Gache.Cli.Operate.View;

/// <summary>Slots in the forms that people and JSON use: <c>0-99,200</c>, or pairs of first and last slot.</summary>
internal static class SlotRanges
{
    /// <summary>The number of slots in a cluster.</summary>
    public const int Count = 16_384;

    /// <summary>Reads slots such as <c>0-99,200</c>. Returns them in ascending order, each once.</summary>
    /// <returns>Null if the text is valid, otherwise a description of the expected form.</returns>
    public static string? Parse(string text, out IReadOnlyList<int> slots)
    {
        const string Form = "give numbers and ranges from 0 to 16383, separated by commas, as in 0-99,200";
        slots = [];
        var chosen = new SortedSet<int>();
        foreach (string part in text.Split(',', StringSplitOptions.TrimEntries))
        {
            string[] ends = part.Split('-');
            if (ends.Length > 2 || !TryParse(ends[0], out int first) || !TryParse(ends[^1], out int last) || last < first) return Form;
            for (int slot = first; slot <= last; slot++) chosen.Add(slot);
        }

        slots = [.. chosen];
        return null;
    }

    /// <summary>Returns ascending slots as pairs of first and last.</summary>
    public static int[][] Pairs(IEnumerable<int> ascending)
    {
        List<int[]> pairs = [];
        foreach (int slot in ascending)
        {
            if (pairs.Count > 0 && pairs[^1][1] == slot - 1) pairs[^1][1] = slot;
            else pairs.Add([slot, slot]);
        }

        return [.. pairs];
    }

    /// <summary>Returns all slots of the pairs. Ignores anything that is not a valid pair.</summary>
    public static IEnumerable<int> Slots(int[][] pairs) => pairs
        .Where(pair => pair is [>= 0 and < Count, < Count] && pair[1] >= pair[0])
        .SelectMany(pair => Enumerable.Range(pair[0], pair[1] - pair[0] + 1));

    /// <summary>Formats ascending slots as text: at most <paramref name="most"/> ranges, then the number of further ones.</summary>
    public static string Text(IEnumerable<int> ascending, int most = int.MaxValue)
    {
        int[][] pairs = Pairs(ascending);
        if (pairs.Length == 0) return "none";
        string text = string.Join(',', pairs.Take(most).Select(pair => pair[0] == pair[1] ? Number(pair[0]) : $"{Number(pair[0])}-{Number(pair[1])}"));
        return pairs.Length <= most ? text : $"{text} and {Number(pairs.Length - most)} {(pairs.Length - most == 1 ? "range" : "ranges")} more";
    }

    private static bool TryParse(string text, out int slot) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out slot) && slot < Count;

    private static string Number(int number) => number.ToString(CultureInfo.InvariantCulture);
}
