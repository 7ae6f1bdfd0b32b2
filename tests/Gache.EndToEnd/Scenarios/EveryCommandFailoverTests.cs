using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Every command of the table is sent while the leader is killed or paused, and gets its usual reply (P11).</summary>
public sealed partial class EveryCommandFailoverTests
{
    private const string Script = "return(redis.call('GET',KEYS[1]))";

    [Theory]
    [InlineData(false, "standalone")]
    [InlineData(true, "standalone")]
    [InlineData(false, "cluster")]
    [InlineData(true, "cluster")]
    public async Task Each_command_at_each_survivor_gets_its_usual_reply(bool isPaused, string mode)
    {
        await using Shard shard = await StartAsync(mode);
        Node leader = await shard.LeaderAsync();
        Node[] survivors = [.. shard.Nodes.Where(node => node != leader)];
        using RespClient filler = await RespClient.OpenAsync(leader.Port);
        AssertAllHaveExamples(await filler.AskLineAsync("COMMAND LIST"));

        // Only the leader has the script in its cache. The survivors must find it in the store.
        string sha = (await filler.AskAsync("SCRIPT", "LOAD", Script)).Trim('"');
        Assert.Equal("\"examples\"", await filler.AskLineAsync(RedisExamples.LoadLibrary));
        string[] examples = [.. RedisExamples.All.Where(one => mode == "cluster" || !one.Contains("CLUSTER", StringComparison.Ordinal))];
        using var usual = await Clients.OpenAsync("usual", leader, examples, sha, filler);
        using var early = await Clients.OpenAsync("early", survivors[0], examples, sha, filler);
        using var first = await Clients.OpenAsync("first", survivors[0], examples, sha, filler);
        using var second = await Clients.OpenAsync("second", survivors[1], examples, sha, filler);
        await usual.SendAsync();
        string[][] expected = await usual.ReadAsync();
        Assert.Equal(["OK", "OK"], await filler.AskLinesAsync("SELECT 2", "SET flushed 1"));

        await early.SendAsync(); // some of these are under way when the leader fails
        await FailAsync(leader, isPaused);
        await Task.WhenAll(first.SendAsync(), second.SendAsync());
        List<string> wrong = [];
        foreach (Clients clients in (Clients[])[early, first, second])
        {
            string[][] replies = await clients.ReadAsync();
            wrong.AddRange(
                from i in Enumerable.Range(0, examples.Length)
                where replies[i].Any(static reply => reply[0] == '-') || (examples[i][0] != '~' && !replies[i].SequenceEqual(expected[i]))
                select $"{clients.Name}: {examples[i]} got {Show(replies[i])}, and else {Show(expected[i])}");
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    /// <summary>The clients flush all the time, so that some slices are under way when the leader fails.</summary>
    [Theory]
    [InlineData(false, "cluster")]
    [InlineData(true, "standalone")]
    public async Task A_flush_ends_well_and_removes_nothing_that_is_written_after_its_reply(bool isPaused, string mode)
    {
        await using Shard shard = await StartAsync(mode);
        Node leader = await shard.LeaderAsync();
        Node[] survivors = [.. shard.Nodes.Where(node => node != leader)];
        using var stop = new CancellationTokenSource();
        int flushes = 0;
        Task flushing = Task.WhenAll(Enumerable.Range(0, 4).Select(i => FlushAsync(survivors[i % 2], $"key{i}")));
        await Wait.UntilAsync("the clients flush", () => Volatile.Read(ref flushes) > 20 || flushing.IsCompleted);
        await FailAsync(leader, isPaused);
        await stop.CancelAsync();
        await flushing;

        using RespClient client = await RespClient.OpenAsync(survivors[0].Port);
        Assert.Equal(["OK", "OK"], await client.AskLinesAsync("SCRIPT FLUSH", "MSET key0 1 key1 1 key2 1 key3 1"));
        if (isPaused) leader.Process.Send(UnixSignal.Continue);
        else await leader.StartReadyAsync();
        await shard.TransferToAsync(leader);
        Assert.Equal(":4", await client.AskLineAsync("EXISTS key0 key1 key2 key3"));

        async Task FlushAsync(Node node, string key)
        {
            using RespClient flusher = await RespClient.OpenAsync(node.Port);
            for (bool isLast = false; !isLast; Interlocked.Increment(ref flushes))
            {
                isLast = stop.IsCancellationRequested;
                Assert.Equal(["OK", "OK", ":0"], await flusher.AskLinesAsync($"SET {key} 1", "FLUSHALL", $"EXISTS {key}"));
            }
        }
    }

    /// <summary>Starts a shard. Its nodes have cluster ports if they show a cluster.</summary>
    private static Task<Shard> StartAsync(string mode) => mode == "cluster"
        ? Shard.StartOfClusterAsync(3, "--redis-mode", mode, "--redis-flush")
        : Shard.StartAsync(3, "--redis-mode", mode, "--redis-flush");

    private static async Task FailAsync(Node leader, bool isPaused)
    {
        if (isPaused) leader.Process.Send(UnixSignal.Stop);
        else await leader.Process.KillAsync();
    }

    private static void AssertAllHaveExamples(string commandList)
    {
        IEnumerable<string> known = commandList.Trim('[', ']').Split(' ')
            .Select(static name => name.Trim('"').Split('|')[0].ToUpperInvariant());
        IEnumerable<string> sent = RedisExamples.All.SelectMany(RedisExamples.CommandsOf).Select(static line => line.Split(' ')[0]);
        Assert.Equal(known.Distinct().Order(), sent.Union(RedisExamples.Excluded.Keys).Order());
    }

    private static string Show(string[] replies) => string.Join(", ", replies.Select(static one => one[..Math.Min(one.Length, 200)]));

    [GeneratedRegex(@"@[a-z]\b")]
    private static partial Regex Keys();

    /// <summary>One connection to a node for each example. Each has keys of its own.</summary>
    private sealed class Clients(string name) : IDisposable
    {
        private readonly List<(RespClient Client, string Tag, string[] Lines)> all = [];

        public string Name => name;

        /// <summary>Fills the keys of the examples, and connects.</summary>
        public static async Task<Clients> OpenAsync(string name, Node node, string[] examples, string sha, RespClient filler)
        {
            var clients = new Clients(name);
            List<string> fillings = [];
            foreach ((int i, string example) in examples.Index())
            {
                string tag = $"{{{name}{i}}}";
                IEnumerable<string> keys = Keys().Matches(example).Select(static key => key.Value).Distinct();
                fillings.AddRange(keys.SelectMany(static key => RedisExamples.Fillings.GetValueOrDefault(key, [])).Select(Fill));
                clients.all.Add((await RespClient.OpenAsync(node.Port), tag, [.. RedisExamples.CommandsOf(example).Select(Fill)]));

                string Fill(string line) => line.Replace("@sha", sha, StringComparison.Ordinal).Replace("@", tag, StringComparison.Ordinal);
            }

            Assert.DoesNotContain(await filler.AskLinesAsync([.. fillings]), static reply => reply[0] == '-');
            return clients;
        }

        public Task SendAsync() => Task.WhenAll(all.Select(static one =>
            one.Client.SendAllAsync([.. one.Lines.Select(static line => RespClient.Encode(line.Split(' ')))])));

        /// <summary>Returns the replies of each example, without the tag of its keys.</summary>
        public Task<string[][]> ReadAsync() => Task.WhenAll(all.Select(static async one =>
        {
            string[] replies = new string[one.Lines.Length];
            for (int i = 0; i < replies.Length; i++)
                replies[i] = (await one.Client.ReadAsync()).Replace(one.Tag, "@", StringComparison.Ordinal);

            return replies;
        }));

        public void Dispose() => all.ForEach(static one => one.Client.Dispose());
    }
}
