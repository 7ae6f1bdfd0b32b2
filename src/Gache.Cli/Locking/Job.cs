using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Gache.Cli.Locking;

/// <summary>A command and all processes that it starts, except those that begin their own session, as daemons do.</summary>
/// <remarks>
/// If this process has a terminal, the command shares it, in the process group that the shell made for both. So the command can ask for a password, and
/// keyboard signals reach it. Without a terminal, the command gets its own session, which can be signalled as a whole.
/// </remarks>
internal sealed partial class Job : IDisposable
{
    private const int NoSuchProcess = 3;
    private const int NoHang = 1;
    private const int SetChildSubreaper = 36;

    private readonly Process process;
    private readonly bool hasOwnSession;
    private readonly int session;

    private Job(Process process, bool hasOwnSession, bool sharesTerminal)
    {
        (this.process, this.hasOwnSession, SharesTerminal) = (process, hasOwnSession, sharesTerminal);
        session = hasOwnSession ? process.Id : ProcessTable.Own?.Session ?? 0;
        Ended = process.WaitForExitAsync();
    }

    /// <summary>Completes when the command itself has ended. Processes that it started may still run.</summary>
    public Task Ended { get; }

    /// <summary>True if the command shares this process's terminal.</summary>
    public bool SharesTerminal { get; }

    /// <summary>The command's exit code after it has ended, or 128 + n if signal n ended it.</summary>
    public int Code => process.ExitCode;

    /// <summary>True if the command is stopped, for example by Ctrl-Z. After the command has ended: true if another process of the job is stopped.</summary>
    public bool IsStopped => Ended.IsCompleted ? Running().Any(one => one.State == 'T') : ProcessTable.Find(process.Id) is { } command && (command.State == 'T' || IsStoppedInFork(command));

    /// <summary>True if the command and everything that it started have ended.</summary>
    public bool IsOver => Ended.IsCompleted && Running().Count == 0;

    /// <summary>Starts a command that uses this process's input and output.</summary>
    /// <exception cref="System.ComponentModel.Win32Exception">The command cannot be started.</exception>
    public static Job Start(IReadOnlyList<string> command, string variable, string value)
    {
        // Orphans then become children of this process instead of init's, so they can still be found.
        if (OperatingSystem.IsLinux()) _ = ControlProcess(SetChildSubreaper, 1, 0, 0, 0);
        bool sharesTerminal = ProcessTable.Own is { Terminal: not 0 };

        // setsid replaces itself with the command. So the process started here is the command itself, and it leads a group.
        bool hasOwnSession = !sharesTerminal && !OperatingSystem.IsWindows() && Find("setsid") is not null;
        var start = hasOwnSession ? new ProcessStartInfo("setsid", command) : new ProcessStartInfo(command[0], command.Skip(1));
        start.Environment[variable] = value;
        return new Job(Process.Start(start)!, hasOwnSession, sharesTerminal);
    }

    /// <summary>Returns the path at which the shell would find a command, or null if there is none.</summary>
    public static string? Find(string command)
    {
        if (command.Contains('/', StringComparison.Ordinal) || OperatingSystem.IsWindows()) return File.Exists(command) || OperatingSystem.IsWindows() ? command : null;
        foreach (string folder in (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':'))
        {
            string path = Path.Combine(folder.Length == 0 ? "." : folder, command);
            if (File.Exists(path)) return path;
        }

        return null;
    }

    /// <summary>Returns true if the file is executable.</summary>
    public static bool MayRun(string path) => OperatingSystem.IsWindows()
        || (File.GetUnixFileMode(path) & (UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute)) != 0;

    /// <summary>Returns the processes that still run. Only Linux tells them. On other systems the list is empty.</summary>
    /// <param name="withSessions">Includes processes that began their own session, as long as the process that started them runs.</param>
    public IReadOnlyList<ProcessEntry> Running(bool withSessions = false)
    {
        List<ProcessEntry> running = [];
        HashSet<int> daemons = []; // daemons, and what they started
        foreach (ProcessEntry one in ProcessTable.DescendantsOf(Environment.ProcessId))
        {
            bool isOrphan = one.Parent == Environment.ProcessId && one.Id != process.Id;
            bool isOfSession = one.Session == session || one.Id == process.Id;
            if (one.HasEnded && isOrphan) _ = WaitFor(one.Id, 0, NoHang); // the runtime collects only its own child
            else if (!isOfSession && (isOrphan || daemons.Contains(one.Parent))) daemons.Add(one.Id);
            else if (!one.HasEnded && (isOfSession || withSessions)) running.Add(one);
        }

        return running;
    }

    /// <summary>Returns true if a shell was stopped while it started a program with vfork. It then waits for the stopped child, and is not marked as stopped itself.</summary>
    private bool IsStoppedInFork(ProcessEntry command) => command.State == 'D' && Running().Any(one => one.Parent == command.Id && one.State == 'T');

    /// <summary>Sends a signal to all processes of the job. Never throws.</summary>
    /// <param name="signal">The number of the signal.</param>
    /// <param name="isForAll">Also sends it to sessions inside the job, such as a lock within a lock. Use this to end them, whatever their leaders pass on.</param>
    /// <returns>False if a process may not be signalled, because it now belongs to another user.</returns>
    public bool Send(int signal, bool isForAll = false)
    {
        if (OperatingSystem.IsWindows())
        {
            if (!Ended.IsCompleted) process.Kill(entireProcessTree: true);
            return true;
        }

        if (!OperatingSystem.IsLinux()) return Ended.IsCompleted || SendTo(process.Id, signal);

        // Signal the group at once, so that no process can start another one in between. Right after the start there is no group yet.
        IReadOnlyList<ProcessEntry> running = Running(isForAll);
        bool isGroup = hasOwnSession && running.Any(one => one.Group == process.Id);
        bool isSent = !isGroup || SendTo(-process.Id, signal);
        foreach (ProcessEntry one in running)
            if (!isGroup || one.Group != process.Id) isSent &= SendTo(one.Id, signal);
        return isSent;
    }

    /// <inheritdoc/>
    public void Dispose() => process.Dispose();

    private static bool SendTo(int target, int signal) => Kill(target, signal) == 0 || Marshal.GetLastPInvokeError() == NoSuchProcess;

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int Kill(int process, int signal);

    [LibraryImport("libc", EntryPoint = "waitpid")]
    private static partial int WaitFor(int process, nint status, int options);

    [LibraryImport("libc", EntryPoint = "prctl")]
    private static partial int ControlProcess(int option, nuint first, nuint second, nuint third, nuint fourth);
}
