using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Gache.EndToEnd.Harness;

internal enum UnixSignal
{
    Hangup = 1,
    Interrupt = 2,
    Kill = 9,
    User1 = 10,
    User2 = 12,
    Terminate = 15,
    Continue = 18,
    Stop = 19,
    FileTooLarge = 25,
}

/// <summary>Sends signals to processes that the harness started.</summary>
internal static partial class ProcessSignals
{
    /// <summary>
    /// Sends a signal. For <see cref="UnixSignal.Stop"/> it returns only when the process stands still: the system gives that signal to
    /// one thread, and the others go on answering requests until that thread gets a processor.
    /// </summary>
    /// <exception cref="TimeoutException">The process did not stop in time.</exception>
    public static void Send(Process process, UnixSignal signal)
    {
        // The number of an ended process may belong to another one by now.
        if (process.HasExited) throw new InvalidOperationException($"process {process.Id} has ended with {process.ExitCode}; no {signal} for it");
        if (Kill(process.Id, (int)signal) != 0) throw new InvalidOperationException($"kill({process.Id}, {signal}): errno {Marshal.GetLastPInvokeError()}");
        if (signal == UnixSignal.Stop && !SpinWait.SpinUntil(() => StandsStill(process), Wait.Deadline))
            throw new TimeoutException($"process {process.Id} has not stopped");
    }

    /// <summary>Returns the system's letter for the state of a process or thread: S sleeps, T or t is stopped, Z has ended.</summary>
    /// <exception cref="IOException">It is gone.</exception>
    public static char StateOf(int id)
    {
        string stat = File.ReadAllText($"/proc/{id}/stat");
        return stat[stat.LastIndexOf(')') + 2];
    }

    private static bool StandsStill(Process process)
    {
        try
        {
            return Directory.GetDirectories($"/proc/{process.Id}/task").All(static thread =>
                StateOf(int.Parse(Path.GetFileName(thread), CultureInfo.InvariantCulture)) is 'T' or 't' or 'Z');
        }
        catch (IOException)
        {
            return process.HasExited; // if only a thread has ended, the caller looks again
        }
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int process, int signal);
}
