using System.Text;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Tests;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Compact forms take less memory, and give the replies of the old forms that an upgraded shard has (P5).</summary>
public sealed class CompactFormTests : IDisposable
{
    /// <summary>The commands. A capital letter stands for a random argument, and M for many.</summary>
    private static readonly string[] Lines =
    [
        "SADD S N", "SADD S N N N", "SADD S MN", "SREM S N N", "SREM S MN", "SISMEMBER S N", "SMISMEMBER S N N", "SCARD S", "SMEMBERS S",
        "SMOVE S S N", "SINTER S S", "SUNION S S", "SDIFF S S", "SINTERCARD 2 S S", "SINTERSTORE S S S", "SUNIONSTORE S S S",
        "SDIFFSTORE S S S", "SSCAN S 0 COUNT 40", "SSCAN S 2000000000 MATCH *1*", "SORT S ALPHA", "COPY S S REPLACE", "RENAME S S",
        "ZADD Z C N", "ZADD Z C N C N", "ZADD Z MZ", "ZADD Z GT CH C N", "ZINCRBY Z C N", "ZREM Z N N", "ZSCORE Z N", "ZRANK Z N",
        "ZRANGE Z 0 -1 WITHSCORES", "ZREVRANGE Z I I", "ZRANGEBYSCORE Z C C", "ZCOUNT Z (1 C", "ZPOPMIN Z I", "ZPOPMAX Z",
        "ZREMRANGEBYSCORE Z C C", "ZREMRANGEBYRANK Z I I", "ZRANGESTORE Z Z 0 100", "ZUNIONSTORE Z 2 Z S", "ZINTERSTORE Z 2 Z Z",
        "ZDIFF 2 Z S", "ZSCAN Z 0 COUNT 40", "ZUNIONSTORE {a}lex 1 S WEIGHTS 0", "ZRANGEBYLEX {a}lex [1 (m5", "COPY Z Z REPLACE",
        "HSET H N N", "HSET H MH", "HSETNX H N N", "HDEL H N N", "HDEL H MN", "HGET H N", "HMGET H N N", "HINCRBY H N I", "HLEN H",
        "HGETALL H", "HSTRLEN H N", "HTTL H FIELDS 1 N", "HEXPIRE H 100 FIELDS 1 N", "RENAME H H", "COPY H H REPLACE",
        "XADD X * a N b N", "XADD X * a N b N", "XADD X MAXLEN 20 * N N", "XADD X * a N", "XTRIM X MAXLEN I", "XRANGE X - +",
        "XREVRANGE X + - COUNT 2", "XDEL X 1800000000000-3", "XRANGE X (1800000000000-5 +", "XSETID X 7-7", "XADD X 300-* a N b N",
        "XGROUP CREATE X g 0", "XREADGROUP GROUP g c COUNT 3 STREAMS X >", "XREADGROUP GROUP g c STREAMS X 0", "XAUTOCLAIM X g d 0 0",
        "DEL S", "DEL Z", "DEL H", "DEL X", "PEXPIRE S 3000", "PEXPIRE Z 3000", "PERSIST Z", "PTTL Z", "TYPE S",
    ];

    private static readonly string[] OddNames = ["", "0", "-0", "007", "-1", "127", "128", "-129", "9223372036854775807",
        "-9223372036854775808", "9223372036854775808", "\u0001", "m", "m1m1", new('x', 127)];

    private TestKeys upgraded = new(), latest = new();
    private string padding = ""; // makes the keys of the latest store long

    public static TheoryData<int> Seeds => [.. Enumerable.Range(0, Repeats.Of(Thorough.IsOn ? 6 : 3))];

    public void Dispose()
    {
        upgraded.Dispose();
        latest.Dispose();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Random_commands_give_the_replies_of_the_old_forms(int seed)
    {
        var random = new Random(seed);
        int names = seed % 3 == 0 ? 40 : 900;
        padding = seed % 6 == 2 ? new string('~', 2_045 + random.Next(3) * 500) : "";
        HashSet<string> forms = [];
        for (int step = 0; step < 4_000; step++)
        {
            if (step % 100 == 0) BeginWith("mixed"); // changes soon replace the old forms
            string[][] lines = [.. Enumerable.Range(0, random.Next(8) == 0 ? 4 : 1).Select(_ => Choose(random, names))];
            foreach (string[] line in lines.Where(_ => lines.Length == 1))
                Assert.Equal((string.Join(' ', line), Ask(upgraded, line)), (string.Join(' ', line), Ask(latest, line)));

            if (lines.Length > 1) Assert.Equal(AskInOneCall(upgraded, lines), AskInOneCall(latest, lines));
            if (step % 50 == 0) foreach (TestKeys keys in (TestKeys[])[upgraded, latest]) keys.Pass(200, 1);
            if (step % 20 == 0) forms.UnionWith("szh".Select(type => $"{type} {Ask(latest, ["OBJECT", "ENCODING", $"{{a}}{type}0"])}"));
            if (step % 500 is 0 or 499) AssertSameThroughSnapshotAndDump();
        }

        Assert.Superset(new HashSet<string> { "s listpack", "s hashtable", "z listpack", "z skiplist", "h listpack" }, forms);
    }

    [Theory]
    [InlineData("SADD k", "{0}", 20, 60)]
    [InlineData("SADD k", "{0}", 512, 1_050)]
    [InlineData("HSET k", "field{0} value{0}", 10, 160)]
    [InlineData("ZADD k", "1700000{0:000} member{0:00}", 20, 340)]
    [InlineData("HSET k", "field{0:000} value{0:000}", 300, 5_500)]
    public void A_small_collection_is_one_record(string command, string element, int count, int maxBytes)
    {

        latest.Ask($"{command} {Many(element, count)}");

        Assert.Equal(1, latest.Store.RecordCountOf(Slot.Of("k"u8)));
        Assert.InRange(latest.Store.RecordBytesOf(Slot.Of("k"u8)), 1, maxBytes);
        Assert.InRange(latest.Store.RecordBytesOf(Slot.Of("k"u8)) - int.Parse(latest.Ask("MEMORY USAGE k")[1..], null), -40, 0);
    }

    [Theory]
    [InlineData("SADD k", "m{0}", "SADD k new", "SREM k m7")]
    [InlineData("ZADD k", "{0} m{0}", "ZADD k 1700000000000 m3", "ZPOPMIN k")]
    [InlineData("HSET k", "f{0} " + "a-value-that-makes-it-too-long-to-be-packed", "HINCRBY k new 1", "HDEL k f7")]
    public void A_change_of_a_compact_collection_logs_only_that_change(string command, string element, params string[] changes)
    {
        latest.Ask($"{command} {Many(element, 100)}");
        foreach (string change in changes)
        {
            latest.Ask(change);
            Assert.InRange(latest.LoggedBytes, 1, 100);
        }
    }

    [Theory]
    [InlineData("set", "SADD set new", "SMEMBERS set")]
    [InlineData("zset", "ZINCRBY zset 1 m3", "ZRANGE zset 0 -1 WITHSCORES")]
    [InlineData("hash", "HSET hash f5 new", "HGETALL hash")]
    public void A_collection_of_an_earlier_level_becomes_compact_when_it_gets_an_element(string key, string change, string read)
    {
        BeginWith("single");
        Assert.NotEqual("listpack", upgraded.Ask($"OBJECT ENCODING {key}"));

        AssertSameReplies(change, read);

        upgraded.Play($"OBJECT ENCODING {key} => listpack | TTL {key} => :100");
        for (int i = 0; i < 3; i++) upgraded.Pass(1, 1);
        Assert.Equal(1, upgraded.Store.RecordCountOf(Slot.Of(Encoding.ASCII.GetBytes(key))));
    }

    [Fact]
    public void A_collection_that_has_outgrown_the_compact_form_does_not_change_back_and_forth()
    {
        latest.Play($"SADD k {Many("{0}", 513)} => :513 | SREM k {Many("{0}", 500)} => :500 | SADD k new => :1");
        latest.Play("OBJECT ENCODING k => hashtable");
    }

    [Fact]
    public void A_copy_of_a_collection_of_an_earlier_level_becomes_compact_too()
    {
        BeginWith("single");
        upgraded.Play("COPY pair b => :1 | SADD b 3 => :1 | OBJECT ENCODING b => listpack");
    }

    [Fact]
    public void Replacements_and_moves_work_when_memory_is_full()
    {
        latest.Ask($"HSET full {Many($"f{{0:000}} {new string('v', 80)}", 95)}");
        latest.Play($"HSET h {Many("f{0} 127", 200)} => :200 | SADD small a b => :2 | SADD large {Many("{0}", 600)} => :600");
        latest.HasSpace = false;
        latest.Play($"HSET full f001 {new string('w', 80)} => :0 | OBJECT ENCODING full => listpack");
        latest.HasReserve = true;
        latest.Store.Groups.Want(Store.Backlogs.GroupCensus.AllKeys);
        latest.Store.Groups.Sample();
        latest.Play("HINCRBY h f1 1 => :128 | HSET h f2 12a => :0 | SMOVE small large a => :1");
        latest.HasReserve = false;
        Assert.Equal(CommandEnd.NoSpace, latest.Run(RandomLines.ArgsOf("HSET", "h", "f3", "longer")).End);
    }

    [Fact]
    public void Pending_edits_cost_a_later_rehearsal_as_much_as_their_collection_is_long()
    {
        latest.Ask($"HSET k {Many("field{0:000} value{0:000}", 400)}");
        latest.Ask("HSET k field007 other");
        Assert.InRange(Rehearsal.CostToFollow(latest.LastEntry, latest.Now.Date)!.Value, 25, 35);
    }

    [Fact]
    public void A_scan_returns_each_member_once_although_the_set_changes_its_form_twice()
    {
        BeginWith("single");
        upgraded.Ask("RENAME set400 k");
        List<string> seen = [];
        HashSet<string> forms = [];
        for (string cursor = "0"; seen.Count == 0 || cursor != "0"; upgraded.Ask($"SADD k {Many($"new{seen.Count}-{{0}}", 10)}"))
        {
            string[] page = upgraded.Ask($"SSCAN k {cursor} MATCH m* COUNT 20").Split(' ');
            seen.AddRange(page[3..]);
            forms.Add($"{forms.Count > 1 || forms.Contains("False listpack")} {upgraded.Ask("OBJECT ENCODING k")}");
            cursor = page[1];
        }

        Assert.Equal(Many("m{0}", 400).Split(' ').Order(), seen.Order());
        Assert.Superset(new HashSet<string> { "False hashtable", "False listpack", "True hashtable" }, forms);
    }

    [Fact]
    public void Random_members_of_a_compact_set_leave_it_when_they_are_popped()
    {
        latest.Ask($"SADD k {Many("{0}", 300)}");
        string[] popped = [.. ((string[])["1", "20", "200", "79"]).SelectMany(count => latest.Ask($"SPOP k {count}").Split(' ')[1..])];
        Assert.Equal(Many("{0}", 300).Split(' ').Order(), popped.Order());
        Assert.Equal(0, latest.Store.DataBytes);
    }

    [Theory]
    [InlineData("{0}", "70000")]
    [InlineData("{0}", "")]
    [InlineData("{0}", "\u0001\u0001")]
    [InlineData("m{0:000}m", "mm001")]
    [InlineData("member-of-15{0:000}", "7")]
    public void A_set_whose_members_have_one_length_takes_any_other_member(string member, string other)
    {
        HashSet<string> model = [];
        string[] asked = [other, .. Many(member, 600).Split(' ')];
        foreach (int count in (int[])[1, 9, 300, 511])
        {
            string[] all = Many(member, count).Split(' ');
            Change("SREM", asked);
            Change("SADD", all);
            Change("SREM", all[..1]);
            Change("SADD", all);
            Change("SADD", [other]);
            Assert.Equal(model.Order(), latest.Ask("SMEMBERS k").Split(' ')[1..].Order());
            Change("SREM", all);
            Change("SADD", all);
        }

        void Change(string command, string[] members)
        {
            int changed = members.Count(one => command == "SADD" ? model.Add(one) : model.Remove(one));
            Assert.Equal($":{changed}", latest.Ask([command, "k", .. members]));
            string flags = string.Join(' ', asked.Select(one => model.Contains(one) ? ":1" : ":0"));
            Assert.Equal($"*{asked.Length} {flags}", latest.Ask(["SMISMEMBER", "k", .. asked]));
        }
    }

    [Fact]
    public void Watches_get_each_value_of_a_small_hash_in_all_its_forms()
    {
        var told = new ToldValues();
        latest.Store.Observe(told);
        OrderedDictionary<string, string> model = [];
        string longText = new('x', 128);
        for (int i = 0; i < OddNames.Length; i++) Set(OddNames[i], OddNames[^(i + 1)]);
        latest.Ask("EXPIRE k 100");
        foreach ((string field, string? value) in ((string, string?)[])[("m", longText), ("m", "1"), (longText, "1"), (longText, null)])
        {
            Set(field, value);
            Set("n", $"{told.Count}");
            latest.Play($"HKEYS k => *{model.Count} {string.Join(' ', model.Keys)} | TTL k => :100");
            latest.Play($"HVALS k => *{model.Count} {string.Join(' ', model.Values)}");
            Assert.True(latest.Store.TryGet("k"u8, out ValueRef stored));
            Assert.Equal(!latest.Ask("HGETALL k").Contains(longText, StringComparison.Ordinal), stored.IsHead);
        }

        while (model.Count < PackedValue.MaxSmallElements) Set($"f{model.Count}", "1");
        latest.Ask("HSET k one more");
        Assert.Equal($"Put {new CollectionSize(ValueKind.Hash, model.Count + 1)} ", told[^1]);

        void Set(string field, string? value)
        {
            latest.Ask(value is null ? ["HDEL", "k", field] : ["HSET", "k", field, value]);
            if (value is null) model.Remove(field);
            else model[field] = value;
            Assert.Equal(ToldValues.OfPacked(ValueKind.Hash, model.SelectMany(static one => (string[])[one.Key, one.Value])), told[^1]);
        }
    }

    [Fact]
    public void A_large_hash_has_short_numbers_unless_it_is_from_an_earlier_level()
    {
        BeginWith("single");
        int slot = Slot.Of("hash600"u8);
        Assert.InRange(upgraded.Store.RecordBytesOf(slot) - latest.Store.RecordBytesOf(slot), 6 * 600, 7 * 600);
        AssertSameReplies("HSET hash600 f1 a g b", "COPY hash600 copy", "HSET copy f2 c h d", "HGETALL copy", "HGETALL hash600");
    }

    [Theory]
    [InlineData("hash300")]
    [InlineData("hash600")]
    public void HTTP_gets_a_hash_in_the_released_bytes(string name)
    {
        BeginWith("single");
        byte[] key = Encoding.ASCII.GetBytes(name);
        Assert.Equal(Pack(upgraded, 1 << 20), Pack(latest, 1 << 20));
        Assert.Null(Pack(latest, 1_000));

        byte[]? Pack(TestKeys keys, int maxBytes) =>
            keys.Store.TryGet(key, out ValueRef value) ? keys.Store.Pack(Slot.Of(key), value, maxBytes) : [];
    }

    [Fact]
    public void A_string_with_the_bytes_of_a_compact_set_stays_a_string()
    {
        latest.Play("SET k C\u0001\0\u0001a => +OK | TYPE k => +string | STRLEN k => :5");
    }

    [Fact]
    public void Entries_of_a_stream_share_their_fields_and_have_short_ids()
    {
        for (int i = 0; i < 1_000; i++) latest.Ask($"XADD k * temperature {i:000} humidity {i:000} station {i:000}");
        Assert.InRange(latest.Store.DataBytes, 12_000, 33_000);
    }

    private static string Many(string format, int count) =>
        string.Join(' ', Enumerable.Range(0, count).Select(i => string.Format(null, format, i)));

    private static string[] Choose(Random random, int names)
    {
        return [.. Lines[random.Next(Lines.Length)].Split(' ').SelectMany(Expand)];

        IEnumerable<string> Expand(string word) => word switch
        {
            "S" or "Z" or "H" or "X" => [$"{{{"aab"[random.Next(3)]}}}{word.ToLowerInvariant()}{random.Next(2)}"],
            "N" => [Name()],
            "C" => [$"{(random.Next(4) == 0 ? 1_700_000_000_000 + random.Next(9) : random.Next(-8, 9) / 2.0)}"],
            "I" => [$"{random.Next(-3, 9)}"],
            "MN" => Repeat(400, ["N"]),
            "MZ" => Repeat(100, ["C", "N"]),
            "MH" => Repeat(400, ["N", "N"]),
            _ => [word],
        };

        IEnumerable<string> Repeat(int most, string[] words) =>
            Enumerable.Repeat(words, random.Next(1, most)).SelectMany(static some => some).SelectMany(Expand);

        string Name() => random.Next(1_500) switch
        {
            0 => new string('x', random.Next(2) == 0 ? 128 : 300),
            < 150 => OddNames[random.Next(OddNames.Length)],
            < 800 => $"{random.Next(names) * 73}",
            _ => $"m{random.Next(names)}",
        };
    }

    /// <summary>Cuts an error before the key that it names, because it shows only the beginning of a long one.</summary>
    private static string WithoutKey(string reply) => reply.StartsWith('-') ? reply.Split('{')[0] : reply;

    /// <summary>Sorts the replies whose order is free.</summary>
    private string Ask(TestKeys keys, string[] line)
    {
        string reply = keys.Ask(Padded(keys, line)).Replace("~", "", StringComparison.Ordinal);
        if (reply.StartsWith('-')) return WithoutKey(reply);
        bool isOfSet = line[0] is "SMEMBERS" or "SINTER" or "SUNION" or "SDIFF" or "SSCAN";
        return isOfSet ? string.Join(' ', reply.Split(' ').Order(StringComparer.Ordinal)) : reply;
    }

    private string AskInOneCall(TestKeys keys, string[][] lines)
    {
        (CommandEnd end, string reply) = keys.Run([.. lines.Select(line => RandomLines.ArgsOf(Padded(keys, line)))]);
        Assert.Equal(CommandEnd.Done, end);
        string[] parts = reply.Replace("~", "", StringComparison.Ordinal).Split("\r\n");
        return string.Join(' ', parts.Where(static part => !part.StartsWith('$')).Select(WithoutKey).Order(StringComparer.Ordinal));
    }

    private string[] Padded(TestKeys keys, string[] line) =>
        [.. line.Select(word => keys == latest && word.StartsWith('{') ? word.Insert(3, padding) : word)];

    private void AssertSameReplies(params string[] lines)
    {
        foreach (string line in lines) Assert.Equal(Ask(upgraded, line.Split(' ')), Ask(latest, line.Split(' ')));
    }

    /// <summary>Gives two new stores the same keys: one in old forms, and one in today's.</summary>
    private void BeginWith(string oldData)
    {
        Dispose();
        (upgraded, latest) = (new(), new());
        foreach (string[] line in OldData.Load(upgraded, oldData)) Ask(latest, line);
    }

    private void AssertSameThroughSnapshotAndDump()
    {
        SnapshotCapture capture = latest.Store.BeginSnapshot();
        using var restored = new KeyValueStore();
        restored.BeginRestore(capture.Head);
        for (byte[] chunk = new byte[SnapshotCapture.ChunkBytes]; !capture.IsComplete;)
            if (capture.Fill(chunk) is > 0 and int length) restored.RestoreChunk(chunk.AsSpan(0, length));

        restored.FinishRestore(capture.Head.Checksum);
        Assert.Equal(latest.Store.Checksum, restored.Checksum);

        foreach (string read in (string[])["SMEMBERS {a}s0", "ZRANGE {a}z0 0 -1 WITHSCORES", "HGETALL {a}h0", "XRANGE {a}x0 - +"])
        {
            string[] line = read.Split(' ');
            string script = "redis.call('DEL', 'copy') local all = redis.call('DUMP', KEYS[1]) "
                + "return all and redis.call('RESTORE', 'copy', 0, all)";
            Ask(latest, ["EVAL", script, "1", line[1]]);
            Assert.Equal(Ask(upgraded, line), Ask(latest, [line[0], "copy", .. line[2..]]));
        }
    }
}
