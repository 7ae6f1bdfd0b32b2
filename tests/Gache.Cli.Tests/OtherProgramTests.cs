using System.Diagnostics;
using System.Runtime.Versioning;
using Xunit;

namespace Gache.Cli.Tests;

/// <summary>Checks that an installed <c>gache</c>, which is the tool, starts the program that a command belongs to.</summary>
[UnsupportedOSPlatform("windows")]
public sealed class OtherProgramTests : IDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private readonly DirectoryInfo folder = Directory.CreateTempSubdirectory("gache-installed-");

    [Theory]
    [InlineData("", "gache", "")]
    [InlineData("--raft-dir data", "gache", "--raft-dir data")]
    [InlineData("--help", "gache", "--help")]
    [InlineData("no-such-word", "gache", "no-such-word")]
    [InlineData("cluster recover --dry-run", "gache", "recover --dry-run")]
    [InlineData("bench 127.0.0.1:8000", "gache-bench", "bench 127.0.0.1:8000")]
    public void Other_commands_and_all_options_belong_to_other_programs(string typed, string program, string given)
    {
        OtherProgram? other = OtherProgram.For(Split(typed), "/lib");

        Assert.NotNull(other);
        Assert.Equal(($"/lib/{program}", given), (other.Path, string.Join(' ', other.Arguments)));
    }

    [Theory]
    [InlineData("playground --shards 1")]
    [InlineData("lock name -- true")]
    [InlineData("cluster")]
    [InlineData("cluster show recover")]
    public void The_tool_runs_its_own_commands_itself(string typed) => Assert.Null(OtherProgram.For(Split(typed), "/lib"));

    [Fact]
    public async Task It_becomes_the_program_in_the_same_process_with_the_callers_folder_arguments_and_input()
    {
        string link = Install("""
            #!/bin/sh
            read -r typed
            printf '%s|%s|%s|%s|%s' "$$" "$PWD" "$typed" "$GACHE_PORT" "$#"
            for argument; do printf '|%s' "$argument"; done
            exit 3
            """);

        using Process process = Start(link, "--advertise", "a b", "", "ü");
        await process.StandardInput.WriteLineAsync("a line");
        string said = await process.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        await process.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Deadline, TestContext.Current.CancellationToken);

        Assert.Equal($"{process.Id}|{folder.FullName}|a line|8001|4|--advertise|a b||ü", said);
        Assert.Equal(3, process.ExitCode);
    }

    [Fact]
    public async Task A_program_that_is_missing_is_named_in_one_line()
    {
        using Process process = Start(Install(server: null));
        string said = await process.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        await process.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Deadline, TestContext.Current.CancellationToken);

        Assert.Equal(127, process.ExitCode);
        Assert.Matches($"^gache: {folder.FullName}/lib/gache cannot be started: No such file or directory. Install gache again\n$", said);
    }

    public void Dispose() => folder.Delete(recursive: true);

    private static string[] Split(string typed) => typed.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    private Process Start(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = folder.FullName,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment["DOTNET_ROOT"] = Path.GetFullPath(Path.Combine(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "../../.."));
        start.Environment["GACHE_PORT"] = "8001";
        return Process.Start(start)!;
    }

    /// <summary>Copies the tool into a folder, with a script instead of the server, and returns a link to it.</summary>
    private string Install(string? server)
    {
        string programs = Path.Combine(folder.FullName, "lib");
        Directory.CreateDirectory(programs);
        foreach (string file in Directory.GetFiles(Path.GetDirectoryName(BuiltPrograms.Tool)!)) File.Copy(file, Path.Combine(programs, Path.GetFileName(file)));
        if (server is not null)
        {
            File.WriteAllText(Path.Combine(programs, "gache"), server);
            File.SetUnixFileMode(Path.Combine(programs, "gache"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        }

        string link = Path.Combine(folder.FullName, "started");
        File.CreateSymbolicLink(link, Path.Combine(programs, "gache-tool"));
        return link;
    }
}
