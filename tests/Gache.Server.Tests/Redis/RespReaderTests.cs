using System.Text;
using Gache.Commands;
using Gache.EndToEnd.Harness;
using Gache.Server.Resp;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>Commands are found in whatever pieces they arrive, and no length is believed before it is checked.</summary>
public sealed class RespReaderTests
{
    [Fact]
    public void A_command_is_found_if_it_arrives_in_pieces()
    {
        byte[] bytes = [.. RespClient.Encode("SET", "key", "a\r\n$b"), .. RespClient.Encode("GET", "")];
        for (int cut = 0; cut <= bytes.Length; cut++)
        {
            var reader = new RespReader(1_000, 10);
            var found = new List<string>();
            int at = 0;
            foreach (int length in new[] { cut, bytes.Length })
            {
                while (reader.Next(bytes.AsMemory(at..length), out RespArgs args) == RespFound.Command)
                {
                    found.Add(string.Join('|', Enumerable.Range(0, args.Count).Select(args.Text)));
                    at += args.Length;
                }

                reader.Release();
            }

            Assert.Equal(["SET|key|a\r\n$b", "GET|"], found);
        }
    }

    [Fact]
    public void A_wrong_place_cannot_show_the_bytes_of_another_command()
    {
        var args = new RespArgs("earlierGETlater"u8.ToArray().AsMemory(7, 3), [new(0, 3), new(3, 5), new(-7, 7)], first: 0, count: 3);
        Assert.Equal("GET", args.Text(0));
        Assert.All([1, 2], index =>
        {
            Assert.Throws<ArgumentOutOfRangeException>(() => args.Text(index));
            Assert.Throws<ArgumentOutOfRangeException>(() => args[index]);
        });
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(10)]
    [InlineData(9_999)]
    [InlineData(10_000)]
    public void Short_and_long_words_are_found_up_to_the_limit_of_a_command(int length)
    {
        string[] words = [.. Enumerable.Range(0, 40).Select(i => new string((char)('A' + i), i % 3 == 0 ? length : i))];
        byte[] bytes = [.. "?"u8, .. RespClient.Encode(words), .. RespClient.Encode("PING")];
        int commandBytes = RespClient.Encode(words).Length;
        Assert.Equal(RespFound.TooLarge, new RespReader(commandBytes - 1, 40).Next(bytes.AsMemory(1), out _));
        Assert.Equal(RespFound.Command, new RespReader(commandBytes, 40).Next(bytes.AsMemory(1), out RespArgs args));
        Assert.Equal(commandBytes, args.Length);
        Assert.Equal(words, Enumerable.Range(0, args.Count).Select(args.Text));
        Assert.Equal(words[2..], Enumerable.Range(0, args.Count - 2).Select(args.From(2).Keep().Text));
    }

    [Theory]
    [InlineData("*1 / HTTP/1.1\r\n", "invalid multibulk length")]
    [InlineData("*0 / HTTP/1.1\r\n", "invalid multibulk length")]
    [InlineData("*x\r\n", "invalid multibulk length")]
    [InlineData("*-\r\n", "invalid multibulk length")]
    [InlineData("*1\n", "invalid multibulk length")]
    [InlineData("*3000000000\r\n", "invalid multibulk length")]
    [InlineData("*99999999999999999999\r\n", "invalid multibulk length")]
    [InlineData("*1\r\nGET\r\n", "expected '$', got 'G'")]
    [InlineData("*1\r\n$-1\r\n", "invalid bulk length")]
    [InlineData("*1\r\n$536870913\r\n", "invalid bulk length")]
    [InlineData("*1\r\n$3\r\nGETxx", "expected a line end after a bulk string")]
    [InlineData("SET k \"v\r\n", "unbalanced quotes in request")]
    [InlineData("SET k 'v'w\r\n", "unbalanced quotes in request")]
    [InlineData("SET k \"v\\\"\n", "unbalanced quotes in request")]
    [InlineData("SET k \"v\\\n", "unbalanced quotes in request")]
    [InlineData("SET k \0", "a zero byte in an inline request")]
    [InlineData("\u0016\u0003\u0001\n", "the name of an inline command must be ASCII text")]
    [InlineData("host: localhost\r\n", "an HTTP request cannot follow Redis commands on the same connection")]
    [InlineData("POST / HTTP/1.1\r\n", "an HTTP request cannot follow Redis commands on the same connection")]
    public void Other_bytes_are_not_a_command(string bytes, string why)
    {
        var reader = new RespReader(1_000, 10);
        Assert.Equal(0, reader.CountIgnored(Encoding.Latin1.GetBytes(bytes)));
        Assert.Equal(RespFound.Malformed, reader.Next(Encoding.Latin1.GetBytes(bytes), out _));
        Assert.Equal($"ERR Protocol error: {why}", reader.Error);
    }

    [Theory]
    [InlineData("SET k v\n", "SET|k|v")]
    [InlineData("\u00ef\u00bb\u00bf \tset\tk   v \r\n", "set|k|v")]
    [InlineData("\r\n*0\r\n*-10\r\n \n\u00ef\u00bb\u00bf*1\r\n$4\r\nPING\r\n", "PING")]
    [InlineData("SET \"a b\" '' \"\"\r\n", "SET|a b||")]
    [InlineData("ECHO \"\\x41\\xff\\xg1\\n\\r\\t\\b\\a\\\\\\\"\\q'\"\n", "ECHO|A\u00ffxg1\n\r\t\b\a\\\"q'")]
    [InlineData("ECHO 'it\\'s \\n \"' a\\n\n", "ECHO|it's \\n \"|a\\n")]
    [InlineData("ECHO a\"b c\" \u00e4\n", "ECHO|ab c|\u00e4")]
    public void A_plain_line_is_split_as_Redis_does_it_in_whatever_pieces_it_arrives(string line, string words)
    {
        byte[] bytes = Encoding.Latin1.GetBytes(line + line);
        for (int step = 1; step <= bytes.Length; step++)
        {
            var reader = new RespReader(1_000, 10);
            var found = new List<RespArgs>();
            for (int at = 0, end = 0; end < bytes.Length;)
            {
                end = Math.Min(end + step, bytes.Length);
                while (true)
                {
                    at += reader.CountIgnored(bytes.AsSpan(at..end));
                    if (reader.Next(bytes.AsMemory(at..end), out RespArgs args) != RespFound.Command) break;
                    found.Add(args);
                    at += args.Length;
                }
            }

            Assert.Equal([words, words], found.Select(Joined));
        }

        static string Joined(RespArgs args) =>
            string.Join('|', Enumerable.Range(0, args.Count).Select(i => Encoding.Latin1.GetString(args.Span(i))));
    }

    /// <summary>The connection must know whether it refuses a WATCH.</summary>
    [Fact]
    public void A_command_with_too_many_words_is_refused_at_its_first_line()
    {
        var reader = new RespReader(1_000, 10);
        byte[] beginning = "*1000000\r\n$5\r\nWatch\r\n$1\r\n"u8.ToArray();
        Assert.Equal(RespFound.TooLarge, reader.Next(beginning.AsMemory(0, 10), out _));
        Assert.True(RespReader.IsWatch(beginning));
        Assert.True(RespReader.IsWatch(beginning.AsSpan(0, 10))); // it may be one
        Assert.False(RespReader.IsWatch("*1000000\r\n$4"u8));
        Assert.True(RespReader.IsWatch("watch a b"u8));
        Assert.False(RespReader.IsWatch("SET a b"u8));
    }

    [Theory]
    [InlineData("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1000000\r\n", 1_000_002)]
    [InlineData("*1000001\r\n$3\r\nDEL\r\n$3\r\n", 5 + 999_999 * 7)]
    public void The_rest_of_a_too_large_command_is_skipped(string beginning, int rest)
    {
        var reader = new RespReader(1_000, 10);
        byte[] first = Encoding.Latin1.GetBytes(beginning);
        Assert.Equal(RespFound.TooLarge, reader.Next(first, out _));
        Assert.Equal(RespFound.Incomplete, reader.Skip(first, out int passed));
        Assert.Equal(first.Length, passed);

        byte[] more = beginning.StartsWith("*3", StringComparison.Ordinal)
            ? new byte[rest]
            : Encoding.Latin1.GetBytes("abc\r\n" + string.Concat(Enumerable.Repeat("$1\r\nx\r\n", 999_999)));
        RespFound end = RespFound.Incomplete;
        int at = 0;
        for (int until = 997; end == RespFound.Incomplete; until = Math.Min(until + 997, more.Length))
        {
            end = reader.Skip(more.AsSpan(at..until), out passed);
            at += passed;
        }

        Assert.Equal(RespFound.Command, end);
        Assert.Equal(more.Length, at);
        Assert.Equal(RespFound.Command, reader.Next(RespClient.Encode("PING"), out RespArgs next));
        Assert.Equal("PING", next.Text(0));
    }

    [Fact]
    public void Random_bytes_are_read_without_a_fault_and_without_much_memory()
    {
        var random = new Random(7);
        byte[] valid = RespClient.Encode("MSET", "key", "value", "other", new string('x', 50));
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int round = 0; round < 20_000; round++)
        {
            byte[] bytes = (byte[])valid.Clone();
            for (int changes = random.Next(1, 4); changes > 0; changes--) bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            var reader = new RespReader(1_000, 10);
            RespFound found = reader.Next(bytes, out _);
            if (found == RespFound.TooLarge) reader.Skip(bytes, out _);
            Assert.True(reader.Needed <= 1_000);
        }

        Assert.True(GC.GetAllocatedBytesForCurrentThread() - before < 64L * 1024 * 1024);
    }
}
