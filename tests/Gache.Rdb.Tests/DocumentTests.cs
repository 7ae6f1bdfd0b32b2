using System.Text;
using Gache.Store;
using Xunit;

namespace Gache.Rdb.Tests;

/// <summary>The values of RedisJSON. The CBOR is written from RFC 8949 and RFC 8746, and comes from no server.</summary>
public sealed class DocumentTests
{
    private const string Module = "078145E25238DF912C";
    private const string Mixed = "A2616186F6F52038631BFFFFFFFFFFFFFFFFF93C0062C3A9A16062220A";

    [Fact]
    public void A_document_is_written_as_text_of_version_3()
    {
        byte[] payload = RdbPayload.Write(new(ValueKind.Json, [new RdbElement([.. "[]"u8])]));
        Assert.Equal($"{Module}0305025B5D000900", Convert.ToHexString(payload[..^8]));
        Assert.Equal("[]", TextOf(payload));
    }

    [Theory]
    [InlineData(Mixed, """{"a":[null,true,-1,-100,18446744073709551615,1.0],"é":{"":"\"\n"}}""")]
    [InlineData("83D8404201FFD8484201FFD84040", "[[1,255],[1,-1],[]]")]
    [InlineData("82D84542FEFFD84D42FEFF", "[[65534],[-2]]")]
    [InlineData("82D84644FEFFFFFFD84F480000000000000080", "[[4294967294],[-9223372036854775808]]")]
    [InlineData("82D85446CD34003C0080DA00010000429A3E", "[[0.3,1.0,-0.0],[0.3]]")]
    [InlineData("82D855449A99993ED856489A9999999999B93F", "[[0.3],[0.1]]")]
    public void Version_4_is_read_as_text(string cbor, string text) => Assert.Equal(text, TextOf(PayloadOf(Convert.FromHexString(cbor))));

    [Fact]
    public void A_later_version_is_named() => Assert.Equal("ReJSON-RL in version 5", RdbPayload.Read(PayloadOf([1], version: 5)).OtherType);

    [Fact]
    public void Damaged_CBOR_causes_only_the_exception_of_damaged_files()
    {
        Assert.Throws<RdbException>(() => TextOf(PayloadOf([.. Enumerable.Repeat((byte)0x81, 16_000), 0])));
        var random = new Random(1);
        for (int i = 0; i < 2_000; i++)
        {
            byte[] cbor = Convert.FromHexString($"82D85442CD34{Mixed}");
            cbor[random.Next(cbor.Length)] = (byte)random.Next(256);
            Assert.True(Record.Exception(() => TextOf(PayloadOf(cbor))) is null or RdbException, Convert.ToHexString(cbor));
        }
    }

    private static byte[] PayloadOf(byte[] cbor, byte version = 4) =>
        [.. Convert.FromHexString(Module), version, 5, (byte)(0x40 | (cbor.Length >> 8)), (byte)cbor.Length, .. cbor, .. new byte[11]];

    private static string TextOf(byte[] payload) => Encoding.UTF8.GetString(((RdbElement)RdbPayload.Read(payload).Items.Single()).Bytes);
}
