using Gache.Store.Time;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Dates and times to live stay what they are, however far away, and whichever key gets them.</summary>
public sealed class ExpiryTests : IDisposable
{
    private readonly TestKeys keys = new();

    [Theory]
    [InlineData("RENAME a b")]
    [InlineData("RENAMENX a b")]
    [InlineData("COPY a b")]
    public void A_time_to_live_stays_one_at_the_new_key(string line)
    {
        keys.Ask("SET a 1 PX 5000");
        keys.Pass(1_000, 1_000);
        keys.Ask(line);
        keys.Pass(1, 60_000); // a minute without a leader
        Assert.Equal(":3999", keys.Ask("PTTL b"));
        Assert.Equal($":{keys.Now.Date + 3_999}", keys.Ask("PEXPIRETIME b"));
    }

    [Theory]
    [InlineData("RENAME a b")]
    [InlineData("RENAMENX a b")]
    [InlineData("COPY a b")]
    public void A_date_stays_one_at_the_new_key(string line)
    {
        ulong date = keys.Now.Date + 5_000;
        keys.Ask($"SET a 1 PXAT {date}");
        keys.Ask(line);
        keys.Pass(1, 4_999);
        Assert.Equal($":{date}", keys.Ask("PEXPIRETIME b"));
        keys.Pass(0, 1);
        Assert.Equal(":-2", keys.Ask("PEXPIRETIME b"));
    }

    [Theory]
    [InlineData("RENAME a b")]
    [InlineData("COPY a b REPLACE")]
    [InlineData("BITOP NOT b a")]
    public void A_replaced_key_loses_its_expiry(string line)
    {
        keys.Ask("SET a 1");
        keys.Ask("SET b 1 EX 5");
        keys.Ask(line);
        Assert.Equal(":-1", keys.Ask("EXPIRETIME b"));
    }

    [Theory]
    [InlineData("SET k 1 EXAT 253402300799", 253402300799000)]
    [InlineData("GETEX k PXAT 9223372036854775806", long.MaxValue - 1)]
    [InlineData("PEXPIREAT k 9223372036854775807", long.MaxValue)]
    [InlineData("EXPIRE k 3155760000", 1_800_000_000_000 + 3_155_760_000_000)]
    [InlineData("PSETEX k 9223370236854775807 1", long.MaxValue)]
    public void An_expiry_may_be_as_far_away_as_in_Redis(string line, long date)
    {
        keys.Ask("SET k 1");
        keys.Ask(line);
        keys.Pass(1_000, 1_000);
        Assert.Equal($":{date}", keys.Ask("PEXPIRETIME k"));
        Assert.Equal($":{date - (long)keys.Now.Date}", keys.Ask("PTTL k"));
    }

    [Fact]
    public void A_time_to_live_whose_date_needs_more_than_63_bits_is_refused() =>
        Assert.Equal("-ERR invalid expire time in 'psetex' command", keys.Ask("PSETEX k 9223370236854775808 1"));

    /// <summary>The top bit of an expiry time marks a date.</summary>
    [Fact]
    public void The_longest_time_to_live_does_not_become_a_date_in_the_past()
    {
        keys.Now = new Moment(StoreTime: 5_000, Date: 1_000);
        keys.Ask($"SET k 1 PX {long.MaxValue - 1_000}");
        keys.Pass(10_000, 10_000);
        Assert.Equal("1", keys.Ask("GET k"));
    }

    public void Dispose() => keys.Dispose();
}
