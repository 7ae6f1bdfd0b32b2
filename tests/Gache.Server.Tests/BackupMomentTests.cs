using System.Net;
using System.Net.Sockets;
using System.Text;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Gache.Store.Transactions;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks that a backup never holds a part of a transaction on several slots. The shards are in memory.</summary>
[StartsFirst]
public sealed class BackupMomentTests : IDisposable
{
    private const int Accounts = 2_000, Balance = 100, Half = Slot.Count / 2;
    private const long SmallMemoryBytes = 64 << 20; // a backup may keep 4 MiB of old records

    private static readonly ShardId[] Ids = [new(0xA), new(0xB)];
    private static readonly byte[][] Keys = [.. Enumerable.Range(0, Accounts).Select(i => Encoding.ASCII.GetBytes($"account{i}"))];

    private readonly string folder = Directory.CreateTempSubdirectory("gache-backup-").FullName;
    private readonly Random random = new(1);

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public async Task The_sum_holds_although_a_copy_breaks_off_and_transfers_come_between_all_pages()
    {
        using KeyValueStore store = Bank(SlotSet.All);
        await using TestNode node = await StartAsync(store, Ids[0]);
        await WriteLargeAsync(node, 2_000);
        const int LastPage = 60; // more than the connection buffers, so the client has read some slots by then
        int inspections = 0;
        node.Shard.OwnStore = () =>
        {
            for (int i = 0; i < 50; i++) Transfer(store, Keys[random.Next(Accounts)], Keys[random.Next(Accounts)]);
            node.Shard.Status = node.Shard.Status with { MayServe = ++inspections != LastPage };
            return store;
        };
        node.Shard.GateOf = _ =>
        {
            node.Shard.Status = node.Shard.Status with { MayServe = true };
            return null;
        };

        (string said, long sum, int withdrawals) = await BackUpAsync(node.EndPoint);

        Assert.Equal(Accounts * Balance, sum);
        Assert.NotEqual(0, withdrawals);
        Assert.DoesNotContain("warning", said, StringComparison.Ordinal);
    }

    /// <summary>After the first shard was copied, a slot moves, and its key is used together with a key of its new shard.</summary>
    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(0, true)]
    [InlineData(1, true)]
    public async Task The_sum_holds_although_a_slot_moves_between_the_copies_of_two_shards(int from, bool comesBack)
    {
        using KeyValueStore low = Bank(SlotSet.Of(0, Half - 1)), high = Bank(SlotSet.Of(Half, Slot.Count - 1));
        await using TestNode first = await StartAsync(low, Ids[0]), second = await StartAsync(high, Ids[1]);
        (KeyValueStore source, KeyValueStore target) = from == 0 ? (low, high) : (high, low);
        byte[] moving = Keys.First(key => source.IsServed(Slot.Of(key))), staying = Keys.Last(key => source.IsServed(Slot.Of(key)));
        byte[] waiting = Keys.First(key => target.IsServed(Slot.Of(key)));
        int asked = 0;
        second.Shard.GateOf = _ =>
        {
            if (++asked > 1) return null;
            Transfer(source, staying, moving);
            Move(source, target, Slot.Of(moving));
            Transfer(target, moving, waiting);
            if (comesBack) Move(target, source, Slot.Of(moving));
            return null;
        };
        using var overview = new TcpListener(IPAddress.Loopback, 0);
        overview.Start();
        _ = ShowClusterAsync(overview, first, second);

        (string said, long sum, _) = await BackUpAsync(overview.LocalEndpoint);

        Assert.Equal(Accounts * Balance, sum);
        Assert.DoesNotContain("warning", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_writes_the_rest_to_its_disk_if_its_client_waits_while_many_keys_change()
    {
        using KeyValueStore store = Bank(SlotSet.All);
        using IFile file = RealFileSystem.Instance.Create(Path.Combine(folder, "spool"), 0);
        await using TestNode node = await StartAsync(store, Ids[0], file);
        await WriteLargeAsync(node, 3_000);
        using var client = new HttpClient();
        await using Stream answer = await client.GetStreamAsync(new Uri($"http://{node.EndPoint}/backup"), Cancel);
        ulong index = store.AppliedIndex;

        await WriteLargeAsync(node, 350);
        while (file.Length == 0) await Task.Delay(5, Cancel);

        using var loaded = new KeyValueStore();
        var loader = new BackupLoader(loaded, SlotSet.All, restored: null);
        BackupReader backup = await BackupReader.OpenAsync(answer, Cancel);
        for (BackupFrameKind kind; (kind = await backup.ReadAsync(Cancel)) != BackupFrameKind.End;)
        {
            loader.Take(kind, backup);
            if (kind == BackupFrameKind.Slots) Assert.Equal(index, backup.Slots.Index);
        }

        Assert.Equal(store.KeyCount, backup.Keys);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_backup_copies_once_more_and_then_says_so_if_the_member_could_not_keep_one_moment(int spoiledCopies)
    {
        using KeyValueStore store = Bank(SlotSet.All);
        await using TestNode node = await StartAsync(store, Ids[0]);
        await WriteLargeAsync(node, 600);
        int inspections = 0, rounds = 0;
        node.Shard.GateOf = _ =>
        {
            if (++rounds <= spoiledCopies) inspections = 0;
            return null;
        };
        node.Shard.OwnStore = () =>
        {
            if (++inspections != 3) return store;
            for (int i = 0; i < 600; i++) Do(store, Command.EncodeSet(Encoding.ASCII.GetBytes($"large{i}"), new byte[10_000]));
            return store;
        };

        (string said, long sum, _) = await BackUpAsync(node.EndPoint);

        Assert.Equal(Accounts * Balance, sum);
        Assert.Equal(spoiledCopies > 1, said.Contains($"of shard {Ids[0]} were copied at different times", StringComparison.Ordinal));
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static KeyValueStore Bank(SlotSet slots)
    {
        var store = new KeyValueStore();
        Do(store, new SlotsCommand(CommandKind.Found, default, false, slots).Encode());
        Do(store, FeatureLevels.Encode(FeatureLevels.Oldest));
        foreach (byte[] key in Keys.Where(key => slots.Contains(Slot.Of(key))))
            Do(store, new TxnCommand([], [Add(key, Balance)], []).Encode());
        return store;
    }

    private static async Task<TestNode> StartAsync(KeyValueStore store, ShardId shard, IFile? spool = null)
    {
        TestNode node = await TestNode.StartAsync(settings => settings with { CreateSpoolFile = spool is null ? null : _ => spool });
        string api = node.EndPoint.ToString();
        node.Shard.Store = store;
        node.Shard.Status = MemoryShard.Leading() with
        {
            Shard = shard,
            LeaderApi = api,
            Members = [new MemberStatus(MemoryShard.Node, "127.0.0.1:7001", api, "leader", 0, true)],
            MaxMemoryBytes = SmallMemoryBytes,
            FreeDiskBytes = 1L << 40,
        };
        return node;
    }

    private static async Task WriteLargeAsync(TestNode node, int count) => await node.Shard.InspectOwnAsync(TestNode.Free, (store, _) =>
    {
        for (int i = 0; i < count; i++) Do(store, Command.EncodeSet(Encoding.ASCII.GetBytes($"large{i}"), new byte[10_000]));
        return true;
    });

    private static TxnOperation Add(byte[] key, long delta) => new(TxnOperationKind.Add, key, default, new CounterTerms(delta));

    private void Transfer(KeyValueStore store, byte[] from, byte[] to)
    {
        int amount = random.Next(1, 1_000);
        Do(store, new TxnCommand([], [Add(from, -amount), Add(to, amount)], []).Encode());
    }

    private static void Move(KeyValueStore source, KeyValueStore target, int slot)
    {
        (ulong epoch, ShardId peer) = (source.SlotAt(slot).Epoch, new ShardId(9));
        Do(source, new SlotsCommand(CommandKind.Leave, peer, false, SlotSet.Of(slot, slot)).Encode());
        Do(source, new SlotCommand(CommandKind.Hand, slot, epoch, peer).Encode());
        using SlotExport export = source.BeginExport(slot);
        var import = new SlotCommand(CommandKind.BeginImport, slot, epoch + 1, peer, Stream: 1);
        Do(target, import.Encode());
        Do(target, (import with { Kind = CommandKind.Import }).Encode(export.Next(1 << 20)));
        Do(target, (import with { Kind = CommandKind.TakeOver, Checksum = source.SlotChecksum(slot) }).Encode());
        Do(source, new SlotCommand(CommandKind.Release, slot, epoch + 1, Number: 1_000).Encode());
    }

    private static void Do(KeyValueStore store, byte[] command) =>
        Assert.Equal(ApplyStatus.Done, store.Apply(store.AppliedIndex + 1, command).Status);

    /// <summary>Answers every request as <c>GET /cluster</c> of a node that knows these shards.</summary>
    private static async Task ShowClusterAsync(TcpListener listener, params TestNode[] leaders)
    {
        while (true)
        {
            using TcpClient client = await listener.AcceptTcpClientAsync(Cancel);
            using var request = new StreamReader(client.GetStream());
            string? first = await request.ReadLineAsync(Cancel);
            while (await request.ReadLineAsync(Cancel) is { Length: > 0 }) continue;
            string status = first?.StartsWith("GET /cluster", StringComparison.Ordinal) is true ? "200 OK" : "404 Not Found";
            string answer = $"HTTP/1.1 {status}\r\nConnection: close\r\n\r\n[{string.Join(',', leaders.Select(Describe))}]";
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(answer), Cancel);
        }

        static string Describe(TestNode node) => $$"""
            {"cluster":"{{node.Shard.Status.Cluster}}","shard":"{{node.Shard.Status.Shard}}","leader":"{{node.EndPoint}}",
             "slots":[{{string.Join(',', node.Shard.Store!.ServedSlots().Ranges.Select(range => $"[{range.First},{range.Last}]"))}}],
             "members":[{"role":"leader","reachable":true,"apiAddr":"{{node.EndPoint}}"}]}
            """;
    }

    /// <summary>Takes a backup, checks it and loads it.</summary>
    /// <returns>The output, the sum of all accounts, and how often slots were withdrawn.</returns>
    private async Task<(string Said, long Sum, int Withdrawals)> BackUpAsync(EndPoint at)
    {
        string file = Path.Combine(folder, "backup");
        using var said = new StringWriter();
        Assert.True(await TypedCommand.RunAsync(["backup", file, "--at", at.ToString()!], said, said) == 0, said.ToString());
        Assert.True(await TypedCommand.RunAsync(["backup", "--verify", file], said, said) == 0, said.ToString());

        using var store = new KeyValueStore();
        var loader = new BackupLoader(store, SlotSet.All, DateTimeOffset.UnixEpoch);
        await using FileStream stream = File.OpenRead(file);
        BackupReader backup = await BackupReader.OpenAsync(stream, Cancel);
        int withdrawals = 0;
        for (BackupFrameKind kind; (kind = await backup.ReadAsync(Cancel)) != BackupFrameKind.End;)
        {
            loader.Take(kind, backup);
            if (kind == BackupFrameKind.Withdrawal) withdrawals++;
        }

        Assert.Equal(store.KeyCount, backup.Keys);
        long sum = Keys.Sum(key => store.TryGet(key, out ValueRef value) && DecimalText.TryParse(value.Bytes, out long n) ? n : 0);
        return (said.ToString(), sum, withdrawals);
    }
}
