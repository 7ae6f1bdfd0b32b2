using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Shards repair themselves without a command from a person, and lose no acknowledged write (P1).</summary>
/// <remarks><c>GACHE_HEALING_ROUNDS=20</c> runs the long form, with three shards.</remarks>
public sealed class HealingTests
{
    private const int ShortFormRounds = 2;

    private static readonly int? LongFormRounds =
        int.TryParse(Environment.GetEnvironmentVariable("GACHE_HEALING_ROUNDS"), CultureInfo.InvariantCulture, out int n) ? n : null;

    private static int Rounds => LongFormRounds ?? ShortFormRounds;

    [Fact, ShortForm]
    public async Task Voters_die_in_turn_and_successors_at_new_addresses_take_their_places()
    {
        await using HealingCluster cluster = await HealingCluster.StartAsync(shards: 1, hasSpares: false);
        Node[] places = cluster.Running;
        await using var writers = new Writers(places);
        List<TimeSpan> repairs = [];
        for (int round = 0; round < Rounds; round++)
        {
            await writers.GoOnAsync();
            int place = Random.Shared.Next(places.Length);
            await places[place].Process.KillAsync();
            var clock = Stopwatch.StartNew();
            places[place] = cluster.Start(shard: 0);
            await cluster.AwaitWholeAsync(spares: 0);
            repairs.Add(clock.Elapsed);
        }

        await writers.GoOnAsync();
        await writers.VerifyThroughAsync(places, HealingCluster.ReadAsync);
        Report(repairs, writers);
    }

    [Fact]
    public async Task Spares_take_the_places_in_several_shards_and_replaced_nodes_come_back_as_spares()
    {
        int shards = LongFormRounds is null ? 2 : 3;
        await using HealingCluster cluster = await HealingCluster.StartAsync(shards, hasSpares: true);
        Node[] places = cluster.Running;
        await using var writers = new Writers(places);
        List<TimeSpan> repairs = [];
        Node? late = null;
        for (int round = 0; round < Rounds; round++)
        {
            await writers.GoOnAsync();
            int shard = round / 2 % shards;
            Node[] voters = await cluster.VotersAsync(shard);

            // The short form kills the shard's second node and then its first. The second so returns with a dead --raft-join address.
            Node victim = voters[LongFormRounds is null ? 1 - round : Random.Shared.Next(voters.Length)];
            await victim.Process.KillAsync();
            var clock = Stopwatch.StartNew();
            Node[] left = cluster.Running;
            await cluster.AwaitShardsAsync("the spare votes", cluster.NodesOf(shard), seen => HealingCluster.HasVotersAmong(seen, left));
            repairs.Add(clock.Elapsed);

            // One round brings a new spare. In the next one the victim of the first comes back, with its folder and its command line.
            late?.Start();
            places[Array.IndexOf(places, victim)] = late ?? cluster.Start(shard, "--spare");
            late = late is null ? victim : null;
            await cluster.AwaitWholeAsync(spares: 1);
        }

        await writers.GoOnAsync();
        await writers.VerifyThroughAsync(places, HealingCluster.ReadAsync);
        await Wait.UntilAsync("cluster show --check misses no replaced node", async () =>
        {
            string[] line = ["cluster", "show", "--check", "--at", cluster.NodesOf(shards - 1)[0].Api];
            await using var tool = new ChildProcess("tool", ServerBinary.Cli, line, Path.GetTempPath());
            return await tool.ExitAsync() == 0 && !tool.Output.Contains("no answer");
        });
        Report(repairs, writers);
    }

    /// <summary>The nodes of the zone are paused. The others cannot tell that from a cut, and the simulation has real cuts.</summary>
    [Fact]
    public async Task No_shard_stops_while_a_zone_is_silent_and_afterwards_no_zone_has_a_majority()
    {
        int shards = LongFormRounds is null ? 1 : 3;
        await using HealingCluster cluster = await HealingCluster.StartAsync(shards, hasSpares: true, hasZones: true);
        Node[] silent = [.. cluster.Running.Where(node => node.Arguments.Contains("c"))];
        Node[] others = [.. cluster.Running.Except(silent)];
        await using var writers = new Writers(others);
        await writers.GoOnAsync();

        foreach (Node node in silent) node.Process.Send(UnixSignal.Stop);
        await cluster.AwaitShardsAsync("the spares vote", others, shard => HealingCluster.HasVotersAmong(shard, others));
        foreach (Node node in others) await node.RaisesAsync("zone-risk");
        await writers.GoOnAsync();

        foreach (Node node in silent) node.Process.Send(UnixSignal.Continue);
        await cluster.AwaitWholeAsync(spares: 1);
        await cluster.AwaitShardsAsync("each zone has a voter", cluster.Running, shard =>
            HealingCluster.MembersOf(shard).Where(one => one.IsVoter).DistinctBy(one => one.Zone).Count() == HealingCluster.Size);
        foreach (Node node in others) await Wait.UntilAsync("the alarm ends", async () => !await node.HasAlarmAsync("zone-risk"));
        await writers.GoOnAsync();
        await writers.VerifyThroughAsync(cluster.Running, HealingCluster.ReadAsync);
    }

    [Fact]
    public async Task A_member_that_flaps_gets_no_second_copy_of_the_data()
    {
        const int Values = 20, ValueBytes = 400_000;
        await using HealingCluster cluster = await HealingCluster.StartAsync(shards: 1, hasSpares: true);
        Node[] all = cluster.Running;
        Node flapping = all[1];
        Node[] steady = [.. all.Where(node => node != flapping)];
        for (int n = 0; n < Values; n++) await WriteAsync($"large{n}", new byte[ValueBytes]);
        await WriteEverywhereAsync("before");
        long before = await CountReceivedBytesAsync();

        for (int round = 0; round < Rounds; round++)
        {
            flapping.Process.Send(UnixSignal.Stop);
            await cluster.AwaitShardsAsync("it is no member", steady[..1], shard =>
                HealingCluster.MembersOf(shard).All(member => member.Api != flapping.Api));
            flapping.Process.Send(UnixSignal.Continue);
            await WriteEverywhereAsync($"round {round}");
            await cluster.AwaitWholeAsync(spares: 1);
        }

        long received = await CountReceivedBytesAsync() - before;
        TestContext.Current.SendDiagnosticMessage($"{Rounds} flaps: all nodes received {received} bytes; data: {Values * ValueBytes}");
        Assert.InRange(received, 1, Values * ValueBytes / 2);

        Task WriteAsync(string key, byte[] value) =>
            Wait.ForAnswerAsync(() => steady[0].Client.FollowAsync(HttpMethod.Post, steady[0].Key(key), value));

        async Task WriteEverywhereAsync(string value)
        {
            await WriteAsync("mark", System.Text.Encoding.UTF8.GetBytes(value));
            foreach (Node node in all) await node.HasAsync("mark", value);
        }

        async Task<long> CountReceivedBytesAsync() => (await Task.WhenAll(all.Select(async node =>
        {
            string[] lines = (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/metrics")).Text.Split('\n');
            string line = lines.Single(one => one.StartsWith("gache_network_peer_received_bytes_total", StringComparison.Ordinal));
            return long.Parse(line.Split(' ')[1], CultureInfo.InvariantCulture);
        }))).Sum();
    }

    private static void Report(List<TimeSpan> repairs, Writers writers)
    {
        double[] seconds = [.. repairs.Select(repair => repair.TotalSeconds).Order()];
        TestContext.Current.SendDiagnosticMessage(string.Create(
            CultureInfo.InvariantCulture,
            $"{seconds.Length} repairs, in the median {seconds[seconds.Length / 2]:0.0} s after the kill, at most {seconds[^1]:0.0} s; "
            + $"all {writers.Acknowledged.Count} acknowledged writes are there"));
    }
}
