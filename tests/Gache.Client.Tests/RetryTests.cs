using Xunit;
using static Gache.Client.Tests.ScriptedNodes;

namespace Gache.Client.Tests;

/// <summary>Checks when a call is repeated, and that its exception tells the true outcome (P11).</summary>
public sealed class RetryTests : IDisposable
{
    private readonly ScriptedNodes nodes = new();

    [Fact]
    public async Task All_tries_of_a_write_have_one_idempotency_key_and_the_next_write_has_another()
    {
        using GacheClient gache = nodes.CreateClient();
        Task<GacheResult> call = gache.AddAsync("n", cancel: Cancel);
        ScriptedRequest first = await nodes.NextAsync();
        first.LoseAnswer();
        ScriptedRequest second = await nodes.AfterPauseAsync();
        second.Refuse(504, "leadership-lost");
        ScriptedRequest third = await nodes.AfterPauseAsync();
        third.Answer(200, "-7", revision: 3);

        Assert.Equal((-7, 3UL), ((await call).Sum, (await call).Revision));
        Assert.Equal(("a", "b"), (first.Host, second.Host));
        Assert.NotNull(first.Id);
        Assert.Equal([first.Id, first.Id], new[] { second.Id, third.Id });
        _ = gache.AddAsync("n", cancel: Cancel);
        Assert.NotEqual(first.Id, (await nodes.NextAsync()).Id);
    }

    [Fact]
    public async Task A_silent_node_is_left_after_the_timeout_of_a_try()
    {
        using GacheClient gache = nodes.CreateClient();
        Task<GacheEntry?> call = gache.GetAsync("k", Cancel);
        await nodes.NextAsync();
        nodes.Clock.Advance(TimeSpan.FromSeconds(7));
        ScriptedRequest second = await nodes.AfterPauseAsync();
        second.Answer(200, "v", revision: 1);
        Assert.Equal(("b", "v"), (second.Host, (await call)!.Value.ToString()));
    }

    [Theory]
    [InlineData(false, GacheOutcome.NotApplied, true)]
    [InlineData(true, GacheOutcome.Unknown, false)]
    public async Task A_lost_answer_makes_the_outcome_unknown_whatever_later_tries_get(bool isLost, GacheOutcome outcome, bool isRetryable)
    {
        using GacheClient gache = nodes.CreateClient();
        int tries = 0;
        nodes.Intercept = request => tries++ > 0 ? request.Refuse(503, "no-leader")
            : isLost ? request.LoseAnswer() : request.RefuseConnection();
        GacheException error = await nodes.FailureOfAsync(gache.SetAsync("k", "v", cancel: Cancel));
        Assert.Equal(("no-leader", outcome, isRetryable), (error.Code, error.Outcome, error.IsRetryable));
    }

    [Fact]
    public async Task Without_idempotency_keys_a_write_is_repeated_only_while_it_was_surely_not_applied()
    {
        using GacheClient gache = nodes.CreateClient(adjust: options => options.UsesIdempotencyKeys = false);
        Task<GacheResult> call = gache.AddAsync("n", cancel: Cancel);
        (await nodes.NextAsync()).Refuse(503, "no-leader");
        ScriptedRequest second = await nodes.AfterPauseAsync();
        second.LoseAnswer();
        Assert.Null(second.Id);
        Assert.Equal(GacheOutcome.Unknown, (await Assert.ThrowsAsync<GacheException>(() => call)).Outcome);
    }

    [Theory]
    [InlineData(401, "login-unknown", GacheOutcome.NotApplied, false)]
    [InlineData(409, "not-a-number", GacheOutcome.NotApplied, false)]
    [InlineData(507, "disk-full", GacheOutcome.NotApplied, true)]
    [InlineData(500, "fault", GacheOutcome.Unknown, false)]
    public async Task A_lasting_error_is_thrown_at_once(int status, string code, GacheOutcome outcome, bool isRetryable)
    {
        using GacheClient gache = nodes.CreateClient();
        nodes.Intercept = request => request.Refuse(status, code);
        GacheException error = await Assert.ThrowsAsync<GacheException>(() => gache.AddAsync("n", cancel: Cancel));
        Assert.Equal((status, code, outcome, isRetryable), (error.Status, error.Code, error.Outcome, error.IsRetryable));
    }

    [Fact]
    public async Task After_429_the_client_waits_as_long_as_the_node_asks()
    {
        using GacheClient gache = nodes.CreateClient();
        _ = gache.GetAsync("k", Cancel);
        long began = nodes.Clock.GetTimestamp();
        (await nodes.NextAsync()).Answer(429, ScriptedRequest.Problem(429, "overloaded", true), header: ("Gache-Retry-After-Ms", "600"));
        await nodes.AfterPauseAsync();
        Assert.True(nodes.Clock.GetElapsedTime(began) >= TimeSpan.FromMilliseconds(600));
    }

    [Fact]
    public async Task A_client_that_fails_fast_asks_each_address_once()
    {
        using GacheClient gache = nodes.CreateClient(adjust: options => options.FailsFastWhenUnreachable = true);
        Task<GacheResult> call = gache.DeleteAsync("k", cancel: Cancel);
        (await nodes.NextAsync()).RefuseConnection();
        (await nodes.AfterPauseAsync()).RefuseConnection();
        GacheException error = await Assert.ThrowsAsync<GacheException>(() => call);
        Assert.Equal((GacheException.Unreachable, GacheOutcome.NotApplied, "b:1"), (error.Code, error.Outcome, error.Address));
    }

    [Fact]
    public async Task The_answer_of_a_raft_port_names_the_right_port()
    {
        using GacheClient gache = nodes.CreateClient();
        nodes.Intercept = request => request.Answer(421, "this is gache's raft port");
        GacheException error = await Assert.ThrowsAsync<GacheException>(() => gache.GetAsync("k", Cancel));
        Assert.Contains("Use the node's API port", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(200)]
    [InlineData(404)]
    public async Task The_page_of_another_web_server_is_neither_a_value_nor_a_missing_key(int status)
    {
        using GacheClient gache = nodes.CreateClient();
        nodes.Intercept = request => request.Answer(status, "<html>");
        Assert.Equal(GacheException.UnexpectedAnswer, (await Assert.ThrowsAsync<GacheException>(() => gache.GetAsync("k", Cancel))).Code);
    }

    [Fact]
    public async Task A_raw_request_skips_a_dead_address_but_is_never_repeated()
    {
        using GacheClient gache = nodes.CreateClient();
        nodes.Intercept = request => request.Host == "a" ? request.RefuseConnection() : request.Refuse(503, "no-leader");
        using var move = new HttpRequestMessage(HttpMethod.Post, "/cluster/move");
        using HttpResponseMessage answer = await gache.SendAsync(move, Cancel);
        Assert.Equal(503, (int)answer.StatusCode);

        int tries = 0;
        nodes.Intercept = request => ++tries > 0 && request.LoseAnswer();
        using var again = new HttpRequestMessage(HttpMethod.Post, "/cluster/move");
        GacheException error = await Assert.ThrowsAsync<GacheException>(() => gache.SendAsync(again, Cancel));
        Assert.Equal((1, GacheOutcome.Unknown), (tries, error.Outcome));
    }

    public void Dispose() => nodes.Dispose();
}
