using System.Text;
using Gache.Rdb;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>A string stays a string, although it has the bytes of a packed hash or list.</summary>
public sealed class OpaqueStringTests : IDisposable
{
    private const string WrongType = "-" + CommandErrors.WrongType;

    /// <summary>The bytes of a hash in which the field "a" has the value "b".</summary>
    private const string Hash = "\u00FFgache\u00FE\u0001\u0001\u0001\0\0\0a\u0001\0\0\0b";

    private readonly TestKeys keys = new();

    public void Dispose() => keys.Dispose();

    /// <summary>The sign # stands for the bytes. They are stored in a block, or outside one, or as items after a change.</summary>
    [Theory]
    [InlineData("SET k #")]
    [InlineData("SADD k a | SET k # EX 100")]
    [InlineData("SETNX k #")]
    [InlineData("SETEX k 100 #")]
    [InlineData("GETSET k #")]
    [InlineData("MSET other 1 k #")]
    [InlineData("MSETEX 1 k # EX 100")]
    [InlineData("APPEND k #")]
    [InlineData("SETRANGE k 0 #")]
    [InlineData("SET k # | SETBIT k 0 0 | SETBIT k 0 1")]
    [InlineData("SET k # | EXPIRE k 100 | PERSIST k")]
    [InlineData("SET from # | BITOP OR k from")]
    [InlineData("SET from # | RENAME from k")]
    [InlineData("SET from # | COPY from k")]
    [InlineData("SET k # | RENAME k k")]
    [InlineData("EVAL redis.call('SET',KEYS[1],ARGV[1]) 1 k #")]
    [InlineData("SET from # | EVAL redis.call('RESTORE',KEYS[2],0,redis.call('DUMP',KEYS[1])) 2 from k")]
    public void Each_command_stores_a_string(string lines)
    {
        foreach (int emptyFields in (int[])[0, 400, 4_000])
        {
            string value = Hash + new string('\0', 8 * emptyFields);
            keys.Ask("DEL k from");
            foreach (string line in lines.Split(" | ")) keys.Ask(line.Replace("#", value, StringComparison.Ordinal));
            keys.Play($"TYPE k => +string | GET k => {value} | MGET k => *1 {value} | STRLEN k => :{value.Length}");
            keys.Play($"HGET k a => {WrongType} | HSET k a c => {WrongType} | APPEND k x => :{value.Length + 1} | GET k => {value}x");
        }
    }

    [Fact]
    public void A_plain_write_means_what_its_level_says_and_a_stored_hash_keeps_its_type()
    {
        using var old = new TestKeys(DataLevels.OpaqueStrings - 1);
        old.Apply(Command.EncodeSet("before"u8, Encoding.Latin1.GetBytes(Hash)));
        old.Apply(FeatureLevels.Encode(DataLevels.OpaqueStrings));
        old.Apply(Command.EncodeSet("after"u8, Encoding.Latin1.GetBytes(Hash)));

        old.Play($"GET after => {Hash} | HSET before c d => :1 | RENAME before moved => +OK | HGETALL moved => *4 a b c d");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3_000)]
    public void Copies_of_packed_hashes_and_lists_keep_their_type(int bytes)
    {
        string value = new('v', bytes);
        keys.Play($"HSET h f {value} => :1 | COPY h h2 => :1 | HGET h2 f => {value}");
        keys.Play($"RPUSH l {value} => :1 | RENAME l l2 => +OK | LPOP l2 => {value}");
    }

    [Fact]
    public void RESTORE_refuses_such_a_string_while_it_would_become_a_hash()
    {
        using var old = new TestKeys(FeatureGates.OpaqueStrings - 1);
        byte[] value = [0, (byte)Hash.Length, .. Encoding.Latin1.GetBytes(Hash), 12, 0];
        string payload = Encoding.Latin1.GetString([.. value, .. BitConverter.GetBytes(RdbChecksum.Of(value))]);

        Assert.StartsWith("-ERR Bad data format: the string", old.Ask("RESTORE", "k", "0", payload), StringComparison.Ordinal);
        Assert.Equal("+OK", keys.Ask("RESTORE", "k", "0", payload));
    }
}
