using System.Text.RegularExpressions;
using System.Xml.Linq;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks that the architecture page and the design pages match the code.</summary>
public sealed partial class DesignPagesTests
{
    private const int MostLinesOfArchitecture = 150;

    private static readonly string[] Pages = ["ARCHITECTURE.md", .. Repository.Files("DESIGN.md", "src", "tests")];

    private static readonly string[] Sources = [.. Repository.Files("*.cs", "src", "tests", "bench")];

    private static readonly string[] Packages =
        [.. XDocument.Parse(Repository.Read("Directory.Packages.props")).Descendants("PackageVersion").Select(package => (string)package.Attribute("Include")!)];

    /// <summary>The files that declare each type. A partial type has several.</summary>
    private static readonly ILookup<string, string> Types = Sources
        .SelectMany(file => TypeDeclaration().Matches(Repository.Read(file)).Select(found => (Name: found.Groups[1].Value, File: file)))
        .ToLookup(type => type.Name, type => type.File, StringComparer.Ordinal);

    public static TheoryData<string> AllPages => [.. Pages];

    [Fact]
    public void The_architecture_page_is_short() =>
        Assert.InRange(Repository.Read("ARCHITECTURE.md").TrimEnd().Split('\n').Length, 1, MostLinesOfArchitecture);

    /// <summary>
    /// Checks everything in backticks that looks like a type, a member or a file. The table of promises has its own test.
    /// </summary>
    [Theory]
    [MemberData(nameof(AllPages))]
    public void Every_type_and_file_that_a_design_page_names_exists(string page)
    {
        string[] names =
        [
            .. Repository.Read(page).Split('\n').Where(line => !line.StartsWith("    ", StringComparison.Ordinal) && !PromiseLine().IsMatch(line))
                .SelectMany(line => CodeSpan().Matches(line)).Select(span => span.Groups[1].Value).Distinct(),
        ];

        string[] missing = [.. names.Where(name => !Exists(name, page))];

        Assert.True(names.Length > 5, $"{page}: only {names.Length} names were found");
        Assert.True(missing.Length == 0, $"{page} names things that are not in the sources: {string.Join(", ", missing)}");
    }

    [Fact]
    public void Every_page_that_a_comment_cites_is_in_the_repository()
    {
        string[] missing =
        [
            .. Sources.SelectMany(file => Comment().Matches(Repository.Read(file)).SelectMany(comment => PageName().Matches(comment.Value))
                .Select(cited => cited.Value).Where(cited => !IsNear(file, cited)).Select(cited => $"{file}: {cited}")),
        ];

        Assert.Empty(missing);
    }

    private static bool Exists(string name, string page)
    {
        string folder = Path.GetDirectoryName(page)!;
        if (Packages.Contains(name) || name.StartsWith("System.", StringComparison.Ordinal)) return true;
        if (ProjectName().IsMatch(name)) return Project.All.Any(project => project.Name == name);
        if (FileName().IsMatch(name)) return Repository.Files(name, folder.Length == 0 ? "." : folder).Any() || File.Exists(Path.Combine(Repository.Root, name));
        if (RelativePath().IsMatch(name)) return Array.Exists([folder, ""], from => Path.Exists(Path.Combine(Repository.Root, from, name)));
        if (TypeAndMember().Match(name) is { Success: true } member)
            return Types[member.Groups[1].Value].Any(file => Regex.IsMatch(Repository.Read(file), $@"\b{member.Groups[2].Value}\b"));
        return !CapitalisedName().IsMatch(name) || Types.Contains(name) || IsMemberNear(folder, name);
    }

    /// <summary>Returns whether a member of this name, such as a phase, an outcome or a method, is declared beside the page.</summary>
    private static bool IsMemberNear(string folder, string name) => folder.Length > 0 && Repository.Files("*.cs", folder)
        .Any(file => Regex.IsMatch(Repository.Read(file), $@"^    (?:{name}(?: = \w+)?,|(?:public|internal) [^(=;]*\b{name}\b(?:\(|;| =>| \{{))", RegexOptions.Multiline));

    /// <summary>Returns whether a page is in the root, in the source's folder, or in a folder above it.</summary>
    private static bool IsNear(string file, string page)
    {
        for (string? folder = Path.GetDirectoryName(file); folder is not null; folder = Path.GetDirectoryName(folder))
        {
            if (File.Exists(Path.Combine(Repository.Root, folder, page))) return true;
        }

        return false;
    }

    [GeneratedRegex(@"\b(?:class|struct|interface|enum|record|delegate [\w<>]+)\s+([A-Z]\w*)")]
    private static partial Regex TypeDeclaration();

    [GeneratedRegex("`([^`]+)`")]
    private static partial Regex CodeSpan();

    [GeneratedRegex(@"^\| P\d+ \|")]
    private static partial Regex PromiseLine();

    [GeneratedRegex(@"^Gache(?:\.[A-Z]\w*)+$")]
    private static partial Regex ProjectName();

    [GeneratedRegex(@"^\w[\w.]*\.(?:cs|csproj|props|md|mibc)$")]
    private static partial Regex FileName();

    [GeneratedRegex(@"^\w[\w.-]*/[\w./-]*$")]
    private static partial Regex RelativePath();

    [GeneratedRegex(@"^([A-Z]\w*[a-z]\w*)\.([A-Z]\w*)$")]
    private static partial Regex TypeAndMember();

    [GeneratedRegex(@"^[A-Z]\w*[a-z]\w*$")]
    private static partial Regex CapitalisedName();

    [GeneratedRegex("//.*")]
    private static partial Regex Comment();

    [GeneratedRegex(@"\b[\w/.-]+\.md\b")]
    private static partial Regex PageName();
}
