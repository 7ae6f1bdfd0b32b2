using System.Diagnostics;

namespace Gache.EndToEnd.Harness;

/// <summary>A process that the harness started. Its output is kept, and it is killed when the tests end.</summary>
internal sealed class ChildProcess : IAsyncDisposable
{
    private static readonly HashSet<ChildProcess> Alive = [];

    private readonly Process process;
    private readonly Task exited;

    static ChildProcess() => AppDomain.CurrentDomain.ProcessExit += (_, _) =>
    {
        lock (Alive) foreach (ChildProcess child in Alive) child.KillQuietly();
    };

    public ChildProcess(string name, string file, IEnumerable<string> arguments, string folder, IReadOnlyDictionary<string, string>? environment = null)
    {
        Name = name;
        ProcessStartInfo start = StartInfo(file, arguments, folder);
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        foreach ((string variable, string value) in environment ?? new Dictionary<string, string>()) start.Environment[variable] = value;

        string layout = start.Environment.TryGetValue(ManyProcessors.Variable, out string? count) ? $", {count} processors" : "";
        Log.Add($"[{name}{layout}] {file} {string.Join(' ', start.ArgumentList)}");
        process = Process.Start(start)!;
        lock (Alive) Alive.Add(this);
        // Also waits for the last line of output, so that its last messages are known.
        exited = Task.WhenAll(ReadAsync(process.StandardOutput, Output), ReadAsync(process.StandardError, Errors), process.WaitForExitAsync());
    }

    public string Name { get; }

    public int Id => process.Id;

    /// <summary>True if the program starts no others. The search for those reads all processes of the machine, for each kill.</summary>
    public bool HasNoChildren { get; init; }

    /// <summary>The lines of both streams, in the order of arrival.</summary>
    public ProcessLog Log { get; } = new();

    public ProcessLog Output { get; } = new();

    public ProcessLog Errors { get; } = new();

    public bool HasExited => process.HasExited;

    private static readonly TimeSpan ForLastWords = TimeSpan.FromSeconds(5);

    private static string DotnetRoot => Path.GetFullPath(Path.Combine(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "../../.."));

    /// <summary>Describes a process that finds the runtime, and gets none of the variables that steer the tests.</summary>
    public static ProcessStartInfo StartInfo(string file, IEnumerable<string> arguments, string folder)
    {
        var start = new ProcessStartInfo(file, arguments) { WorkingDirectory = folder };
        foreach (string variable in start.Environment.Keys.Where(IsOurs).ToArray()) start.Environment.Remove(variable);
        start.Environment["DOTNET_ROOT"] = DotnetRoot;
        if (ManyProcessors.AreForThisTest) start.Environment.TryAdd(ManyProcessors.Variable, ManyProcessors.Count);

        // Programs that are not native compile code while they run. They end too soon to gain from a profile or from early optimization.
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0";
        start.Environment["DOTNET_TieredPGO"] = "0";
        start.Environment["DOTNET_TC_CallCountThreshold"] = "3E8"; // 1,000, in hexadecimal

        // Nodes and commands need none of the machine's certificate authorities. To read them takes longer than the rest of a start.
        // The start script, which has its sources beside it, may download packages.
        if (Path.GetFileName(file) == "gache" && !Directory.Exists(Path.Combine(folder, Path.GetDirectoryName(file)!, "src")))
            start.Environment["SSL_CERT_FILE"] = start.Environment["SSL_CERT_DIR"] = "/dev/null";

        return start;
    }

    public void Send(UnixSignal signal) => ProcessSignals.Send(process, signal);

    /// <summary>Waits until the process has ended and returns its exit code; 128 + n if signal n ended it.</summary>
    /// <exception cref="TimeoutException">It did not end in time.</exception>
    public async Task<int> ExitAsync(TimeSpan? within = null)
    {
        try
        {
            await exited.WaitAsync(within ?? Wait.Deadline, TestContext.Current.CancellationToken);
        }
        catch (TimeoutException)
        {
            throw new TimeoutException($"{Name} has not ended; its output:\n{Log}");
        }

        return process.ExitCode;
    }

    /// <summary>Sends SIGKILL and waits until the process is gone.</summary>
    public async Task KillAsync()
    {
        await EndAsync();
    }

    public async ValueTask DisposeAsync()
    {
        lock (Alive)
            if (!Alive.Contains(this)) return; // a test and its shard may both dispose a node

        await EndAsync();
        lock (Alive) Alive.Remove(this);
        // The output is shown only if the test fails, which is not known here yet.
        TestContext.Current.TestOutputHelper?.WriteLine($"---- {Name}: exit code {process.ExitCode}\n{Log}");
        process.Dispose();
    }

    private static bool IsOurs(string variable) =>
        variable.StartsWith("GACHE_", StringComparison.Ordinal) || variable == "NOTIFY_SOCKET" || variable.StartsWith("MSBUILD", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Kills the process and waits until it is gone. A program that it started, such as strace, may live on and keep its output open.
    /// </summary>
    private async Task EndAsync()
    {
        KillQuietly();
        await process.WaitForExitAsync().WaitAsync(Wait.Deadline);
        await exited.WaitAsync(ForLastWords).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void KillQuietly()
    {
        if (!process.HasExited) process.Kill(entireProcessTree: !HasNoChildren);
    }

    private async Task ReadAsync(StreamReader stream, ProcessLog log)
    {
        while (await stream.ReadLineAsync() is { } line)
        {
            log.Add(line);
            Log.Add(line);
        }
    }
}
