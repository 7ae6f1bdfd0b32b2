using System.Diagnostics;
using System.Globalization;
using Gache.Compare.Network.Hosts;

namespace Gache.Compare.Subjects;

/// <summary>A server process that is measured.</summary>
internal sealed class MeasuredServer : IDisposable
{
    private const int TailLines = 20;
    private static readonly TimeSpan EndDeadline = TimeSpan.FromSeconds(30);
    private const double TicksPerSecond = 100; // USER_HZ of Linux

    private readonly Process process;
    private readonly StreamWriter log;

    public MeasuredServer(string name, string program, string[] arguments, string folder)
    {
        (Name, Program, Arguments) = (name, program, arguments);
        string one = $"{name}-{Guid.NewGuid():N}";
        LogFile = Path.Combine(folder, one + ".log");
        log = new StreamWriter(LogFile) { AutoFlush = true };
        var start = new ProcessStartInfo(program, arguments)
        {
            // Each server gets an empty folder of its own. ASP.NET Core watches all files below the working directory for changed settings,
            // so each write to a log would wake it.
            WorkingDirectory = Directory.CreateDirectory(Path.Combine(folder, one)).FullName,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        // Settings for this process must not affect the servers.
        foreach (string setting in start.Environment.Keys.Where(key => key.StartsWith("DOTNET_SYSTEM_NET", StringComparison.Ordinal) || key.StartsWith("GACHE_", StringComparison.Ordinal)).ToArray())
            start.Environment.Remove(setting);
        StartedAt = Stopwatch.GetTimestamp();
        process = Process.Start(start)!;
        process.OutputDataReceived += (_, line) => Write(line.Data);
        process.ErrorDataReceived += (_, line) => Write(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    public string Name { get; }

    public string Program { get; }

    public string[] Arguments { get; }

    public string LogFile { get; }

    /// <summary>The time of the start, in ticks of the stopwatch.</summary>
    public long StartedAt { get; }

    public int Id => process.Id;

    public bool HasExited => process.HasExited;

    public int ExitCode => process.ExitCode;

    /// <summary>The processor time that the process and its ended children have used. Redis rewrites its log in a child.</summary>
    public TimeSpan ProcessorTime
    {
        get
        {
            string stat = File.ReadAllText($"/proc/{process.Id}/stat");
            string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            double ticks = fields[11..15].Sum(static text => double.Parse(text, CultureInfo.InvariantCulture));
            return TimeSpan.FromSeconds(ticks / TicksPerSecond);
        }
    }

    /// <summary>The exact processor time of all its threads, also of ended ones, but without children.</summary>
    public TimeSpan ExactProcessorTime =>
        Libc.FindProcessorClock(process.Id, out int clock) == 0 && Libc.ReadClock(clock, out Libc.PollTimeout time) == 0
            ? TimeSpan.FromSeconds(time.Seconds + (time.Nanoseconds / 1e9))
            : throw new CompareException($"{Name} has ended:\n{LogTail()}");

    /// <summary>The exact time that its living threads have run, and how often they were scheduled.</summary>
    public (TimeSpan Run, long Wakes) Scheduled
    {
        get
        {
            (TimeSpan run, long wakes) = (default, 0);
            foreach (string thread in Directory.EnumerateDirectories($"/proc/{process.Id}/task"))
            {
                (TimeSpan itsRun, long itsWakes) = ScheduledOf(thread);
                (run, wakes) = (run + itsRun, wakes + itsWakes);
            }

            return (run, wakes);
        }
    }

    /// <summary>Returns the same for one thread, or zero if it has ended.</summary>
    /// <param name="thread">The thread's folder below <c>/proc</c>.</param>
    public static (TimeSpan Run, long Wakes) ScheduledOf(string thread)
    {
        try
        {
            string[] fields = File.ReadAllText($"{thread}/schedstat").Split(' '); // nanoseconds run, nanoseconds waited, times scheduled
            return (TimeSpan.FromMicroseconds(long.Parse(fields[0], CultureInfo.InvariantCulture) / 1e3), long.Parse(fields[2], CultureInfo.InvariantCulture));
        }
        catch (IOException)
        {
            return default;
        }
    }

    /// <summary>The resident memory in bytes.</summary>
    public long ResidentBytes => long.Parse(
        File.ReadLines($"/proc/{process.Id}/status").First(line => line.StartsWith("VmRSS:", StringComparison.Ordinal)).Split(' ', StringSplitOptions.RemoveEmptyEntries)[1],
        CultureInfo.InvariantCulture) << 10;

    /// <summary>Sends SIGKILL and waits until the process has ended.</summary>
    public void Kill()
    {
        if (!process.HasExited) process.Kill();
        // With a timeout, this does not wait for the end of the output. That end may arrive on the thread that waits here.
        if (!process.WaitForExit(EndDeadline)) throw new CompareException($"{Name} has not ended");
    }

    /// <summary>Sends a signal, given by its name.</summary>
    public void Signal(string name) => Workbench.FirstLine("kill", $"-{name}", process.Id.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns the last lines of the server's output.</summary>
    public string LogTail()
    {
        lock (log) return string.Join('\n', File.ReadLines(LogFile).TakeLast(TailLines));
    }

    public void Dispose()
    {
        Kill();
        process.Dispose();
        lock (log) log.Dispose();
    }

    private void Write(string? line)
    {
        if (line is null) return;
        lock (log)
        {
            if (log.BaseStream is not null) log.WriteLine(line);
        }
    }
}
