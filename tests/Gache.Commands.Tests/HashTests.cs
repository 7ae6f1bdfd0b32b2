using System.Text;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>The two forms of a hash, and the way from one to the other.</summary>
public sealed class HashTests
{
    private const string Packed = "listpack", Items = "hashtable";

    [Fact]
    public void One_field_too_many_converts_a_hash_and_keeps_its_order_and_expiry()
    {
        using var keys = new TestKeys();
        const int Most = 512;
        keys.Ask(["HSET", "h", .. Pairs(Most)]);
        keys.Play($"EXPIRE h 100 => :1 | OBJECT ENCODING h => {Packed} | HINCRBY h f{Most} 7 => :7 | OBJECT ENCODING h => {Items}");
        keys.Play("TTL h => :100 | HDEL h f0 f0 x => :1 | HSET h f1 w f0 a f0 b => :1 | HMGET h f0 x f1 => *3 b $-1 w");
        keys.Play($"HLEN h => :{Most + 1}");
        Assert.InRange(keys.Ask("HSETNX h new 1") == ":1" ? keys.LoggedBytes : 0, 1, 200);
        Assert.Equal($"*{Most + 2} {string.Join(' ', Names(Most + 1).Skip(1))} f0 new", keys.Ask("HKEYS h"));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(32)]
    public void A_field_that_a_command_names_twice_gets_its_last_value(int fields)
    {
        using var keys = new TestKeys();
        string value = new('v', 130); // too long for the compact form
        string Each(string format) => string.Join(' ', Enumerable.Range(0, fields).Select(i => format.Replace('#', (char)('A' + i))));
        keys.Play($"HSET h old {value} => :1 | HSET h {Each("# first")} {Each("# last#")} => :{fields}");
        keys.Play($"HMGET h {Each("#")} none {Each("#")} => *{(2 * fields) + 1} {Each("last#")} $-1 {Each("last#")}");
        keys.Play($"HDEL h {Each("#")} {Each("#")} none => :{fields} | HKEYS h => *1 old");
    }

    [Fact]
    public void The_largest_value_limits_each_field_and_not_the_hash()
    {
        using var keys = new TestKeys { MaxValueBytes = 1_000 };
        string most = new('x', 1_000), error = $"-{CommandErrors.ValueTooLarge(1_000)}";
        keys.Play($"HSET h a 1 b {most}x => {error} | EXISTS h => :0 | HSET h a {most} {most} {most} => :2");
        keys.Play($"HSET h a 1 {most}x 1 => {error} | HSTRLEN h a => :1000 | HGETALL h => *4 a {most} {most} {most}");
        keys.Play($"HDEL h a {most} => :2 | EXISTS h => :0");
    }

    [Fact]
    public void A_conversion_keeps_the_first_of_two_equal_fields()
    {
        using var keys = new TestKeys();
        keys.StorePacked("h", Pack(["a", "first", .. Pairs(200), "a", "second"]));
        keys.Play("HGET h a => first | HSET h b 1 => :1 | HLEN h => :202 | HGET h a => first");
        Assert.StartsWith("*202 a f0 ", keys.Ask("HKEYS h"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_large_packed_hash_is_converted_and_read_by_long_commands()
    {
        using var keys = new TestKeys { MaxValueBytes = StoreLimits.MaxValueBytes };
        keys.StorePacked("h", Pack(Pairs(100_000)));
        Assert.Equal(CommandEnd.TooMuchWork, keys.Run(RandomLines.ArgsOf("HSET", "h", "a", "1")).End);
        keys.IsLong = true;
        keys.Play($"HSET h a 1 => :1 | OBJECT ENCODING h => {Items}");
        Assert.EndsWith("$1\r\na\r\n$1\r\n1\r\n", keys.Run(RandomLines.ArgsOf("HGETALL", "h")).Reply, StringComparison.Ordinal);
    }

    [Fact]
    public void A_full_node_removes_a_field_of_a_large_packed_hash()
    {
        using var keys = new TestKeys();
        keys.StorePacked("h", Pack(Pairs(200)));
        keys.HasSpace = false;
        keys.Play($"HDEL h f0 => :1 | OBJECT ENCODING h => {Packed}");
    }

    [Fact]
    public void A_packed_hash_that_a_full_node_cannot_convert_keeps_its_limit()
    {
        using var keys = new TestKeys { MaxValueBytes = StoreLimits.MaxValueBytes };
        string large = new('x', StoreLimits.MaxPackedBytes - 5_000);
        keys.StorePacked("h", Pack(["large", large, .. Pairs(200)]));
        keys.HasSpace = false;
        keys.Play($"HDEL h f0 => :1 | OBJECT ENCODING h => {Packed} | HSCAN h 0 MATCH f7 => *2 0 *2 f7 7");
        Assert.StartsWith("-ERR this hash is one value", keys.Ask("HSET", "h", "b", new string('x', 5_000)), StringComparison.Ordinal);
        keys.HasSpace = true;
        keys.Play($"HSET h a 1 => :1 | OBJECT ENCODING h => {Items} | HLEN h => :201");
    }

    [Theory]
    [InlineData(5)]
    [InlineData(200)]
    public void Random_fields_come_with_their_own_values(int fields)
    {
        using var keys = new TestKeys();
        keys.Ask(["HSET", "h", .. Pairs(fields)]);
        string[][] pairs = [.. keys.Ask("HRANDFIELD h -500 WITHVALUES").Split(' ').Skip(1).Chunk(2)];
        Assert.Equal(500, pairs.Length);
        Assert.All(pairs, static pair => Assert.Equal($"f{pair[1]}", pair[0]));
        Assert.InRange(pairs.DistinctBy(static pair => pair[0]).Count(), 5, fields);
    }

    private static IEnumerable<string> Names(int count) => Enumerable.Range(0, count).Select(static i => $"f{i}");

    private static IEnumerable<string> Pairs(int count) => Names(count).SelectMany(static name => new[] { name, name[1..] });

    private static byte[] Pack(IEnumerable<string> items)
    {
        var packed = new ByteWriter();
        PackedValue.WriteHead(packed, ValueKind.Hash);
        foreach (string item in items) packed.WriteBlob(Encoding.Latin1.GetBytes(item));
        return packed.Written.ToArray();
    }
}
