using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Primitives.Tests.Files;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks <c>GET /backup</c> and the commands <c>backup</c> and <c>restore</c>, with a shard in memory.</summary>
public sealed class BackupTests : IDisposable
{
    private readonly string folder = Directory.CreateTempSubdirectory("gache-backup-").FullName;

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public async Task The_leader_sends_its_slots_with_the_index_of_their_last_entry()
    {
        await using TestNode node = await StartAsync();

        RawAnswer head = await node.AskAsync("HEAD", "/backup");
        RawAnswer answer = await node.AskAsync("GET", "/backup?slots=0-99");

        Assert.Equal((200, 200, "application/octet-stream"), (head.Status, answer.Status, answer["Content-Type"]));
        Assert.InRange(ulong.Parse(head["Gache-Index"]!, System.Globalization.CultureInfo.InvariantCulture), 3ul, 10ul);
    }

    /// <summary>Like a read, the request goes to the leader, unless it names an entry that the member has.</summary>
    [Fact]
    public async Task A_follower_answers_only_if_it_has_reached_the_requested_index()
    {
        await using TestNode node = await TestNode.StartFollowerAsync();
        node.Shard.Fill(["a"]);

        RawAnswer sent = await node.AskAsync("GET", "/backup");
        Assert.Equal((307, $"http://{TestNode.LeaderElsewhere}/backup"), (sent.Status, sent["Location"]));
        Assert.Equal(200, (await node.AskAsync("GET", "/backup?min-index=1")).Status);
        AssertProblem.Is(await node.AskAsync("GET", "/backup?min-index=99"), 503, "revision-not-reached", isRetryable: true);
        node.Shard.Status = node.Shard.Status with { MayServe = false };
        AssertProblem.Is(await node.AskAsync("GET", "/backup?min-index=1"), 503, "not-serving", isRetryable: true);
    }

    [Theory]
    [InlineData("slots=5-3", 400, "parameter-malformed")]
    [InlineData("slots=16384", 400, "parameter-malformed")]
    [InlineData("shard=7", 400, "parameter-malformed")]
    [InlineData("shard=000000000000000000000000000000ff", 503, "not-serving")]
    [InlineData("min-index=-1", 400, "parameter-malformed")]
    [InlineData("x=1", 400, "parameter-unknown")]
    public async Task An_invalid_request_is_refused(string query, int status, string code)
    {
        await using TestNode node = await StartAsync();

        AssertProblem.Is(await node.AskAsync("GET", $"/backup?{query}"), status, code, isRetryable: status == 503);
    }

    [Fact]
    public async Task A_backup_is_taken_checked_and_restored_and_nothing_is_overwritten()
    {
        await using TestNode node = await StartAsync();
        string file = Path.Combine(folder, "f"), made = Path.Combine(folder, "new");

        Assert.Equal((0, $"{file} has 3 keys of cluster {new ClusterId(3)}"), await RunAsync(": 0", "backup", file, "--at", node.EndPoint.ToString()));
        Assert.Equal([file], Directory.EnumerateFiles(folder));
        Assert.Equal((0, $"{file} is intact: 3 keys of cluster {new ClusterId(3)}"), await RunAsync(", begun", "backup", "--verify", file));
        Assert.Equal((0, $"done: {made} has the 3 keys of the backup"), await RunAsync(", as", "restore", file, "--raft-dir", made));
        Assert.Equal((73, $"gache: {made} is not empty"), await RunAsync(": name", "restore", file, "--raft-dir", made));
    }

    [Fact]
    public async Task People_see_the_keys_of_all_databases_but_not_those_of_gache_itself()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient redis = await RespClient.OpenAsync(node.EndPoint);
        await redis.AskAsync("SCRIPT", "LOAD", "return 1");
        await redis.AskLinesAsync("FT.CREATE i SCHEMA f TAG", "SET {scripts}a 1", "HSET b f v", "SELECT 2", "SET c 1");
        string file = Path.Combine(folder, "f"), made = Path.Combine(folder, "new");

        foreach (string[] line in (string[][])
            [["backup", file, "--at", $"{node.EndPoint}"], ["backup", "--verify", file], ["restore", file, "--raft-dir", made]])
        {
            Assert.Contains(" 3 keys of ", (await RunAsync("", line)).Words, StringComparison.Ordinal);
        }

        await Polling.UntilAsync(async () =>
            (await node.AskAsync("GET", "/cluster")).Text.Contains("\"keys\":3,", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_backup_replaces_any_file_but_a_backup_of_another_cluster()
    {
        await using TestNode node = await StartAsync();
        string file = Path.Combine(folder, "f");
        string[] backup = ["backup", file, "--at", node.EndPoint.ToString()];
        await File.WriteAllTextAsync(file, "no backup", TestContext.Current.CancellationToken);
        Assert.Equal((0, 0), ((await RunAsync("", backup)).Code, (await RunAsync("", backup)).Code));

        node.Shard.Status = node.Shard.Status with { Cluster = new ClusterId(4) };

        Assert.Equal((73, $"gache: {file} was not replaced: it is a backup of another cluster"), await RunAsync(" (", backup));
        Assert.Equal((0, $"{file} is intact: 3 keys of cluster {new ClusterId(3)}"), await RunAsync(", begun", "backup", "--verify", file));
        Assert.Equal([file], Directory.EnumerateFiles(folder));
    }

    /// <summary>
    /// A member may lose its data after it has agreed to send it. It then has fewer writes than were acknowledged when the backup began.
    /// </summary>
    [Fact]
    public async Task Slots_that_are_older_than_the_backup_are_copied_again()
    {
        const int Agrees = 1, HasLostItsData = 2; // the first page of the first answer
        await using TestNode node = await StartAsync();
        using var old = new KeyValueStore();
        int inspections = 0;
        node.Shard.OwnStore = () => ++inspections is > Agrees and <= HasLostItsData ? old : null;
        string file = Path.Combine(folder, "f");

        Assert.Equal((0, $"{file} has 3 keys of cluster {new ClusterId(3)}"), await RunAsync(": 0", "backup", file, "--at", node.EndPoint.ToString()));
        Assert.True(inspections > HasLostItsData);
    }

    /// <summary>Each time, the node sends records of a large slot, and gives the slot up.</summary>
    [Fact]
    public async Task A_slot_that_is_never_completed_ends_the_backup()
    {
        await using TestNode node = await StartAsync();
        using var store = new KeyValueStore();
        node.Shard.OwnStore = () =>
        {
            // The slot is larger than the most that one call copies.
            for (int i = 0; i < 120; i++) store.Apply(store.AppliedIndex + 1, Command.EncodeSet([.. "{a}"u8, (byte)i], new byte[100_000]));
            return store;
        };

        (int code, string words) = await RunAsync("", "backup", Path.Combine(folder, "f"), "--at", node.EndPoint.ToString());

        Assert.Equal(1, code);
        Assert.Contains("could not be copied", words, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFiles(folder));
    }

    /// <summary>Once it has told its index, the named node belongs to another cluster. Another node has five keys more.</summary>
    [Fact]
    public async Task A_backup_never_mixes_two_clusters()
    {
        await using TestNode named = await StartAsync(), other = await StartAsync();
        other.Shard.Fill(["k1", "k2", "k3", "k4", "k5"]);
        ReplicaStatus alone = named.Shard.Status, before = other.Shard.Status;
        MemberStatus member = new(new NodeId(8), "127.0.0.1:7002", other.EndPoint.ToString(), "voter", 0, true);
        named.Shard.Status = alone with { Members = [.. alone.Members, member] };
        other.Shard.Status = before with { MayServe = false };
        named.Shard.GateOf = _ =>
        {
            named.Shard.Status = alone with { Cluster = new ClusterId(4), Shard = new ShardId(6) };
            other.Shard.Status = before;
            return null;
        };
        string file = Path.Combine(folder, "f");

        (int code, string words) = await RunAsync("", "backup", file, "--at", named.EndPoint.ToString());

        Assert.True(code == 0, words);
        Assert.Equal((0, $"{file} is intact: 8 keys of cluster {new ClusterId(3)}"), await RunAsync(", begun", "backup", "--verify", file));
    }

    /// <summary>A mounted disk has "lost+found", and a killed program leaves its lock.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_folder_without_data_is_filled(int shards)
    {
        await using TestNode node = await StartAsync();
        string file = Path.Combine(folder, "f"), made = Path.Combine(folder, "new");
        await RunAsync("", "backup", file, "--at", node.EndPoint.ToString());
        Directory.CreateDirectory(Path.Combine(made, "lost+found"));
        string first = shards == 1 ? made : Directory.CreateDirectory(Path.Combine(made, "shard1")).FullName;
        foreach (string name in new[] { "lock", "lock.holder" }) await File.WriteAllTextAsync(Path.Combine(first, name), "", TestContext.Current.CancellationToken);

        Assert.Equal((0, $"done: {made} has the 3 keys of the backup"), await RunAsync(", as", "restore", file, "--raft-dir", made, "--shards", $"{shards}"));
        Assert.Equal((73, $"gache: {made} is not empty"), await RunAsync(": name", "restore", file, "--raft-dir", made, "--shards", $"{shards}"));
    }

    /// <summary>The name of the file may belong to the backup of another night before the last shard is written. A pipe has its data only once.</summary>
    [Fact]
    public async Task A_backup_goes_through_a_pipe_and_all_shards_are_restored_from_the_file_that_was_opened_first()
    {
        await using TestNode node = await StartAsync();
        string pipe = Fifo.Make(new DirectoryInfo(folder)), made = Path.Combine(folder, "new");
        Task<(int Code, string Words)> sent = RunAsync(" of", "backup", pipe, "--at", node.EndPoint.ToString());

        (int Code, string Words) restored = await Task.Run(() => RunAsync(", as", "restore", pipe, "--raft-dir", made, "--shards", "3")).WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);

        Assert.Equal((0, $"{pipe} has 3 keys"), await sent);
        Assert.False(UserFile.IsPlain(pipe));
        Assert.Equal((0, $"done: {made} has the 3 keys of the backup"), restored);
    }

    [Theory]
    [InlineData("d", false)]
    [InlineData("\0gache/access", true)]
    public async Task A_restore_of_rights_says_that_revoked_tokens_are_valid_again(string key, bool isSaid)
    {
        await using TestNode node = await StartAsync();
        node.Shard.Fill([key]);
        string file = Path.Combine(folder, "f");
        await RunAsync("", "backup", file, "--at", node.EndPoint.ToString());

        (int code, string words) = await RunAsync("", "restore", file, "--raft-dir", Path.Combine(folder, "new"));

        Assert.Equal((0, isSaid), (code, words.Contains("check gache access list", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task A_damaged_backup_leaves_the_folder_as_it_was(int shards)
    {
        await using TestNode node = await StartAsync();
        string file = Path.Combine(folder, "f"), made = Path.Combine(folder, "new");
        await RunAsync("", "backup", file, "--at", node.EndPoint.ToString());
        byte[] bytes = await File.ReadAllBytesAsync(file, TestContext.Current.CancellationToken);
        await File.WriteAllBytesAsync(file, bytes[..^1], TestContext.Current.CancellationToken);

        Assert.Equal((65, $"gache: {file} cannot be restored"), await RunAsync(": it is cut off", "backup", "--verify", file));
        string disk = Directory.CreateDirectory(Path.Combine(made, "lost+found")).FullName;
        Assert.Equal((65, $"gache: {file} cannot be restored"), await RunAsync(": it is cut off", "restore", file, "--raft-dir", made, "--shards", $"{shards}"));
        Assert.Equal([disk], Directory.EnumerateFileSystemEntries(made));
    }

    /// <summary>The earlier backup stays.</summary>
    [Fact]
    public async Task A_backup_that_fails_touches_no_file()
    {
        string file = Path.Combine(folder, "f");
        await File.WriteAllTextAsync(file, "old", TestContext.Current.CancellationToken);

        (int code, string words) = await RunAsync("; ", "backup", file, "--at", "127.0.0.1:1");

        Assert.Equal(69, code);
        Assert.StartsWith("gache: 127.0.0.1:1 does not answer", words, StringComparison.Ordinal);
        Assert.Equal("old", await File.ReadAllTextAsync(file, TestContext.Current.CancellationToken));
        Assert.Single(Directory.EnumerateFiles(folder));
    }

    [Theory]
    [InlineData("FILE", "backup")]
    [InlineData("--raft-dir", "restore", "f")]
    [InlineData("--at 'nowhere' is not valid", "backup", "f", "--at", "nowhere")]
    [InlineData("--shards 0 is not valid", "restore", "f", "--raft-dir", "d", "--shards", "0")]
    public async Task An_incomplete_command_line_names_the_missing_part(string words, params string[] line)
    {
        (int code, string told) = await RunAsync("\n", line);

        Assert.Equal(64, code);
        Assert.Contains(words, told, StringComparison.Ordinal);
    }

    private static async Task<TestNode> StartAsync()
    {
        TestNode node = await TestNode.StartAsync();
        node.Shard.LooksAtKeys = true;
        node.Shard.Fill(["a", "b", "c"]);
        node.Shard.Status = MemoryShard.Leading() with
        {
            LeaderApi = node.EndPoint.ToString(),
            Members = [new MemberStatus(MemoryShard.Node, "127.0.0.1:7001", node.EndPoint.ToString(), "leader", 0, true)],
        };
        return node;
    }

    /// <summary>Returns a state without keys that owns some slots.</summary>
    private static KeyValueStore Owning(SlotSet slots)
    {
        var store = new KeyValueStore();
        Assert.Equal(ApplyStatus.Done, store.Apply(1, new SlotsCommand(CommandKind.Found, default, false, slots).Encode()).Status);
        return store;
    }

    /// <summary>Runs a command. Returns the exit code and the output up to a text.</summary>
    private static async Task<(int Code, string Words)> RunAsync(string end, params string[] line)
    {
        using var said = new StringWriter();
        int code = await TypedCommand.RunAsync(line, said, said);

        // A busy machine adds lines of progress.
        string words = string.Join('\n', said.ToString().Split('\n').Where(one => one.Split(':')[0] is not ("restoring" or "copying"))
            .Where(one => !one.EndsWith("Keys that have expired since: 0.", StringComparison.Ordinal)));
        int at = end.Length == 0 ? -1 : words.IndexOf(end, StringComparison.Ordinal);
        return (code, at < 0 ? words : words[..at]);
    }
}
