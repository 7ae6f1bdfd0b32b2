using System.Text;
using Gache.EndToEnd.Harness;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Commands on large hashes, and on many fields.</summary>
public sealed class ManyFieldsTests
{
    private const int Fields = 70_000;

    private static readonly TimeSpan Little = TimeSpan.FromSeconds(3);

    /// <summary>A comparison of each field with each other one takes many seconds of the processor, each time.</summary>
    /// <remarks>Memory is short, so the hash stays packed. Its conversion would take much longer than the command.</remarks>
    [Theory(DisableParallelization = true)] // it measures the time of the whole process
    [InlineData("HMGET", 19_999, "x", "*19999")]
    [InlineData("HMGET", 19_999, "f", "*19999")]
    [InlineData("HDEL", 19_999, "f", ":19999")]
    [InlineData("HSET", 19_998, "f", ":0")]
    public async Task Many_fields_of_a_large_hash_take_little_time(string command, int words, string prefix, string expected)
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using var server = new PipedServer(node);
        byte[] hash = RespClient.Encode("SET", "h", Hash(Fields));
        byte[] many = RespClient.Encode([command, "h", .. Enumerable.Range(Fields - words, words).Select(ArgumentOf)]);
        await using PipedClient client = server.Connect(unread: 0);
        await client.SendAsync(hash);
        Assert.Equal("+OK", await client.ReadAsync());
        node.Shard.WriteLimits = new(new(Store.WriteLimits.LimitKind.Data, UsedBytes: 1_000, MaxBytes: 1_000, ReserveBytes: 0));
        TimeSpan before = TimeWithoutCollections();
        await client.SendAsync(many);
        Assert.Equal(expected, await client.ReadAsync());
        TimeSpan took = TimeWithoutCollections() - before;
        Assert.True(took < Little, $"it took {took}");

        // The values stay empty, because a full node lets no hash grow.
        string ArgumentOf(int field, int index) => command == "HSET" && index % 2 == 1 ? "" : $"{prefix}{field:x5}";

        static TimeSpan TimeWithoutCollections() => Environment.CpuUsage.UserTime - GC.GetTotalPauseDuration(); // of other tests' garbage
    }

    [Theory]
    [InlineData(1)]
    [InlineData(30)]
    public async Task A_field_may_be_named_again_in_one_command(int others)
    {
        await using TestNode node = await TestNode.StartRealAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string[] names = [.. Enumerable.Range(0, others).Select(i => $"o{i}")];
        Assert.Equal(":1", await client.AskLineAsync("HSET h old 0"));
        Assert.Equal($":{others + 1}", await client.AskAsync(["HSET", "h", "new", "1", .. names.SelectMany(name => new[] { name, name }), "old", "2", "new", "3"]));
        Assert.Equal($"[\"3\" {string.Join(' ', names.Select(name => $"\"{name}\""))} \"2\" nil \"3\"]", await client.AskAsync(["HMGET", "h", "new", .. names, "old", "none", "new"]));
        Assert.Equal($":{others + 1}", await client.AskAsync(["HDEL", "h", "new", .. names, "none", "new"]));
        Assert.Equal("[\"old\" \"2\"]", await client.AskLineAsync("HGETALL h"));
        Assert.Equal(":1", await client.AskAsync(["HDEL", "h", .. names, "old", "old"]));
        Assert.Equal(":0", await client.AskLineAsync("EXISTS h"));
    }

    /// <summary>The replica's step also sends heartbeats, and has other clients to serve.</summary>
    [Theory]
    [InlineData("HLEN h", ":70000")]
    [InlineData("LRANGE h 0 -1", "-WRONGTYPE")]
    public async Task A_pipeline_on_a_large_hash_is_cut_into_several_requests(string line, string expected)
    {
        await using TestNode node = await TestNode.StartAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("OK", await client.AskAsync("SET", "h", Hash(Fields)));
        string[] replies = await client.AskLinesAsync([.. Enumerable.Repeat(line, 32)]);
        Assert.All(replies, reply => Assert.StartsWith(expected, reply, StringComparison.Ordinal));
        Assert.InRange(node.Shard.Reads, 4, 8);
    }

    /// <summary>The thread that reads a socket reads many others, too.</summary>
    [Theory]
    [InlineData("KEYS *", "*0")]
    [InlineData("SCAN 12345", "*2")] // a cursor of another node
    public async Task Commands_that_may_take_long_leave_the_thread_of_the_socket(string line, string expected)
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        node.Shard.LooksAtKeys = true;
        using var server = new PipedServer(node);
        await using PipedClient client = server.Connect(unread: 0);
        var reading = new TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Shard.GateOf = _ =>
        {
            reading.TrySetResult(Thread.CurrentThread);
            return null;
        };
        Task sent = Task.CompletedTask;
        Thread socket = RunToEnd(() => sent = client.SendAsync(RespClient.Encode(line.Split(' '))));
        await sent;
        Assert.Equal(expected, await client.ReadAsync());
        Assert.NotSame(socket, await reading.Task);
    }

    private static Thread RunToEnd(Action work)
    {
        var thread = new Thread(() => work());
        thread.Start();
        thread.Join();
        return thread;
    }

    /// <summary>Returns a hash as it is stored, with fields such as <c>f0001a</c> and empty values.</summary>
    private static string Hash(int fields)
    {
        var text = new StringBuilder("\u00FFgache\u00FE\u0001\u0001");
        for (int i = 0; i < fields; i++) text.Append("\u0006\0\0\0f").Append(i.ToString("x5", null)).Append("\0\0\0\0");
        return text.ToString();
    }
}
