using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Gache.Cluster.Gossip.Peers;
using Gache.EndToEnd.Harness;
using Gache.Store.Slots;
using Gache.Tests;

namespace Gache.EndToEnd.Shards;

/// <summary>
/// Checks a shard that is lost for good while slots move to it. Other shards take over its slots when an operator says so.
/// </summary>
[StartsFirst]
public sealed class LostShardTests : IDisposable
{
    private const int Keys = 400;
    private const int LastMoving = 4_000;
    private static readonly TimeSpan LongWait = TimeSpan.FromMinutes(2);

    private readonly Client patient = new(TimeSpan.FromMinutes(1)); // a busy machine may need long to write thousands of slots

    /// <summary>The lost shard asks the others before it serves, and waits a moment for their answers.</summary>
    [Fact]
    public async Task Adopted_slots_begin_empty_unless_their_source_still_has_them_and_the_lost_shard_stays_silent()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        (Node source, Node other, Node lost) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        string[] shards = await cluster.ShardIdsAsync();
        for (int i = 0; i < Keys; i++) await cluster.WriteAsync(source, $"key-{i}", $"value-{i}");

        await cluster.MoveAsync(other, $"[[0,{LastMoving}]]", shards[2]);
        await Wait.UntilAsync("some slots have arrived", async () => await cluster.MovesLeftAsync() is > 0 and < LastMoving - 200, LongWait);
        await lost.Process.KillAsync();

        // The source deletes the keys of a slot once the lost shard has confirmed it. This write follows the last confirmations in its log.
        await UnreachableAsync(source);
        int staying = Enumerable.Range(0, Keys).First(i => SlotOf($"key-{i}") is > LastMoving and <= 5_000);
        await cluster.WriteAsync(source, $"key-{staying}", $"value-{staying}");
        HashSet<int> onTheWay = [.. (await MovesAsync(source)).Where(move => move.GetProperty("state").GetString() is "leaving" or "handed").Select(move => move.GetProperty("slot").GetInt32())];

        int? begun = await AdoptAllAsync(other, shards[2], shards[1]);
        Assert.True(begun is null or > 6_000, $"{begun} slots");
        foreach (Node node in new[] { source, other }) await node.ReadyAsync(query: "?scope=cluster");

        for (int i = 0; i < Keys; i++)
        {
            int slot = SlotOf($"key-{i}");
            string? value = await cluster.ReadAsync(i % 2 == 0 ? source : other, $"key-{i}");
            bool mustBeThere = slot is > LastMoving and <= 10_000 || onTheWay.Contains(slot);
            Assert.True(value == $"value-{i}" || (value is null && !mustBeThere), $"key-{i} of slot {slot} is {value ?? "gone"}");
        }

        // The lost shard may still have old values. Clients must get the newer ones.
        string moved = Enumerable.Range(0, 1_000).Select(i => $"new-{i}").First(key => SlotOf(key) > 10_000);
        await cluster.WriteAsync(source, moved, "new");
        string left = cluster.Folder["left"];
        Directory.Move(lost.Folder, left);
        await StallMeter.RoundWithDiskAsync(TimeSpan.FromSeconds(1), async () =>
        {
            await lost.Process.KillAsync();
            if (Directory.Exists(lost.Folder)) Directory.Delete(lost.Folder, recursive: true);
            TestFolder.Copy(left, lost.Folder);
            var clock = Stopwatch.StartNew();
            lost.Start();
            await Wait.UntilAsync("it says who has its slots", async () =>
            {
                Answer said = await lost.Client.SendAsync(HttpMethod.Get, $"{lost.Url}/readyz");
                if (said.Status == 200) TimeLimitException.ThrowIfLonger(clock.Elapsed, TimeSpan.FromSeconds(1)); // its wait for gossip
                Assert.NotEqual(200, said.Status);
                return said.Text.Contains(shards[1], StringComparison.Ordinal);
            });
        });

        Assert.Equal("new", await cluster.ReadAsync(lost, moved));
        Assert.Equal("new", await cluster.ReadAsync(source, moved));
    }

    /// <summary>Somebody put a backup in the place of a node's folder and did not type <c>recover</c>. Its shard had given slots away since then.</summary>
    [Fact]
    public async Task An_old_folder_serves_no_slot_that_its_shard_has_given_away()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        (Node first, Node old) = (cluster.Nodes[0], cluster.Nodes[1]);
        string[] shards = await cluster.ShardIdsAsync();
        string moved = Enumerable.Range(0, 100_000).Select(i => $"key-{i}").First(key => SlotOf(key) == 7_000);
        await cluster.WriteAsync(old, moved, "old");
        await cluster.WriteAsync(old, "key-", "stays"); // of another shard or of this one, it does not matter
        await old.StopAsync();
        string backup = cluster.Folder["backup"];
        TestFolder.Copy(old.Folder, backup);
        await old.StartReadyAsync();

        await cluster.MoveAsync(first, "[[6990,7010]]", shards[0]);
        await Wait.UntilAsync("the slots have moved", async () => await cluster.MovesLeftAsync() == 0);
        await cluster.WriteAsync(first, moved, "new");
        await old.StopAsync();
        Directory.Delete(old.Folder, recursive: true);
        Directory.Move(backup, old.Folder);
        old.Start();

        await Wait.UntilAsync("it says so", async () => (await old.Client.SendAsync(HttpMethod.Get, $"{old.Url}/readyz")).Text.Contains("was started from old data", StringComparison.Ordinal));
        Assert.Equal("new", await cluster.ReadAsync(old, moved));
        await cluster.WriteAsync(old, moved, "newer");
        Assert.Equal("newer", await cluster.ReadAsync(first, moved));

        // A transaction reaches this shard by its first key, and must not see the old copy of its second one.
        string own = Enumerable.Range(0, 100).Select(i => $"own-{i}").First(key => SlotOf(key) is > 7_010 and <= 10_000);
        byte[] both = System.Text.Encoding.UTF8.GetBytes($$"""{"then":[{"op":"get","key":"{{own}}"},{"op":"get","key":"{{moved}}"}]}""");
        Answer parted = await Wait.ForAnswerAsync(() => cluster.Client.FollowAsync(HttpMethod.Post, $"{old.Url}/txn", both));
        Assert.Equal("txn-cross-slot", parted.Code);

        foreach (Node node in cluster.Nodes)
        {
            foreach (string with in new[] { "", "&values=true" })
            {
                Answer listed = await Wait.ForAnswerAsync(() => cluster.Client.FollowAsync(HttpMethod.Get, $"{node.Url}/keys?prefix={moved}{with}"));
                JsonElement key = Assert.Single(listed.Json.GetProperty("keys").EnumerateArray());
                if (with.Length > 0) Assert.Equal("newer", key.GetProperty("value").GetString());
            }
        }

        int? deleted = await WholePrefix.RunAsync(old, "key-");
        Assert.True(deleted is null or 2, $"{deleted} keys");
        foreach (string key in new[] { moved, "key-" }) Assert.Null(await cluster.ReadAsync(first, key));

        // It remembers the owner, also when no node announces the slot.
        foreach (Node node in cluster.Nodes) await node.Process.KillAsync();
        old.Start();
        Assert.Null(await cluster.ReadAsync(old, Enumerable.Range(0, 1_000).Select(i => $"own-{i}").First(key => SlotOf(key) is > 7_010 and <= 10_000)));
        Assert.Equal(503, (await old.Client.SendAsync(HttpMethod.Get, old.Key(moved))).Status);
    }

    /// <summary>
    /// Gossip forgets nodes that were silent for long, and a restarted node knows only those that it hears. So an unknown owner does not
    /// mean that a slot has none.
    /// </summary>
    [Fact]
    public async Task Slots_of_a_living_shard_that_is_away_are_never_adopted()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        (Node first, Node away, Node lost) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        string[] shards = await cluster.ShardIdsAsync();
        string kept = Enumerable.Range(0, 1_000).Select(i => $"kept-{i}").First(key => SlotOf(key) is > 5_000 and <= 10_000);
        await cluster.WriteAsync(first, kept, "value");
        await away.Process.KillAsync();
        await lost.Process.KillAsync();
        await first.Process.KillAsync();
        first.Start();
        await first.ReadyAsync();

        Answer refused = await AdoptAsync(first, shards[2], shards[0]);
        Assert.Equal((503, "no-leader"), (refused.Status, refused.Code));
        Assert.Contains(shards[1], refused.Text, StringComparison.Ordinal);

        await away.StartReadyAsync();
        Assert.True(await AdoptAllAsync(first, shards[2], shards[0]) is null or 6_383);
        foreach (Node node in new[] { first, away }) Assert.Equal("value", await cluster.ReadAsync(node, kept));
    }

    [Fact]
    public async Task Slots_that_were_never_granted_wait_for_the_shard_that_will_ask_for_them()
    {
        await using ShardedCluster cluster = ShardedCluster.NotStarted(replicas: 1);
        (Node first, Node lost, Node late) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        await first.StartReadyAsync();
        await lost.StartReadyAsync();
        await Wait.UntilAsync("both shards are known", async () => (await ShardedCluster.ShardsAsync(first)).Length == 2);
        string[] shards = await cluster.ShardIdsAsync();
        await lost.Process.KillAsync();
        Assert.True(await AdoptAllAsync(first, shards[1], shards[0]) is null or 5_000);
        await late.StartReadyAsync();
        await first.ReadyAsync(query: "?scope=cluster");
        Assert.Equal(2, (await ShardedCluster.ShardsAsync(first)).Count(shard => shard.GetProperty("slots").GetArrayLength() > 0));
    }

    /// <summary>Gossip forgets a silent node after 15 minutes, and at once if all others restart.</summary>
    [Fact]
    public async Task The_founding_shard_can_be_given_up_after_all_others_have_restarted()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        Node[] left = [.. cluster.Nodes.Skip(1)];
        string[] shards = await cluster.ShardIdsAsync();
        await Wait.UntilAsync("they have saved which slots the others have", () => Task.FromResult(left.All(HasSavedSlots)));
        foreach (Node node in cluster.Nodes) await node.Process.KillAsync();
        await Task.WhenAll(left.Select(node => node.StartReadyAsync()));
        Assert.True(await AdoptAllAsync(left[0], shards[0], shards[1]) is null or 5_001); // not before the nodes know which slots these are
        foreach (Node node in left) await node.ReadyAsync(query: "?scope=cluster");
    }

    /// <summary>Shards that are lost together are named in one command.</summary>
    [Fact]
    public async Task Several_lost_shards_are_adopted_at_once()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        Node left = cluster.Nodes[0];
        string[] shards = await cluster.ShardIdsAsync();
        foreach (Node node in cluster.Nodes.Skip(1)) await node.Process.KillAsync();
        Assert.True(await AdoptAllAsync(left, $"{shards[1]}, {shards[2]}", shards[0]) is null or 11_383);
        await left.ReadyAsync(query: "?scope=cluster");
    }

    /// <summary>Only the shard that is lost now is named. It had already taken the place of the other one.</summary>
    [Fact]
    public async Task A_shard_that_adopted_another_one_can_itself_be_adopted()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        Node left = cluster.Nodes[0];
        string[] shards = await cluster.ShardIdsAsync();
        for (int lost = 2; lost > 0; lost--)
        {
            await cluster.Nodes[lost].Process.KillAsync();

            // Names all lost shards, because the last one died soon after its own adoption, and perhaps no node has heard of that.
            await AdoptAllAsync(left, string.Join(',', shards[lost..]), shards[lost - 1]);
            await left.ReadyAsync(query: "?scope=cluster"); // it has heard which shard took over
        }
    }

    /// <summary>Two operators see the same alarm, and each gives the lost slots to another shard. Only one of these may own them.</summary>
    [Fact]
    public async Task Two_operators_who_name_different_shards_make_no_second_owner()
    {
        const int LostSlots = 6_383;
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        (Node one, Node two, Node lost) = (cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]);
        string[] shards = await cluster.ShardIdsAsync();
        await lost.Process.KillAsync();

        foreach (Node node in new[] { one, two }) await UnreachableAsync(node);
        Answer[] adopted = await Task.WhenAll(AdoptAsync(one, shards[2], shards[0]), AdoptAsync(two, shards[2], shards[1]));
        foreach (Answer answer in adopted) TestContext.Current.TestOutputHelper?.WriteLine(answer.Text);
        bool isCounted = true; // false once an answer does not tell exactly what was taken
        await Wait.UntilAsync("one of them got the slots", async () =>
        {
            isCounted &= adopted.All(answer => answer.Outcome != RequestOutcome.Unknown);
            if (adopted.Any(answer => answer.Status == 200)) return true; // each may have refused the other one; nothing was taken then
            adopted = [await AdoptAsync(one, shards[2], shards[0])];
            return false;
        }, LongWait);
        foreach (Node node in new[] { one, two }) await node.ReadyAsync(query: "?scope=cluster");
        if (isCounted) Assert.Equal(LostSlots, adopted.Where(answer => answer.Status == 200).Sum(answer => answer.Json.GetProperty("begun").GetInt32()));

        string key = Enumerable.Range(0, 1_000).Select(i => $"key-{i}").First(key => SlotOf(key) > 10_000);
        await cluster.WriteAsync(one, key, "by one");
        Assert.Equal("by one", await cluster.ReadAsync(two, key));
    }

    public void Dispose() => patient.Dispose();

    private static int SlotOf(string key) => Slot.Of(Encoding.ASCII.GetBytes(key));

    /// <summary>Asks a node to let a shard take over the slots of lost ones.</summary>
    private async Task<Answer> AdoptAsync(Node at, string lost, string to)
    {
        Answer answer = await patient.SendAsync(HttpMethod.Post, $"{at.Url}/cluster/adopt", Encoding.UTF8.GetBytes($$"""{"lost":"{{lost}}","to":"{{to}}"}"""));
        TestContext.Current.TestOutputHelper?.WriteLine(answer.ToString());
        return answer;
    }

    /// <summary>Repeats the request until it is done: the nodes must first judge the lost ones dead.</summary>
    /// <returns>The number of slots that begin empty. Null if an attempt had an unknown outcome, because the next answer counts only the rest.</returns>
    private async Task<int?> AdoptAllAsync(Node at, string lost, string to)
    {
        bool isCounted = true;
        Answer done = await Wait.ForAsync($"shard {to} has taken over the slots of {lost}", async () =>
        {
            Answer answer = await AdoptAsync(at, lost, to);
            isCounted &= answer.Outcome != RequestOutcome.Unknown;
            return answer.Status == 200 ? answer : null;
        }, LongWait);
        return isCounted ? done.Json.GetProperty("begun").GetInt32() : null;
    }

    /// <summary>Waits until a node judges one other node dead.</summary>
    private static Task UnreachableAsync(Node at) => Wait.UntilAsync($"{at.Name} judges a node dead", async () =>
        (await at.Client.SendAsync(HttpMethod.Get, $"{at.Url}/metrics")).Text.Contains("state=\"unreachable\"} 1", StringComparison.Ordinal));

    /// <summary>Returns true if a node's folder tells which slots the two other shards have.</summary>
    private static bool HasSavedSlots(Node node)
    {
        string file = Path.Combine(node.Folder, "peers");
        return new FilePeerStore(() => File.ReadAllBytes(file), static _ => { }, static _ => { }, static _ => { }).ReadPeers().Count(peer => peer.Record?.Slots.Count > 0) == 2;
    }

    private static async Task<JsonElement[]> MovesAsync(Node node) =>
        [.. (await Wait.ForAnswerAsync(() => node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/cluster/moves"))).Json.GetProperty("moves").EnumerateArray()];
}
