using System.Diagnostics;
using System.Diagnostics.Metrics;
using Xunit;
using static Gache.Client.Tests.ScriptedNodes;
using static Gache.Client.Tests.ScriptedRequest;

namespace Gache.Client.Tests;

/// <summary>Checks the calls that need several requests: batches, listings, deletions and watches.</summary>
public sealed class CallsTests : IDisposable
{
    private const string Done = "{\"status\":200,\"revision\":1}\n";

    private readonly ScriptedNodes nodes = new();
    private readonly GacheClient gache;

    public CallsTests() => gache = nodes.CreateClient();

    [Fact]
    public async Task A_batch_repeats_only_its_failed_operation_and_before_the_next_one_on_that_key()
    {
        Task<IReadOnlyList<GacheResult>> call = gache.BatchAsync(
            [GacheOperation.Set("a", "first"), GacheOperation.Set("a", "second"), GacheOperation.Set("b", "other")], Cancel);
        ScriptedRequest one = await nodes.NextAsync();
        Assert.DoesNotContain("second", one.Body, StringComparison.Ordinal);
        one.Answer(200, Failed(504, "timeout") + Failed(412, "precondition-failed"));
        ScriptedRequest two = await nodes.AfterPauseAsync();
        Assert.Equal(one.Body.Split('\n')[0] + "\n", two.Body);
        two.Answer(200, Done);
        ScriptedRequest three = await nodes.NextAsync();
        Assert.Contains("second", three.Body, StringComparison.Ordinal);
        three.Answer(200, Done);
        Assert.Equal([null, null, "precondition-failed"], (await call).Select(result => result.Error?.Code));
    }

    [Fact]
    public async Task A_batch_that_breaks_off_tells_the_outcome_of_each_operation()
    {
        int requests = 0;
        nodes.Intercept = request => requests++ == 0 ? request.Answer(200, Done) : request.Refuse(500, "fault");
        IReadOnlyList<GacheResult> results = await gache.BatchAsync(Enumerable.Repeat(GacheOperation.Set("a", "v"), 3), Cancel);
        Assert.Equal([null, GacheOutcome.Unknown, GacheOutcome.NotApplied], results.Select(result => result.Error?.Outcome));
    }

    [Fact]
    public async Task A_listing_goes_on_after_an_empty_page_and_a_refusal()
    {
        var options = new GacheListOptions { IsSorted = true, WithTtl = true, PageSize = 2 };
        ValueTask<List<GacheEntry>> call = gache.ListAsync("a +", options, Cancel).ToListAsync(Cancel);
        (await nodes.NextAsync()).Answer(200, """{"keys":[],"cursor":"c1"}""");
        (await nodes.NextAsync()).Refuse(503, "slot-moving");
        ScriptedRequest last = await nodes.AfterPauseAsync();
        last.Answer(200, """{"keys":[{"key":{"base64":"/w=="},"revision":7,"expiresInMs":1500}]}""");
        GacheEntry entry = Assert.Single(await call);
        Assert.Equal("GET /keys?prefix=a%20%2B&limit=2&ttl=true&order=key&cursor=c1", last.Line);
        Assert.Equal(("FF", 7UL, 1.5), (Convert.ToHexString(entry.Key.Span), entry.Revision, entry.ExpiresIn!.Value.TotalSeconds));
    }

    [Fact]
    public async Task A_deletion_that_stops_half_way_does_not_claim_to_be_without_effect()
    {
        Task<long> call = gache.DeletePrefixAsync("t", cancel: Cancel);
        (await nodes.NextAsync()).Answer(200, $$"""{"deleted":3,"cursor":"c1","error":{{Problem(503, "no-leader", true)}}}""");
        ScriptedRequest second = await nodes.AfterPauseAsync();
        second.Refuse(403, "forbidden");
        Assert.Equal("DELETE /keys?prefix=t&cursor=c1", second.Line);
        Assert.Equal(GacheOutcome.Unknown, (await Assert.ThrowsAsync<GacheException>(() => call)).Outcome);
    }

    [Theory]
    [InlineData("break")]
    [InlineData("close")]
    [InlineData("silence")]
    public async Task A_watch_resumes_at_another_node_after_its_last_whole_event(string how)
    {
        await using IAsyncEnumerator<GacheEvent> events = gache.WatchAsync("", cancel: Cancel).GetAsyncEnumerator(Cancel);
        Task<bool> next = events.MoveNextAsync().AsTask();
        ScriptedStream first = (await nodes.NextAsync()).BeginStream();
        await first.SendAsync("0", "ready");
        await first.PutAsync("1", "k", "one", 1);
        await first.SendAsync("2", "progress");
        Assert.True(await next && events.Current.Kind == GacheEventKind.Ready);
        Assert.True(await events.MoveNextAsync() && events.Current.Entry!.Value == "one");

        await (how == "close" ? first.CloseAsync("shutting-down") : first.WriteAsync("id: 3\nevent: put\ndata: {\"key\":\"k\"}\n"));
        if (how == "break") first.Break();
        next = events.MoveNextAsync().AsTask();
        if (how == "silence") nodes.Clock.Advance(TimeSpan.FromSeconds(25));
        ScriptedRequest resumed = await nodes.AfterPauseAsync();
        Assert.Equal(("b", "2"), (resumed.Host, resumed["Last-Event-ID"]));
        ScriptedStream second = resumed.BeginStream();
        await second.SendAsync("2", "ready");
        await second.SendAsync("3", "expire", """{"key":"k","revision":2}""");
        await second.CloseAsync("watch-compacted");
        Assert.True(await next && events.Current is { Kind: GacheEventKind.Expire, Id: "3" });
        Assert.Equal("watch-compacted", (await Assert.ThrowsAsync<GacheException>(() => events.MoveNextAsync().AsTask())).Code);
    }

    [Fact]
    public async Task A_watch_that_cannot_begin_fails_after_the_timeout()
    {
        nodes.Intercept = request => request.RefuseConnection();
        Task call = gache.WatchAsync("", cancel: Cancel).FirstAsync(Cancel).AsTask();
        Assert.Equal(GacheException.Unreachable, (await nodes.FailureOfAsync(call)).Code);
    }

    [Fact]
    public async Task A_call_has_a_span_and_a_measurement_without_its_key()
    {
        using Activity parent = new Activity("test").Start();
        Activity? span = null;
        int measured = 0;
        using var spans = new ActivityListener
        {
            ShouldListenTo = source => source.Name == GacheClient.TelemetryName,
            Sample = (ref options) => options.TraceId == parent.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = stopped => span = stopped.Parent == parent ? stopped : span,
        };
        ActivitySource.AddActivityListener(spans);
        using var meters = new MeterListener();
        meters.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter.Name == GacheClient.TelemetryName) meters.EnableMeasurementEvents(instrument);
        };
        meters.SetMeasurementEventCallback<double>((_, _, _, _) =>
        {
            if (Activity.Current?.Parent == parent) measured++;
        });
        meters.Start();
        nodes.Intercept = request => request.Refuse(403, "forbidden");

        await Assert.ThrowsAsync<GacheException>(() => gache.SetAsync("private", "v", cancel: Cancel));

        Assert.Equal(("set", "forbidden", 1), (span!.DisplayName, span.GetTagItem("error.type"), measured));
        Assert.DoesNotContain(span.Tags, tag => tag.Value!.Contains("private", StringComparison.Ordinal));
    }

    public void Dispose()
    {
        gache.Dispose();
        nodes.Dispose();
    }

    private static string Failed(int status, string code) => $"{{\"status\":{status},\"error\":{Problem(status, code)}}}\n";
}
