using Xunit;
using static Gache.Client.Tests.ScriptedNodes;

namespace Gache.Client.Tests;

/// <summary>Checks that the client waits as long as a proxy asks.</summary>
public sealed class RetryAfterTests : IDisposable
{
    private readonly ScriptedNodes nodes = new() { IsPaused = _ => false };

    [Theory]
    [InlineData(429, false, "get")]
    [InlineData(429, true, "batch")]
    [InlineData(503, false, "lock")]
    [InlineData(503, true, "get")]
    [InlineData(503, false, "ping")]
    public async Task A_proxy_is_asked_again_after_its_seconds_or_at_its_date(int status, bool isDate, string call)
    {
        using GacheClient gache = nodes.CreateClient("a:1");
        long began = nodes.Clock.GetTimestamp();
        _ = call switch
        {
            "get" => gache.GetAsync("k", Cancel),
            "batch" => gache.BatchAsync([GacheOperation.Set("k", "v")], Cancel),
            "lock" => gache.LockAsync("k", cancel: Cancel),
            _ => gache.PingAsync(Cancel),
        };
        string wait = isDate ? $"{nodes.Clock.GetUtcNow().AddSeconds(3):R}" : "3";
        (await nodes.NextAsync()).Answer(status, "<html>", header: ("Retry-After", wait));
        await nodes.AfterPauseAsync();
        Assert.Equal(TimeSpan.FromSeconds(3), nodes.Clock.GetElapsedTime(began));
    }

    [Fact]
    public async Task Other_addresses_are_asked_while_one_proxy_is_unavailable()
    {
        using GacheClient gache = nodes.CreateClient();
        Task<GacheEntry?> call = gache.GetAsync("k", Cancel);
        (await nodes.NextAsync()).Answer(503, header: ("Retry-After", "3600"));
        ScriptedRequest second = await nodes.AfterPauseAsync();
        second.RefuseConnection();
        ScriptedRequest third = await nodes.AfterPauseAsync();
        third.Answer(200, "v", revision: 1);
        Assert.Equal(("b", "b", "v"), (second.Host, third.Host, (await call)!.Value.ToString()));
    }

    [Fact]
    public async Task A_wait_beyond_the_timeout_ends_the_call_and_is_in_the_error()
    {
        using GacheClient gache = nodes.CreateClient("a:1");
        nodes.Intercept = request => request.Answer(503, header: ("Retry-After", "60"));
        Assert.Equal(TimeSpan.FromMinutes(1), (await nodes.FailureOfAsync(gache.GetAsync("k", Cancel))).RetryAfter);
    }

    [Fact]
    public async Task A_renewal_waits_too()
    {
        using GacheClient gache = nodes.CreateClient("a:1");
        nodes.Intercept = request => request.Answer(201, revision: 7);
        await gache.LockAsync("job", cancel: Cancel);
        int renewals = 0;
        nodes.Intercept = request => ++renewals > 0 && request.Answer(429, header: ("Retry-After", "3"));
        for (int step = 0; step < 150; step++) nodes.Clock.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Equal(2, renewals); // after 10 and after 13 seconds
    }

    public void Dispose() => nodes.Dispose();
}
