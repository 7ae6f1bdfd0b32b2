using System.Globalization;
using System.Reflection;
using Xunit.v3;

[assembly: Gache.EndToEnd.LoadLimit]

namespace Gache.EndToEnd;

/// <summary>Runs one test more than there are processors, and further ones only while the machine has time to spare.</summary>
/// <remarks>
/// Heartbeats, polls and background clients take processor time for as long as a test lasts. On a full machine each further test makes all
/// others last longer, so the whole run takes more time, and nodes miss their own time limits.
/// </remarks>
[AttributeUsage(AttributeTargets.Assembly)]
internal sealed class LoadLimitAttribute : BeforeAfterTestAttribute
{
    private const double MostBusyShare = 0.7;
    private const int MillisecondsOfTick = 10;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly SemaphoreSlim Turn = new(1);
    private static readonly AutoResetEvent Ended = new(initialState: false);
    private static int running;

    public override void Before(MethodInfo methodUnderTest, IXunitTest test)
    {
        Turn.WaitAsync().Wait(); // unlike Wait, this keeps the order of arrival
        while (Volatile.Read(ref running) > Environment.ProcessorCount)
        {
            TimeSpan before = ReadBusyTime();
            if (!Ended.WaitOne(Interval) && ReadBusyTime() - before < Interval * Environment.ProcessorCount * MostBusyShare) break;
        }

        Interlocked.Increment(ref running);
        Turn.Release();
    }

    public override void After(MethodInfo methodUnderTest, IXunitTest test)
    {
        Interlocked.Decrement(ref running);
        Ended.Set();
    }

    /// <summary>Returns the machine's processor time. It leaves out processes of low priority, such as the simulation in CI.</summary>
    private static TimeSpan ReadBusyTime()
    {
        // Other systems count as always busy.
        if (!OperatingSystem.IsLinux()) return TimeSpan.FromMilliseconds(Environment.TickCount64) * Environment.ProcessorCount;
        string[] ticks = File.ReadLines("/proc/stat").First().Split(' ', StringSplitOptions.RemoveEmptyEntries);
        long user = long.Parse(ticks[1], CultureInfo.InvariantCulture), system = long.Parse(ticks[3], CultureInfo.InvariantCulture);
        return TimeSpan.FromMilliseconds((user + system) * MillisecondsOfTick);
    }
}
