using System.Globalization;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Store.Slots;

namespace Gache.EndToEnd.Shards;

/// <summary>Redis clients move amounts between keys of random slots with <c>MULTI</c>. No read sees a part of a transfer (P14).</summary>
public sealed class RedisTransferTests
{
    private const int Balance = 1_000;
    private const int Progress = 30;

    private static readonly int Rounds =
        int.TryParse(Environment.GetEnvironmentVariable("GACHE_TRANSFER_ROUNDS"), CultureInfo.InvariantCulture, out int count) ? count : 1;

    [Fact]
    public async Task The_sum_holds_in_every_read_while_leaders_are_killed()
    {
        await using Shard shard = await Shard.StartAsync();
        await using Bank bank = await Bank.OpenAsync(shard.Nodes, [Accounts("account", count: 16, slots: 16_384)], hasOneShard: true);
        for (int kill = 0; kill < 3 * Rounds; kill++)
        {
            Node leader = await shard.LeaderAsync();
            await bank.GoOnAsync();
            await leader.Process.KillAsync();
            await bank.GoOnAsync();
            await leader.StartReadyAsync();
        }

        await bank.VerifyAsync();
    }

    /// <summary>The slots move in two halves. In between, most groups of accounts are in two shards.</summary>
    /// <remarks>Collections of all types grow meanwhile, and move with the first half.</remarks>
    [Fact]
    public async Task A_transfer_is_done_or_refused_as_a_whole_while_its_slots_move_to_another_shard()
    {
        await using ShardedCluster cluster = await ShardedCluster.StartAsync(replicas: 1);
        string[] shards = await cluster.ShardIdsAsync();
        string[][] groups = [.. Enumerable.Range(0, 16).Select(static group => Accounts($"group{group}", count: 3, slots: 64))];
        await using Bank bank = await Bank.OpenAsync(cluster.Nodes, groups, hasOneShard: false);
        GrowingCollections collections = await GrowingCollections.CreateAsync(cluster.Nodes[2], Accounts("tag", count: 1, slots: 32)[0]);
        using var adder = new RedisCaller(cluster.Nodes[2]);
        await using var adding = new BackgroundClients([() => collections.TryAddAsync(adder)]);
        for (int move = 0; move < 2 * Rounds; move++)
        {
            int from = move % 2, to = 1 - from;
            await bank.GoOnAsync();
            await cluster.MoveAsync(cluster.Nodes[2], "[[0,31]]", shards[to]);
            Task arrived = ArriveAsync();
            await adding.UntilAsync("the collections have moved", () => arrived.IsCompleted);
            await arrived;
            await bank.MeetOtherShardAsync();

            await cluster.MoveAsync(cluster.Nodes[2], "[[32,63]]", shards[to]);
            Node victim = cluster.Nodes[move % 4 < 2 ? 0 : 1]; // the source, then the target
            await victim.Process.KillAsync();
            await victim.StartReadyAsync();
            await ArriveAsync();
        }

        await bank.GoOnAsync();
        await bank.VerifyAsync();
        await adding.StopAsync();
        await collections.VerifyAsync(cluster.Nodes[1]);

        Task ArriveAsync() => bank.WhileAsync(Wait.UntilAsync("no slot is moving", async () => await cluster.MovesLeftAsync() == 0));
    }

    /// <summary>Returns keys whose slots are below <paramref name="slots"/>.</summary>
    private static string[] Accounts(string name, int count, int slots) =>
    [
        .. Enumerable.Range(0, int.MaxValue).Select(i => $"{name}/{i}")
            .Where(key => Slot.Of(Encoding.ASCII.GetBytes(key)) < slots).Take(count),
    ];

    /// <summary>Groups of accounts, and a client at each node that transfers within a group and checks its sum.</summary>
    private sealed class Bank : IAsyncDisposable
    {
        private readonly string[][] groups;
        private readonly bool hasOneShard;
        private readonly RedisCaller[] callers;
        private readonly BackgroundClients running;
        private int transfers;
        private int sums;
        private int crossSlots;

        private Bank(IReadOnlyList<Node> nodes, string[][] groups, bool hasOneShard)
        {
            (this.groups, this.hasOneShard, callers) = (groups, hasOneShard, [.. nodes.Select(static node => new RedisCaller(node))]);
            running = new BackgroundClients(callers.Select(caller => (Func<Task<bool>>)(() => TransferAndReadAsync(caller))));
        }

        public static async Task<Bank> OpenAsync(IReadOnlyList<Node> nodes, string[][] groups, bool hasOneShard)
        {
            using var caller = new RedisCaller(nodes[0]);
            string pairs = string.Join(' ', groups.SelectMany(static accounts => accounts).Select(static key => $"{key} {Balance}"));
            Assert.Equal(["OK"], await caller.RepeatAsync($"MSET {pairs}"));
            return new Bank(nodes, groups, hasOneShard);
        }

        /// <summary>Waits until there are more transfers and more checked sums.</summary>
        public Task GoOnAsync()
        {
            (int transfersBefore, int sumsBefore) = (transfers, sums);
            return running.UntilAsync("transfers go on", () => transfers > transfersBefore + Progress && sums > sumsBefore + Progress);
        }

        /// <summary>Waits until more transfers were refused because their accounts are in two shards.</summary>
        public Task MeetOtherShardAsync()
        {
            int before = crossSlots;
            return running.UntilAsync("transfers get CROSSSLOT", () => crossSlots > before + Progress);
        }

        /// <summary>Keeps the clients at full speed until a task ends.</summary>
        public async Task WhileAsync(Task task)
        {
            await running.UntilAsync("the task ends", () => task.IsCompleted);
            await task;
        }

        /// <summary>Stops the clients, and checks all sums at every node.</summary>
        public async Task VerifyAsync()
        {
            await running.StopAsync();
            foreach (RedisCaller caller in callers)
            {
                string[] replies = await caller.RepeatAsync([.. groups.Select(ReadOf)]);
                foreach ((string[] accounts, string reply) in groups.Zip(replies)) CheckSum(accounts, reply);
                Assert.Contains(replies, static reply => Amounts(reply).Any(static amount => amount != Balance));
            }

            TestContext.Current.SendDiagnosticMessage($"{transfers} transfers, {crossSlots} refused with CROSSSLOT, {sums} right sums");
        }

        public async ValueTask DisposeAsync()
        {
            await running.DisposeAsync();
            foreach (RedisCaller caller in callers) caller.Dispose();
        }

        private static string ReadOf(string[] accounts) => $"MGET {string.Join(' ', accounts)}";

        private static long[] Amounts(string reply) =>
            [.. reply.Split(['[', ']', ' ', '"'], StringSplitOptions.RemoveEmptyEntries).Select(static text =>
                long.TryParse(text, CultureInfo.InvariantCulture, out long amount) ? amount : throw new InvalidDataException(text))];

        private static void CheckSum(string[] accounts, string reply) =>
            Assert.True(reply[0] == '[' && Amounts(reply).Sum() == accounts.Length * Balance, $"{ReadOf(accounts)} => {reply}");

        private async Task<bool> TransferAndReadAsync(RedisCaller caller)
        {
            if (!await caller.TryConnectAsync()) return false;
            string[] accounts = [.. groups[Random.Shared.Next(groups.Length)]];
            Random.Shared.Shuffle(accounts);
            int amount = Random.Shared.Next(1, 100);
            string[] transfer = ["MULTI", $"DECRBY {accounts[0]} {amount}", $"INCRBY {accounts[1]} {amount}", "EXEC"];

            // MGET alone would be split by shard. In a transaction it is atomic or refused.
            string[] read = hasOneShard ? [ReadOf(accounts)] : ["MULTI", ReadOf(accounts), "EXEC"];
            string[] replies = await caller.AskAsync([.. transfer, .. read]);
            (string done, string seen) = (replies[transfer.Length - 1], replies[^1]);
            if (IsCrossSlot(done)) Interlocked.Increment(ref crossSlots);
            if (!IsExpectedError(done))
            {
                Assert.Matches(@"^\[:-?\d+ :-?\d+\]$", done);
                Interlocked.Increment(ref transfers);
            }

            if (IsExpectedError(seen)) return IsCrossSlot(seen);
            CheckSum(accounts, seen);
            Interlocked.Increment(ref sums);
            return true;
        }

        private bool IsCrossSlot(string reply) => !hasOneShard && reply.StartsWith("-CROSSSLOT", StringComparison.Ordinal);

        private bool IsExpectedError(string reply) => RedisCaller.IsRefusal(reply) || RedisCaller.IsUnknown(reply) || IsCrossSlot(reply);
    }
}
