using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Gache.Client.Transport;

/// <summary>The system's clock, including the time that the machine sleeps, because a lock expires meanwhile. Nobody can set it.</summary>
internal sealed partial class LeaseClock : TimeProvider
{
    private const int BootTime = 7; // on Linux: the monotonic clock, plus the time that the machine slept

    public static LeaseClock Instance { get; } = new();

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => OperatingSystem.IsLinux() && nint.Size == 8 && GetTime(BootTime, out TimeSpec time) == 0
        ? (time.Seconds * TimeSpan.TicksPerSecond) + (time.Nanoseconds / TimeSpan.NanosecondsPerTick)
        : Stopwatch.GetElapsedTime(0).Ticks;

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int GetTime(int clock, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    private struct TimeSpec
    {
        public long Seconds;
        public long Nanoseconds;
    }
}
