using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Gache.Compare.Subjects;

/// <summary>Gives a comparison folders on a real disk, free ports and processes. It ends the processes when it is disposed.</summary>
internal sealed class Workbench : IDisposable
{
    private static readonly TimeSpan StartDeadline = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(20);

    private readonly List<MeasuredServer> processes = [];
    private int nextPort = 20_000 + Random.Shared.Next(10_000);

    public Workbench()
    {
        Root = Environment.GetEnvironmentVariable("GACHE_COMPARE_ROOT") ?? throw new CompareException("start it with bench/compare");
        // The system's folder for temporary files is often in memory, where a sync costs nothing.
        Folder = Directory.CreateDirectory(Path.Combine(Root, "tmp", $"compare-{Environment.ProcessId}")).FullName;
    }

    /// <summary>The root of the repository.</summary>
    public string Root { get; }

    /// <summary>The folder for data and logs. It is deleted at the end.</summary>
    public string Folder { get; }

    /// <summary>A client for requests that are not part of the load.</summary>
    public HttpClient Http { get; } = new() { Timeout = TimeSpan.FromSeconds(2) };

    /// <summary>A command that starts each server, and becomes its process; empty for none.</summary>
    public string[] Launcher { get; set; } = [];

    /// <summary>Delays each sync of the servers that start from now on. The default is usual for a cloud's disk.</summary>
    public void SlowDownSyncs(int milliseconds = 2)
    {
        string library = Built("GACHE_COMPARE_SLOW_SYNC");
        Launcher = ["env", $"LD_PRELOAD={library}", $"LD_AUDIT={library}", $"SLOW_SYNC_MS={milliseconds}"];
    }

    /// <summary>Returns the path of a program that the script has built.</summary>
    public static string Built(string variable) =>
        Environment.GetEnvironmentVariable(variable) ?? throw new CompareException($"{variable} is missing: start it with bench/compare");

    /// <summary>Returns the path of an installed program, or null.</summary>
    public static string? Find(string program) => FindAll(program).FirstOrDefault();

    /// <summary>Returns all programs of this name, in the order of the PATH.</summary>
    public static IEnumerable<string> FindAll(string program) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator).Select(folder => Path.Combine(folder, program)).Where(File.Exists);

    /// <summary>Returns a free port.</summary>
    public int FreePort()
    {
        while (true)
        {
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                socket.Bind(new IPEndPoint(IPAddress.Loopback, ++nextPort));
                return nextPort;
            }
            catch (SocketException)
            {
                // in use: try the next one
            }
        }
    }

    /// <summary>Returns a free local address as <c>HOST:PORT</c>.</summary>
    public string FreeAddress() => Local(FreePort());

    /// <summary>Returns the local address with this port.</summary>
    public static string Local(int port) => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}");

    /// <summary>Starts a server; its output goes to a log in <see cref="Folder"/>.</summary>
    public MeasuredServer Start(string name, string program, params string[] arguments)
    {
        string[] command = [.. Launcher, program, .. arguments];
        var process = new MeasuredServer(name, command[0], command[1..], Folder);
        processes.Add(process);
        return process;
    }

    /// <summary>Kills a server, and starts it again with its arguments.</summary>
    public MeasuredServer Restart(MeasuredServer process)
    {
        Remove(process);
        processes.Add(new MeasuredServer(process.Name, process.Program, process.Arguments, Folder)); // these include the launcher
        return processes[^1];
    }

    /// <summary>Ends a process that is no longer needed.</summary>
    public void Remove(MeasuredServer process)
    {
        process.Dispose();
        processes.Remove(process);
    }

    /// <summary>Ends all processes.</summary>
    public void RemoveAll()
    {
        foreach (MeasuredServer process in processes) process.Dispose();
        processes.Clear();
    }

    /// <summary>Waits until a server answers a URL with success.</summary>
    /// <exception cref="CompareException">It did not in time.</exception>
    public Task AnswersAsync(MeasuredServer process, string url, CancellationToken stop) =>
        UntilAsync($"{url} answers", process, async () => (await Http.GetAsync(new Uri(url), stop).ConfigureAwait(false)).IsSuccessStatusCode, stop);

    /// <summary>Waits until a condition is true.</summary>
    /// <exception cref="CompareException">It did not become true in time.</exception>
    public static async Task UntilAsync(string what, MeasuredServer? process, Func<Task<bool>> isSo, CancellationToken stop)
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                if (await isSo().ConfigureAwait(false)) return;
            }
            catch (Exception fault) when (fault is HttpRequestException or SocketException or IOException || (fault is TaskCanceledException && !stop.IsCancellationRequested))
            {
                // not yet
            }

            if (process is { HasExited: true }) throw new CompareException($"{process.Name} has ended:\n{process.LogTail()}");
            if (clock.Elapsed > StartDeadline) throw new CompareException($"timed out waiting until {what}\n{process?.LogTail()}");
            await Task.Delay(LookInterval, stop).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the first line of a program's output, such as its version.</summary>
    public static string FirstLine(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true };
        using Process process = Process.Start(start)!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output.Split('\n')[0].Trim();
    }

    /// <summary>Describes the machine and the options of this run, which the figures depend on.</summary>
    public string Circumstances(CompareOptions options)
    {
        string processor = File.Exists("/proc/cpuinfo")
            ? File.ReadLines("/proc/cpuinfo").FirstOrDefault(line => line.StartsWith("model name", StringComparison.Ordinal))?.Split(':')[1].Trim() ?? "?"
            : "?";
        string load = File.Exists("/proc/loadavg") ? File.ReadAllText("/proc/loadavg").Split(' ')[0] : "?";
        string fileSystem = FirstLine("findmnt", "--noheadings", "--output", "FSTYPE", "--target", Folder);
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{TimeProvider.System.GetUtcNow():yyyy-MM-dd}, .NET {Environment.Version}, "
            + $"{Environment.ProcessorCount} processors ({processor}), {fileSystem}, load {load}; "
            + $"medians of {options.Rounds} interleaved rounds of {options.Duration.TotalSeconds:0} s [least-most].")
            + (options.NodeOptions is [] ? "" : $" gache has `{string.Join(' ', options.NodeOptions)}`.");
    }

    public void Dispose()
    {
        RemoveAll();
        Http.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
