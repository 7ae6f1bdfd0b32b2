using System.Diagnostics;
using System.Globalization;
using Gache.Tests;

namespace Gache.EndToEnd;

/// <summary>Many tests send SIGINT to programs that they start. They would wait for ever if the programs ignored it.</summary>
[ShortForm]
public sealed class InterruptTests
{
    private const ulong Interrupt = 1ul << (2 - 1);

    /// <summary>
    /// Without <c>InterruptOfChildren</c>, this fails in <c>dotnet test &amp;</c> and in every other run that a script starts in the
    /// background.
    /// </summary>
    [Fact]
    public async Task Processes_that_tests_start_do_not_ignore_SIGINT()
    {
        using Process child = Process.Start(new ProcessStartInfo("sed", ["-n", "s/^SigIgn://p", "/proc/self/status"]) { RedirectStandardOutput = true })!;
        string ignored = await child.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        Assert.Equal(0ul, ulong.Parse(ignored.Trim(), NumberStyles.HexNumber, CultureInfo.InvariantCulture) & Interrupt);
    }
}
