using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>Compares <c>gache import dump.rdb</c> with the start of <c>valkey-server</c>, which must be on the PATH.</summary>
/// <remarks><c>GACHE_RDB_KEYS</c> sets the keys of the smaller file. <c>GACHE_RDB_TYPES=1</c> makes all of them strings.</remarks>
public sealed class RdbLoadMeasures
{
    /// <summary>The six types take turns, and each collection has five items.</summary>
    private const string Fill = """
        for i = ARGV[1] + 0, ARGV[2] - 1 do
          local key, type = 'key:' .. i, i % ARGV[3]
          for j = 1, type == 0 and 1 or 5 do
            local text = 'value:' .. i .. ':' .. j
            if type == 0 then redis.call('SET', key, text)
            elseif type == 1 then redis.call('HSET', key, 'field' .. j, text)
            elseif type == 2 then redis.call('RPUSH', key, text)
            elseif type == 3 then redis.call('SADD', key, text)
            elseif type == 4 then redis.call('ZADD', key, j, text)
            else redis.call('XADD', key, j, 'field', text) end
          end
        end
        """;

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(30);

    private static readonly int Keys =
        int.Parse(Environment.GetEnvironmentVariable("GACHE_RDB_KEYS") ?? "1000000", CultureInfo.InvariantCulture);

    [Fact(Explicit = true)]
    public async Task A_file_loads_in_ten_times_the_time_of_Valkey()
    {
        Load load = await MeasureAsync(Keys);
        Assert.InRange(load.Gache / load.Valkey, 0, 10);
    }

    [Fact(Explicit = true)]
    public async Task Ten_times_the_keys_take_at_most_twelve_times_as_long_and_little_memory()
    {
        Load small = await MeasureAsync(Keys), large = await MeasureAsync(10 * Keys);
        Assert.Multiple(
            () => Assert.InRange(large.Gache / small.Gache, 0, 12),
            () => Assert.InRange(Math.Max(small.ToolBytes, large.ToolBytes), 1, 200_000_000));
    }

    private static async Task<Load> MeasureAsync(int keys)
    {
        using var folder = new TestFolder();
        await RunValkeyAsync(folder, async client =>
        {
            string types = Environment.GetEnvironmentVariable("GACHE_RDB_TYPES") ?? "6";
            for (int first = 0; first < keys; first += 10_000)
                Assert.Equal("nil", await client.AskAsync("EVAL", Fill, "0", $"{first}", $"{Math.Min(keys, first + 10_000)}", types));

            Assert.Equal("OK", await client.AskAsync("SAVE"));
        });
        TimeSpan valkey = await RunValkeyAsync(folder, async client => Assert.Equal($":{keys}", await client.AskAsync("DBSIZE")));

        await using var node = new Node("node", folder["node"], null) { HasRaft = false };
        await node.StartReadyAsync();
        var clock = Stopwatch.StartNew();
        await using var tool = new ChildProcess("import", ServerBinary.Cli, ["import", "dump.rdb", "--at", node.Api], folder.Path);
        long toolBytes = 0;
        for (; !tool.HasExited && clock.Elapsed < Limit; await Task.Delay(20)) toolBytes = Math.Max(toolBytes, PeakBytesOf(tool.Id));
        var load = new Load(valkey, clock.Elapsed, toolBytes);
        Assert.True(await tool.ExitAsync() == 0, tool.Log.ToString());
        using RespClient gache = await RespClient.OpenAsync(node.Port);
        Assert.Equal($":{keys}", await gache.AskAsync("DBSIZE"));
        TestContext.Current.SendDiagnosticMessage(
            $"{keys:N0} keys: Valkey {valkey.TotalSeconds:0.00} s, gache {load.Gache.TotalSeconds:0.00} s, tool {toolBytes / 1e6:0} MB");
        return load;
    }

    /// <summary>Starts a server, uses it and ends it. Returns how long its start took.</summary>
    private static async Task<TimeSpan> RunValkeyAsync(TestFolder folder, Func<RespClient, Task> use)
    {
        int port = Ports.Free();
        string[] options = ["--port", $"{port}", "--bind", "127.0.0.1", "--save", "", "--stream-node-max-bytes", "256"]; // not 4 KiB a key
        var clock = Stopwatch.StartNew();
        await using var server = new ChildProcess("valkey", "valkey-server", options, folder.Path);
        for (; !server.Log.ToString().Contains("Ready to accept", StringComparison.Ordinal); await Task.Delay(10))
            Assert.False(server.HasExited || clock.Elapsed > Limit, server.Log.ToString());

        TimeSpan start = clock.Elapsed;
        using RespClient client = await RespClient.OpenAsync(port);
        client.Patience = Limit;
        await use(client);
        return start;
    }

    private static long PeakBytesOf(int id)
    {
        try
        {
            string? line = File.ReadLines($"/proc/{id}/status").FirstOrDefault(one => one.StartsWith("VmHWM:", StringComparison.Ordinal));
            return line is null ? 0 : 1024 * long.Parse(line.AsSpan(6..^2), CultureInfo.InvariantCulture);
        }
        catch (IOException)
        {
            return 0; // the process has just ended
        }
    }

    private sealed record Load(TimeSpan Valkey, TimeSpan Gache, long ToolBytes);
}
