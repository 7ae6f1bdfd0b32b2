using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Server.Http.Cluster;
using Gache.Server.Tests.Access;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.ClusterPort;

/// <summary>Checks <c>gache cluster init --from</c> with whole servers. Each shard is complete or unavailable (P8, P9).</summary>
[StartsFirst]
public sealed class InitFromTests : IAsyncDisposable
{
    /// <summary>The key <c>a</c> is in slot 15495, and <c>d</c> in 11298. An even split would put both into the second shard.</summary>
    private static readonly string[] FormerSlots = ["0-8191,15495", "8192-15494,15496-16383"];

    private readonly ServerGroup group = new();

    private string Backup => $"{group.FolderOf(0)}.gache";

    private string[] TwoShards => ["--shards", "2", "--raft-join", $"{group.Api(0)},{group.Api(1)}"];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => group.DisposeAsync();

    [Theory]
    [InlineData("--shards")]
    [ThoroughData("--add-to")]
    [ThoroughData("--cluster-slot")]
    public async Task Each_shard_gets_its_former_slots_and_a_cluster_with_data_is_left_alone(string layout)
    {
        WriteBackup(FormerSlots);
        string[] manual = ["--bootstrap", "manual", "--routing", "proxy"];
        ProcessTests.Run[] runs = layout switch
        {
            "--shards" => [Start(0, TwoShards), Start(1, TwoShards)],
            "--add-to" => [Start(0), Start(1, "--add-to", group.Api(0))],
            _ => [group.Start(0, [.. manual, layout, "0-8191"]), group.Start(1, [.. manual, layout, "8192-16383"])],
        };
        string at = layout == "--shards" ? group.Api(1) : $"{group.Api(1)},{group.Api(0)}";

        string said = await InitAsync(0, at);

        Assert.Contains("serves the 2 keys", said, StringComparison.Ordinal);
        Assert.DoesNotContain("warning", said, StringComparison.Ordinal);
        await AssertRestoredAsync(runs);
        Assert.Contains("has data", await InitAsync(1, at), StringComparison.Ordinal);
        using JsonDocument nodes = JsonDocument.Parse(await GetAsync(runs[0], "/cluster"));
        Assert.All(nodes.RootElement.EnumerateArray(), shard => Assert.Single(shard.GetProperty("members").EnumerateArray()));
    }

    [Fact]
    public async Task A_shard_that_gets_none_of_its_cluster_slots_is_named_before_the_upload()
    {
        WriteBackup(["0-99", "100-199", "200-16383"]);
        foreach ((int node, string slots) in Enumerable.Index(["0-8191", "8192-9999", "10000-16383"]))
            group.Start(node, ["--bootstrap", "manual", "--cluster-slot", slots]);

        string said = await InitAsync(0, $"{group.Api(0)},{group.Api(1)},{group.Api(2)}");

        string before = said[..said.IndexOf("uploading", StringComparison.Ordinal)];
        Assert.Contains("join with --cluster-slot 10000-16383 will be refused", before, StringComparison.Ordinal);
        Assert.Equal(2, said.Split("warning").Length);
    }

    [Theory]
    [InlineData("", "", 1, true)]
    [InlineData(" Yes\n", "", 0, true)]
    [InlineData("n\n", "--shards 3", 1, true)]
    [InlineData("n\n", "--shards 2", 0, false)]
    [InlineData("n\n", "--yes", 0, false)]
    [InlineData(null, "", 0, false)]
    public async Task Restore_asks_a_person_before_it_changes_the_number_of_shards(string? answer, string more, int exitCode, bool isAsked)
    {
        WriteBackup(FormerSlots);
        string folder = $"{group.FolderOf(0)}.restored";
        string[] line = ["restore", Backup, "--raft-dir", folder, .. more.Split(' ', StringSplitOptions.RemoveEmptyEntries)];
        using var said = new StringWriter();

        Assert.Equal(exitCode, await TypedCommand.RunAsync(line, said, said, answer));

        Assert.Equal(isAsked, said.ToString().Contains("restore with --shards 2.\ncontinue?", StringComparison.Ordinal));
        Assert.Equal(exitCode == 0, Directory.Exists(folder));
    }

    [Fact]
    public async Task A_person_is_asked_before_shards_are_merged_and_a_missing_node_of_the_list_is_explained()
    {
        WriteBackup(FormerSlots);
        Start(0, "--raft-join", $"{group.Api(0)},{group.Api(1)}");
        using var said = new StringWriter();
        await Polling.UntilAsync(async () => // the first node may still be starting
            await TypedCommand.RunAsync([.. Init(group.Api(0)), "--timeout", "1s"], said, said) == 69
            && said.ToString().Contains($"It is in the --raft-join of {group.Api(0)}", StringComparison.Ordinal));
        Start(1, "--raft-join", $"{group.Api(0)},{group.Api(1)}");

        Assert.Equal(1, await TypedCommand.RunAsync([.. Init(group.Api(0)), "--timeout", "3m"], said, said, answer: "n\n"));

        Assert.Contains("has 2 shards, but the new cluster would have 1 shard", said.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("uploading", said.ToString(), StringComparison.Ordinal);
    }

    /// <summary>The requests of the tool to the second shard end at one point, and then both nodes restart.</summary>
    [Theory]
    [InlineData("PUT /cluster/restore?", false, false)]
    [InlineData("POST /cluster/restore/commit", true, false)]
    [ThoroughData("POST /cluster/restore/commit", true, true)]
    [ThoroughData("POST /cluster/restore?", false, false)]
    public async Task After_a_failure_no_shard_is_empty_and_the_same_command_finishes(string request, bool isDecided, bool isFileLost)
    {
        WriteBackup(FormerSlots, (ReservedKeys.Access.ToArray(), AccessDocument.Empty.Write(null)));
        Start(0, TwoShards);
        Start(1, TwoShards);
        await RunAsync(73, "cluster", "init", "--from", $"{Backup}.missing", "--at", group.Api(0), "--timeout", "3m"); // both answer now
        await using (var proxy = new BreakingProxy(IPEndPoint.Parse(group.Api(1)), request))
        {
            string said = await RunAsync(69, [.. Init(proxy.Address), "--timeout", "1s"]);
            Assert.Contains("run the same command again", said, StringComparison.Ordinal);
            Assert.Contains("not signed with a cluster key", said, StringComparison.Ordinal); // a resumed run cannot print the notes
        }

        await group.StopAllAsync();
        ProcessTests.Run[] runs = [Start(0, TwoShards), Start(1, TwoShards)];
        string plain = await RunAsync(1, "cluster", "init", "--at", group.Api(isDecided ? 0 : 1));
        Assert.Contains("repeat the same gache cluster init --from", plain, StringComparison.Ordinal);
        if (isDecided)
        {
            await RunAsync(1, "cluster", "init", "--from", $"{Backup}.other", "--at", group.Api(0));
            string flag = await RunAsync(1, [.. Init(group.Api(0)), "--count-downtime"]);
            Assert.Contains("started without --count-downtime", flag, StringComparison.Ordinal);
            File.Move(Backup, $"{Backup}.first");
            WriteBackup(FormerSlots);
            Assert.Contains("now has the backup of", await InitAsync(1), StringComparison.Ordinal);
            if (isFileLost) File.Delete(Backup);
            else File.Move($"{Backup}.first", Backup, overwrite: true);
        }

        string last = await InitAsync(0, group.Api(0));
        Assert.Equal(isDecided, last.Contains("An earlier run", StringComparison.Ordinal));
        Assert.Contains($"the backup of cluster {new ClusterId(1)} at ", last, StringComparison.Ordinal);
        Assert.Contains("nothing to do", await RunAsync(0, "cluster", "init", "--at", group.Api(0)), StringComparison.Ordinal);
        await AssertRestoredAsync(runs);
    }

    [Fact]
    public async Task The_command_ends_only_when_a_node_that_went_down_during_the_upload_votes()
    {
        WriteBackup(["0-16383"]);
        string[] list = ["--raft-join", $"{group.Api(0)},{group.Api(1)}"];
        ProcessTests.Run[] runs = [Start(0, list), Start(1, list)];
        await RunAsync(73, "cluster", "init", "--from", $"{Backup}.missing", "--at", group.Api(0), "--timeout", "3m"); // both answer now
        await using var proxy = new BreakingProxy(IPEndPoint.Parse(group.Api(0)), "PUT /cluster/restore?", runs[1].StopAsync);
        using var text = new StringWriter();
        using TextWriter said = TextWriter.Synchronized(text);

        Task<int> init = TypedCommand.RunAsync([.. Init(proxy.Address), "--timeout", "3m"], said, said);

        await Polling.UntilAsync(() => init.IsCompleted || Read().Contains($"{group.Api(1)}: nobody answers", StringComparison.Ordinal));
        Assert.False(init.IsCompleted, Read());
        ProcessTests.Run second = Start(1, list);
        Assert.Equal(0, await init);
        Assert.DoesNotContain("waiting", await GetAsync(second, "/join/folder"), StringComparison.Ordinal);

        string Read()
        {
            lock (said) return text.ToString();
        }
    }

    [Fact]
    public async Task What_cannot_be_restored_changes_no_node()
    {
        ProcessTests.Run run = Start(0, "--max-memory", "16MiB");
        WriteBackup(FormerSlots, [.. Enumerable.Range(0, 20).Select(static i => (Encoding.UTF8.GetBytes($"k{i}"), new byte[1 << 20]))]);
        Assert.Contains("does not fit", await InitAsync(1), StringComparison.Ordinal);

        await File.WriteAllBytesAsync(Backup, (await File.ReadAllBytesAsync(Backup, Cancel))[..100_000], Cancel);
        Assert.Contains("cut off", await InitAsync(65), StringComparison.Ordinal);

        AccessDocument users = AccessDocument.Empty.With("ann", new AccessUser { Roles = Rights.Admin });
        WriteBackup(FormerSlots, (ReservedKeys.Access.ToArray(), users.Write(null)));
        Assert.Contains("would serve all clients", await InitAsync(1), StringComparison.Ordinal);
        WriteBackup(FormerSlots, (ReservedKeys.Access.ToArray(), users.Write(SecuredNode.Key)));
        Assert.Contains("log in with that file", await InitAsync(1), StringComparison.Ordinal);

        string report = await GetAsync(run, RestoreEndpoint.Path);
        using JsonDocument fields = JsonDocument.Parse(report);
        Assert.Equal(
            RestoreForms.OfReport.Select(static field => field.Name)
                .Except(["overflow", "maxDataBytes", "clusterSlot", "cluster", "obstacle", "attempt", "source", "backup", "downtime"]),
            fields.RootElement.EnumerateObject().Select(static field => field.Name));

        WriteBackup(["0-16383"]);
        Assert.Contains("serves the 2 keys", await InitAsync(0), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_users_are_carried_over_to_the_key_of_the_login()
    {
        (string key, string retired) = ($"{Backup}.key", $"{Backup}.retired");
        await File.WriteAllTextAsync(key, ClusterKey.Create().ToSecretPem(), Cancel);
        await File.WriteAllTextAsync(retired, new RetiredKey(SecuredNode.Key, IsStolen: false).ToSecretPem(), Cancel);
        AccessDocument users = AccessDocument.Empty.With("ann", new AccessUser { Roles = Rights.Admin });
        WriteBackup(["0-16383"], (ReservedKeys.Access.ToArray(), users.Write(SecuredNode.Key)));
        Start(0, "--cluster-key", key);
        string[] line = [.. Init(group.Api(0)), "--as", key, "--timeout", "3m"];
        Assert.Contains("--retired-key", await RunAsync(64, line), StringComparison.Ordinal);

        Assert.Contains("are now signed with", await RunAsync(0, [.. line, "--retired-key", retired]), StringComparison.Ordinal);

        string saved = Path.Combine(group.FolderOf(0), SavedAccess.Name); // a node saves only users that count
        await Polling.UntilAsync(() => File.Exists(saved));
        Assert.Contains("\"ann\"", await File.ReadAllTextAsync(saved, Cancel), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restore_into_one_folder_names_the_option_for_the_shards_of_the_source()
    {
        WriteBackup(FormerSlots);

        Assert.Contains("--shards 2", await RunAsync(0, "restore", Backup, "--raft-dir", group.FolderOf(0)), StringComparison.Ordinal);
    }

    [ThoroughFact]
    public async Task A_further_shard_begins_without_slots()
    {
        WriteBackup(["0-16383"]);
        ProcessTests.Run[] runs = [Start(0, TwoShards), Start(1, TwoShards)];

        Assert.Contains("start without slots", await InitAsync(0), StringComparison.Ordinal);

        Assert.Equal("d", await GetAsync(runs[1], "/key/d"));
        await group.MoveAsync("11298", to: 1);
        Assert.Equal("d", await GetAsync(runs[0], "/key/d"));
    }

    private static Task<string> GetAsync(ProcessTests.Run run, string path) =>
        run.Client.GetStringAsync(new Uri(path, UriKind.Relative), Cancel);

    private static async Task<string> RunAsync(int exitCode, params string[] line)
    {
        using var said = new StringWriter();
        Assert.True(await TypedCommand.RunAsync(line, said, said) == exitCode, said.ToString());
        return said.ToString();
    }

    private string[] Init(string at) => ["cluster", "init", "--from", Backup, "--at", at];

    private Task<string> InitAsync(int exitCode, string? at = null) => RunAsync(exitCode, [.. Init(at ?? group.Api(0)), "--timeout", "3m"]);

    private ProcessTests.Run Start(int node, params string[] options) => group.StartWithoutClusterPort(
        node, ["--raft-addr", group.Raft(node), "--bootstrap", "manual", "--routing", "proxy", .. options]);

    /// <summary>Reads both keys at both nodes. Checks the slots of each shard.</summary>
    private async Task AssertRestoredAsync(ProcessTests.Run[] runs)
    {
        // A node that began alone shows one shard with all slots, until gossip has told it of the other.
        await Polling.UntilAsync(async () =>
        {
            using JsonDocument known = JsonDocument.Parse(await GetAsync(runs[0], "/cluster"));
            return known.RootElement.GetArrayLength() == FormerSlots.Length;
        });
        foreach ((string key, int owner) in new[] { ("a", 0), ("d", 1) })
        {
            foreach (ProcessTests.Run run in runs) Assert.Equal(key, await GetAsync(run, $"/key/{key}"));
            using JsonDocument shards = JsonDocument.Parse(await GetAsync(runs[0], "/cluster"));
            JsonElement shard =
                shards.RootElement.EnumerateArray().Single(one => one.GetProperty("leader").GetString() == group.Api(owner));
            IEnumerable<string> ranges = shard.GetProperty("slots").EnumerateArray()
                .Select(static range => string.Join('-', range.EnumerateArray().Select(static end => end.GetRawText()).Distinct()));
            Assert.Equal(FormerSlots[owner], string.Join(',', ranges));
        }
    }

    private void WriteBackup(string[] slotsOfShards, params (byte[] Key, byte[] Value)[] more)
    {
        using var store = new KeyValueStore();
        store.Apply(1, FeatureLevels.Encode(FeatureLevels.Latest));
        foreach ((byte[] key, byte[] value) in more.Concat([("a"u8.ToArray(), "a"u8.ToArray()), ("d"u8.ToArray(), "d"u8.ToArray())]))
            store.Apply(store.AppliedIndex + 1, Command.EncodeSet(key, value));
        var backup = new BackupWriter(new ClusterId(1), DateTimeOffset.UtcNow);
        foreach ((int number, string text) in slotsOfShards.Index())
        {
            Assert.True(SlotSet.TryParse(text, out SlotSet slots));
            var copier = new SlotCopier(slots, new ShardId((ulong)number + 1), maxKeptBytes: 1 << 20);
            while (copier.CopyNext(store, now: 1, backup) == CopyState.More) continue;
            copier.Abandon();
        }

        backup.WriteEnd();
        File.WriteAllBytes(Backup, backup.Pending.Span);
    }

    /// <summary>Passes connections on to a node, and breaks those whose request begins with a text, or delays them.</summary>
    private sealed class BreakingProxy : IAsyncDisposable
    {
        private readonly TcpListener listener = new(IPAddress.Loopback, 0);
        private readonly CancellationTokenSource stop = new();
        private readonly Func<Task>? delay;
        private readonly Task accepting;

        public BreakingProxy(IPEndPoint node, string request, Func<Task>? delay = null)
        {
            this.delay = delay;
            listener.Start();
            accepting = AcceptAsync(node, Encoding.ASCII.GetBytes(request));
        }

        public string Address => listener.LocalEndpoint.ToString()!;

        public async ValueTask DisposeAsync()
        {
            await stop.CancelAsync();
            await accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            listener.Dispose();
            stop.Dispose();
        }

        private async Task AcceptAsync(IPEndPoint node, byte[] request)
        {
            while (true) _ = PassAsync(await listener.AcceptTcpClientAsync(stop.Token), node, request);
        }

        private async Task PassAsync(TcpClient accepted, IPEndPoint node, byte[] request)
        {
            using TcpClient client = accepted, server = new();
            byte[] head = new byte[request.Length];
            await client.GetStream().ReadExactlyAsync(head, Cancel);
            if (head.AsSpan().SequenceEqual(request))
            {
                if (delay is null) return;
                await delay();
            }

            await server.ConnectAsync(node, Cancel);
            await server.GetStream().WriteAsync(head, Cancel);
            await Task.WhenAny(
                client.GetStream().CopyToAsync(server.GetStream(), Cancel), server.GetStream().CopyToAsync(client.GetStream(), Cancel));
        }
    }
}
