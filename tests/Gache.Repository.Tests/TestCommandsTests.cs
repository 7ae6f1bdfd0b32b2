using System.Xml.Linq;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks that no test project drops out of the commands, with a <c>dotnet</c> that records its calls.</summary>
public sealed class TestCommandsTests
{
    private const string WithOutsidePrograms = "tests/Gache.Outside";

    /// <summary>Reports one passed test. It exits with 1 if the file <c>failing</c> has its arguments.</summary>
    private const string Recorder = """
        #!/bin/bash
        echo "$*" >>calls
        printf 'Test run summary: Passed!\n  failed: 0\n  succeeded: 1\n'
        [[ $* != "$(cat failing)" ]]

        """;

    private static IEnumerable<string> TestFolders =>
        Project.All.Where(static project => project.PackageNames.Contains("xunit.v3")).Select(static project => FolderOf(project.Path));

    [Fact]
    public void The_large_solution_has_every_project() =>
        Assert.Equal(Project.All.Select(static project => project.Path).Order(StringComparer.Ordinal), ProjectsOf("tests/All.slnx"));

    [Theory]
    [InlineData(".ci/run")]
    [InlineData("tests/all")]
    public async Task A_script_builds_once_and_runs_each_test_project_once(string name)
    {
        using ShellScript script = Copy(name, failing: "");

        (int exit, _, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        string[] calls = script.Read("calls").Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(0, exit);
        string build = Assert.Single(calls, static call => call.StartsWith("build", StringComparison.Ordinal));
        Assert.Contains("tests/All.slnx", build.Split(' '));
        Assert.Single(calls, static call => call.EndsWith("Gache.Simulation.Tests --explicit only", StringComparison.Ordinal));
        Assert.Equal(
            TestFolders.Where(folder => name == ".ci/run" || folder != WithOutsidePrograms).Order(StringComparer.Ordinal),
            calls.SelectMany(FoldersRunBy).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData(".ci/run", "\n6 passed, 1 failed\n")]
    [InlineData("tests/all", "\nparts that failed: core\n")]
    public async Task A_failure_of_the_core_fails_the_run_and_the_other_tests_still_run(string name, string end)
    {
        using ShellScript script = Copy(name, failing: "test --no-build");

        (int exit, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        Assert.Equal(1, exit);
        Assert.EndsWith(end, output, StringComparison.Ordinal);
        Assert.Contains("tests/Gache.EndToEnd\n", script.Read("calls"), StringComparison.Ordinal);
    }

    /// <summary>Returns the test projects that a call of <c>dotnet</c> runs without a filter.</summary>
    private static IEnumerable<string> FoldersRunBy(string call) => call.Split(' ') switch
    {
        ["test", "--no-build"] => ProjectsOf("Gache.slnx").Select(FolderOf).Intersect(TestFolders),
        ["test", "--no-build", "--project", string folder] => [folder],
        ["test", "--test-modules", string modules] => modules.Split(';').Select(static module => module.Split("/bin/")[0]),
        _ => [],
    };

    private static IEnumerable<string> ProjectsOf(string solution) => XDocument.Parse(Repository.Read(solution)).Descendants("Project")
        .Select(project => Path.Combine(Repository.Root, solution, "..", (string)project.Attribute("Path")!))
        .Select(static path => Path.GetRelativePath(Repository.Root, path).Replace('\\', '/'))
        .Order(StringComparer.Ordinal);

    private static string FolderOf(string path) => path[..path.LastIndexOf('/')];

    private static ShellScript Copy(string name, string failing)
    {
        ShellScript script = ShellScript.Copy(name, Recorder);
        script.Write("tests/all", Repository.Read("tests/all"), isExecutable: true);
        script.Write("Gache.slnx", Repository.Read("Gache.slnx"));
        script.Write("failing", failing);
        script.Write($"{WithOutsidePrograms}/packages.txt", "");
        foreach (string folder in TestFolders) Directory.CreateDirectory(Path.Combine(script.Folder, folder));
        return script;
    }
}
