using System.Net;
using System.Net.Sockets;
using Gache.Lifecycle.Tests.Bootstrap;
using Gache.Primitives;
using Xunit;

namespace Gache.Lifecycle.Tests;

/// <summary>Checks the resolver with a name server whose answers the test gives, and with a clock that the test moves.</summary>
public sealed class NameResolverTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(1);
    private static readonly IPAddress Old = IPAddress.Parse("127.0.0.1"), New = IPAddress.Parse("127.0.0.2");

    private readonly SteppedTime time = new();
    private readonly List<TaskCompletionSource<IPAddress[]>> lookUps = [];
    private readonly NameResolver resolver;

    public NameResolverTests() => resolver = new NameResolver(
        _ =>
        {
            lookUps.Add(new());
            return lookUps[^1].Task;
        },
        time);

    [Fact]
    public async Task Callers_share_a_slow_look_up_and_the_next_one_gets_its_late_answer()
    {
        for (int i = 0; i < 3; i++) Assert.Equal("TryAgain", await AskAsync(NameFallback.Always, Limit));
        Assert.Single(lookUps).SetResult([Old]);
        while (!resolver.Knows("db1")) await Task.Yield();
        time.Advance(Limit);

        Assert.Equal($"earlier {Old}", await AskAsync(NameFallback.WhileNameExists, NameResolver.Grace));
        Assert.Equal($"earlier {Old}", await AskAsync(NameFallback.WhileNameExists, TimeSpan.Zero));
        Assert.Equal(2, lookUps.Count);
    }

    [Theory]
    [InlineData(NameFallback.None, "TryAgain", "HostNotFound", "TryAgain")]
    [InlineData(NameFallback.WhileNameExists, "earlier 127.0.0.1", "HostNotFound", "TryAgain")]
    [InlineData(NameFallback.Always, "earlier 127.0.0.1", "earlier 127.0.0.1", "earlier 127.0.0.1")]
    public async Task The_last_good_address_is_only_for_callers_that_can_take_it(
        NameFallback fallback, string afterFailure, string afterNoSuchName, string afterBoth)
    {
        Assert.Equal($"fresh {Old}", await AnswerAsync(fallback, Old));
        Assert.Equal(afterFailure, await AnswerAsync(fallback, null, SocketError.TryAgain));
        Assert.Equal(afterNoSuchName, await AnswerAsync(fallback, null, SocketError.HostNotFound));
        Assert.Equal(afterBoth, await AnswerAsync(fallback, null, SocketError.TryAgain));
        Assert.Equal($"fresh {New}", await AnswerAsync(fallback, New));
    }

    private Task<string> AnswerAsync(NameFallback fallback, IPAddress? address, SocketError error = default)
    {
        time.Advance(Limit);
        Task<string> result = AskAsync(fallback, TimeSpan.Zero);
        if (address is null) lookUps[^1].SetException(new SocketException((int)error));
        else lookUps[^1].SetResult([address]);
        return result;
    }

    /// <summary>Asks for the name, and lets some time pass.</summary>
    private async Task<string> AskAsync(NameFallback fallback, TimeSpan passes)
    {
        Task<(IPAddress[], bool)> asked = resolver.ResolveAsync("db1", fallback, Limit, CancellationToken.None);
        time.Advance(passes);
        try
        {
            (IPAddress[] found, bool isFresh) = await asked;
            return $"{(isFresh ? "fresh" : "earlier")} {Assert.Single(found)}";
        }
        catch (SocketException failure)
        {
            return $"{failure.SocketErrorCode}";
        }
    }
}
