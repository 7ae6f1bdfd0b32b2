using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Playground;

/// <summary>Runs <c>gache playground</c> as the leader of a process group, as a shell would.</summary>
internal sealed partial class RunningPlayground : IAsyncDisposable
{
    public const int Interrupt = 2;
    public const int KillSignal = 9;
    public const int Terminate = 15;

    private const int Blocks = 700;
    private const int BlockSize = 10;
    private const int Distance = 1_000; // raft ports are this far below the API ports, and cluster ports this far above

    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(120);

    // Playgrounds that start together in this process get different blocks. Another test process probably begins elsewhere.
    private static int lastBlock = Random.Shared.Next(Blocks);

    private readonly Process process;
    private readonly Lock gate = new();
    private readonly List<string> lines = [];
    private readonly Task reading;

    private RunningPlayground(string[] args)
    {
        FirstPort = FreePort();
        // setsid replaces itself with the program, so the process id stays the same.
        string[] line = [ServerBinary.Cli, "playground", "--server", ServerBinary.Path, "--port", Text(FirstPort), .. args];
        ProcessStartInfo start = ChildProcess.StartInfo("setsid", line, Path.GetTempPath());
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;
        process = Process.Start(start)!;
        reading = Task.WhenAll(ReadAsync(process.StandardOutput), ReadAsync(process.StandardError)); // runs on the pool, as the test's own threads may be busy
    }

    public int FirstPort { get; }

    /// <summary>The ids of all node processes that were ever started.</summary>
    public IReadOnlyList<int> NodeProcesses => [.. Lines.Select(line => ProcessLine().Match(line)).Where(match => match.Success).Select(match => int.Parse(match.Groups[2].ValueSpan, CultureInfo.InvariantCulture))];

    public IReadOnlyList<string> Lines
    {
        get
        {
            lock (gate) return [.. lines];
        }
    }

    public static RunningPlayground Start(params string[] args) => new(args);

    public static async Task<RunningPlayground> StartServedAsync(params string[] args)
    {
        var playground = new RunningPlayground(args);
        await playground.SaysAsync("and Enter: kill that node"); // the end of the page that says that all slots are served
        return playground;
    }

    public void Type(string line) => process.StandardInput.WriteLine(line);

    /// <summary>Writes a key at the first node. Tries again if that fails, because a shard may have no leader for a moment.</summary>
    public Task WriteAsync(HttpClient http, string key, string value) => UntilAsync($"{key} is written", async () =>
    {
        using HttpResponseMessage written = await http.PostAsync(KeyAt(1, key), new StringContent(value), TestContext.Current.CancellationToken);
        return written.IsSuccessStatusCode;
    });

    /// <summary>Reads a key at a node until it has the value. The node may be starting, or the shard may have no leader for a moment.</summary>
    public Task ReadsAsync(HttpClient http, int node, string key, string value) => UntilAsync($"node{node} reads {key}", async () =>
    {
        try
        {
            return await http.GetStringAsync(KeyAt(node, key), TestContext.Current.CancellationToken) == value;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    });

    /// <summary>Returns the process id of a node's latest start.</summary>
    public int ProcessOf(int node) => int.Parse(
        Lines.Select(line => ProcessLine().Match(line)).Last(match => match.Success && match.Groups[1].Value == Text(node)).Groups[2].ValueSpan,
        CultureInfo.InvariantCulture);

    /// <summary>Sends a signal only to the tool.</summary>
    public void Signal(int signal) => Assert.Equal(0, Kill(process.Id, signal));

    /// <summary>Sends a signal to the tool and its nodes, as a terminal does on Ctrl-C.</summary>
    public void SignalGroup(int signal) => Assert.Equal(0, Kill(-process.Id, signal));

    /// <summary>Waits for <paramref name="count"/> lines with this text.</summary>
    public Task SaysAsync(string text, int count = 1) =>
        UntilAsync($"{count} times \"{text}\"", () => Lines.Count(line => line.Contains(text, StringComparison.Ordinal)) >= count);

    public Task UntilAsync(string what, Func<bool> isTrue) => UntilAsync(what, () => Task.FromResult(isTrue()));

    public async Task UntilAsync(string what, Func<Task<bool>> isTrue)
    {
        var clock = Stopwatch.StartNew();
        while (!await isTrue())
        {
            Assert.True(clock.Elapsed < Deadline, $"timed out waiting until {what}\n{string.Join('\n', Lines)}");
            await Task.Delay(20, TestContext.Current.CancellationToken); // polls; the condition ends the wait
        }
    }

    /// <summary>Waits until the tool has ended, and returns its exit code.</summary>
    public async Task<int> ExitAsync()
    {
        await process.WaitForExitAsync(TestContext.Current.CancellationToken).WaitAsync(Deadline, TestContext.Current.CancellationToken);
        await reading.WaitAsync(Deadline, TestContext.Current.CancellationToken);
        return process.ExitCode;
    }

    /// <summary>Asserts that every node that it ever started has ended.</summary>
    public void LeavesNoProcess() => Assert.DoesNotContain(NodeProcesses, IsAlive);

    public static bool IsAlive(int id)
    {
        try
        {
            return File.ReadAllText($"/proc/{id}/cmdline").Contains("--raft-dir", StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false; // it has ended, perhaps just now
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!process.HasExited) process.Kill(entireProcessTree: true);
        foreach (int node in NodeProcesses.Where(IsAlive)) _ = Kill(node, KillSignal);
        await reading.WaitAsync(Deadline);
        TestContext.Current.TestOutputHelper?.WriteLine(string.Join('\n', Lines));
        process.Dispose();
    }

    /// <summary>Returns the first port of a free block. It is far from the README's ports, and below those that other tests take.</summary>
    private static int FreePort()
    {
        while (true)
        {
            int first = 11_000 + (Interlocked.Increment(ref lastBlock) % Blocks * BlockSize);
            IEnumerable<int> apiPorts = Enumerable.Range(first, BlockSize);
            if (apiPorts.All(port => Ports.IsFree(port) && Ports.IsFree(port - Distance) && Ports.IsFree(port + Distance))) return first;
        }
    }

    private Uri KeyAt(int node, string key) => new($"http://127.0.0.1:{FirstPort + node - 1}/key/{key}");

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private async Task ReadAsync(StreamReader stream)
    {
        while (await stream.ReadLineAsync().ConfigureAwait(false) is { } line)
            lock (gate) lines.Add(line);
    }

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int process, int signal);

    [GeneratedRegex(@"^node(\d+) *\| process (\d+): ")]
    private static partial Regex ProcessLine();
}
