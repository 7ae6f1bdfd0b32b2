using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Store.Slots;

namespace Gache.EndToEnd.Scenarios;

/// <summary>
/// Checks <c>GET /watch</c>: no change is missed or doubled, and each key's changes come in order, whatever happens to nodes and slots.
/// </summary>
public sealed class WatchTests
{
    private const int LongKills = 10;
    private const int LongMoves = 100;
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(120);

    [Fact]
    public async Task A_watch_of_all_keys_reports_every_change_once_while_leaders_are_killed_and_slots_move()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 3);
        string[] shards = await cluster.ShardIdsAsync();
        await using var watching = new Watching(cluster.Nodes, "prefix=");
        await using var one = new Watching([.. cluster.Nodes.Reverse()], "key=n1");
        await watching.StandsAsync();
        await one.StandsAsync();
        await using var writers = new Writers(cluster.Nodes, count: 3);
        await using var counting = new CountingWriters(cluster.Nodes, ["n1", "n2", "{t}n3"]);
        await writers.GoOnAsync(200, LongWait);
        await MoveAsync(cluster, "[[0,150]]", shards[1]);
        foreach (int shard in new[] { 0, 1, 2 })
        {
            Node leader = await cluster.LeaderAsync(shard);
            await leader.Process.KillAsync();
            await Task.WhenAll(writers.GoOnAsync(100, LongWait), counting.GoOnAsync(10));
            await watching.CutAsync();
            if (shard == 1) await MoveAsync(cluster, "[[5100,5200]]", shards[2]);
            leader.Start();
            await writers.GoOnAsync(100, LongWait);
            await one.CutAsync();
        }

        await AllToldOnceAsync(cluster, writers, counting, watching, one);
    }

    [Fact(Explicit = true)]
    public async Task A_watch_of_all_keys_reports_every_change_once_through_ten_killed_leaders_and_a_hundred_moved_slots()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 3);
        string[] shards = await cluster.ShardIdsAsync();
        string[] keys = [.. Enumerable.Range(0, 12).Select(i => $"n{i}")];
        await using var watching = new Watching(cluster.Nodes, "prefix=");
        await using var one = new Watching([.. cluster.Nodes.Reverse()], "key=n1");
        await watching.StandsAsync();
        await one.StandsAsync();
        await using var writers = new Writers(cluster.Nodes, count: 3);
        await using var counting = new CountingWriters(cluster.Nodes, keys);

        // The moves take the slots in which keys are written, in turn and always to the next shard. Each kill comes right after a move has
        // begun.
        const int MovesARound = LongMoves / LongKills;
        int[] owners = [.. keys.Select(key => ShardedCluster.ShardOf(Slot.Of(Encoding.UTF8.GetBytes(key))))];
        for (int move = 0; move < LongMoves; move++)
        {
            int key = move % keys.Length;
            int slot = Slot.Of(Encoding.UTF8.GetBytes(keys[key]));
            int source = owners[key];
            owners[key] = (source + 1) % 3;
            await MoveAsync(cluster, $"[[{slot},{slot}]]", shards[owners[key]]);
            if (move % MovesARound == 3)
            {
                Node leader = await cluster.LeaderAsync(move % 2 == 0 ? source : owners[key]);
                await leader.Process.KillAsync();
            }
            else if (move % MovesARound == 7)
            {
                foreach (Node node in cluster.Nodes.Where(node => !node.IsRunning)) node.Start();
                await cluster.ReadyAsync();
                await watching.CutAsync();
                await one.CutAsync();
            }

            await counting.GoOnAsync(2);
        }

        await AllToldOnceAsync(cluster, writers, counting, watching, one);
        TestContext.Current.SendDiagnosticMessage(
            $"{LongKills} kills, {LongMoves} moves, {watching.Streams} streams: {watching.Changes.Count()} changes told once and in order, {writers.Acknowledged.Count} keys and {counting.Acknowledged} numbers acknowledged; of one key {one.Changes.Count()} in {one.Streams} streams");
    }

    [Fact(Explicit = true)]
    public async Task A_watch_of_all_keys_reports_every_change_once_while_nodes_are_paused_killed_and_stopped()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 3);
        await using var watching = new Watching(cluster.Nodes, "prefix=");
        await using var one = new Watching([.. cluster.Nodes.Reverse()], "key=n1");
        await watching.StandsAsync();
        await one.StandsAsync();
        await using var writers = new Writers(cluster.Nodes, count: 3);
        await using var counting = new CountingWriters(cluster.Nodes, [.. Enumerable.Range(0, 12).Select(i => $"n{i}")]);
        await using var mover = new Mover(cluster, slotsAtOnce: 500);
        using var end = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var random = new Random(1);
        int[] faults = await Faults.OneAfterTheOtherAsync(
            async () =>
            {
                await watching.CutAsync();
                await one.CutAsync();
                return [random.Next(2) == 0 ? await cluster.LeaderAsync(random.Next(3)) : cluster.Nodes[random.Next(9)]];
            }, random, end.Token);
        await mover.StopAsync();

        await AllToldOnceAsync(cluster, writers, counting, watching, one);
        Assert.True(faults.Sum() > 5 && mover.Slots > 500, $"{faults.Sum()} faults, {mover.Slots} slots");
        TestContext.Current.SendDiagnosticMessage(
            $"{faults[0]} pauses, {faults[1]} kills, {faults[2]} stops, {mover.Slots} slots moved, {watching.Streams} streams: {watching.Changes.Count()} changes told once and in order");
    }

    [Fact]
    public async Task A_watch_reports_puts_deletes_and_expiries_and_continues_after_a_restart()
    {
        await using Shard shard = await Shard.StartAsync(size: 1);
        Node node = shard.First;
        await using var watching = new Watching([node], "prefix=a");
        await watching.StandsAsync();
        await SendAsync(node, HttpMethod.Post, "a1", "one");
        await SendAsync(node, HttpMethod.Post, "b", "not watched");
        await SendAsync(node, HttpMethod.Delete, "a1", null);
        await SendAsync(node, HttpMethod.Put, "a2?ttl=200ms", "two"); // last, because it may expire before the next request
        await Wait.UntilAsync("the expiry was reported", () => Task.FromResult(watching.Changes.Any(change => change.Name == "expire")));
        await node.Client.SendAsync(HttpMethod.Post, node.Key("a3"), [0xFF, 0x0A]);
        Assert.Equal(0, await node.StopAsync());
        await Wait.UntilAsync("the stop was reported", () => Task.FromResult(watching.Events.Any(e => e.Name == "close")));
        await node.StartReadyAsync();
        await SendAsync(node, HttpMethod.Post, "a4", "vier\n\"ü\"");
        await Wait.UntilAsync("the changes after the restart were reported", () => Task.FromResult(watching.Changes.Count() == 6));

        Assert.Equal(
            ["put a1 one", "delete a1 ", "put a2 two", "expire a2 ", "put a3 ?", "put a4 vier\n\"ü\""],
            watching.Changes.Select(change => $"{change.Name} {change.Key} {(change.Key == "a3" ? "?" : change.Value)}"));
        Assert.Equal("/wo=", watching.Changes.Single(change => change.Key == "a3").Data.GetProperty("value").GetProperty("base64").GetString());
        Assert.Empty(watching.Oddities);
        Assert.Equal("shutting-down", watching.Events.First(e => e.Name == "close").Data.GetProperty("code").GetString());

        // Nothing changes, and the cursor stays valid.
        await Wait.UntilAsync("progress is told", () => Task.FromResult(watching.Events.Any(e => e.Name == "progress")), LongWait);
    }

    [Fact]
    public async Task A_follower_redirects_a_watch_to_the_leader_which_reports_all_keys_of_the_shard()
    {
        await using Shard shard = await Shard.StartAsync();
        await shard.RedirectsAsync("/watch?prefix=");

        await using var watching = new Watching(shard.Nodes, "prefix=");
        await watching.StandsAsync();
        await using var counting = new CountingWriters(shard.Nodes, ["n1", "n2"]);
        await counting.GoOnAsync(50);
        Node leader = await shard.LeaderAsync();
        await leader.Process.KillAsync();
        await counting.GoOnAsync(50);
        leader.Start();
        await counting.GoOnAsync(50);
        await counting.StopAsync();
        await Wait.UntilAsync("every acknowledged write was reported", () => Task.FromResult(counting.AreTold(watching.Changes)), LongWait);
        counting.Verify([.. watching.Changes]);
        Assert.Empty(watching.Oddities);
    }

    [Fact]
    public async Task A_listing_has_a_watch_position_at_each_member_of_a_shard_without_gossip()
    {
        await using Shard shard = await Shard.StartAsync();
        foreach (Node node in shard.Nodes)
        {
            // The position is left out while the leader is slow to answer.
            await Wait.UntilAsync($"{node.Url} gives a position", async () =>
                (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/keys", null, ("Gache-Routing", "proxy")))
                    .Json.TryGetProperty("watch", out _));
        }
    }

    [Fact]
    public async Task A_place_before_all_histories_is_410_and_an_incomplete_id_is_400()
    {
        await using Shard shard = await Shard.StartOfClusterAsync(size: 2, "--max-memory", "64MiB");
        string id;
        await using (var watching = new Watching([shard.Nodes[1]], "key=a"))
        {
            await watching.StandsAsync();
            id = watching.LastId!;
        }

        await shard.WriteAsync(shard.First, "a", "v");
        string large = new('v', 1_000_000);
        for (int i = 0; i < 12; i++) await shard.WriteAsync(shard.First, "large", large);

        // A stopped follower may have the history, as far as the others can tell.
        Node leader = await shard.LeaderAsync();
        Node follower = shard.Nodes.First(node => node != leader);
        follower.Process.Send(UnixSignal.Stop);
        Answer unsure = await ResumeAsync(leader, "key=a", id);
        Assert.Equal((503, "history-unreachable"), (unsure.Status, unsure.Code));
        follower.Process.Send(UnixSignal.Continue);
        Answer late = await Wait.ForAsync("all members have said that they no longer have it", async () =>
        {
            Answer answer = await ResumeAsync(leader, "key=a", id);
            return answer.Status == 410 ? answer : null;
        });
        Assert.Equal("watch-compacted", late.Code);

        Answer cut = await ResumeAsync(leader, "key=a", id[..^3]);
        Assert.Equal((400, "parameter-malformed"), (cut.Status, cut.Code));
        Answer other = await ResumeAsync(leader, "key=b", id);
        Assert.Equal((400, "parameter-malformed"), (other.Status, other.Code));
    }

    [Fact]
    public async Task A_watcher_that_reads_nothing_delays_no_write_and_learns_later_what_it_has_missed()
    {
        await using Shard shard = await Shard.StartAsync(1, "--max-memory", "32MiB");
        Node node = shard.First;
        using var slow = new TcpClient { ReceiveBufferSize = 65_536 };
        await slow.ConnectAsync(IPAddress.Loopback, node.Port, TestContext.Current.CancellationToken);
        await slow.GetStream().WriteAsync(
            "GET /watch?prefix= HTTP/1.0\r\nHost: localhost\r\n\r\n"u8.ToArray(), TestContext.Current.CancellationToken);
        byte[] head = new byte[64];
        Assert.True(await slow.GetStream().ReadAsync(head, TestContext.Current.CancellationToken) > 0);

        byte[] value = Encoding.ASCII.GetBytes(new string('v', 500_000)); // all together exceed its backlog and the history
        for (int i = 0; i < 100; i++) Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Post, node.Key("k"), value)).Status);
        using var events = new StreamReader(slow.GetStream());
        string text = await events.ReadToEndAsync(TestContext.Current.CancellationToken);
        Assert.Contains("\"code\":\"watch-compacted\"", text[^300..], StringComparison.Ordinal);
        Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Get, node.Key("k"))).Status);
        await Wait.UntilAsync("it is counted", async () =>
        {
            string[] lines = (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/metrics")).Text.Split('\n');
            return HasFigure(lines, "gache_watch_cut_off_total", "1") && HasFigure(lines, "gache_watchers", "0");
        });
    }

    private static Task<Answer> ResumeAsync(Node node, string query, string id) =>
        node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/watch?{query}", null, ("Last-Event-ID", id));

    private static bool HasFigure(string[] lines, string name, string value) =>
        lines.Any(line => line.StartsWith(name, StringComparison.Ordinal) && line.Split(' ')[1] == value);

    /// <summary>
    /// Stops the writers and compares: the watches must have reported every acknowledged write once, in order for each key.
    /// </summary>
    private static async Task AllToldOnceAsync(ShardedCluster cluster, Writers writers, CountingWriters counting, Watching watching, Watching one)
    {
        await cluster.ReadyAsync();
        await Wait.UntilAsync("no slot is moving", async () => await cluster.MovesLeftAsync() == 0, LongWait);
        await Task.WhenAll(writers.GoOnAsync(50, LongWait), counting.GoOnAsync(10));
        await writers.StopAsync();
        await counting.StopAsync();

        HashSet<string> due = [.. writers.Acknowledged.Keys];
        await Wait.UntilAsync("the watch has reported every acknowledged write", () =>
        {
            HashSet<string> told = [.. watching.Changes.Select(change => change.Key)];
            return Task.FromResult(due.IsSubsetOf(told) && counting.AreTold(watching.Changes) && counting.AreTold(one.Changes, "n1"));
        }, LongWait);
        Assert.Empty(watching.Oddities);
        Assert.Empty(one.Oddities);
        Assert.True(watching.Streams > 3, $"{watching.Streams} streams");

        WatchedEvent[] changes = [.. watching.Changes];
        Assert.Equal(changes.Length, changes.DistinctBy(change => (change.Key, change.Revision)).Count());
        foreach (IGrouping<string, WatchedEvent> key in changes.GroupBy(change => change.Key)) Assert.Equal(key.Select(c => c.Revision).Order(), key.Select(c => c.Revision));
        foreach (WatchedEvent change in changes.Where(change => writers.Acknowledged.ContainsKey(change.Key))) Assert.Equal(writers.Acknowledged[change.Key], change.Value);
        counting.Verify(changes);
        counting.Verify([.. one.Changes], "n1");
        await writers.VerifyThroughAsync(cluster);
    }

    private static async Task SendAsync(Node node, HttpMethod method, string key, string? value)
    {
        Answer answer = await node.Client.SendAsync(method, node.Key(key), value is null ? null : Encoding.UTF8.GetBytes(value));
        Assert.True(answer.Status is 200 or 201 or 204, answer.ToString());
    }

    private static async Task MoveAsync(ShardedCluster cluster, string slots, string to) => await Wait.UntilAsync($"slots {slots} begin to move", async () =>
    {
        foreach (Node node in cluster.Nodes.Where(node => node.IsRunning))
        {
            Answer answer = await cluster.Client.SendAsync(HttpMethod.Post, $"{node.Url}/cluster/move", Encoding.UTF8.GetBytes($$"""{"slots":{{slots}},"to":"{{to}}"}"""));
            if (answer.Status == 202 || answer.Code == "slots-there") return true; // slots-there: an earlier attempt was accepted, and its answer was lost
        }

        return false;
    }, LongWait);

    /// <summary>
    /// One writer for each key, which writes rising numbers. A watch must report them in rising order, with every acknowledged one.
    /// </summary>
    private sealed class CountingWriters : IAsyncDisposable
    {
        private readonly CancellationTokenSource stop = new();
        private readonly ClientSpeed speed = new();
        private readonly Client client = new();
        private readonly Dictionary<string, List<int>> acknowledged;
        private readonly Task[] tasks;
        private readonly int[] counts;

        public CountingWriters(IReadOnlyList<Node> nodes, string[] keys)
        {
            acknowledged = keys.ToDictionary(key => key, _ => new List<int>());
            counts = new int[keys.Length];
            tasks = [.. keys.Select((key, writer) => Task.Run(() => RunAsync(nodes, key, writer)))];
        }

        public int Acknowledged => counts.Sum();

        /// <summary>Waits until each key has this many more acknowledged writes. A sum could hide a key whose shard is slower.</summary>
        public Task GoOnAsync(int more)
        {
            int[] goals = [.. counts.Select(count => count + more)];
            return speed.HurryUntilAsync(
                $"{more} more writes of each key are acknowledged",
                () => Task.FromResult(counts.Zip(goals).All(pair => pair.First >= pair.Second)),
                LongWait);
        }

        public async Task StopAsync()
        {
            await stop.CancelAsync();
            await Task.WhenAll(tasks);
        }

        public bool AreTold(IEnumerable<WatchedEvent> changes, string? only = null)
        {
            HashSet<(string, string?)> told = [.. changes.Select(change => (change.Key, change.Value))];
            return acknowledged.Where(pair => only is null || pair.Key == only).All(pair => pair.Value.All(number => told.Contains((pair.Key, Text(number)))));
        }

        public void Verify(WatchedEvent[] changes, string? only = null)
        {
            foreach ((string key, List<int> numbers) in acknowledged.Where(pair => only is null || pair.Key == only))
            {
                int[] told = [.. changes.Where(change => change.Key == key).Select(change => int.Parse(change.Value!, CultureInfo.InvariantCulture))];
                Assert.True(numbers.Count > 10, $"{numbers.Count} writes of {key} were acknowledged");
                Assert.Equal(told.Distinct().Order(), told);
                Assert.Empty(numbers.Except(told));
            }
        }

        public async ValueTask DisposeAsync()
        {
            await StopAsync();
            stop.Dispose();
            client.Dispose();
        }

        private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

        private async Task RunAsync(IReadOnlyList<Node> nodes, string key, int writer)
        {
            for (int number = 0; !stop.IsCancellationRequested; number++)
            {
                Answer answer = await client.FollowAsync(HttpMethod.Post, nodes[number % nodes.Count].Key(key), Encoding.UTF8.GetBytes(Text(number)));
                if (answer.Outcome == RequestOutcome.Done)
                {
                    acknowledged[key].Add(number);
                    Interlocked.Increment(ref counts[writer]);
                }
                else await Task.Delay(TimeSpan.FromMilliseconds(5)); // a stopped node refuses at once: leave the processors to the others
                await speed.RestAsync();
            }
        }
    }
}
