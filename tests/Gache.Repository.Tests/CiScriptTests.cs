using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks <c>.ci/run</c> with a <c>dotnet</c> that prints a given summary.</summary>
public sealed class CiScriptTests
{
    /// <summary>Text that a test may print. Only the summary counts.</summary>
    private const string Noise = "  failed: 7\n  succeeded: 70\n";

    [Theory]
    [InlineData("  total: 12\n  failed: 0\n  succeeded: 12\n  skipped: 0\n", 0, "135 passed, 0 failed", 0)]
    [InlineData("  total: 12\n  failed: 2\n  succeeded: 10\n  skipped: 0\n", 2, "133 passed, 2 failed", 2)]
    [InlineData("  error: 1\n  total: 12\n  failed: 2\n  succeeded: 10\n", 2, "133 passed, 3 failed", 2)] // a test process crashed
    [InlineData("  total: 12\n  failed: 0\n  succeeded: 12\n", 5, "135 passed, 1 failed", 5)]
    [InlineData("  total: 0\n  failed: 0\n  succeeded: 0\n", 0, "123 passed, 1 failed", 1)] // nothing ran
    [InlineData("  total: 2\n  failed: 1\n  succeeded: 1\n", 0, "124 passed, 1 failed", 1)]
    [InlineData("", 1, "123 passed, 1 failed", 1)] // the build failed
    public async Task The_last_line_and_the_exit_code_tell_the_truth(string figures, int code, string last, int expectedCode)
    {
        string summary = figures.Length == 0 ? figures : $"Test run summary: ended!\n{figures}";
        using ShellScript script = Copy($"[[ $* == *EndToEnd ]] || exec cat outside\ncat <<'END'\n{Noise}{summary}END\nexit {code}\n");

        (int exit, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        Assert.Equal(last, output.TrimEnd().Split('\n')[^1]);
        Assert.Equal(expectedCode, exit);
    }

    [Theory]
    [InlineData("  failed: 0\n  succeeded: 3\n", 0, "132 passed, 0 failed", 0)]
    [InlineData("  failed: 1\n  succeeded: 2\n", 2, "131 passed, 1 failed", 2)]
    [InlineData("", 1, "129 passed, 1 failed", 1)]
    public async Task Tests_with_outside_programs_count_as_well(string figures, int code, string last, int expectedCode)
    {
        string summary = figures.Length == 0 ? figures : $"Test run summary: ended!\n{figures}";
        using ShellScript script = Copy($"""
            if [[ $* == *EndToEnd ]]; then printf 'Test run summary: Passed!\n  failed: 0\n  succeeded: 9\n'; exit; fi
            [[ $* == 'test --no-build --project tests/Gache.Outside' ]] || exit 99
            printf '{summary.ReplaceLineEndings("\\n")}'
            exit {code}

            """);

        (int exit, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        Assert.Equal(last, output.TrimEnd().Split('\n')[^1]);
        Assert.Equal(expectedCode, exit);
    }

    [Fact]
    public async Task Failures_are_repeated_at_the_end()
    {
        using ShellScript script = Copy("""
            [[ $* == *EndToEnd ]] || exec cat outside
            cat <<'END'
            skipped Some.Other_test
            failed Some.Test_with_a_reason (1s 2ms)
              Expected 1, and it was 2
            passed Some.Third_test
              of which nobody needs to hear again
            Test run summary: Failed!
              failed: 1
              succeeded: 5
            END
            exit 2

            """);

        (_, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        Assert.EndsWith(
            "What failed:\nfailed Some.Test_with_a_reason (1s 2ms)\n  Expected 1, and it was 2\n128 passed, 1 failed\n",
            output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Analyzers_run_and_their_error_in_a_project_without_tests_is_a_failure()
    {
        const string Error = "bench/A.cs(1,1): error IDE0055: Fix formatting";
        using ShellScript script = Copy("cat outside\n", build: $"[[ $* == *RunAnalyzers=true* ]] && echo '{Error}'; exit 1");

        (int exit, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        Assert.EndsWith($"What failed:\n{Error}\n0 passed, 1 failed\n", output, StringComparison.Ordinal);
        Assert.Equal(1, exit);
    }

    [Fact]
    public async Task Warnings_of_all_projects_are_one_failure_and_the_tests_still_run()
    {
        const string Warnings = "A.cs(1,1): warning CS8602: null [src/A/A.csproj]\nB.cs(2,2): warning xUnit1051: token [tests/B/B.csproj]";
        const string UpToDate = "src/A/obj/Debug/net11.0/A.csproj.CoreCompileInputs.cache";
        using ShellScript script = Copy("cat outside\n", build: $"echo '{Warnings}'; [[ $* == *TreatWarningsAsErrors=false* ]]; exit");
        script.Write(UpToDate, "");

        (int exit, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        Assert.EndsWith($"What failed:\n{Warnings}\n126 passed, 1 failed\n", output, StringComparison.Ordinal);
        Assert.Equal(1, exit);
        Assert.False(File.Exists(Path.Combine(script.Folder, UpToDate)), "a second run would show no warning");
    }

    [Theory]
    [InlineData("build", 0, "0 passed, 0 failed")]
    [InlineData("faults", 0, "60 passed, 0 failed")]
    [InlineData("end-to-end", 0, "3 passed, 0 failed")]
    [InlineData("end", 64, "")]
    public async Task A_named_phase_runs_alone(string phase, int code, string last)
    {
        using ShellScript script = Copy("cat outside\n");

        (int exit, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken, arguments: phase);

        Assert.Equal((code, last), (exit, output.TrimEnd().Split('\n')[^1]));
    }

    [Fact]
    public async Task The_tests_run_in_their_thorough_form()
    {
        using ShellScript script = Copy($"[[ ${Gache.Tests.Thorough.Variable} == 1 ]] && cat outside\n");

        (int exit, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        Assert.Equal((0, "126 passed, 0 failed"), (exit, output.TrimEnd().Split('\n')[^1]));
    }

    [Fact]
    public async Task The_summary_has_the_phases_the_ten_slowest_tests_and_the_repeated_rounds()
    {
        using ShellScript script = Copy($"""
            cd "${Gache.Tests.TestReport.Variable}"
            for n in 1 2 3 4 5 6; do if [[ $* == *Outside ]]; then echo "$n s Short$n"; else echo "1$n s Long$n"; fi; done >$$.times
            echo Stalled >$$.repeats
            cat "$OLDPWD/outside"

            """);

        (_, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        foreach (string phase in (string[])["build", "programs", "core", "unit", "simulation", "faults", "end-to-end", "outside", "in all"])
            Assert.Matches($@"\n  \d+ min \d\d s {phase}( \(processor time .* s\))?\n", output);
        Assert.Matches(@"slowest tests:\n  16 s Long6\n(.+\n){8}  3 s Short3\n\n", output);
        Assert.Matches(@"in a stall: 2\n +2 Stalled\n126 passed, 0 failed\n$", output);
    }

    [Fact]
    public async Task A_planted_fault_that_is_not_found_is_a_failure()
    {
        using ShellScript script = Copy("cat outside\n");
        script.Write("planted", "failed Planted_fault_is_found\nTest run summary: Failed!\n  failed: 1\n  succeeded: 59\n");

        (int exit, string output, _) = await script.RunAsync(TestContext.Current.CancellationToken);

        Assert.EndsWith("What failed:\nfailed Planted_fault_is_found\n125 passed, 1 failed\n", output, StringComparison.Ordinal);
        Assert.Equal(1, exit);
    }

    /// <summary>Returns the script with nothing to install, three outside tests, and 120 tests of the earlier phases.</summary>
    private static ShellScript Copy(string dotnet, string build = "exit")
    {
        const string Planted = "if [[ $* == *'Simulation.Tests --explicit only' ]]; then exec cat planted; fi";
        const string Others =
            "case $* in *--no-build | *--test-modules* | *Simulation.Tests | *--filter-method*) exec cat others ;; esac";
        string building = $"if [[ $1 == build ]]; then {build}; fi";
        ShellScript script = ShellScript.Copy(".ci/run", $"#!/bin/bash\n{building}\n{Planted}\n{Others}\n{dotnet}");
        script.Write("tests/all", Repository.Read("tests/all"), isExecutable: true);
        script.Write("Gache.slnx", "");
        script.Write("planted", "Test run summary: Passed!\n  failed: 0\n  succeeded: 60\n");
        script.Write("others", "Test run summary: Passed!\n  failed: 0\n  succeeded: 20\n");
        script.Write("tests/Gache.Outside/packages.txt", "");
        script.Write("outside", "Test run summary: Passed!\n  failed: 0\n  succeeded: 3\n");
        return script;
    }
}
