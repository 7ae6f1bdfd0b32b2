using System.Collections;
using System.Diagnostics;
using System.Runtime.InteropServices;
using Gache.Tests;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks the deadline that tests/Directory.Build.targets compiles into every test project.</summary>
public sealed class DeadlineTests
{
    private const string Hangs = "DEADLINE_TESTS_HANG";

    /// <summary>Runs itself in a second process, where it hangs without ever looking at its cancellation token.</summary>
    [ThoroughFact]
    public async Task A_test_that_hangs_fails_at_the_deadline_with_its_name()
    {
        if (Environment.GetEnvironmentVariable(Hangs) is not null) Thread.Sleep(Timeout.Infinite);
        string name = TestContext.Current.Test!.TestDisplayName;
        var start = new ProcessStartInfo(Path.ChangeExtension(typeof(DeadlineTests).Assembly.Location, null), ["-method", name, "-noColor"])
        {
            RedirectStandardOutput = true,
            Environment =
            {
                [Hangs] = "yes",
                [TestDeadline.Variable] = "1",
                ["DOTNET_ROOT"] = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../..")),
            },
        };

        using Process run = Process.Start(start)!;
        await using CancellationTokenRegistration ends = TestContext.Current.CancellationToken.Register(run.Kill);
        string output = await run.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        await run.WaitForExitAsync(TestContext.Current.CancellationToken);

        Assert.Contains($"{name} [FAIL]", output, StringComparison.Ordinal);
        Assert.Contains("timed out after 1000 milliseconds", output, StringComparison.Ordinal);
        Assert.Equal(1, run.ExitCode);
    }

    [Theory]
    [InlineData(false, "HOME", 1_200)]
    [InlineData(false, "GACHE_TEST_SERVER", 1_200)]
    [InlineData(false, Thorough.Variable, 1_200)]
    [InlineData(false, "GACHE_SEEDS", 0)]
    [InlineData(true, "HOME", 0)]
    [InlineData(true, TestDeadline.Variable, 7)]
    public void Only_long_forms_and_explicit_tests_have_no_deadline(bool isExplicit, string variable, int seconds) =>
        Assert.Equal(TimeSpan.FromSeconds(seconds), TestDeadline.For(isExplicit, new Hashtable { [variable] = "7" }));

    [Theory]
    [InlineData("GACHE_TEST_SERVER", "1", false)]
    [InlineData(Thorough.Variable, "0", false)]
    [InlineData(Thorough.Variable, "1", true)]
    [InlineData("GACHE_SEEDS", "1", true)]
    public void A_run_is_thorough_on_request_and_in_long_forms(string variable, string value, bool isThorough) =>
        Assert.Equal(isThorough, Thorough.IsOnWith(new Hashtable { [variable] = value }));
}
