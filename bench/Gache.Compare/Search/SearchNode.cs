using System.Diagnostics;
using System.Text;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Search;

/// <summary>One shard, with clients at its leader. Each character of an argument stands for one byte.</summary>
internal sealed class SearchNode(Workbench bench, GacheNodes nodes, RespConnection[] clients, CancellationToken stop) : IDisposable
{
    /// <summary>The number of clients that write at the same time.</summary>
    public const int Writers = 50;

    private const string Ok = "+OK\r\n";
    private const int Fillers = 4;
    private const int FillPipeline = 200;

    public static async Task<SearchNode> StartAsync(Workbench bench, string name, CancellationToken stop, int count = 1)
    {
        string[] options = ["--redis-mode", "standalone", "--request-timeout", "5m"]; // a search waits for the build of its index
        string program = Workbench.Built("GACHE_COMPARE_NODE");
        GacheNodes nodes = await GacheNodes.StartAsync(bench, name, program, count, stop, options: options).ConfigureAwait(false);
        string leader = nodes.Addresses[await nodes.LeaderAsync(stop).ConfigureAwait(false)];
        var clients = new RespConnection[Writers + 1]; // the last one belongs to ProbeAsync
        for (int i = 0; i < clients.Length; i++) clients[i] = await RespConnection.OpenAsync(leader, stop).ConfigureAwait(false);
        return new SearchNode(bench, nodes, clients, stop);
    }

    /// <summary>Encodes commands as one pipeline.</summary>
    public static byte[] Encode(params IEnumerable<string[]> commands) =>
        Encoding.Latin1.GetBytes(string.Concat(commands.Select(static one => RespConnection.Encode(one))));

    /// <summary>Sends a command, and checks the beginning of its reply.</summary>
    public async Task AskAsync(string[] command, string beginning, int client = 0)
    {
        await clients[client].SendAsync(Encode(command), stop).ConfigureAwait(false);
        string reply = Encoding.Latin1.GetString((await clients[client].ReceiveAsync(stop).ConfigureAwait(false)).Span);
        if (!reply.StartsWith(beginning, StringComparison.Ordinal)) throw new CompareException($"{command[0]} answers: {reply}");
    }

    /// <summary>Waits until an index has all writes, and checks its number of documents.</summary>
    public Task AwaitIndexAsync(string index, int count) => AskAsync(["FT.SEARCH", index, "*", "LIMIT", "0", "0"], $"*1\r\n:{count}\r\n");

    /// <summary>Returns the memory of the data and the indexes, as the node counts it.</summary>
    public Task<long> UsedBytesAsync() => clients[0].ReadInfoAsync("memory", "used_memory", stop);

    /// <summary>Runs a command for each number below a count. All must answer OK.</summary>
    public Task FillAsync(int count, Func<int, string[]> commandOf) => Task.WhenAll(clients.Take(Fillers).Select(async (client, own) =>
    {
        foreach (int[] numbers in Enumerable.Range(0, count).Where(number => number % Fillers == own).Chunk(FillPipeline))
            await client.ExpectAsync(Encode(numbers.Select(commandOf)), Oks(numbers.Length), stop).ConfigureAwait(false);
    }));

    /// <summary>Lets all writers send pipelines of one depth for some time. Returns the number of commands.</summary>
    public async Task<long> WriteAsync(Func<byte[]> nextPipeline, int depth, TimeSpan duration)
    {
        byte[] replies = Oks(depth);
        long began = Stopwatch.GetTimestamp();
        long[] counts = await Task.WhenAll(clients.Take(Writers).Select(async client =>
        {
            long count = 0;
            for (; Stopwatch.GetElapsedTime(began) < duration; count += depth)
                await client.ExpectAsync(nextPipeline(), replies, stop).ConfigureAwait(false);
            return count;
        })).ConfigureAwait(false);
        return counts.Sum();
    }

    /// <summary>Lets another client send commands until some work ends. Returns their sorted milliseconds.</summary>
    /// <param name="work">The work.</param>
    /// <param name="args">The command; null to take a lock.</param>
    /// <param name="expected">Its reply.</param>
    public async Task<List<double>> ProbeAsync(Task work, string[]? args = null, string expected = Ok)
    {
        args ??= ["SET", "lock", "1", "PX", "30000"];
        (byte[] command, byte[] reply) = (Encode(args), Encoding.ASCII.GetBytes(expected));
        List<double> times = [];
        do
        {
            long began = Stopwatch.GetTimestamp();
            await clients[^1].ExpectAsync(command, reply, stop).ConfigureAwait(false);
            times.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        }
        while (!work.IsCompleted);
        await work.ConfigureAwait(false);
        times.Sort();
        return times;
    }

    /// <summary>Returns the 99th percentile of <see cref="ProbeAsync"/>.</summary>
    public async Task<double> P99Async(Task work, string[]? args = null, string expected = Ok)
    {
        List<double> times = await ProbeAsync(work, args, expected).ConfigureAwait(false);
        return times[(int)(times.Count * 0.99)];
    }

    public void Dispose()
    {
        foreach (RespConnection client in clients) client.Dispose();
        foreach (MeasuredServer process in nodes.Processes) bench.Remove(process);
    }

    private static byte[] Oks(int count) => Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(Ok, count)));
}
