using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks the 140 columns of <c>.editorconfig</c>, which no analyzer does.</summary>
public sealed class LineLengthTests
{
    private const int MaxColumns = 140;
    private const string ListOfOlderFiles = "tests/Gache.Repository.Tests/long-lines.txt";

    /// <summary>The length of the list. Lower it when you remove a file, and never raise it.</summary>
    private const int MaxOlderFiles = 932;

    private static readonly string[] OlderFiles =
        Repository.Read(ListOfOlderFiles).Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    [Fact]
    public void Only_listed_older_files_have_long_lines()
    {
        string[] files = [.. Repository.Files("*.cs", "src", "tests", "bench", "examples")];

        string[] tooLong = [.. files.Except(OlderFiles).SelectMany(LongLinesOf)];

        Assert.True(files.Length > 500, $"only {files.Length} files were read");
        Assert.True(tooLong.Length == 0, $"wrap these lines at {MaxColumns} columns:\n{string.Join('\n', tooLong)}");
    }

    [Fact]
    public void The_list_of_older_files_only_shrinks()
    {
        string[] needless = [.. OlderFiles.Where(file => !File.Exists(Path.Combine(Repository.Root, file)) || !LongLinesOf(file).Any())];

        Assert.True(needless.Length == 0, $"remove these files from {ListOfOlderFiles}:\n{string.Join('\n', needless)}");
        Assert.True(OlderFiles.Length <= MaxOlderFiles, $"{ListOfOlderFiles} takes no new files: wrap their lines");
    }

    private static IEnumerable<string> LongLinesOf(string file) => Repository.Read(file).Split('\n').Index()
        .Where(line => line.Item.TrimEnd('\r').Length > MaxColumns)
        .Select(line => $"{file}:{line.Index + 1}");
}
