using System.Text;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>A node finds the end of each reply that a leader wrote.</summary>
public sealed class RepliesTests
{
    [Theory]
    [InlineData("+OK\r\n")]
    [InlineData("-ERR 12 keys\r\n")]
    [InlineData(":-7\r\n")]
    [InlineData("_\r\n")]
    [InlineData("$-1\r\n")]
    [InlineData("*-1\r\n")]
    [InlineData("*0\r\n")]
    [InlineData("$0\r\n\r\n")]
    [InlineData("$6\r\n\r\n*9\r\n\r\n")]
    [InlineData("*2\r\n%1\r\n$1\r\nf\r\n~1\r\n:1\r\n$-1\r\n")]
    public void Exactly_one_reply_is_taken(string reply)
    {
        ReadOnlySpan<byte> rest = Encoding.ASCII.GetBytes($"{reply}:2\r\n");
        Assert.Equal(reply, Encoding.ASCII.GetString(Replies.Take(ref rest)));
        Assert.Equal(":2\r\n"u8, rest);
    }

    [Fact]
    public void An_error_stays_one_line() => Assert.Equal("ERR a  +OK", Replies.ErrorOf(Replies.Error("ERR a\r\n+OK").Span));
}
