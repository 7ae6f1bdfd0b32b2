using System.Net;
using Gache.Cluster.Tests.Calls;
using Gache.Node.Access;
using Xunit;

namespace Gache.Server.Tests.Access;

/// <summary>Checks which logins wait. The clock moves only when a test moves it.</summary>
public sealed class GuessLimitTests
{
    private const string Home = "192.0.2.1";

    private readonly ManualTime time = new();
    private readonly GuessLimit limit;

    public GuessLimitTests() => limit = new GuessLimit(time);

    /// <summary>Otherwise a guesser would take each silence for a no.</summary>
    [Theory]
    [InlineData(Home, "::ffff:192.0.2.1", "192.0.2.2")]
    [InlineData("2001:db8::1", "2001:db8::2", "2001:db8:0:1::1")]
    public async Task After_many_guesses_even_the_right_password_waits_but_only_at_that_address(string guesser, string same, string other)
    {
        for (int i = 0; i < GuessLimit.Burst; i++) Assert.True(TryAsync(guesser, $"wrong{i}").IsCompleted);
        Task<LoginResult>[] waiting = [.. Enumerable.Range(0, 100).Select(_ => TryAsync(same, "right"))];
        Assert.DoesNotContain(waiting, one => one.IsCompleted);
        Assert.True(TryAsync(other, "right").IsCompleted);

        time.Advance(GuessLimit.Interval);
        Assert.All(await Task.WhenAll(waiting), one => Assert.Equal(LoginOutcome.Accepted, one.Outcome));
        Assert.True(TryAsync(guesser, "one more").IsCompleted);
        Assert.False(TryAsync(guesser, "and another").IsCompleted);
    }

    [Fact]
    public void Valid_logins_and_clients_with_an_outdated_password_slow_nobody_down()
    {
        for (int i = 0; i < 1_000; i++) Assert.True(TryAsync(Home, i % 2 == 0 ? "right" : "outdated").IsCompletedSuccessfully);
    }

    [Fact]
    public async Task A_login_waits_for_a_limited_time()
    {
        var slow = new TaskCompletionSource<Grant?>();
        Task<LoginResult> first = limit.CheckAsync(IPAddress.Parse(Home), "slow", _ => new ValueTask<Grant?>(slow.Task)).AsTask();
        Task<LoginResult> second = TryAsync(Home, "right");
        time.Advance(GuessLimit.LongestWait);
        Assert.Equal(LoginOutcome.Busy, (await second).Outcome);

        slow.SetResult(null);
        Assert.Equal(LoginOutcome.Wrong, (await first).Outcome);
        Assert.Equal(LoginOutcome.Accepted, (await TryAsync(Home, "right")).Outcome);
    }

    private Task<LoginResult> TryAsync(string address, string password) => limit
        .CheckAsync(IPAddress.Parse(address), password, _ => ValueTask.FromResult(password == "right" ? Grant.OfPassword : null)).AsTask();
}
