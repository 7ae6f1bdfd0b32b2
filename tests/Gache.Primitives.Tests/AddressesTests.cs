using Xunit;

namespace Gache.Primitives.Tests;

/// <summary>Checks how the server, the tool and the load tool read addresses.</summary>
public sealed class AddressesTests
{
    [Theory]
    [InlineData("localhost:8001", "localhost:8001")]
    [InlineData("127.0.0.1:8001", "127.0.0.1:8001")]
    [InlineData("node_1.example.:1", "node_1.example.:1")]
    [InlineData("[::1]:65535", "[::1]:65535")]
    [InlineData("[::1%1]:8001", "[::1%1]:8001")]
    [InlineData("http://[::1%251]:8001/", "[::1%1]:8001")]
    [InlineData("HTTP://localhost:8001/", "localhost:8001")]
    [InlineData("https://localhost:8001", "localhost:8001")]
    [InlineData(" \"127.0.0.1:8001\"\r\n", "127.0.0.1:8001")]
    [InlineData("'127.0.0.1:8001'", "127.0.0.1:8001")]
    [InlineData("m\u00FCnchen.example:80", "xn--mnchen-3ya.example:80")]
    public void Common_spellings_are_one_address(string typed, string address)
    {
        Assert.Null(Addresses.Read(typed, out HostPort read));
        Assert.Equal(address, read.ToString());
        Assert.True(Addresses.TryParse(address, out HostPort again));
        Assert.Equal(read, again);
    }

    [Theory]
    [InlineData("", "it is empty")]
    [InlineData("127.0.0.1", "the port is missing")]
    [InlineData("127.0.0.1:", "the port is missing")]
    [InlineData("http://localhost", "the port is missing")]
    [InlineData("[::1]", "the port is missing")]
    [InlineData("8001", "the host is missing")]
    [InlineData(":8001", "the host is missing")]
    [InlineData("localhost:0", "'0' is not a port")]
    [InlineData("localhost:65536", "'65536' is not a port")]
    [InlineData("localhost:http", "'http' is not a port")]
    [InlineData("::1", "as in [::1]:8001")]
    [InlineData("::1:9001", "as in [::1]:9001")]
    [InlineData("fd00::5", "as in [fd00::5]:8001")]
    [InlineData("[fd00::5:8001", "'[fd00::5' is not an IPv6 address")]
    [InlineData("[localhost]:8001", "not an IPv6 address")]
    [InlineData("300.0.0.1:8001", "'300.0.0.1' is not an IPv4 address")]
    [InlineData("tcp://localhost:8001", "leave out 'tcp://'")]
    [InlineData("http://localhost:8001/key/1", "leave out '/key/1'")]
    [InlineData("me@localhost:8001", "leave out the login before '@'")]
    [InlineData("local host:8001", "it contains a space")]
    [InlineData("a:1,b:2", "give one address, not several")]
    [InlineData("*:8001", "a host name cannot contain '*'")]
    [InlineData("127.0.0.1\uFF1A8001", "the port is missing")]
    public void An_invalid_address_is_refused_with_the_cause_and_the_right_form(string typed, string cause)
    {
        string? wrong = Addresses.Read(typed, out _);
        Assert.Contains(cause, wrong, StringComparison.Ordinal);
        Assert.EndsWith("an address is HOST:PORT, as in 127.0.0.1:8001 or [::1]:8001, with a port from 1 to 65535", wrong, StringComparison.Ordinal);
    }

    /// <summary>Nodes use a single form among themselves, because stored addresses are compared as texts.</summary>
    [Theory]
    [InlineData("http://a:1")]
    [InlineData(" a:1")]
    [InlineData("a:0")]
    [InlineData("[a]:1")]
    [InlineData("::1:1")]
    public void Addresses_from_programs_are_accepted_in_one_form_only(string text) => Assert.False(Addresses.TryParse(text, out _));

    [Fact]
    public void A_list_names_the_part_that_is_wrong()
    {
        Assert.Null(Addresses.ReadList("a:1, b:2,a:1 ;c:3,", out IReadOnlyList<HostPort> three));
        Assert.Equal([new("a", 1), new("b", 2), new("c", 3)], three);
        Assert.StartsWith("'b': the port is missing", Addresses.ReadList("a:1,b", out _), StringComparison.Ordinal);
        Assert.StartsWith("it contains no address", Addresses.ReadList(" , ", out _), StringComparison.Ordinal);
    }
}
