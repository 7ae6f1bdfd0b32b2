using System.Text;
using Gache.Rdb;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary><c>DUMP</c> and <c>RESTORE</c>. A payload is a client's input, so it must not exhaust the node (P10).</summary>
public sealed class DumpTests : IDisposable
{
    private const string BadFormat = "-ERR Bad data format";

    private readonly TestKeys keys = new() { AllowsLongStrings = true };

    [Theory]
    [InlineData(1, "SET k #", "GET k")]
    [InlineData(9, "SETRANGE k #000000 x", "BITCOUNT k", "STRLEN k", "GETRANGE k 4999999 5000001")]
    [InlineData(3, "HSET k f# #", "HGETALL k")]
    [InlineData(700, "HSET k f# #", "HGETALL k", "HLEN k")]
    [InlineData(3, "HSET k f# # g# # | HPEXPIRE k #000 FIELDS 1 f#", "HGETALL k", "HPTTL k FIELDS 3 f1 f3 g1")]
    [InlineData(300, "HSET k f# # g# # | HPEXPIRE k #000 FIELDS 1 f#", "HGETALL k", "HPTTL k FIELDS 3 f1 f300 g1")]
    [InlineData(3, "ZADD k -#.5 m# 1 #", "ZRANGE k 0 -1 WITHSCORES", "ZCARD k")]
    [InlineData(3, "LPUSH k #", "LRANGE k 0 -1")]
    [InlineData(700, "LPUSH k # a", "LRANGE k 0 -1")]
    [InlineData(300, "SADD k #", "SMEMBERS k", "SCARD k")]
    [InlineData(300, "ZADD k #.5 m# -inf low", "ZRANGE k 0 -1 WITHSCORES", "ZSCORE k m7")]
    [InlineData(1, "XGROUP CREATE k g 0 MKSTREAM", "XINFO STREAM k FULL")]
    [InlineData(300, "XADD k #-1 f# v | XGROUP CREATE k g 0 | XREADGROUP GROUP g c# STREAMS k > | XDEL k 2-1", "XINFO STREAM k FULL")]
    public void A_key_comes_back_as_it_was(int rounds, string writes, params string[] reads)
    {
        keys.IsLong = true;
        for (int round = 1; round <= rounds; round++)
            foreach (string write in writes.Replace("#", $"{round}", StringComparison.Ordinal).Split(" | ")) keys.Ask(write);

        (string payload, string[] expected) = (Dump(), [.. reads.Select(read => keys.Ask(read))]);
        keys.Play("DEL k => :1 | DUMP k => $-1 | SADD k other => :1");
        Assert.Equal("+OK", keys.Ask("RESTORE", "k", "5000", payload, "REPLACE"));
        Assert.Equal(expected, reads.Select(read => keys.Ask(read)));
        Assert.Equal((":5000", payload), (keys.Ask("PTTL k"), Dump()));
    }

    [Fact]
    public void A_key_is_replaced_only_on_request_and_what_has_expired_stays_away()
    {
        keys.Play("HSET k a 1 b 2 => :2 | HPEXPIRE k 10 FIELDS 1 a => *1 :1 | HPEXPIRE k 20 FIELDS 1 b => *1 :1");
        string payload = Dump();
        Assert.Equal("-BUSYKEY Target key name already exists.", keys.Ask("RESTORE", "k", "0", payload));
        Assert.Equal("-ERR DUMP payload version or checksum are wrong", keys.Ask("RESTORE", "k", "0", payload[1..], "REPLACE"));
        Assert.Equal(("+OK", ":0"), (keys.Ask("RESTORE", "k", "1", payload, "replace", "absttl"), keys.Ask("EXISTS k")));
        keys.Pass(10, 10);
        Assert.Equal("+OK", keys.Ask("RESTORE", "k", "1900000000000", payload, "ABSTTL", "FREQ", "5"));
        keys.Play("HGETALL k => *2 b 2 | PEXPIRETIME k => :1900000000000 | SET k v => +OK");
        keys.Pass(10, 10);
        Assert.Equal(("+OK", ":0"), (keys.Ask("RESTORE", "k", "0", payload, "REPLACE"), keys.Ask("EXISTS k")));
    }

    [Theory]
    [InlineData("02 00", BadFormat)]
    [InlineData("01 02 0161", BadFormat)]
    [InlineData("05 01 0161 000000000000F87F", BadFormat)]
    [InlineData("1C 00 00", BadFormat + ": gache does not have the type array")]
    [InlineData("02 02 0161 0161", null)]
    [InlineData("04 02 0161 0131 0161 0132", null)]
    [InlineData("03 02 0161 0131 0161 0132", null)]
    [InlineData("0F 00 00 0000 02 0167 0000 00 00 0167 0000 00 00", null)]
    [InlineData("0F 00 00 0000 01 0167 0000 00 02 0163 0000000000000000 00 0163 0000000000000000 00", null)]
    public void A_payload_that_breaks_a_rule_of_its_type_leaves_the_old_key(string hex, string? error)
    {
        keys.Play("SADD k old => :1");
        (CommandEnd end, string reply) = Restore(Hex(hex));
        Assert.Equal(error is null ? CommandEnd.Failed : CommandEnd.Done, end);
        if (error is not null) Assert.Equal(error + "\r\n", reply);
        keys.Play("SMEMBERS k => *1 old");
    }

    [Theory]
    [InlineData("02FFFF 0131", CommandEnd.Done, 600)]
    [InlineData("020007 0131", CommandEnd.Failed, 0)]
    [InlineData("020007 0132", CommandEnd.Failed, 0)]
    public void A_large_sorted_set_must_not_name_a_member_twice(string last, CommandEnd expected, int count)
    {
        string others = string.Concat(Enumerable.Range(0, 599).Select(static i => $"02{i:X4} 0131"));
        Assert.Equal(expected, Restore(Hex($"03 80{600:X8} {others} {last}")).End);
        keys.Play($"ZCARD k => :{count}");
    }

    [Fact]
    public void A_string_cannot_pose_as_a_collection()
    {
        byte kind = (byte)Store.ValueKind.List;
        Restore(Hex($"00 0E FF6761636865FE01 {kind:X2} 01000000 61"));
        keys.Play("TYPE k => +string | STRLEN k => :14");
        Restore(Hex($"00 21 {kind:X2} 0100000000000000 0100000000000000 0100000000000000 2000000000000000")); // the bytes of a head
        keys.Play("TYPE k => +string | STRLEN k => :33");
    }

    [Theory]
    [InlineData(5_000, CommandEnd.Done)]
    [InlineData(300_000, CommandEnd.TooMuchWork)]
    public void Compression_gets_no_element_past_the_limits(int copies, CommandEnd expected)
    {
        byte[] runs = [0, 0, .. Enumerable.Repeat(Hex("E0FF00"), copies).SelectMany(static run => run)];
        long before = GC.GetAllocatedBytesForCurrentThread();
        (CommandEnd end, string reply) = Restore([.. Hex($"01 01 C3 80{runs.Length:X8} 80{1 + (264 * copies):X8}"), .. runs]);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 20 << 20);
        Assert.Equal((expected, ":0"), (end, keys.Ask("EXISTS k")));
        if (end == CommandEnd.Done) Assert.Contains("--max-value", reply, StringComparison.Ordinal);
    }

    [Fact]
    public void A_changed_payload_changes_nothing_or_gives_a_key_that_can_be_dumped_and_restored()
    {
        string[] writes =
        [
            "SADD k a b c", "ZADD k 1 a 2 b", "RPUSH k a b", "HSET k a 1 b 2 | HEXPIRE k 9 FIELDS 1 a",
            "XADD k 1-1 a b | XADD k 1-2 c d | XGROUP CREATE k g 0 | XGROUP CREATE k h 0 | XREADGROUP GROUP g c STREAMS k >",
        ];
        var random = new Random(1);
        foreach (string lines in writes)
        {
            foreach (string line in $"DEL k | {lines}".Split(" | ")) keys.Ask(line);
            (string sample, int restored) = (Dump()[..^10], 0);
            for (int round = 0; round < Gache.Tests.Repeats.Of(300); round++)
            {
                byte[] value = Encoding.Latin1.GetBytes(sample);
                value[random.Next(value.Length)] += (byte)(random.Next(2) == 0 ? random.Next(-1, 2) : random.Next(256));
                if (Restore(value) != (CommandEnd.Done, "+OK\r\n")) Assert.Equal(0, keys.LoggedBytes);
                else if (keys.Ask("EXISTS k") == ":1")
                {
                    string payload = Dump();
                    Assert.Equal(("+OK", payload), (keys.Ask("RESTORE", "k", "0", payload, "REPLACE"), Dump()));
                    restored++;
                }
            }

            Assert.InRange(restored, 1, Gache.Tests.Repeats.Of(290));
        }
    }

    public void Dispose() => keys.Dispose();

    private static byte[] Hex(string text) => Convert.FromHexString(text.Replace(" ", "", StringComparison.Ordinal));

    private string Dump() => keys.Run(RandomLines.ArgsOf("DUMP", "k")).Reply.Split("\r\n", 2)[1][..^2];

    private (CommandEnd End, string Reply) Restore(byte[] value)
    {
        byte[] payload = [.. value, 12, 0, .. BitConverter.GetBytes(RdbChecksum.Of([.. value, 12, 0]))];
        return keys.Run(RandomLines.ArgsOf("RESTORE", "k", "0", Encoding.Latin1.GetString(payload), "REPLACE"));
    }
}
