using Xunit;
using static Gache.Rdb.Tests.RdbSamples;

namespace Gache.Rdb.Tests;

public sealed class ReaderTests
{
    private static readonly string Wide = new('x', 70);

    public static TheoryData<string> Servers => [.. SavedFiles.ByServer.Keys];

    [Fact]
    public void The_checksum_is_that_of_Redis() => Assert.Equal(0xE9C6D914C4B8D9CA, RdbChecksum.Of("123456789"u8));

    [Fact]
    public void The_checksum_of_many_bytes_is_that_of_one_after_the_other()
    {
        byte[] bytes = new byte[300];
        new Random(1).NextBytes(bytes);
        for ((int end, ulong crc) = (0, 7); end < bytes.Length; crc = RdbChecksum.Of(bytes.AsSpan(end++, 1), crc))
            Assert.Equal(crc, RdbChecksum.Of(bytes.AsSpan(0, end), 7));
    }

    [Theory]
    [MemberData(nameof(Servers))]
    public void Each_server_s_file_gives_the_keys_that_were_written(string server)
    {
        string counters = server == "Redis 6.2" ? "added 2 deleted 0-0, g at 3-0 read 2" : "added 3 deleted 2-0, g at 3-0 read 3";
        HashSet<string> expected =
        [
            $"0 text String: {Wide}", "0 number@4102444800000 String: -70000", "0 integers Set: -70000, 1", "0 set Set: a",
            $"0 list List: 0, 13, -100, 4000, -30000, 8000000, -2000000000, 9223372036854775807, {Wide}",
            "0 hash Hash: a=1, b=c", $"0 wide Hash: a={Wide}", "0 scores SortedSet: a:-Infinity, b:1.5, c:2",
            $"0 long SortedSet: {Wide}:0.1", $"0 stream Stream: 1-5 a 1, 3-0 b 3 c 4, last 3-0 {counters}, g/ann, g/ann 3-0@1000 x7",
        ];
        if (server is not ("Redis 6.2" or "Redis 7.0"))
        {
            expected.Add("3 dated Hash: a=1@4102444800000, b=2");
            expected.Add($"3 widedated Hash: a={Wide}@4102444800000, b=2@4102444800005, c=3");
        }

        if (server == "Redis 8.8")
        {
            expected.UnionWith(["3 array Other: array", "3 vectors Other: vectorset"]);
            expected.Add("3 released Stream: 1-0 a 1, last 1-0 added 1 deleted 0-0, g at 1-0 read 1, g/ann, g/, g/ 1-0@0 x1");
        }

        byte[] file = SavedFiles.ByServer[server];
        Assert.Superset(expected, KeysOf(file).Select(Show).ToHashSet());
        Assert.Equal(server == "Redis 6.2" ? 0 : 1, new RdbReader(new MemoryStream(file)).ReadAll().OfType<RdbLibrary>().Count());
    }

    [Fact]
    public void Rare_encodings_and_records_are_read()
    {
        Assert.All(Rare, sample => Assert.Equal(sample.Items, Show(RdbPayload.Read(Sealed(Hex(sample.Hex))))));
        Assert.Equal(["0 x@2000 Hash: a=b", "0 y Hash: a=c"], KeysOf(RareRecords).Select(Show).ToList());
        Assert.Equal("a=b@5", Show(RdbPayload.Read(Sealed(Hex("16 01 0161 0162 0500000000000000"), version: 6))));
    }

    [Theory]
    [InlineData("REDIS0017", "F1 00 0178 0161", "String: a")]
    [InlineData("REDIS0017", "21 0178 09 020000", "Other: bitmap")]
    [InlineData("REDIS0017", "22 0178 0500000000000000 0C 0C000000 0200 816102 0501 FF", "Other: set with expiring members")]
    [InlineData("REDIS0017", "23 0178 0500000000000000 02 01 0161 00 0162", "Other: set with expiring members")]
    [InlineData("REDIS0017", "24 0178 810006000000000000", "Other: gcra")]
    [InlineData("VALKEY081", "16 0178 01 0161 0162 0500000000000000", "Hash: a=b@5")]
    [InlineData("VALKEY081", "17 0178 02 0170 01 0161 0162 00 02 0161 0162 0163 C001", "Other: path hash")]
    public void The_newest_formats_are_read_past_the_types_that_gache_lacks(string head, string record, string value) => Assert.Equal(
        [$"0 x {value}", "0 y String: b"],
        KeysOf([.. Bytes(head), .. Hex($"{record} 00 0179 0162 FF 0000000000000000")]).Select(Show).ToList());

    [Fact]
    public void A_cut_file_is_an_error_with_its_offset_and_a_changed_byte_is_noticed()
    {
        byte[] file = SavedFiles.ByServer["Redis 8.8"];
        for (int at = 0; at < file.Length; at++)
        {
            Assert.Equal(at, Assert.Throws<RdbException>(() => KeysOf(file[..at]).Count()).Offset);
            byte[] changed = [.. file];
            changed[at] ^= 0x10;
            Assert.Throws<RdbException>(() => KeysOf(changed).Count());
        }
    }

    [Theory]
    [InlineData("REDIS0018", "at byte 9: the file has RDB version 18")]
    [InlineData("VALKEY082", "at byte 9: the file has RDB version 82")]
    [InlineData("VALKEY081\u00F2", "at byte 10: this is Valkey's replication format")]
    [InlineData("VCS\u0001\u0001\0\u0001\u0004\"", "at byte 0: Valkey has compressed the whole file")]
    [InlineData("REDIS0012\u0063\u0001k", "at byte 12: the key \"k\" has the unknown type 99")]
    [InlineData("VALKEY080\u0018\u0001k", "at byte 12: the key \"k\" has the unknown type 24")]
    [InlineData("VALKEY080\u00F3", "at byte 10: the file was saved while slots were moving")]
    public void An_unknown_part_is_named(string file, string message) =>
        Assert.StartsWith(message, Assert.Throws<RdbException>(() => KeysOf(Bytes(file)).Count()).Message, StringComparison.Ordinal);

    [Fact]
    public void A_caller_may_stop_inside_a_key_but_cannot_go_back_to_it()
    {
        byte[] file = SavedFiles.ByServer["Redis 7.0"];
        List<RdbKey> keys = [.. KeysOf(file).Where(key => key.Value.Items.Any())];
        Assert.Equal(10, keys.Count);
        Assert.Throws<InvalidOperationException>(() => keys[0].Value.Items.Any());
    }

    [Fact]
    public void A_long_compressed_string_comes_in_pieces_and_its_caller_can_stop_it()
    {
        const int Copies = 40_000, Length = 7 + (264 * Copies);
        byte[] runs = [6, .. "abcdefg"u8, .. Enumerable.Repeat(Hex("E0 FF 06"), Copies).SelectMany(run => run)];
        byte[] payload = Sealed([.. Hex($"00 C3 80{runs.Length:X8} 80{Length:X8}"), .. runs]);

        List<byte[]> pieces = [.. RdbPayload.Read(payload).Items.Select(piece => ((RdbElement)piece).Bytes)];
        Assert.All(pieces, piece => Assert.InRange(piece.Length, 1, 256 * 1024));
        byte[] whole = [.. pieces.SelectMany(piece => piece)];
        Assert.Equal((Length, Length / 7), (whole.Length, whole.AsSpan().Count("abcdefg"u8)));

        long left = 1 << 20;
        Assert.Throws<RdbException>(() => RdbPayload.Read(payload, bytes => (left -= bytes) > 0).Items.Count());
    }

    [Theory]
    [InlineData("00 80007FFFFF 61")] // more bytes than the payload has
    [InlineData("00 C3 02 80007FFFFF 0061")] // more than two bytes can unpack to
    [InlineData("00 C3 04 04 0061 2005")] // a copy from before the start
    [InlineData("01 817FFFFFFFFFFFFFFF 0161")]
    [InlineData("05 01 0161 000000000000F87F")] // NaN
    [InlineData("10 0A 0A000000 0100 816102 FF")] // a field without a value
    [InlineData("0F 00 01 0000 00")] // a stream that counts a missing entry
    [InlineData("0F 00 00 0000 01 0167 0000 01 00000000000000010000000000000000 0000000000000000 01 00")] // pending without a consumer
    public void A_false_payload_is_refused_without_the_memory_that_it_claims(string hex)
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Throws<RdbException>(() => RdbPayload.Read(Sealed(Hex(hex))).Items.Count());
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }
}
