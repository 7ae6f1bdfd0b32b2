using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.RegularExpressions;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks <c>./gache</c> with a <c>dotnet</c> whose "build" makes programs that print their path and their arguments.</summary>
public sealed partial class StartScriptTests : IDisposable
{
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(60);

    private readonly ShellScript script = ShellScript.Copy("gache", FakeSdk.Dotnet);
    private readonly DirectoryInfo elsewhere = Directory.CreateTempSubdirectory("gache-elsewhere-");

    public StartScriptTests() => script.Write("src/Gache.Server/Program.cs", "return 0;\n");

    private static bool HasNativeCode => OperatingSystem.IsLinux() && RuntimeInformation.OSArchitecture == Architecture.X64;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private int Builds => script.Read("tools/builds").Split("building").Length - 1;

    [Fact]
    public async Task It_becomes_the_server_in_the_callers_folder_with_the_callers_arguments()
    {
        string link = Path.Combine(elsewhere.FullName, "linked");
        File.CreateSymbolicLink(link, script.Path);

        using Process process = script.Start(link, elsewhere.FullName, "-p", "8001", "a b");
        string said = await process.StandardOutput.ReadToEndAsync(Cancel);
        await process.WaitForExitAsync(Cancel);

        Assert.Equal($"{elsewhere.FullName}|-p 8001 a b|{process.Id}\n", said);
        Assert.Equal(3, process.ExitCode);
    }

    /// <summary>Many people type <c>sh</c> out of habit, and <c>sh</c> may not be bash.</summary>
    [Fact]
    public async Task It_runs_when_it_is_given_to_sh()
    {
        (int code, string output, string errors) = await script.RunAsync(Cancel, path: "sh", arguments: [script.Path, "-p", "8001"]);
        Assert.Equal((3, ""), (code, errors.Contains("Illegal option", StringComparison.Ordinal) ? errors : ""));
        Assert.Contains("-p 8001", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("playground", "--shards", "1")]
    [InlineData("cluster", "show")]
    [InlineData("cluster", "recover", "--dry-run")]
    [InlineData("no-such-word")]
    public async Task Every_command_goes_to_the_same_program(params string[] args)
    {
        using Process process = script.Start(from: elsewhere.FullName, arguments: args);
        string said = await process.StandardOutput.ReadToEndAsync(Cancel);
        await process.WaitForExitAsync(Cancel);

        Assert.Equal($"{elsewhere.FullName}|{string.Join(' ', args)}|{process.Id}\n", said);
        Assert.Equal(3, process.ExitCode);
    }

    [Fact]
    public async Task The_help_of_the_load_tool_needs_no_build()
    {
        script.Write("src/Gache.Bench/help.txt", "the options");

        (int code, string output, _) = await script.RunAsync(Cancel, arguments: ["bench", "--help"]);

        Assert.Equal((0, "the options"), (code, output));
        Assert.False(Directory.Exists(Path.Combine(script.Folder, ".gache-build")));
    }

    [Fact]
    public async Task The_load_tool_is_built_at_its_first_use_and_separately_from_the_node()
    {
        script.Write("src/Gache.Bench/Program.cs", "return 0;\n");
        await script.RunAsync(Cancel);
        Assert.Empty(Directory.GetFiles(Path.Combine(script.Folder, ".gache-build/bin"), "gache-bench", SearchOption.AllDirectories));

        (int code, string output, _) = await script.RunAsync(Cancel, arguments: ["bench", "127.0.0.1:8000"]);
        Assert.Equal((5, "bench"), (code, output.Split('|')[0]));
        Assert.Equal("bench 127.0.0.1:8000", output.Split('|')[2]);
        Assert.Equal(2, Builds);

        // Neither makes the other build again, or removes the other's files.
        Assert.Equal(3, (await script.RunAsync(Cancel)).Code);
        Assert.Equal(5, (await script.RunAsync(Cancel, arguments: "bench")).Code);
        script.Write("src/Gache.Bench/Program.cs", "return 12;\n");
        Assert.Equal(3, (await script.RunAsync(Cancel)).Code);
        Assert.Equal(2, Builds);
        Assert.Equal(5, (await script.RunAsync(Cancel, arguments: "bench")).Code);
        Assert.Equal(3, (await script.RunAsync(Cancel)).Code);
        Assert.Equal(3, Builds);
    }

    [Theory]
    [InlineData("-p 8001 cluster")]
    [InlineData("-p 8001 bench")]
    public async Task A_line_that_begins_with_an_option_is_the_servers(string typed)
    {
        (int code, string output, _) = await script.RunAsync(Cancel, arguments: typed.Split(' '));

        Assert.Equal(3, code);
        Assert.Equal(typed, output.Split('|')[1]);
    }

    [Fact]
    public async Task It_builds_again_only_when_the_sources_changed()
    {
        await script.RunAsync(Cancel);
        await script.RunAsync(Cancel);
        Assert.Equal(1, Builds);

        script.Write("src/Gache.Server/packages.lock.json", "{}");
        script.Write("src/Gache.Server/obj/made.cs", "// made by a build");
        File.SetLastWriteTimeUtc(Path.Combine(script.Folder, "src/Gache.Server/Program.cs"), DateTime.UnixEpoch);
        await script.RunAsync(Cancel);
        Assert.Equal(1, Builds);

        script.Write("src/Gache.Server/Program.cs", "return 1;\n");
        await script.RunAsync(Cancel);
        Assert.Equal(2, Builds);

        script.Write("Directory.Build.props", "<Project />");
        await script.RunAsync(Cancel);
        Assert.Equal(3, Builds);
    }

    [Fact]
    public async Task Native_code_starts_in_place_of_the_quick_build_until_the_sources_change()
    {
        const string Hint = "\"./gache native\"";
        ActAsLinuxOnX64(linkerCode: 0);
        Assert.Contains(Hint, (await script.RunAsync(Cancel)).Err.TrimEnd().Split('\n')[^1], StringComparison.Ordinal);
        Assert.Contains(Hint, (await script.RunAsync(Cancel, arguments: "bench")).Err, StringComparison.Ordinal);
        await StartsAsync("ahead", builds: 2);

        for (int i = 0; i < 2; i++) Assert.Equal(0, (await script.RunAsync(Cancel, arguments: "native")).Code);
        File.SetLastWriteTimeUtc(Path.Combine(script.Folder, "src/Gache.Server/Program.cs"), DateTime.UnixEpoch);
        await StartsAsync("native", builds: 3);
        Assert.Empty((await script.RunAsync(Cancel, arguments: "bench")).Err);

        script.Write("src/Gache.Server/Program.cs", "return 1;\n");
        await StartsAsync("ahead", builds: 4);
    }

    [Theory]
    [InlineData("native", 1, 69, "gcc libc6-dev")]
    [InlineData("native", 0, 125, "error NU1301")]
    [InlineData("native -p 8001", 0, 64, "takes no arguments")]
    public async Task If_native_code_is_not_built_it_says_why_and_the_quick_build_stays(string typed, int linker, int expected, string why)
    {
        ActAsLinuxOnX64(linker);
        await script.RunAsync(Cancel);
        script.Write("tools/offline", "");

        (int code, _, string errors) = await script.RunAsync(Cancel, arguments: typed.Split(' '));

        Assert.Equal(expected, code);
        Assert.Contains(why, errors, StringComparison.Ordinal);
        await StartsAsync("ahead", Builds);
    }

    [Theory]
    [InlineData("go", 3)]
    [InlineData("broken", 125)]
    [InlineData("slow", 143)]
    public async Task A_build_ends_its_own_compiler_server_also_if_it_fails_or_is_stopped(string behaviour, int code)
    {
        script.Write($"tools/{behaviour}", "error CS1002: ; expected");
        using Process process = script.Start();
        if (behaviour == "slow")
        {
            while (!File.Exists(Path.Combine(script.Tools, "builds"))) await Task.Delay(20, Cancel);
            await script.RunAsync(Cancel, "bash", null, "-c", $"kill {process.Id}");
        }

        await process.WaitForExitAsync(Cancel);

        Assert.Equal(code, process.ExitCode);
        Assert.Matches(@"SharedCompilationId=(\S+) .*\nexec /the sdks/11.0.100/.* -shutdown -pipename:\1\n$", script.Read("tools/calls"));
    }

    [Fact]
    public async Task Many_started_at_once_make_one_build()
    {
        (int Code, string Out, string Err)[] runs = await Task.WhenAll(Enumerable.Range(0, 6).Select(_ => script.RunAsync(Cancel)));

        Assert.All(runs, run => Assert.Equal(3, run.Code));
        Assert.Equal(1, Builds);
    }

    [Fact]
    public async Task A_running_server_keeps_its_files_until_it_ends()
    {
        using Process running = script.Start(arguments: "--stay");
        await running.StandardOutput.ReadLineAsync(Cancel);
        string first = Path.GetDirectoryName(
            Directory.GetFiles(Path.Combine(script.Folder, ".gache-build/bin"), "gache", SearchOption.AllDirectories).Single())!;

        script.Write("src/Gache.Server/Program.cs", "return 2;\n");
        await script.RunAsync(Cancel);
        Assert.True(Directory.Exists(first));

        running.Kill();
        await running.WaitForExitAsync(Cancel);
        script.Write("src/Gache.Server/Program.cs", "return 4;\n");
        await script.RunAsync(Cancel);
        Assert.False(Directory.Exists(first));
    }

    [Fact]
    public async Task A_failed_build_shows_its_output_and_exits_with_125()
    {
        script.Write("tools/broken", "error CS1002: ; expected");
        (int code, string output, string errors) = await script.RunAsync(Cancel);

        Assert.Equal(125, code);
        Assert.Empty(output);
        Assert.Contains("error CS1002", errors, StringComparison.Ordinal);

        File.Delete(Path.Combine(script.Tools, "broken"));
        Assert.Equal(3, (await script.RunAsync(Cancel)).Code);
    }

    /// <summary>The native compilers are restored when they are first needed. Without a network they may be missing.</summary>
    [Fact]
    public async Task If_the_machine_cannot_compile_ahead_the_build_does_without_it_and_says_so()
    {
        script.Write("tools/offline", "");
        (int code, _, string errors) = await script.RunAsync(Cancel);

        Assert.Equal(3, code);
        Assert.Equal(HasNativeCode, errors.Contains("could not compile ahead of the start (ahead; log: ", StringComparison.Ordinal));
        Assert.Equal(HasNativeCode, File.Exists(Path.Combine(script.Folder, ".gache-build/build-ahead.log")));
    }

    [Fact]
    public async Task A_long_build_shows_each_step_and_its_duration()
    {
        script.Write("tools/slow", "");
        script.Write("tools/sleep", "#!/bin/bash\nexit 0\n", isExecutable: true); // a wait of a second ends at once

        using Process process = script.Start();
        Assert.Equal(
            "gache: building for the first time; this takes a minute or two ...", await process.StandardError.ReadLineAsync(Cancel));
        await ReadUntilAsync(process.StandardError, "getting packages");
        await ReadUntilAsync(process.StandardError, "getting packages"); // repeated after half a minute
        await File.AppendAllTextAsync(Path.Combine(script.Folder, ".gache-build/build.log"), "Gache.Log -> Gache.Log.dll\n", Cancel);
        await ReadUntilAsync(process.StandardError, "compiling");
        await File.AppendAllTextAsync(Path.Combine(script.Folder, ".gache-build/build.log"), "Generating native code\n", Cancel);
        string line = await ReadUntilAsync(process.StandardError, "native code");
        script.Write("tools/go", "");
        Task<string> rest = process.StandardError.ReadToEndAsync(Cancel);
        string output = await process.StandardOutput.ReadToEndAsync(Cancel);
        await process.WaitForExitAsync(Cancel);

        Assert.Matches("^gache: building for [0-9]+ s; step 3 of 3: making native code$", line);
        Assert.Equal((3, $"{script.Folder}||{process.Id}\n"), (process.ExitCode, output));
        Assert.DoesNotContain('\r', await rest);
    }

    [Fact]
    public async Task A_start_that_waits_for_another_build_also_shows_the_progress()
    {
        script.Write("tools/slow", "");
        using Process first = script.Start();
        await ReadUntilAsync(first.StandardError, "getting packages");

        using Process second = script.Start();
        await ReadUntilAsync(second.StandardError, "waiting for it");
        await ReadUntilAsync(second.StandardError, "getting packages");
        script.Write("tools/go", "");
        await first.WaitForExitAsync(Cancel);
        await second.WaitForExitAsync(Cancel);

        Assert.Equal((3, 3, 1), (first.ExitCode, second.ExitCode, Builds));
    }

    [Fact]
    public async Task On_a_terminal_the_progress_moves_in_one_line_and_is_gone_when_the_program_starts()
    {
        script.Write("tools/slow", "");
        script.Write("tools/sleep", "#!/bin/bash\nexec /bin/sleep 0.05\n", isExecutable: true);

        using Process process = script.Start("/usr/bin/env", null, "TERM=xterm", "script", "-qec", script.Path, "/dev/null");
        await ReadUntilAsync(process.StandardOutput, "a minute or two");
        var shown = new StringBuilder();
        char[] buffer = new char[256];
        while (!shown.ToString().Contains("getting packages\r\e[K", StringComparison.Ordinal))
            shown.Append(buffer, 0, await process.StandardOutput.ReadAsync(buffer, Cancel).AsTask().WaitAsync(Deadline, Cancel));
        script.Write("tools/go", "");
        shown.Append(await process.StandardOutput.ReadToEndAsync(Cancel));
        await process.WaitForExitAsync(Cancel);

        string[] lines = shown.ToString().TrimEnd().Split('\n');
        Assert.All(lines[1..], static line => Assert.DoesNotContain("building", line, StringComparison.Ordinal));
        Assert.StartsWith(script.Folder, WithoutProgress(shown.ToString().Split("\e[K")[^1]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_good_build_is_not_shown()
    {
        (_, string output, string errors) = await script.RunAsync(Cancel);

        Assert.Single(output.Trim().Split('\n'));
        Assert.Equal("gache: building for the first time; this takes a minute or two ...", WithoutProgress(errors));

        script.Write("src/Gache.Server/Program.cs", "return 1;\n");
        (_, _, errors) = await script.RunAsync(Cancel);
        Assert.Equal("gache: building (only when its sources have changed) ...", WithoutProgress(errors));
    }

    [Fact]
    public async Task Without_a_suitable_SDK_it_says_so_in_one_line_and_exits_with_127()
    {
        script.Write("tools/no-sdk", "");
        (int code, _, string errors) = await script.RunAsync(Cancel);

        Assert.Equal(127, code);
        Assert.Contains(".NET SDK 11", Assert.Single(errors.Trim().Split('\n')), StringComparison.Ordinal);
    }

    /// <summary>Removes a build's last line, and those of a build that takes longer than a second, as on a busy machine.</summary>
    private static string WithoutProgress(string errors) => Progress().Replace(errors, "").Trim();

    [GeneratedRegex("^gache: (building for [0-9]+ s;|the quick build is ready.) .*$", RegexOptions.Multiline)]
    private static partial Regex Progress();

    private void ActAsLinuxOnX64(int linkerCode)
    {
        script.Write("tools/uname", "#!/bin/sh\necho Linux x86_64\n", isExecutable: true);
        script.Write("tools/clang", $"#!/bin/sh\ncat >/dev/null\nexit {linkerCode}\n", isExecutable: true);
    }

    private async Task StartsAsync(string code, int builds)
    {
        Assert.Contains($"GacheCode={code} ", (await script.RunAsync(Cancel, arguments: "--built-with")).Out, StringComparison.Ordinal);
        Assert.Equal(builds, Builds);
    }

    private static async Task<string> ReadUntilAsync(StreamReader stream, string text)
    {
        while (await stream.ReadLineAsync(Cancel).AsTask().WaitAsync(Deadline, Cancel) is { } line)
            if (line.Contains(text, StringComparison.Ordinal)) return line;
        throw new EndOfStreamException($"nothing said '{text}'");
    }

    public void Dispose()
    {
        script.Dispose();
        elsewhere.Delete(recursive: true);
    }
}
