using System.Globalization;
using System.Text.RegularExpressions;
using Xunit;

namespace Gache.Repository.Tests;

/// <summary>Checks the times in <c>deploy/balancers</c>. <c>Gache.Outside</c> runs these files.</summary>
public sealed partial class BalancerFileTests
{
    private const int MarginMilliseconds = 500;

    /// <summary>Linux repeats a SYN after 1 s, and again after 3 s.</summary>
    [Theory]
    [InlineData("haproxy.cfg", 1_000)]
    [InlineData("haproxy-redis.cfg", 1_000)]
    [InlineData("haproxy-redis-zone.cfg", 3_000)] // one failed connection closes all others
    public void HAProxy_waits_for_a_repeated_SYN(string file, int repeatedAfterMilliseconds)
    {
        Match timeout = Assert.Single(ConnectTimeout().Matches(Repository.Read($"deploy/balancers/{file}")));
        int milliseconds = int.Parse(timeout.Groups[1].Value, CultureInfo.InvariantCulture) * (timeout.Groups[2].Value == "s" ? 1_000 : 1);
        Assert.InRange(milliseconds, repeatedAfterMilliseconds + MarginMilliseconds, 5_000);
    }

    [GeneratedRegex(@"^ *timeout connect (\d+)(ms|s)\b", RegexOptions.Multiline)]
    private static partial Regex ConnectTimeout();
}
