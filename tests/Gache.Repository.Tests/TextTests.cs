using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks for text that must not be in any file of the project.</summary>
public sealed class TextTests
{
    // Concatenated, so that this file does not contain them.
    private static readonly string[] Forbidden =
        ["TO" + "DO", "FIX" + "ME", "NotImplemented" + "Exception", "Fact(" + "Skip", "Theory(" + "Skip", "Assert." + "Skip"];

    private static readonly string[] Patterns =
        ["*.cs", "*.csproj", "*.md", "*.sh", "*.txt", "*.props", "*.targets", "*.service"];

    private static readonly string[] AtTheRoot =
        ["README.md", "README.zh.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "CHANGELOG.md", "SECURITY.md", "LICENSE", "gache", "gache.cmd", "bench/compare", "bench/profile", ".ci/run"];

    [Fact]
    public void Nothing_is_left_for_later_and_no_test_is_skipped()
    {
        string[] files =
        [
            .. AtTheRoot, .. Patterns.SelectMany(pattern => Repository.Files(pattern, "src", "tests", "bench", "docs", "deploy", "examples")),
        ];

        string[] found =
        [
            .. files.SelectMany(file => Forbidden
                .Where(word => Repository.Read(file).Contains(word, StringComparison.Ordinal))
                .Select(word => $"{file}: {word}")),
        ];

        Assert.True(files.Length > 50, $"only {files.Length} files were read");
        Assert.Empty(found);
    }

    /// <summary>The set-up is only a clone and an SDK, so the README needs no other command to start or to test.</summary>
    [Fact]
    public void The_readme_needs_two_commands_and_no_set_up()
    {
        string[] commands = [.. MarkdownCode.Commands(Repository.Read("README.md"))];
        string[] setUp = ["apt", "sudo", "export ", "npm", "pip", "docker", "make", "dotnet build", "dotnet restore", "dotnet run", "dotnet tool"];

        Assert.Contains("./gache", commands);
        Assert.Equal(["dotnet test"], commands.Where(line => line.StartsWith("dotnet", StringComparison.Ordinal)).Distinct());
        Assert.DoesNotContain(commands, line => setUp.Any(word => line.StartsWith(word, StringComparison.Ordinal)));
    }

    /// <summary>Keeps the table "Where each promise is tested" correct when a test is renamed.</summary>
    [Fact]
    public void Every_promise_has_a_line_and_every_test_named_in_it_exists()
    {
        string page = Repository.Read("tests/README.md");
        string table = page[page.IndexOf("| promise | held by |", StringComparison.Ordinal)..];
        string sources = string.Concat(Repository.Files("*.cs", "tests").Select(file => $"{file}\n{Repository.Read(file)}"));

        for (int promise = 1; promise <= 16; promise++) Assert.Contains($"| P{promise} |", table, StringComparison.Ordinal);
        string[] names = [.. table.Split('`').Where((_, i) => i % 2 == 1).SelectMany(name => name.StartsWith("Gache.", StringComparison.Ordinal) ? [name] : name.Split('.'))];
        Assert.True(names.Length > 20, table);
        Assert.DoesNotContain(names, name => !sources.Contains(name, StringComparison.Ordinal));
    }
}
