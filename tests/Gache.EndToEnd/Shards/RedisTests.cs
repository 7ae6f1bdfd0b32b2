using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Store.Slots;
using Gache.Tests;

namespace Gache.EndToEnd.Shards;

/// <summary>Clients of the Redis protocol that know nothing of shards. Their commands keep their order (P14).</summary>
public sealed class RedisTests
{
    private const int Keys = 40;
    private const int Many = 1_500; // more than fit into one call between nodes

    [Fact]
    public async Task Pipelined_commands_on_one_key_keep_their_order_while_its_slot_moves()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        string[] shards = await cluster.ShardIdsAsync();
        IEnumerable<int> slots = Enumerable.Range(0, Keys).Select(key => Slot.Of(Encoding.ASCII.GetBytes($"k{key}")));
        string ranges = $"[{string.Join(',', slots.Order().Select(slot => $"[{slot},{slot}]"))}]";
        Task moving = Task.Run(async () =>
        {
            foreach (string shard in shards)
            {
                await cluster.MoveAsync(cluster.Nodes[0], ranges, shard);
                await Wait.UntilAsync("no slot is moving", async () => await cluster.MovesLeftAsync() == 0);
            }
        }, TestContext.Current.CancellationToken);
        using RespClient client = await RespClient.OpenAsync(cluster.Nodes[1].Port);
        long written = 0;
        for (int round = 0; round < 50 || !moving.IsCompleted; round++)
        {
            // Each key is written, read, changed and read in one go. A command that was surely not carried out says so, and the next one must not see it.
            byte[][] commands =
            [
                .. Enumerable.Range(0, Keys).SelectMany(key => new[]
                {
                    RespClient.Encode("SET", $"k{key}", $"{round}"), RespClient.Encode("GET", $"k{key}"), RespClient.Encode("INCRBY", $"k{key}", "1000000"), RespClient.Encode("GET", $"k{key}"),
                }),
            ];
            await client.SendAllAsync(commands);
            for (int key = 0; key < Keys; key++)
            {
                string set = await client.ReadAsync(), first = await client.ReadAsync(), add = await client.ReadAsync(), second = await client.ReadAsync();
                if (set != "OK" || add.StartsWith("-ERR outcome unknown", StringComparison.Ordinal)) continue; // a machine may be too slow for the limit
                written++;
                if (first[0] != '-') Assert.Equal($"\"{round}\"", first);
                if (second[0] != '-') Assert.Equal(add[0] == '-' ? $"\"{round}\"" : $"\"{round + 1_000_000}\"", second);
            }
        }

        await moving;
        Assert.True(written > 50 * Keys / 2, $"only {written} writes were acknowledged");
    }

    [Fact]
    public async Task One_order_explains_the_replies_to_pipelines_across_shards()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        using var history = new RedisHistory(
            client => RespClient.OpenAsync(cluster.Nodes[client].Port), static key =>
                ShardedCluster.ShardOf(Slot.Of(Encoding.ASCII.GetBytes(key))));
        Assert.Null(await history.FindFaultAsync(commands: 2_000));
    }

    /// <summary>It does not answer, and its connections stay open.</summary>
    [Fact]
    public async Task A_leader_that_stands_still_does_not_make_the_outcome_of_other_commands_unknown()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        using RespClient client = await RespClient.OpenAsync(cluster.Nodes[0].Port);
        string[] keys = [.. Enumerable.Range(0, 3).Select(static shard => Enumerable.Range(0, Many).Select(static key => $"k{key}").First(key => ShardedCluster.ShardOf(Slot.Of(Encoding.ASCII.GetBytes(key))) == shard))];

        // The asked node gives up on the leader 0.4 s before it gives up on all three commands.
        await StallMeter.RoundWithDiskAsync(TimeSpan.FromSeconds(0.4), async () =>
        {
            foreach (string key in keys) Assert.Equal("OK", await client.RepeatAsync("SET", key, "old"));
            cluster.Nodes[1].Process.Send(UnixSignal.Stop);
            await client.SendAllAsync([.. keys.Select(static key => RespClient.Encode("SET", key, "new"))]);
            string[] replies = [await client.ReadAsync(), await client.ReadAsync(), await client.ReadAsync()];
            cluster.Nodes[1].Process.Send(UnixSignal.Continue);

            bool isExpected = replies is ["OK", var second, "OK"] && RedisCaller.IsUnknown(second);
            bool isLate = RespClient.IsTimeout(replies[1]) && replies.All(static reply => reply == "OK" || RespClient.IsTimeout(reply));
            TimeLimitException.ThrowIf(!isExpected && isLate, string.Join('\n', replies));
            Assert.Equal(("OK", "OK"), (replies[0], replies[2]));
            Assert.StartsWith("-ERR outcome unknown", replies[1], StringComparison.Ordinal);
        });
    }

    [Fact]
    public async Task Any_node_answers_for_all_shards_unless_it_redirects_clients()
    {
        // With the default limit a node that stands still for some seconds makes the outcome of a SET unknown.
        await using (ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1, "--request-timeout", "30s"))
        {
            using RespClient client = await RespClient.OpenAsync(cluster.Nodes[0].Port), other = await RespClient.OpenAsync(cluster.Nodes[2].Port);
            string[] names = [.. Enumerable.Range(0, Many).Select(key => $"k{key}")];
            await Wait.UntilAsync("all keys are set, read and deleted", async () =>
            {
                await client.SendAllAsync([.. names.Select(name => RespClient.Encode("SET", name, name[1..]))]);
                string[] set = new string[Many];
                for (int key = 0; key < Many; key++) set[key] = await client.ReadAsync();
                if (Array.Exists(set, MayPass)) return false;
                Assert.All(set, reply => Assert.Equal("OK", reply));
                Assert.Equal($"[{string.Join(' ', names.Select(name => $"\"{name[1..]}\""))}]", await other.RepeatAsync(["MGET", .. names]));
                string deleted = await other.AskAsync(["DEL", .. names]);
                if (MayPass(deleted)) return false; // some keys may be deleted, so all are set again
                Assert.Equal($":{Many}", deleted);
                return true;
            }, TimeSpan.FromMinutes(2));
        }

        await using ShardedCluster redirecting = await ShardedCluster.StartAsync(replicas: 1, "--routing", "redirect");
        using RespClient plain = await RespClient.OpenAsync(redirecting.Nodes[0].Port);
        Assert.Equal("OK", await plain.AskLineAsync("SET k3 v")); // slot 4576
        Assert.Equal($"-MOVED 12706 {redirecting.Nodes[2].Api}", await plain.RepeatAsync("SET", "k1", "v"));
        Assert.Equal($"-MOVED 12706 {redirecting.Nodes[2].Api}", await plain.RepeatAsync("APPEND", "k1", "v"));

        static bool MayPass(string reply) => RepeatedCommands.IsForLater(reply) || reply.StartsWith("-ERR outcome unknown", StringComparison.Ordinal);
    }
}
