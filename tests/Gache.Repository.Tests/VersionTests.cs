using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks <c>.ci/version</c> on a copy of the files that may name the version.</summary>
public sealed class VersionTests
{
    [Fact]
    public async Task All_files_have_one_version_and_one_command_changes_it()
    {
        using ShellScript script = ShellScript.Copy(".ci/version", dotnet: "");
        string[] files =
        [
            "Directory.Build.props", "README.md", "README.zh.md", .. Repository.Files("*", "deploy"),
            .. Repository.Files("*.md", "docs", "examples"), .. Repository.Files("packages.lock.json", "src", "tests", "bench", "examples"),
        ];
        foreach (string file in files) script.Write(file, Repository.Read(file));
        string version = (await RunAsync()).Out.Trim();
        Assert.Equal((0, "", ""), await RunAsync("--check"));
        Assert.Equal(64, (await RunAsync("77.1")).Code);

        Assert.Equal((0, "", ""), await RunAsync("77.1.2"));

        Assert.All(files, file =>
            Assert.Equal(Repository.Read(file), script.Read(file).Replace("77.1.2", version, StringComparison.Ordinal)));
        Assert.DoesNotContain(files, file => Path.GetExtension(file) != ".md" && script.Read(file).Split('\n').Any(IsOld));
        script.Write("deploy/helm/Chart.yaml", $"appVersion: {version}\n");
        Assert.Equal(
            (1, "", "deploy/helm/Chart.yaml has another version than 77.1.2. Type .ci/version 77.1.2\n"), await RunAsync("--check"));

        bool IsOld(string line) =>
            line.Contains(version, StringComparison.Ordinal) && line.Contains("gache", StringComparison.OrdinalIgnoreCase);

        Task<(int Code, string Out, string Err)> RunAsync(params string[] arguments) =>
            script.RunAsync(TestContext.Current.CancellationToken, arguments: arguments);
    }
}
