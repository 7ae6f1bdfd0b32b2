using Gache.Compare.Subjects;

namespace Gache.Compare.Report;

/// <summary>
/// Updates <c>docs/performance.md</c> or another page. The text is written by hand; each mode replaces what stands between its two markers.
/// </summary>
internal static class PerformancePage
{
    /// <summary>The page with the details of reads in zones.</summary>
    public const string Zones = "docs/zones.md";

    /// <summary>The page with the methods, and with the figures that only developers need.</summary>
    public const string Methods = "bench/README.md";

    /// <summary>Prints the figures of a mode and puts them into the page.</summary>
    public static void Write(Workbench bench, CompareOptions options, string mode, string text, string name = "docs/performance.md")
    {
        Console.Out.WriteLine(text);
        if (!options.IsWriting) return;
        string path = Path.Combine(bench.Root, name);
        File.WriteAllText(path, Replaced(File.ReadAllText(path), name, mode, text));
        Console.Error.WriteLine($"bench/compare: written to {name}, between the markers of {mode}");
    }

    private static string Replaced(string page, string name, string mode, string text)
    {
        string first = $"<!-- {mode} -->\n";
        string last = $"<!-- /{mode} -->";
        int from = page.IndexOf(first, StringComparison.Ordinal);
        int to = page.IndexOf(last, StringComparison.Ordinal);
        if (from < 0 || to < from) throw new CompareException($"{name} has no markers of {mode}");
        return $"{page[..(from + first.Length)]}{text.TrimEnd()}\n{page[to..]}";
    }
}
