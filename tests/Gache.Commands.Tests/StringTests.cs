using System.Text;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Commands on strings, where the comparison with a real Redis does not reach or does not run.</summary>
public sealed class StringTests : IDisposable
{
    private const string WrongType = "-" + CommandErrors.WrongType;

    /// <summary>A list with the item "a", as its bytes.</summary>
    private const string PackedList = "\u00FFgache\u00FE\u0001\u0002\u0001\0\0\0a";

    private readonly TestKeys keys = new();

    [Theory]
    [InlineData("MSETEX 2 a 1 b 2 EX 9 => :1 | TTL b => :9 | MSETEX 1 b 3 KEEPTTL XX => :1 | TTL b => :9 | GET b => 3")]
    [InlineData("SET a 1 => +OK | RPUSH l x => :1 | SADD s x => :1 | HSET h f x => :1 | MGET l a s h b => *5 $-1 1 $-1 $-1 $-1")]
    [InlineData("SET a 0 => +OK | MSETEX 2 b 1 a 1 NX => :0 | MSETEX 2 a 1 b 1 XX => :0 | MGET a b => *2 0 $-1")]
    [InlineData("MSETEX 2 a 1 b => -ERR wrong number of key-value pairs | MSETEX 1 a 1 GET => -ERR syntax error | EXISTS a => :0")]
    [InlineData("SET a b => +OK | DELIFEQ a c => :0 | DELEX a IFNE b => :0 | DELEX a IFEQ c => :0 | DELIFEQ a b => :1 | DELEX a => :0")]
    [InlineData("SET a b => +OK | DIGEST a => 575a0b1c44d8843f | DELEX a IFDEQ 575A0B1C44D8843F => :1 | DELEX a IFNE b => :0")]
    [InlineData("SADD a b => :1 | DELEX a IFNE c => -ERR Key should be of string type if conditions are specified | DELEX a => :1")]
    public void Conditions_decide_which_keys_are_set_or_removed(string story)
    {
        using var own = new TestKeys();
        own.Play(story);
    }

    [Theory]
    [InlineData("SET k a => +OK | SET k b IFEQ a => +OK | SET k c IFEQ a => $-1 | GET k => b")]
    [InlineData("SET k a IFEQ a => $-1 | SET k a IFEQ  => $-1 | EXISTS k => :0 | SET k  => +OK | SET k a IFEQ  => +OK")]
    [InlineData("SET k a => +OK | SET k b IFEQ x GET => a | SET k b GET IFEQ a => a | GET k => b")]
    [InlineData("SET k NX EX 50 => +OK | SET k b IFEQ x EX 9 => $-1 | SET k b IFEQ NX KEEPTTL => +OK | TTL k => :50")]
    [InlineData("SET k a EX 50 => +OK | SET k a IFEQ a EX 9 => +OK | TTL k => :9 | SET k a IFEQ a => +OK | TTL k => :-1")]
    [InlineData("SET k a NX IFEQ a => -ERR syntax error | SET k a IFEQ a XX => -ERR syntax error | SET k a IFEQ => -ERR syntax error")]
    [InlineData("RPUSH k a => :1 | SET k b IFEQ a => " + WrongType + " | GETEX k IFEQ a => -ERR syntax error")]
    public void Set_with_IFEQ_changes_only_the_expected_value(string story) => keys.Play(story);

    [Theory]
    [InlineData("SET k a IFNE a => +OK | SET k c IFNE a => $-1 | SET k b IFNE x GET => a | SET k c IFNE a IFEQ b => -ERR syntax error")]
    [InlineData("SET k b IFDNE 575a0b1c44d8843f => +OK | SET k c IFDNE 575a0b1c44d8843f => $-1 | SET k c IFDEQ 575a0b1c44d8843f => +OK")]
    [InlineData("SET k b => +OK | SET k c IFDNE 57 GET => -ERR must be exactly 16 hexadecimal characters | GET k => b")]
    [InlineData("INCREX k EX 50 ENX => *2 :1 :1 | INCREX k EX 9 ENX => *2 :2 :1 | TTL k => :50 | INCREX k => *2 :3 :1 | TTL k => :50")]
    [InlineData("INCREX k BYINT 7 UBOUND 5 => *2 :0 :0 | EXISTS k => :0 | INCREX k BYINT 7 UBOUND 5 SATURATE => *2 :5 :5 | GET k => 5")]
    [InlineData("SETEX k 9 1 => +OK | INCREX k BYFLOAT -3 LBOUND -0.5 SATURATE PERSIST => *2 -0.5 -1.5 | TTL k => :-1")]
    [InlineData("INCREX k XX => *2 :0 :0 | INCREX k NX => *2 :1 :1 | INCREX k NX => *2 :1 :0 | INCREX k XX => *2 :2 :1")]
    [InlineData("MSET a qa b 2 c 4 => +OK | BITOP DIFF k a b c => :2 | GET k => Aa | BITOP ONE k a b c => :2 | GET k => Ga")]
    [InlineData("MSET a 3 b a c t => +OK | BITOP DIFF1 k a b c => :1 | GET k => D | BITOP ANDOR k a b c => :1 | GET k => 1")]
    public void Options_of_Redis_8_and_Valkey_9_work(string story) => keys.Play(story);

    [Theory]
    [InlineData("0.1", "0.2", "0.3")]
    [InlineData("10.5", "0.1", "10.6")]
    [InlineData("5.0e3", "2.0e2", "5200")]
    [InlineData("1000", "0.1", "1000.09999999999999998")]
    [InlineData("0", "1e30", "1000000000000000000024696061952")]
    [InlineData("18446744073709551615", "2", "18446744073709551616")] // a tie
    [InlineData("0", "-1e-18", "0")]
    [InlineData("0x1.8p1", "-4", "-1")]
    [InlineData("1e4932", "1e4932", "-ERR increment would produce NaN or Infinity")]
    [InlineData("1", "1e-5000", "-ERR value is not a valid float")]
    public void Floats_are_added_with_64_bits_of_precision(string value, string delta, string sum) =>
        keys.Play($"SET k {value} EX 50 => +OK | INCRBYFLOAT k {delta} => {sum} | TTL k => :50");

    [Theory]
    [InlineData("SETRANGE k 2 ab => :4 | BITCOUNT k => :6 | BITPOS k 1 => :17 | SETBIT k 30 0 => :1 | GETRANGE k 2 3 => a`")]
    [InlineData("BITCOUNT k 1 => -ERR syntax error | BITPOS k 0 1 2 x => -ERR syntax error | BITCOUNT k 1 2 => :0 | BITPOS k 1 1 => :-1")]
    [InlineData("SET a ab => +OK | SET b c => +OK | BITOP AND k a b => :2 | GET k => a\0 | BITOP OR k none => :0 | EXISTS k => :0")]
    [InlineData("BITFIELD k SET u8 #1 250 INCRBY u8 8 9 OVERFLOW SAT INCRBY i8 8 -999 OVERFLOW FAIL SET u1 0 2 => *4 :0 :3 :-128 $-1")]
    [InlineData("MSET a ohmytext b mynewtext => +OK | LCS a b => mytext")]
    [InlineData("MSET a ohmytext b mynewtext => +OK | LCS a b IDX MINMATCHLEN 4 => *4 matches *1 *2 *2 :4 :7 *2 :5 :8 len :6")]
    [InlineData("SET key abc => +OK | MEMORY USAGE key SAMPLES 0 => :19 | EXPIRE key 9 => :1 | MEMORY USAGE key => :51")]
    [InlineData("SET k 1 => +OK | RPUSH l 1 => :1 | OBJECT ENCODING k => raw | OBJECT ENCODING l => listpack | OBJECT REFCOUNT k => :1")]
    public void Commands_work_on_the_parts_of_a_value(string story) => keys.Play(story);

    /// <summary>Filters and counters often set a bit again. That must not write the whole value to the log, nor break a WATCH.</summary>
    [Theory]
    [InlineData("SETBIT k 0 0")]
    [InlineData("BITFIELD k SET u8 0 97 OVERFLOW FAIL INCRBY u8 0 200")]
    [InlineData("SETRANGE k 5 ")]
    [InlineData("RENAME k k")]
    public void A_command_that_changes_nothing_writes_nothing(string line)
    {
        keys.Ask("SET k a");
        Assert.NotEqual('-', keys.Ask(line)[0]);
        Assert.Equal(0, keys.LoggedBytes);
    }

    [Theory]
    [InlineData("SETRANGE k 0 x")]
    [InlineData("SETBIT k 0 0")]
    [InlineData("BITFIELD k SET u8 0 0")]
    [InlineData("BITOP NOT other k")]
    [InlineData("INCRBYFLOAT k 1")]
    public void The_bytes_of_a_list_are_out_of_reach(string line) =>
        keys.Play($"RPUSH k a => :1 | {line} => {WrongType} | LRANGE k 0 -1 => *1 a");

    [Theory]
    [InlineData("SETRANGE k 0 \u00FF")]
    [InlineData("SETBIT k 7 1")]
    [InlineData("BITFIELD k INCRBY u8 0 1")]
    [InlineData("BITOP OR k k one")]
    public void A_change_of_some_bytes_does_not_turn_a_string_into_a_list(string line)
    {
        using var old = new TestKeys(FeatureGates.OpaqueStrings - 1);
        string almost = "\u00FE" + PackedList[1..];
        old.Ask("MSET", "k", almost, "one", "\u0001", "list", PackedList);
        Assert.Equal("+list", old.Ask("TYPE list"));
        Assert.StartsWith("-ERR the new value would have the form", old.Ask(line), StringComparison.Ordinal);
        Assert.Equal(almost, old.Ask("GET k"));

        old.Apply(FeatureLevels.Encode(FeatureGates.OpaqueStrings));
        old.Ask(line);
        old.Play($"GET k => {PackedList} | TYPE k => +string | LRANGE list 0 -1 => *1 a");
    }

    [Theory]
    [InlineData("SETRANGE k 1048575 a", "SETRANGE k 1048575 ab")]
    [InlineData("SETRANGE k 1048575 a", "SETRANGE k 9223372036854775807 a")]
    [InlineData("SETBIT k 8388607 1", "SETBIT k 8388608 0")]
    [InlineData("BITFIELD k SET u2 8388606 1", "BITFIELD k SET u8 0 1 SET u2 8388607 1")]
    public void A_string_grows_only_to_the_largest_value(string fitting, string tooLarge)
    {
        Assert.Contains("--max-value", keys.Ask(tooLarge), StringComparison.Ordinal);
        Assert.Equal(":0", keys.Ask("EXISTS k"));
        keys.Ask(fitting);
        Assert.Equal(":1048576", keys.Ask("STRLEN k"));
    }

    /// <summary>Each command costs far more than finding its keys, so a transaction of them would stop the leader (P10).</summary>
    [Theory]
    [InlineData("BITCOUNT large")]
    [InlineData("BITPOS large 1")]
    [InlineData("BITFIELD large SET u8 0 0")]
    [InlineData("BITOP AND k large")]
    [InlineData("COPY large k REPLACE")]
    [InlineData("LCS text text LEN")]
    [InlineData("INCRBYFLOAT k 1e-4900")]
    [InlineData("STRLEN almost")]
    public void Many_costly_commands_in_one_call_are_refused(string line)
    {
        string almost = PackedList[..9] + new string('\0', 400_001); // empty items, and one byte too many
        keys.Ask("MSET", "large", new string('\0', 1 << 20), "text", new string('a', 2_000));
        keys.StorePacked("almost", Encoding.Latin1.GetBytes(almost)); // as an earlier version stored it
        RespArgs args = RandomLines.ArgsOf(line.Split(' '));
        Assert.Equal(CommandEnd.Done, keys.Run(args).End);
        bool touchesOneItem = args.Is(0, "BITFIELD"u8);
        Assert.Equal(touchesOneItem ? CommandEnd.Done : CommandEnd.TooMuchWork, keys.Run([.. Enumerable.Repeat(args, 200)]).End);
    }

    [Fact]
    public void Thousands_of_small_changes_to_a_large_string_fit_into_one_step()
    {
        keys.Ask("SET", "k", new string('\0', 900_000));
        IEnumerable<string> lines = Enumerable.Range(0, 3_000)
            .SelectMany(static i => (string[])["APPEND k @", $"SETBIT k {i} 1", $"SETRANGE k {1_000 + i} @"]);
        Assert.Equal(CommandEnd.Done, keys.Run([.. lines.Select(static line => RandomLines.ArgsOf(line.Split(' ')))]).End);
        keys.Play("STRLEN k => :903000 | BITCOUNT k => :9000");
    }

    [Fact]
    public void Changes_in_place_do_what_single_commands_do()
    {
        using TestKeys together = new() { MaxValueBytes = 9_000 }, single = new() { MaxValueBytes = 9_000 };
        var random = new Random(1);
        for (int round = 0; round < 300; round++)
        {
            RespArgs[] commands = [.. Enumerable.Range(0, 20).Select(_ => RandomLines.ArgsOf(NextLine().Split(' ')))];
            Assert.Equal(string.Concat(commands.Select(one => single.Run(one).Reply)), together.Run(commands).Reply);
            Assert.Equal(single.Ask("MGET a b"), together.Ask("MGET a b"));
        }

        string NextLine()
        {
            (string k, string other) = random.Next(2) == 0 ? ("a", "b") : ("b", "a");
            string[] lines = random.Next(3) > 0
                ? [$"APPEND {k} xyz", $"SETBIT {k} {random.Next(74_000)} {random.Next(2)}", $"SETRANGE {k} {random.Next(9_100)} uv"]
                : [$"GET {k}", $"DEL {k}", $"SET {k} s", $"EXPIRE {k} 50", $"TTL {k}", $"RENAME {k} {other}", $"SADD {k} m"];
            return lines[random.Next(lines.Length)];
        }
    }

    [Fact]
    public void A_change_in_place_cannot_turn_a_string_into_a_list()
    {
        RespArgs zeros = RandomLines.ArgsOf("SET", "k", new string('\0', 9 + 8_000));
        keys.Run(zeros, RandomLines.ArgsOf("SETRANGE", "k", "0", PackedList[..9]));
        keys.Play($"TYPE k => +string | GET k => {PackedList[..9]}{new string('\0', 8_000)}");
    }

    [Fact]
    public void LCS_compares_long_strings()
    {
        keys.Ask("MSET", "a", new string('a', 7_999) + "b", "b", "b" + new string('a', 7_999), "long", new string('a', 9_000));
        Assert.Equal(":7999", keys.Ask("LCS a b LEN"));
        Assert.Equal(":7999", keys.Ask("LCS a long LEN"));
    }

    [Fact]
    public void BITCOUNT_counts_each_range_of_bits()
    {
        const string Text = "a~b}c|d{e_f^g]h[i?j";
        keys.Ask("SET", "k", Text);
        for (int first = 0; first < 8 * Text.Length; first += 3)
        {
            for (int last = first, count = 0; last < 8 * Text.Length; last++)
                Assert.Equal($":{count += (Text[last / 8] >> (7 - (last % 8))) & 1}", keys.Ask($"BITCOUNT k {first} {last} BIT"));
        }
    }

    [Theory]
    [InlineData("OR t sparse none", 2)]
    [InlineData("OR t none sparse", 2)]
    [InlineData("XOR t short sparse", 5)]
    [InlineData("ONE t short sparse", 5)]
    [InlineData("DIFF t short sparse", 3)]
    public void BITOP_keeps_no_bytes_of_an_earlier_result(string arguments, int bits)
    {
        keys.Play("SETBIT sparse 9000 1 => :0 | SETBIT sparse 799999 1 => :0 | SET short a => +OK | BITOP NOT ones sparse => :100000");
        keys.Play($"BITOP {arguments} => :100000 | BITCOUNT t => :{bits}");
    }

    public void Dispose() => keys.Dispose();
}
