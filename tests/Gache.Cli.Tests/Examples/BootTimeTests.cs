using Gache.Cli.Locking;
using Gache.Examples;
using Xunit;

namespace Gache.Cli.Tests.Examples;

/// <summary>Compares the clock of the lease in <c>examples/</c> with the clock of <c>./gache lock</c>.</summary>
public sealed class BootTimeTests
{
    /// <summary>The two clocks differ only on a machine that has slept. On other machines this test proves little.</summary>
    [Fact]
    public void Its_clock_also_runs_while_the_machine_sleeps()
    {
        long before = (long)LeaseClock.Now.TotalMilliseconds;
        long now = BootTime.Instance.GetTimestamp();
        long after = (long)LeaseClock.Now.TotalMilliseconds;
        Assert.InRange(now, before - 10, after); // in hundredths of a second
    }
}
