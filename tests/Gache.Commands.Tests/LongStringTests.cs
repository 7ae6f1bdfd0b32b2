using Gache.Store.Effects;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Strings that have items.</summary>
public sealed class LongStringTests : IDisposable
{
    private const string TooLong = "-ERR string exceeds maximum allowed size (proto-max-bulk-len)";

    private readonly TestKeys keys = new() { AllowsLongStrings = true };

    [Theory]
    [InlineData("SETBIT k 4000000 1")]
    [InlineData("SETRANGE k 511 ab")]
    [InlineData("APPEND k a")]
    [InlineData("BITFIELD k INCRBY u8 #700000 1")]
    public void A_change_logs_only_its_items_and_keeps_the_expiry(string change)
    {
        keys.Ask("SET", "k", new string('x', 1_000_000), "EX", "50");
        keys.Ask("SETBIT k 0 1");
        keys.Ask(change);
        Assert.InRange(keys.LoggedBytes, 1, 700);
        keys.Play("TTL k => :50 | GETRANGE k 999998 999999 => xx");
    }

    [Theory]
    [InlineData("STRLEN k => :536870912 | GETBIT k 4294967295 => :1 | GETRANGE k -1 -1 => \u0001")]
    [InlineData("BITFIELD_RO k GET u2 4294967295 => *1 :2")]
    [InlineData("BITCOUNT k => :1 | BITPOS k 1 => :4294967295 | BITPOS k 0 -2 -1 BIT => :4294967294 | BITCOUNT k 0 -2 BIT => :0")]
    [InlineData($"APPEND k a => {TooLong} | SETRANGE k 536870911 ab => {TooLong} | BITFIELD k SET u2 4294967295 0 => {TooLong}")]
    [InlineData("COPY k c => :1 | RENAME c d => +OK | SETBIT k 4294967295 0 => :1 | BITCOUNT d => :1 | TYPE d => +string")]
    [InlineData("SET k v IFEQ  => $-1 | LCS k none LEN => :0 | INCR k => -" + CommandErrors.NotANumber)]
    public void The_longest_string_of_Redis_costs_what_it_holds(string story)
    {
        keys.Play($"SETBIT k 4294967295 1 => :0 | {story}");
        Assert.InRange(keys.Store.DataBytes, 1, 2_000);
    }

    [Fact]
    public void A_string_stays_within_a_chosen_limit()
    {
        using var chosen = new TestKeys();
        Assert.EndsWith("(--max-value)", chosen.Ask("SETBIT k 8388608 1"), StringComparison.Ordinal);
    }

    /// <summary>With a low limit, short strings have items too, and so do the results of <c>BITOP</c>.</summary>
    [Theory]
    [InlineData(1 << 20, 16_000)]
    [InlineData(600, 0)]
    public void Items_answer_as_one_value_does(int maxValueBytes, int farOffset)
    {
        const string Join = "local value = redis.call('GET', KEYS[1]) return value and redis.call('SET', KEYS[1], value, 'KEEPTTL')";
        using TestKeys whole = new(), items = new() { AllowsLongStrings = true, MaxValueBytes = maxValueBytes };
        whole.IsLong = items.IsLong = true;
        var random = new Random(1);
        for (int round = 0; round < 1_000; round++)
        {
            foreach (string key in (string[])["a", "b"]) whole.Ask("EVAL", Join, "1", key);
            string[] lines = [.. Enumerable.Range(0, random.Next(1, 8)).Select(_ => NextLine()), "MGET a b"];
            RespArgs[] commands = [.. lines.Select(static line => RandomLines.ArgsOf(line.Split(' ')))];
            Assert.True((CommandEnd.Done, whole.Run(commands).Reply) == items.Run(commands), string.Join(" | ", lines));
        }

        int Offset() => Math.Abs((256 * (random.Next(6) + (random.Next(2) * farOffset / 256))) + random.Next(-2, 3));

        int Bit() => (8 * Offset()) + random.Next(8);

        string Text() => new("\0\u00FF\u00FFx"[random.Next(4)], random.GetItems([0, 1, 3, 256, 600], 1)[0]);

        string NextLine()
        {
            (string k, string o) = random.Next(2) == 0 ? ("a", "b") : ("b", "a");
            int bit = random.Next(2);
            string[] lines = random.Next(3) > 0 ?
            [
                $"SETBIT {k} {Bit()} {bit}", $"SETRANGE {k} {Offset()} {Text()}", $"APPEND {k} {Text()}", $"GETBIT {k} {Bit()}",
                $"BITFIELD {k} GET u9 {Bit()} INCRBY i64 {Bit()} -77 SET u13 {Bit()} {bit}", $"GETRANGE {k} {Offset()} {Offset()}",
                $"BITCOUNT {k} {Bit()} {Bit()} BIT", $"BITPOS {k} {bit} {Offset()}", $"BITPOS {k} {bit} {Bit()} {Bit()} BIT",
            ]
            : [
                $"BITOP AND {k} {o} {k}", $"BITOP OR {k} {k} {o}", $"BITOP XOR {k} {o} c {k}", $"BITOP NOT {k} {o}", $"GETDEL {k}",
                $"SET {k} 7 GET", $"SET {k} v IFEQ ", $"SET {k} v NX", $"GETEX {k} EX 50", $"PERSIST {k}", $"TTL {k}", $"TYPE {k}",
                $"RENAME {k} {o}", $"COPY {k} {o} REPLACE", $"INCR {k}", $"INCRBYFLOAT {k} 1", $"PFCOUNT {k}", $"LLEN {k}", $"HGET {k} f",
                $"SCARD {k}", $"OBJECT ENCODING {k}", $"STRLEN {k}", $"LCS {k} t LEN", $"SORT {k}", "SADD s a b",
                "SORT s BY * ALPHA GET *", "SET t x7x", $"EVAL return(redis.call('GET',KEYS[1])) 1 {k}",
            ];
            return lines[random.Next(lines.Length)];
        }
    }

    public void Dispose() => keys.Dispose();
}
