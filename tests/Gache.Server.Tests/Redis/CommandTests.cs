using System.Text;
using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Scans;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>The replies to commands, alone and in a transaction.</summary>
public sealed class CommandTests
{
    private const string WrongType = "-ERR value is not an integer or out of range";

    /// <summary>Each line is a command without spaces in its words, and its reply.</summary>
    public static TheoryData<string> Stories =>
    [
        "SET a 1 => OK | GET a => \"1\" | GET none => nil | STRLEN a => :1 | EXISTS a a none => :2 | TYPE a => string | TYPE none => none",
        "SET a 1 NX => OK | SET a 2 NX => nil | SET a 2 XX => OK | SET b 1 XX => nil | SET a 3 GET => \"2\" | SET b 1 NX GET => nil | GET b => \"1\" | SET b 2 NX GET => \"1\" | GET b => \"1\"",
        "SET a 1 EX 100 => OK | TTL a => :100 | SET a 2 KEEPTTL => OK | TTL a => :100 | SET a 3 => OK | TTL a => :-1 | TTL none => :-2 | PTTL a => :-1",
        "SET a 1 PX 1500 => OK | TTL a => :2 | PERSIST a => :1 | PERSIST a => :0 | TTL a => :-1",
        "SET a 1 EX 0 => -ERR invalid expire time in 'set' command | SET a 1 EX x => " + WrongType + " | SET a 1 FOO => -ERR syntax error | SET a 1 NX XX => -ERR syntax error | SET a 1 EX 1 PX 1 => -ERR syntax error",
        "SET a 1 PXAT 1000 => OK | GET a => nil",
        "SETNX a 1 => :1 | SETNX a 2 => :0 | SETEX a 10 3 => OK | TTL a => :10 | PSETEX a 10000 4 => OK | TTL a => :10 | GETSET a 5 => \"4\" | TTL a => :-1 | GETDEL a => \"5\" | GETDEL a => nil",
        "SET a 1 => OK | GETEX a EX 10 => \"1\" | TTL a => :10 | GETEX a => \"1\" | TTL a => :10 | GETEX a PERSIST => \"1\" | TTL a => :-1 | GETEX none EX 10 => nil",
        "MSET {t}a 1 {t}b 2 => OK | MGET {t}a {t}b {t}c => [\"1\" \"2\" nil] | MSETNX {t}c 3 {t}a 9 => :0 | GET {t}c => nil | MSETNX {t}c 3 {t}d 4 => :1 | DEL {t}a {t}b {t}none => :2 | UNLINK {t}c => :1 | MSET {t}a 1 {t}b => -ERR wrong number of arguments for 'mset' command",
        "APPEND a ab => :2 | APPEND a cd => :4 | GETRANGE a 1 2 => \"bc\" | GETRANGE a -2 -1 => \"cd\" | GETRANGE a 0 99 => \"abcd\" | GETRANGE a 3 1 => \"\" | GETRANGE none 0 1 => \"\" | GETRANGE a -1 -2 => \"\"",
        "INCR n => :1 | INCRBY n 9 => :10 | DECR n => :9 | DECRBY n 10 => :-1 | SET n x => OK | INCR n => " + WrongType + " | SET n 9223372036854775807 => OK | INCR n => -ERR increment or decrement would overflow | DECRBY n -9223372036854775808 => -ERR decrement would overflow",
        "SET a 1 => OK | EXPIRE a 100 => :1 | EXPIRE a 200 NX => :0 | EXPIRE a 200 GT => :1 | EXPIRE a 100 GT => :0 | EXPIRE a 100 LT => :1 | TTL a => :100 | EXPIRE none 5 => :0 | PEXPIRE a 5000 => :1 | TTL a => :5 | EXPIREAT a 1 => :1 | EXISTS a => :0",
        "SET a 1 => OK | EXPIRE a 10 XX => :0 | EXPIRE a 10 GT => :0 | EXPIRE a 10 LT => :1 | EXPIRE a -1 => :1 | GET a => nil",
        "HSET h a 1 b 2 => :2 | HSET h a 3 c 4 => :1 | HGET h a => \"3\" | HGET h x => nil | HMGET h b x c => [\"2\" nil \"4\"] | HLEN h => :3 | HEXISTS h b => :1 | HDEL h b x => :1 | HSETNX h a 9 => :0 | HSETNX h d 9 => :1 | HMSET h a 0 => OK | HDEL h a c d => :3 | EXISTS h => :0",
        "HMSET h absexp -1 sldexp 5 data v => OK | EXPIRE h 100 => :1 | HSET h data w => :0 | TTL h => :100 | TYPE h => hash | GET h => -WRONGTYPE Operation against a key holding the wrong kind of value | APPEND h x => -WRONGTYPE Operation against a key holding the wrong kind of value | SET h x => OK | HLEN h => -WRONGTYPE Operation against a key holding the wrong kind of value",
        "RPUSH l a b => :2 | RPUSH l c => :3 | LRANGE l 0 -1 => [\"a\" \"b\" \"c\"] | LRANGE l -2 1 => [\"b\"] | LRANGE l 5 9 => [] | LLEN l => :3 | TYPE l => list | HGET l a => -WRONGTYPE Operation against a key holding the wrong kind of value | DEL l => :1 | LLEN l => :0",
        "HSET h f 1 => :1 | INCR h => -" + CommandErrors.WrongType + " | RPUSH l 1 => :1 | DECRBY l 2 => -" + CommandErrors.WrongType,
        "SET a 1 => OK | EXPIRE a 10 FOO => -ERR Unsupported option FOO | EXPIRE a 10 GT LT => -ERR GT and LT options at the same time are not compatible",
    ];

    [Theory]
    [MemberData(nameof(Stories))]
    public async Task Commands_answer_as_Redis_does(string story)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        foreach ((string command, string reply) in Read(story)) Assert.Equal((command, reply), (command, await client.AskLineAsync(command)));
    }

    [Theory]
    [MemberData(nameof(Stories))]
    public async Task They_answer_the_same_in_a_transaction(string story)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        (string Command, string Reply)[] lines = [.. Read(story)];
        string[] replies = await client.AskLinesAsync(["MULTI", .. lines.Select(static line => line.Command), "EXEC"]);
        Assert.Equal($"[{string.Join(' ', lines.Select(static line => line.Reply))}]", replies[^1]);
    }

    [Fact]
    public async Task Pipelined_commands_are_answered_in_order_and_see_each_other()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        var bytes = new List<byte>();
        for (int i = 0; i < 2_000; i++)
        {
            bytes.AddRange(RespClient.Encode("SET", "k", $"{i}"));
            bytes.AddRange(RespClient.Encode("GET", "k"));
            if (i % 100 == 0) bytes.AddRange(RespClient.Encode("APPEND", "k", "+"));
        }

        Task sending = client.SendAsync(bytes.ToArray());
        for (int i = 0; i < 2_000; i++)
        {
            Assert.Equal("OK", await client.ReadAsync());
            Assert.Equal($"\"{i}\"", await client.ReadAsync());
            if (i % 100 == 0) Assert.StartsWith(":", await client.ReadAsync(), StringComparison.Ordinal);
        }

        await sending;
    }

    [Fact]
    public async Task A_transaction_does_nothing_if_a_watched_key_was_changed()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        using RespClient other = await RespClient.OpenAsync(node.EndPoint);
        foreach (bool isChanged in new[] { true, false })
        {
            Assert.Equal("OK", await client.AskLineAsync("WATCH a"));
            if (isChanged) Assert.Equal("OK", await other.AskLineAsync("SET a other"));
            Assert.Equal("OK", await client.AskAsync("MULTI"));
            Assert.Equal("QUEUED", await client.AskLineAsync("SET a mine"));
            Assert.Equal("QUEUED", await client.AskLineAsync("GET a"));
            Assert.Equal(isChanged ? "nil" : "[OK \"mine\"]", await client.AskAsync("EXEC"));
        }

        Assert.Equal("-ERR EXEC without MULTI", await client.AskAsync("EXEC"));
        Assert.Equal("OK", await client.AskAsync("MULTI"));
        Assert.StartsWith("-ERR unknown command", await client.AskAsync("FOO"), StringComparison.Ordinal);
        Assert.Equal("QUEUED", await client.AskLineAsync("SET a never"));
        Assert.Equal("-EXECABORT Transaction discarded because of previous errors.", await client.AskAsync("EXEC"));
        Assert.Equal("\"mine\"", await client.AskLineAsync("GET a"));
    }

    [Fact]
    public async Task Many_clients_that_change_one_key_lose_nothing()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            using RespClient client = await RespClient.OpenAsync(node.EndPoint);
            for (int i = 0; i < 50; i++) Assert.StartsWith(":", await client.AskLineAsync("APPEND a x"), StringComparison.Ordinal);
        }));
        using RespClient reader = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal(":400", await reader.AskLineAsync("STRLEN a"));
    }

    [Fact]
    public async Task Two_hundred_clients_can_change_one_key_with_transactions()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { RedisTimeout = TimeSpan.FromMinutes(1) });
        using var done = new CancellationTokenSource();
        Task disk = SyncAsync(node.Shard, done.Token);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(async _ =>
        {
            using RespClient client = await RespClient.OpenAsync(node.EndPoint);
            await client.SendAllAsync(RespClient.Encode("MULTI"), RespClient.Encode("INCR", "n"), RespClient.Encode("EXPIRE", "n", "100"), RespClient.Encode("EXEC"));
            for (int replies = 0; replies < 3; replies++) await client.ReadAsync();
            Assert.Matches(@"^\[:\d+ :1\]$", await client.ReadAsync());
        }));
        await done.CancelAsync();
        await disk;
        using RespClient reader = await RespClient.OpenAsync(node.EndPoint);
        Assert.Equal("\"200\"", await reader.AskLineAsync("GET n"));
    }

    /// <summary>Lets requests go on together, again and again, as the syncs of a disk do.</summary>
    private static async Task SyncAsync(MemoryShard shard, CancellationToken done)
    {
        while (!done.IsCancellationRequested)
        {
            var sync = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            shard.Gate = sync.Task;
            await Task.Delay(1, CancellationToken.None);
            sync.SetResult();
        }

        shard.Gate = null;
    }

    [Fact]
    public async Task A_scan_returns_each_key_once()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        await node.Served.FillAsync(Enumerable.Range(0, 500).Select(i => $"k{i}").Append("other"));
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        var found = new List<string>();
        string cursor = "0";
        do
        {
            string page = await client.AskAsync("SCAN", cursor, "MATCH", "k*", "COUNT", "7");
            string[] parts = Words(page);
            cursor = parts[0].Trim('"');
            Assert.True(ulong.Parse(cursor, System.Globalization.CultureInfo.InvariantCulture) < 1ul << 53);
            found.AddRange(parts[1..]);
        }
        while (cursor != "0");

        Assert.Equal(500, found.Count);
        Assert.Equal(500, found.Distinct().Count());
        Assert.Equal("[\"other\"]", await client.AskLineAsync("KEYS oth?r"));
        Assert.Equal("-ERR invalid cursor", await client.AskLineAsync("SCAN x"));
    }

    private static string[] Words(string page) => page.Trim('[', ']').Replace("[", "", StringComparison.Ordinal).Split(' ', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The client may use a name that stands for all nodes of a shard. Each of them must find the place where another one stopped.</summary>
    [Fact]
    public async Task A_scan_ends_and_returns_each_key_once_even_if_its_calls_go_to_different_nodes()
    {
        await using TestNode one = await TestNode.StartRealAsync();
        await using TestNode other = await TestNode.StartRealAsync();
        string[] keys = [.. Enumerable.Range(0, 20_000).Select(i => $"{{t}}{i}"), "a", "b"];
        var clients = new List<RespClient>();
        foreach (TestNode node in new[] { one, other })
        {
            await node.Served.FillAsync(keys);
            clients.Add(await RespClient.OpenAsync(node.EndPoint));
        }

        var found = new List<string>();
        string cursor = "0";
        int calls = 0;
        do
        {
            Assert.True(calls < 100, "the scan does not end");
            string[] parts = Words(await clients[calls++ % 2].AskAsync("SCAN", cursor, "COUNT", "7"));
            cursor = parts[0].Trim('"');
            found.AddRange(parts[1..]);
        }
        while (cursor != "0");

        clients.ForEach(client => client.Dispose());
        Assert.Equal(keys.Length, found.Count);
        Assert.Equal(keys.Length, found.Distinct().Count());
    }

    /// <summary>There the same number may stand for a later key, and the keys between would be missing.</summary>
    [Fact]
    public void A_node_does_not_mistake_the_cursor_of_another()
    {
        (ScanCursors one, ScanCursors other) = (new ScanCursors(), new ScanCursors());
        int slot = Gache.Store.Slots.Slot.Of("{t}"u8);
        ulong cursor = one.Add(new ScanPosition(slot, "{t}1"u8.ToArray()));
        other.Add(new ScanPosition(slot, "{t}9"u8.ToArray()));
        Assert.Equal("{t}1"u8, one.Find(Scope.Ordinary, cursor, out ulong unknown)!.Value.After.Span);
        Assert.Equal(0ul, unknown);
        Assert.Equal(slot, other.Find(Scope.Ordinary, cursor, out unknown)!.Value.Slot);
        Assert.Equal(ScanCursors.NumberOf("{t}1"u8), unknown);
        Assert.True(other.Find(Scope.Ordinary, cursor, out _)!.Value.After.IsEmpty);
    }

    [Fact]
    public void A_quick_scan_does_not_push_out_the_cursor_of_a_slow_one()
    {
        var cursors = new ScanCursors();
        int slot = Gache.Store.Slots.Slot.Of("{t}"u8);
        ulong slow = cursors.Add(new ScanPosition(slot, "{t}slow"u8.ToArray()));
        for (int i = 0; i < 2 * ScanCursors.Most; i++)
            cursors.Find(Scope.Ordinary, cursors.Add(new(slot, Encoding.ASCII.GetBytes($"{{t}}{i}"))), out _);

        Assert.Equal("{t}slow"u8, cursors.Find(Scope.Ordinary, slow, out _)!.Value.After.Span);
    }

    [Fact]
    public void Of_long_keys_a_node_remembers_fewer()
    {
        var cursors = new ScanCursors();
        int slot = Gache.Store.Slots.Slot.Of("{t}"u8);
        ulong Add(int n) => cursors.Add(new ScanPosition(slot, Encoding.ASCII.GetBytes($"{{t}}{n}".PadRight(60_000))));
        ulong[] given = [.. Enumerable.Range(0, 300).Select(Add)];

        Assert.True(cursors.Find(Scope.Ordinary, given[0], out _)!.Value.After.IsEmpty);
        Assert.Equal(60_000, cursors.Find(Scope.Ordinary, given[100], out _)!.Value.After.Length);
    }

    /// <summary>redis-py reads these fields as numbers, and fails if one is missing.</summary>
    [Theory]
    [InlineData("CLIENT INFO")]
    [InlineData("CLIENT LIST")]
    public async Task The_description_of_a_connection_has_all_fields_of_Redis_7(string command)
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        var fields = (await client.AskLineAsync(command)).Trim('"', '\n').Split(' ').Select(field => field.Split('=', 2)).ToDictionary(field => field[0], field => field[1]);
        Assert.All("id fd age idle db sub psub ssub multi qbuf qbuf-free argv-mem multi-mem rbs rbp obl oll omem tot-mem redir resp".Split(' '), name => Assert.Matches(@"^-?\d+$", fields.GetValueOrDefault(name)));
        Assert.All("addr laddr name flags events cmd user".Split(' '), name => Assert.Contains(name, fields.Keys));
        Assert.NotEqual("0", fields["fd"]);
    }

    [Fact]
    public async Task The_list_of_clients_shows_the_replies_that_one_does_not_read()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient stuck = await RespClient.OpenAsync(node.EndPoint), admin = await RespClient.OpenAsync(node.EndPoint);
        for (int i = 0; i < 20; i++) await admin.AskAsync("RPUSH", "jobs", new string('j', 1_000_000));
        await stuck.SendAllAsync([RespClient.Encode("CLIENT", "SETNAME", "stuck"), RespClient.Encode("LRANGE", "jobs", "0", "-1")]);

        await Polling.UntilAsync(async () =>
            (await admin.AskLineAsync("CLIENT LIST NAME stuck")).Split(' ') is var fields && fields.Contains("events=rw")
            && !fields.Contains("omem=0"));
    }

    [Fact]
    public async Task Replies_have_the_form_that_the_client_asked_for()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        Assert.StartsWith("[\"server\" \"redis\" \"version\" \"7.4.0\" \"proto\" :2", await client.AskAsync("HELLO"), StringComparison.Ordinal);
        Assert.StartsWith("{\"server\" \"redis\" \"version\" \"7.4.0\" \"proto\" :3", await client.AskLineAsync("HELLO 3 SETNAME me"), StringComparison.Ordinal);
        Assert.Equal("\"me\"", await client.AskLineAsync("CLIENT GETNAME"));
        Assert.Equal("nil", await client.AskLineAsync("GET none"));
        Assert.Equal("{\"databases\" \"16\"}", await client.AskLineAsync("CONFIG GET data*"));
        Assert.StartsWith("-NOPROTO", await client.AskLineAsync("HELLO 4"), StringComparison.Ordinal);
        Assert.Equal("RESET", await client.AskAsync("RESET"));
        Assert.Equal("[\"databases\" \"16\"]", await client.AskLineAsync("CONFIG GET data*"));
        Assert.Equal("OK", await client.AskAsync("QUIT"));
        Assert.True(await client.IsClosedAsync());
    }

    [Fact]
    public async Task The_list_of_clients_can_be_filtered()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient one = await RespClient.OpenAsync(node.EndPoint);
        using RespClient other = await RespClient.OpenAsync(node.EndPoint);
        string id = (await one.AskLineAsync("CLIENT ID"))[1..];
        string otherId = (await other.AskLineAsync("CLIENT ID"))[1..];
        string shown = await one.AskAsync("CLIENT", "LIST", "ID", otherId, "999");
        Assert.Contains($"id={otherId} ", shown, StringComparison.Ordinal);
        Assert.DoesNotContain($"id={id} ", shown, StringComparison.Ordinal);
        Assert.Contains($"id={id} ", await one.AskLineAsync("CLIENT LIST TYPE normal"), StringComparison.Ordinal);
        Assert.Equal("\"\"", await one.AskLineAsync("CLIENT LIST TYPE pubsub"));
        Assert.Equal("-ERR Unknown client type 'x'", await one.AskLineAsync("CLIENT LIST TYPE x"));
        Assert.Equal("-ERR Invalid client ID", await one.AskLineAsync("CLIENT LIST ID x"));
        Assert.Equal("-ERR syntax error", await one.AskLineAsync("CLIENT LIST FOO"));
    }

    /// <summary>redis-cli shows them while its user types.</summary>
    [Fact]
    public async Task The_description_of_a_command_has_its_arguments()
    {
        await using TestNode node = await TestNode.StartRealAsync();
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string docs = await client.AskLineAsync("COMMAND DOCS expire time");
        Assert.Contains("\"since\" \"7.4.0\"", docs, StringComparison.Ordinal);
        Assert.Contains("\"arguments\" [[\"name\" \"key s [NX | XX | GT | LT]\" \"type\" \"string\"]]", docs, StringComparison.Ordinal);
        Assert.EndsWith("\"group\" \"connection\"]]", docs, StringComparison.Ordinal); // TIME has none
    }

    /// <summary>A client of a cluster sends reads to the replicas that it hears of.</summary>
    [Fact]
    public async Task The_list_of_slots_has_only_nodes_that_can_answer()
    {
        await using TestNode node = await TestNode.StartAsync(settings => settings with { IsJoinable = true });
        MemberStatus leader = node.Shard.Status.Members[0];
        node.Shard.Status = node.Shard.Status with
        {
            Members =
            [
                leader,
                new MemberStatus(new NodeId(8), "127.0.0.1:7002", "127.0.0.1:8002", "voter", 0, true),
                new MemberStatus(new NodeId(9), "127.0.0.1:7003", "127.0.0.1:8003", "voter", 90, false),
                new MemberStatus(new NodeId(10), "127.0.0.1:7004", "127.0.0.1:8004", "learner", 0, true),
            ],
        };
        using RespClient client = await RespClient.OpenAsync(node.EndPoint);
        string slots = await client.AskLineAsync("CLUSTER SLOTS");
        Assert.Contains(":8001 ", slots, StringComparison.Ordinal);
        Assert.Contains(":8002 ", slots, StringComparison.Ordinal);
        Assert.DoesNotContain(":8003 ", slots, StringComparison.Ordinal);
        Assert.DoesNotContain(":8004 ", slots, StringComparison.Ordinal);
        Assert.Contains(":8003", await client.AskLineAsync("CLUSTER NODES"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a*c", "abbc", true)]
    [InlineData("a*c", "abb", false)]
    [InlineData("a?[b-d]", "axc", true)]
    [InlineData("a[^b]", "ab", false)]
    [InlineData("a\\*", "a*", true)]
    [InlineData("a\\*", "ab", false)]
    [InlineData("*a*a*a*a*a*a*a*a*a*a*b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", false)]
    [InlineData("", "", true)]
    public void Patterns_match_as_in_Redis(string pattern, string text, bool matches) =>
        Assert.Equal(matches, Glob.IsMatch(System.Text.Encoding.ASCII.GetBytes(pattern), System.Text.Encoding.ASCII.GetBytes(text)));

    private static IEnumerable<(string Command, string Reply)> Read(string story) =>
        story.Split(" | ").Select(line => line.Split(" => ")).Select(parts => (parts[0], parts[1]));
}
