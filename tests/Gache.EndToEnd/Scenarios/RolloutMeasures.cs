using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Replaces machines in random order and pace, with the default times and a password. Nobody types a command (P17).</summary>
/// <remarks>It needs a quiet machine. <c>GACHE_ROLLOUTS=350</c> is the long form; the harness has ports for hardly more.</remarks>
public sealed class RolloutMeasures : IAsyncDisposable
{
    private const string Password = "open sesame";
    private const int MostMembers = 18; // three voters, the node that stays, a successor, and the silent ones until one is dropped

    private static readonly TimeSpan Pace = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(2);

    private static readonly int Rounds =
        int.TryParse(Environment.GetEnvironmentVariable("GACHE_ROLLOUTS"), CultureInfo.InvariantCulture, out int n) ? n : 30;

    private readonly TestFolder folder = new();
    private readonly List<Node> started = [];
    private readonly Dictionary<Node, Counter> counters = [];
    private int machines;

    [Fact(Explicit = true)]
    public Task One_shard_goes_on() => RollAsync(shards: 1);

    [Fact(Explicit = true)]
    public Task Three_shards_go_on() => RollAsync(shards: 3);

    public async ValueTask DisposeAsync()
    {
        foreach (Node node in started) await node.DisposeAsync();
        folder.Dispose();
    }

    private static string ListOf(IEnumerable<Node> nodes) => string.Join(',', nodes.Select(node => node.Api));

    private static async Task<Usage> UsageAsync(Node node) => new(
        ProcessMemory.Kilobytes(node.Process) / 1024,
        Directory.GetFileSystemEntries($"/proc/{node.Process.Id}/fd").Length,
        Directory.GetDirectories($"/proc/{node.Process.Id}/task").Length,
        (await node.ClusterAsync())!.Value.GetProperty("members").GetArrayLength());

    private async Task RollAsync(int shards)
    {
        Node[] places = [.. Enumerable.Range(0, 3 * shards).Select(_ => Create())];
        await Task.WhenAll(places.Select(node => StartAsync(node, places, shards > 1 ? ["--shards", $"{shards}"] : [])));
        Node staying = await StartAsync(Create(), places[..3], "--spare", "--priority", "0");
        foreach (Node node in started) await node.ReadyAsync(query: "?scope=cluster");
        foreach (Node node in started) counters[node] = new Counter(node);
        List<Usage> usages = [];
        for (int round = 0; round < Rounds; round++)
        {
            await ReplaceAsync(places, Random.Shared.Next(places.Length));
            usages.Add(await UsageAsync(staying));
        }

        foreach (Counter counter in counters.Values) await counter.StopAsync();
        foreach (Counter counter in counters.Values) await counter.VerifyAsync(staying);
        TimeSpan pause = counters.Values.Max(counter => counter.LongestWait);
        TestContext.Current.SendDiagnosticMessage(
            $"{Rounds} machines, {counters.Values.Sum(counter => counter.Count)} writes, longest pause {pause.TotalMilliseconds:F0} ms; "
            + $"the node that stays: {string.Join(", ", usages.Chunk(Math.Max(1, Rounds / 5)).Select(part => part[^1]))}");
        Assert.InRange(pause, TimeSpan.Zero, LongestPause);
        Assert.All(usages, usage => Assert.InRange(usage.Members, 4, MostMembers));
        if (Rounds < 100) return; // the list of members first fills up
        foreach (Func<Usage, long> figure in (Func<Usage, long>[])[one => one.Megabytes, one => one.Files, one => one.Threads])
            Assert.InRange(figure(usages[^1]), 1, usages[..(Rounds / 2)].Max(figure) * 5 / 4);
    }

    private async Task ReplaceAsync(Node[] places, int place)
    {
        (Node old, Node successor) = (places[place], Create());
        bool startsFirst = Random.Shared.Next(2) == 0;
        if (startsFirst) await StartAsync(successor, places.Skip(place / 3 * 3).Take(3));

        // A paused process is silent, as a machine without power is. The operator's waits are fixed times by the promise.
        await counters[old].StopAsync();
        int how = Random.Shared.Next(3);
        if (how == 0) await old.Process.KillAsync();
        else old.Process.Send(how == 1 ? UnixSignal.Terminate : UnixSignal.Stop);
        Task pace = Task.Delay(Pace, TestContext.Current.CancellationToken);
        if (!startsFirst)
        {
            await Task.Delay(Pace * Random.Shared.NextDouble(), TestContext.Current.CancellationToken);
            await StartAsync(successor, places);
        }

        (places[place], counters[successor]) = (successor, new Counter(successor));
        await pace;
        started.Remove(old);
        await old.DisposeAsync();
        Directory.Delete(old.Folder, recursive: true);
    }

    private Node Create()
    {
        string name = $"node{++machines}";
        string[] options = ["--voters", "3", "--requirepass", Password, "--redis-mode", "standalone"];
        started.Add(new Node(name, folder[name], join: null, options) { Password = Password });
        return started[^1];
    }

    private static async Task<Node> StartAsync(Node node, IEnumerable<Node> list, params string[] options)
    {
        node.More = ["--raft-join", ListOf(list), .. options];
        await node.StartReadyAsync();
        return node;
    }

    private sealed record Usage(long Megabytes, int Files, int Threads, int Members);

    /// <summary>Counts up its own keys at one node, and repeats nothing. So each reply shows a lost or a doubled write.</summary>
    private sealed class Counter
    {
        private static readonly TimeSpan Gap = TimeSpan.FromMilliseconds(100);

        private readonly Node node;
        private readonly long[] values = new long[8];
        private readonly Task counting;
        private volatile bool isStopped;

        public Counter(Node node)
        {
            this.node = node;
            counting = CountAsync();
        }

        public long Count => values.Sum();

        public TimeSpan LongestWait { get; private set; }

        public Task StopAsync()
        {
            isStopped = true;
            return counting;
        }

        public async Task VerifyAsync(Node at)
        {
            using RespClient client = await OpenAsync(at);
            for (int key = 0; key < values.Length; key++)
                Assert.Equal($":{values[key]}", await client.AskAsync("INCRBY", $"{node.Name}:{key}", "0"));
        }

        private static async Task<RespClient> OpenAsync(Node at)
        {
            RespClient client = await RespClient.OpenAsync(at.Port);
            await client.AskAsync("AUTH", Password);
            return client;
        }

        private async Task CountAsync()
        {
            using RespClient client = await OpenAsync(node);
            for (int key = 0; !isStopped; key = (key + 1) % values.Length)
            {
                var clock = Stopwatch.StartNew();
                string reply = await client.AskAsync("INCR", $"{node.Name}:{key}");
                if (reply != $":{++values[key]}") Assert.Fail($"{node.Name} answered {reply}, not {values[key]}:\n{node.Process.Log}");
                if (clock.Elapsed > LongestWait) LongestWait = clock.Elapsed;
                await Task.Delay(Gap);
            }
        }
    }
}
