using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks that the pages under docs/ stay short, and that all links work.</summary>
public sealed partial class ManualTests
{
    private const int MostLinesOfPage = 400;
    private const int MostWordsOfReadme = 900;
    private const int MostWordsOfManual = 65_000;

    private static readonly string[] Pages =
    [
        .. Directory.EnumerateFiles(Repository.Root, "*.md").Select(file => Path.GetFileName(file)!),
        .. Repository.Files("*.md", "src", "tests", "bench", "docs", "deploy", "examples"),
    ];

    [Fact]
    public void Each_page_of_the_manual_is_short() =>
        Assert.All(Repository.Files("*.md", "docs"), page => Assert.InRange(LinesOf(page), 1, MostLinesOfPage));

    [Fact]
    public void The_whole_manual_is_short() => Assert.InRange(Repository.Files("*.md", "docs").Sum(WordsOf), 1, MostWordsOfManual);

    /// <summary>The present version's number may stand in the name of an image.</summary>
    [Fact]
    public void Only_the_page_about_upgrades_names_earlier_versions_and_feature_levels() => Assert.All(
        Repository.Files("*.md", "docs").Except(["docs/upgrading.md"]),
        page => Assert.DoesNotMatch(@"(?<![\w.:""])0\.[1-9]\.0\b|\blevel \d", Repository.Read(page)));

    [Fact]
    public void The_readme_is_short() => Assert.InRange(WordsOf("README.md"), 1, MostWordsOfReadme);

    [Fact]
    public void The_readme_leads_to_an_index_of_all_pages_of_the_manual()
    {
        const string Index = "docs/README.md";
        string[] linked = [Index, .. Links(Index).Select(link => link.Target)];

        Assert.Contains(Index, Links("README.md").Select(link => link.Target));
        Assert.All(Repository.Files("*.md", "docs"), page => Assert.Contains(page, linked));
    }

    /// <summary>Links to other hosts are not checked.</summary>
    [Fact]
    public void Every_link_between_files_leads_to_a_file_and_a_heading_that_exist()
    {
        (string Page, string Target, string Anchor)[] links = [.. Pages.SelectMany(page => Links(page).Select(link => (page, link.Target, link.Anchor)))];
        string[] broken = [.. links.Where(link => !Exists(link.Target, link.Anchor)).Select(link => $"{link.Page}: {link.Target}#{link.Anchor}")];

        Assert.True(links.Length > 50, $"only {links.Length} links were found");
        Assert.Empty(broken);
    }

    [Fact]
    public void The_readmes_in_both_languages_have_the_same_commands() =>
        Assert.Equal(MarkdownCode.Commands(Repository.Read("README.md")), MarkdownCode.Commands(Repository.Read("README.zh.md")));

    [Fact]
    public void The_readmes_in_both_languages_have_the_same_sections_and_links()
    {
        Assert.Equal(Heading().Count(Repository.Read("README.md")), Heading().Count(Repository.Read("README.zh.md")));
        Assert.Equal(LinksButToTheOther("README.md"), LinksButToTheOther("README.zh.md"));

        static IEnumerable<(string, string)> LinksButToTheOther(string readme) =>
            Links(readme).Where(link => link.Target is not ("README.md" or "README.zh.md"));
    }

    /// <summary><c>bench/compare</c> updates only the page of measurements.</summary>
    [Theory]
    [InlineData("README.md")]
    [InlineData("README.zh.md")]
    public void The_readmes_rates_and_versions_are_the_measured_ones(string readme)
    {
        AssertHas(readme, $" {Cell("gache, `follower-lease`, at the local node", 2)} ");
        AssertHas(readme, $" {Cell("gache, `quorum`, at the leader", 2)} ");
        AssertHas(readme, Measured(@"(?m)^\| (Valkey [\d.]+) \|"));
        AssertHas(readme, $" {Cell(@"POST \| 64 \| gache3", 1)} ");
        AssertHas(readme, Measured(@"`etcd3-grpc`: (etcd [\d.]+)"));

        static string Cell(string firstCells, int skipped) => Measured($@"(?m)^\| {firstCells} \|(?:[^|]*\|){{{skipped}}} ([\d,.]+) ");
    }

    [Fact]
    public void The_readmes_gaps_are_the_measured_ones()
    {
        string kills = Measured(@"(?m)^\| the leader is killed [^|]*\| (\d+) ");
        string killed = Measured(@"(?m)^\| the leader is killed [^|]*\| \d+ \| (\d+) \[");
        string paused = Measured(@"(?m)^\| the leader is paused [^|]*\| \d+ \| (\d+) \[");

        AssertHas("README.md", $"stop for {killed} ms (median of {kills} kills). When it hangs, they stop for {paused} ms.");
        AssertHas("README.zh.md", $"写入中断 {killed} ms（{kills} 次的中位数）。领导者只是失去响应时，写入中断 {paused} ms。");
    }

    [Fact]
    public void Each_alarm_has_one_row_in_the_page_of_remedies()
    {
        string members = Repository.Read("src/Gache.Replication/Alarm.cs").Split("enum AlarmCode")[1];
        string[] codes = [.. EnumMember().Matches(members).Select(name => JsonNamingPolicy.KebabCaseLower.ConvertName(name.Value))];
        string[] shown = [.. CodeInFirstCell().Matches(Repository.Read("docs/alarms.md")).Select(code => code.Groups[1].Value)];

        Assert.NotEmpty(codes);
        Assert.Equal(codes.Order(StringComparer.Ordinal), shown.Order(StringComparer.Ordinal));
    }

    private static void AssertHas(string page, string text) =>
        Assert.True(Repository.Read(page).Contains(text, StringComparison.Ordinal), $"{page} must have this text:\n{text}");

    /// <summary>Returns the first group of a pattern in the page of measurements.</summary>
    private static string Measured(string pattern)
    {
        Match match = Regex.Match(Repository.Read("docs/performance.md"), pattern);
        Assert.True(match.Success, $"docs/performance.md has nothing like {pattern}");
        return match.Groups[1].Value;
    }

    private static int LinesOf(string page) => Repository.Read(page).TrimEnd('\n').Split('\n').Length;

    /// <summary>Counts as <c>wc -w</c> does.</summary>
    private static int WordsOf(string page) => Repository.Read(page).Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries).Length;

    private static bool Exists(string target, string anchor)
    {
        string path = Path.Combine(Repository.Root, target);
        if (anchor.Length == 0) return File.Exists(path) || Directory.Exists(path);
        return File.Exists(path) && Anchors(File.ReadAllText(path)).Contains(anchor);
    }

    /// <summary>Returns the page's links to files of the repository, with paths relative to its root.</summary>
    private static IEnumerable<(string Target, string Anchor)> Links(string page)
    {
        string folder = Path.GetDirectoryName(Path.Combine(Repository.Root, page))!;
        foreach (Match match in Link().Matches(MarkdownCode.WithoutCode(Repository.Read(page))))
        {
            string[] parts = match.Groups[1].Value.Split('#', 2);
            if (parts[0].Contains(':', StringComparison.Ordinal)) continue; // http:, mailto:
            string target = parts[0].Length == 0 ? page : Path.GetRelativePath(Repository.Root, Path.GetFullPath(Path.Combine(folder, parts[0])));
            yield return (target, parts.Length == 1 ? "" : parts[1]);
        }
    }

    /// <summary>Returns the anchors that GitHub gives to a page's headings.</summary>
    private static HashSet<string> Anchors(string markdown)
    {
        var anchors = new HashSet<string>();
        foreach (Match heading in Heading().Matches(MarkdownCode.WithoutBlocks(markdown)))
        {
            var anchor = new StringBuilder();
            foreach (char c in heading.Groups[1].Value.Trim().ToLowerInvariant())
            {
                if (char.IsLetterOrDigit(c) || c is '-' or '_') anchor.Append(c);
                else if (c == ' ') anchor.Append('-');
            }

            string name = anchor.ToString();
            for (int n = 1; !anchors.Add(name); n++) name = $"{anchor}-{n}";
        }

        return anchors;
    }

    [GeneratedRegex(@"\]\(([^()\s]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex("(?m)^#{1,6} (.+)$")]
    private static partial Regex Heading();

    [GeneratedRegex(@"(?m)(?<=^    )\w+")]
    private static partial Regex EnumMember();

    [GeneratedRegex(@"(?m)(?<=^\|[^|\n]*)`([a-z-]+)`")]
    private static partial Regex CodeInFirstCell();
}
