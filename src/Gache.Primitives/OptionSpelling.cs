namespace Gache.Primitives;

/// <summary>An option that a program knows.</summary>
/// <param name="Name">The name, with its dashes.</param>
/// <param name="TakesValue">True if the option takes a value.</param>
public readonly record struct KnownOption(string Name, bool TakesValue);

/// <summary>Corrects options that are written in another spelling, and finds the option that a misspelt one was probably meant to be.</summary>
public static class OptionSpelling
{
    private const int MaxEdits = 3; // with more edits it is probably another word
    private const string End = "--"; // everything after it belongs to another program

    /// <summary>
    /// Rewrites a command line in the spelling that its program knows. It accepts <c>--RAFT_ADDR</c>, <c>-raft-addr</c>, <c>--port = 8001</c>, <c>--access-log=true</c>,
    /// a list with spaces after its commas, an option and its value in one pair of quotes, and the carriage returns of a script from Windows.
    /// Use it only for lines that cannot be parsed as they are, so that no valid line changes its meaning.
    /// </summary>
    /// <param name="args">The typed arguments.</param>
    /// <param name="known">All options of the program, with their aliases.</param>
    public static string[] Correct(IReadOnlyList<string> args, IReadOnlyCollection<KnownOption> known)
    {
        ArgumentNullException.ThrowIfNull(args);
        ArgumentNullException.ThrowIfNull(known);
        List<string> whole = Join(args);
        var corrected = new List<string>();
        for (int i = 0; i < whole.Count; i++)
        {
            string arg = whole[i];
            if (arg == End) return [.. corrected, .. whole[i..]];
            int end = EndOfName(arg);
            if (Find(arg[..end], known) is not { } option)
            {
                corrected.Add(arg);
                continue;
            }

            string? value = end == arg.Length ? null : arg[(end + 1)..];
            string? next = i + 1 < whole.Count && !IsOption(whole[i + 1]) ? whole[i + 1] : null;
            if (value is null && next?.StartsWith('=') == true)
            {
                (value, i) = (next[1..], i + 1);
                next = i + 1 < whole.Count && !IsOption(whole[i + 1]) ? whole[i + 1] : null;
            }

            if (string.IsNullOrEmpty(value) && next is not null && (option.TakesValue || IsTrue(next))) (value, i) = (next, i + 1);
            if (!option.TakesValue && value is not null && IsTrue(value)) value = null;
            corrected.Add(value is null ? option.Name : $"{option.Name}={value.TrimEnd(',')}");
        }

        return [.. corrected];
    }

    /// <summary>Returns the name that a misspelt one was probably meant to be, or null if none is similar.</summary>
    /// <param name="typed">A name, with or without its dashes.</param>
    /// <param name="known">All valid names.</param>
    public static string? Nearest(string typed, IEnumerable<string> known)
    {
        ArgumentNullException.ThrowIfNull(typed);
        string word = Plain(typed[..EndOfName(typed)]);
        if (word.Length < 2) return null;
        (string Name, int Distance) best = known.Select(name => (name, DistanceOf(word, Plain(name)))).DefaultIfEmpty(("", int.MaxValue)).MinBy(pair => pair.Item2);
        return best.Distance <= Math.Clamp(word.Length / 3, 1, MaxEdits) ? best.Name : null;
    }

    /// <summary>Joins lists that have spaces beside their commas.</summary>
    private static List<string> Join(IReadOnlyList<string> args)
    {
        var joined = new List<string>();
        for (int i = 0; i < args.Count; i++)
        {
            if (args[i] == End) return [.. joined, .. args.Skip(i)];
            string arg = args[i].TrimEnd('\r');
            if (arg.Length < args[i].Length && arg.Length == 0) continue;
            bool followsValue = joined.Count > 0 && !IsOption(arg) && (!IsOption(joined[^1]) || EndOfName(joined[^1]) < joined[^1].Length);
            if (followsValue && (joined[^1].EndsWith(',') || arg.StartsWith(','))) joined[^1] += arg;
            else joined.Add(arg);
        }

        return joined;
    }

    private static int EndOfName(string arg) => arg.AsSpan().IndexOfAny('=', ' ') is var end and >= 0 ? end : arg.Length;

    private static bool IsOption(string arg) => arg.Length > 1 && IsDash(arg[0]);

    private static bool IsTrue(string value) => TypedText.Clean(value).ToUpperInvariant() is "TRUE" or "YES" or "ON" or "1";

    private static KnownOption? Find(string typed, IReadOnlyCollection<KnownOption> known)
    {
        if (!IsOption(typed)) return null;
        foreach (KnownOption option in known)
        {
            if (option.Name == typed) return option;
        }

        foreach (KnownOption option in known)
        {
            if (Plain(option.Name) == Plain(typed)) return option;
        }

        return null;
    }

    /// <summary>Returns a name in lower case, without its leading dashes and with dashes for underscores. People often write these differently.</summary>
    private static string Plain(string name) => string.Concat(name.Select(c => c == '_' || IsDash(c) ? '-' : char.ToLowerInvariant(c))).TrimStart('-');

    /// <summary>Returns true for a dash, also for the longer dashes that text programs make of it.</summary>
    private static bool IsDash(char c) => c is '-' or '\u2010' or '\u2011' or '\u2012' or '\u2013' or '\u2014' or '\u2212';

    /// <summary>
    /// Returns the number of edits between two names: letters to add, remove, replace, or swap with the next one. A part of a name, as in --join, counts as one more
    /// edit.
    /// </summary>
    private static int DistanceOf(string typed, string name)
    {
        int distance = Edits(typed, name);
        string[] parts = name.Split('-');
        return parts.Length < 2 || typed.Length < 3 ? distance : Math.Min(distance, parts.Min(part => Edits(typed, part)) + 1);
    }

    /// <summary>Counts the letters to insert, delete, replace or swap with their neighbour.</summary>
    public static int Edits(string from, string to)
    {
        int[,] edits = new int[from.Length + 1, to.Length + 1];
        for (int i = 0; i <= from.Length; i++) edits[i, 0] = i;
        for (int j = 0; j <= to.Length; j++) edits[0, j] = j;
        for (int i = 1; i <= from.Length; i++)
        {
            for (int j = 1; j <= to.Length; j++)
            {
                int replaced = edits[i - 1, j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1);
                edits[i, j] = Math.Min(replaced, Math.Min(edits[i - 1, j], edits[i, j - 1]) + 1);
                if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1]) edits[i, j] = Math.Min(edits[i, j], edits[i - 2, j - 2] + 1);
            }
        }

        return edits[from.Length, to.Length];
    }
}
