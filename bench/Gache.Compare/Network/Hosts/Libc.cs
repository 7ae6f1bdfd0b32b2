using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Gache.Compare.Network.Hosts;

/// <summary>Linux's calls for namespaces, TUN devices, exact waits and processor times. .NET has none of them.</summary>
internal static partial class Libc
{
    public const int NewNetwork = 0x40000000; // CLONE_NEWNET
    public const short Readable = 1; // POLLIN

    /// <summary>Throws if a call has failed.</summary>
    public static void Check(int result, string what)
    {
        if (result < 0) throw new CompareException($"cannot {what}: {Marshal.GetLastPInvokeErrorMessage()}. Run it as root of a machine");
    }

    [LibraryImport("libc", EntryPoint = "unshare", SetLastError = true)]
    public static partial int Unshare(int flags);

    [LibraryImport("libc", EntryPoint = "setns", SetLastError = true)]
    public static partial int SetNamespace(SafeFileHandle target, int kind);

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    public static partial int Control(SafeFileHandle file, nuint request, ReadOnlySpan<byte> argument);

    [LibraryImport("libc", EntryPoint = "read")]
    public static partial nint Read(int file, Span<byte> into, nint count);

    [LibraryImport("libc", EntryPoint = "write")]
    public static partial nint Write(int file, ReadOnlySpan<byte> bytes, nint count);

    [LibraryImport("libc", EntryPoint = "ppoll")]
    public static partial int Poll(Span<PollRequest> files, nint count, in PollTimeout timeout, nint signals);

    [LibraryImport("libc", EntryPoint = "sched_setscheduler")]
    public static partial int SetScheduler(int thread, int policy, in int priority);

    [LibraryImport("libc", EntryPoint = "clock_getcpuclockid")]
    public static partial int FindProcessorClock(int process, out int clock);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    public static partial int ReadClock(int clock, out PollTimeout time);

    /// <summary>A <c>struct pollfd</c>.</summary>
    public record struct PollRequest(int File, short Wanted, short Ready);

    /// <summary>A <c>struct timespec</c>.</summary>
    public readonly record struct PollTimeout(long Seconds, long Nanoseconds);
}
