using Gache.Store.Effects;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>HyperLogLog. The expected bytes and counts are those of a real Redis.</summary>
public sealed class HyperLogLogTests
{
    private const string Head = "HYLL\u0001\0\0\0\0\0\0\0\0\0\0\u0080";
    private const string Damaged = "-INVALIDOBJ Corrupted HLL object detected";
    private const string Foreign = "-WRONGTYPE Key is not a valid HyperLogLog string value.";

    [Fact]
    public void A_value_has_the_bytes_that_Redis_writes()
    {
        using var keys = new TestKeys();
        keys.Play("PFADD h a b c => :1 | PFADD h c => :0 | PFCOUNT h => :3");
        Assert.Equal(Head + "`\u00F3\u0080P\u00B1\u0084K\u00FB\u0080BZ", keys.Ask("GET h"));
    }

    [Fact]
    public void Single_elements_give_the_same_bytes_and_replies_as_several_up_to_the_dense_form()
    {
        using var keys = new TestKeys();
        for (int i = 0; i < 2_500; i++)
        {
            string element = $"element:{(i % 5 == 0 ? i / 2 : i)}";
            Assert.Equal(keys.Ask("PFADD", "several", element, element), keys.Ask("PFADD", "single", element));
            Assert.Equal(keys.Ask("GET several"), keys.Ask("GET single"));
        }

        keys.Play("STRLEN single => :12304");
    }

    [Fact]
    public void A_merge_keeps_each_bit_of_each_dense_register()
    {
        byte[] registers = new byte[12_288];
        new Random(1).NextBytes(registers);
        string dense = Head.Replace('\u0001', '\0') + System.Text.Encoding.Latin1.GetString(registers);
        using var keys = new TestKeys();
        keys.Ask("SET", "h", dense);
        keys.Play("PFMERGE copy h => +OK");
        Assert.Equal(keys.Ask("GET h"), keys.Ask("GET copy"));
    }

    [Theory]
    [InlineData(1_000, 1_897, 997)]
    [InlineData(20_000, 12_304, 19_986)]
    public void Halves_are_counted_and_merged_as_Redis_counts_the_whole(int elements, int bytes, int count)
    {
        using var keys = new TestKeys();
        for (int half = 0; half < 2; half++)
            keys.Ask(["PFADD", $"h{half}", .. Enumerable.Range(half * elements / 2, elements / 2).Select(static i => $"element:{i}")]);

        keys.Play($"EXPIRE h0 9 => :1 | PFCOUNT h0 none h1 => :{count} | PFMERGE h0 h1 => +OK | PFCOUNT h0 => :{count}");
        keys.Play($"STRLEN h0 => :{bytes} | PFADD h0 element:7 element:999 => :0 | TTL h0 => :9");
    }

    [Theory]
    [InlineData("HYLL", Foreign)]
    [InlineData("HYLL\0\0\0\0\0\0\0\0\0\0\0\u0080short", Foreign)]
    [InlineData("HYLL\u0002\0\0\0\0\0\0\0\0\0\0\u0080\u007F\u00FF", Foreign)]
    [InlineData(Head, Damaged)]
    [InlineData(Head + "\u007F", Damaged)]
    [InlineData(Head + "\u007F\u00FE", Damaged)]
    [InlineData(Head + "\u007F\u00FE\u0083", Damaged)]
    public void Other_strings_are_refused(string value, string error)
    {
        using var keys = new TestKeys();
        keys.Ask("SET", "h", value);
        keys.Play($"PFCOUNT h => {error} | PFADD h a => {error} | PFMERGE target h => {error} | EXISTS target => :0");
    }

    [Fact]
    public void Counting_very_many_keys_is_refused()
    {
        using var keys = new TestKeys();
        keys.Ask("PFADD h a");
        Assert.Equal(CommandEnd.TooMuchWork, keys.Run(RandomLines.ArgsOf(["PFCOUNT", .. Enumerable.Repeat("h", 10_000)])).End);
    }
}
