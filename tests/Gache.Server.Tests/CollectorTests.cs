using System.Diagnostics;
using System.Text;
using Gache.Node.Clients;
using Gache.Server.Tracing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks that OpenTelemetry's variables work as its specification says, and that a busy collector gets the spans later.</summary>
[Collection(nameof(AloneInTheProcess))]
public sealed class CollectorTests
{
    private const string Traced = "0af7651916cd43dd8448eb211c80319c";
    private const string Later = "1bf7651916cd43dd8448eb211c80319c";

    /// <summary>Sends spans at once, so that no test waits for the usual five seconds.</summary>
    private static readonly (string, string) AtOnce = ("OTEL_BSP_SCHEDULE_DELAY", "1");

    [Fact]
    public async Task The_variables_set_the_service_name_of_spans()
    {
        await using Collector collector = await Collector.StartAsync();
        using (Open(collector.Address, ("OTEL_RESOURCE_ATTRIBUTES", "service.name=hidden, team=a%2Cb%3D+%C3%BC ,zone=1=2,"), ("OTEL_SERVICE_NAME", "orders")))
            await AskAsync(Traced);

        Assert.Equal((1, 0, 0), (Count("orders"), Count("hidden"), Count("gache\"")));
        Assert.Equal((1, 1), (Count("a,b=+ü"), Count("1=2")));
        Assert.Equal((1, 1), (Count("node1.test:8001"), Count("telemetry.sdk.language")));

        int Count(string text) => collector.CountOf(Encoding.UTF8.GetBytes(text));
    }

    [Fact]
    public async Task The_resource_variable_names_the_service_where_no_other_does()
    {
        await using Collector collector = await Collector.StartAsync();
        using (Open(collector.Address, ("OTEL_RESOURCE_ATTRIBUTES", "service.name=orders,service.instance.id=first"), ("OTEL_SERVICE_NAME", ""))) await AskAsync(Traced);
        Assert.Equal((1, 1, 0), (collector.CountOf("orders"u8), collector.CountOf("first"u8), collector.CountOf("node1.test:8001"u8)));
    }

    [Theory]
    [InlineData(429)]
    [InlineData(502)]
    [InlineData(503)]
    [InlineData(504)]
    public async Task A_span_that_a_busy_collector_refuses_is_sent_again(int status)
    {
        await using Collector collector = await Collector.StartAsync();
        collector.Answer = (status, null);
        using RequestTracing? tracing = Open(collector.Address, AtOnce);
        await AskAsync(Traced);
        await collector.TakenAsync(1);
        collector.Answer = (200, null);
        while (collector.Deliveries.Last().Status != 200) await Task.Delay(10, TestContext.Current.CancellationToken);
        Assert.Equal(collector.Deliveries.Count, collector.CountOf(Convert.FromHexString(Traced)));
    }

    [Fact]
    public async Task A_collector_gets_no_retry_before_the_time_in_Retry_After()
    {
        await using Collector collector = await Collector.StartAsync();
        collector.Answer = (503, "2");
        using RequestTracing? tracing = RequestTracing.Open(collector.Address, Brief, Variables(AtOnce));
        await AskAsync(Traced);
        await collector.TakenAsync(2);
        Collector.Delivery[] deliveries = [.. collector.Deliveries];
        Assert.InRange(Stopwatch.GetElapsedTime(deliveries[0].At, deliveries[1].At), TimeSpan.FromSeconds(1.9), TimeSpan.MaxValue); // allows for the difference between two clocks
    }

    [Theory]
    [InlineData(400)]
    [InlineData(500)]
    public async Task A_span_is_dropped_if_a_retry_cannot_help(int status)
    {
        await using Collector collector = await Collector.StartAsync();
        collector.Answer = (status, "0");
        using RequestTracing? tracing = Open(collector.Address, AtOnce);
        await AskAsync(Traced);
        await collector.TakenAsync(1);
        await AskAsync(Later); // is sent after all repeats of the first
        await collector.TakenAsync(2);
        Assert.Equal((1, 1), (collector.CountOf(Convert.FromHexString(Traced)), collector.CountOf(Convert.FromHexString(Later))));
    }

    [Fact]
    public async Task A_collector_that_always_refuses_takes_bounded_memory_and_does_not_delay_a_stop()
    {
        const int Queue = 5;
        await using Collector collector = await Collector.StartAsync();
        collector.Answer = (503, null);
        using (RequestTracing.Open(collector.Address, Brief, Variables(AtOnce, ("OTEL_EXPORTER_OTLP_TIMEOUT", "0"), ("OTEL_BSP_MAX_QUEUE_SIZE", $"{Queue}"), ("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", $"{Queue}"))))
        {
            await AskAsync(Traced);
            await collector.TakenAsync(1);
            for (int n = 0; n < 10 * Queue; n++) await AskAsync(Later);
            collector.Answer = (200, null);
            while (collector.CountOf(Convert.FromHexString(Later)) == 0) await Task.Delay(10, TestContext.Current.CancellationToken);
            collector.Answer = (503, null);
            await AskAsync(Traced);
        }

        Assert.InRange(collector.CountOf(Convert.FromHexString(Later)), 1, Queue);
    }

    [Fact]
    public async Task Headers_of_the_variables_reach_the_collector_decoded()
    {
        await using Collector collector = await Collector.StartAsync();
        using (Open(collector.Address, ("OTEL_EXPORTER_OTLP_HEADERS", "x-general=1"), ("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "authorization=Basic%20YTpi+w==,x-list=a%2Cb")))
            await AskAsync(Traced);
        IReadOnlyDictionary<string, string> headers = Assert.Single(collector.Deliveries).Headers;
        Assert.Equal(("Basic YTpi+w==", "a,b", false), (headers["authorization"], headers["x-list"], headers.ContainsKey("x-general"))); // the list for this signal wins
    }

    [Theory]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT", "", "/v1/traces")]
    [InlineData("OTEL_EXPORTER_OTLP_ENDPOINT", "/tenant/", "/tenant/v1/traces")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "", "/")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "/spans", "/spans")]
    public async Task A_collector_that_only_a_variable_names_gets_the_spans(string name, string path, string expected)
    {
        await using Collector collector = await Collector.StartAsync();
        using (Open(null, (name, collector.Address.GetLeftPart(UriPartial.Authority) + path))) await AskAsync(Traced);
        Assert.Equal([expected], collector.Paths);
    }

    [Fact]
    public async Task The_option_wins_over_the_variables_that_name_a_collector()
    {
        await using Collector named = await Collector.StartAsync();
        await using Collector other = await Collector.StartAsync();
        using (Open(named.Address, ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", $"{other.Address}"), ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"))) await AskAsync(Traced);
        Assert.Equal((1, 0), (named.Deliveries.Count, other.Deliveries.Count));
    }

    [Theory]
    [InlineData("OTEL_SDK_DISABLED", "TRUE", null)]
    [InlineData("OTEL_TRACES_EXPORTER", "none", null)]
    [InlineData("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc", "http/protobuf")]
    [InlineData("OTEL_EXPORTER_OTLP_CERTIFICATE", "/no/such/file", "/no/such/file")]
    public async Task Traces_are_off_if_a_variable_says_so_or_is_not_supported(string name, string value, string? warning)
    {
        var log = new KeptLog();
        await using Collector collector = await Collector.StartAsync();
        using RequestTracing? tracing = RequestTracing.Open(null, Settings, Variables(("OTEL_EXPORTER_OTLP_ENDPOINT", $"{collector.Address}"), (name, value)), log);
        Assert.Null(tracing);
        if (warning is null) Assert.Empty(log.All);
        else Assert.Contains(warning, Assert.Single(log.All), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("OTEL_RESOURCE_ATTRIBUTES", "team=a,zone")]
    [InlineData("OTEL_RESOURCE_ATTRIBUTES", "team=a%2")]
    [InlineData("OTEL_RESOURCE_ATTRIBUTES", "team=a%FF")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "secret")]
    [InlineData("OTEL_EXPORTER_OTLP_HEADERS", "a=secret%0D%0Ab")]
    [InlineData("OTEL_EXPORTER_OTLP_TIMEOUT", "10s")]
    [InlineData("OTEL_EXPORTER_OTLP_TIMEOUT", "-1")]
    [InlineData("OTEL_TRACES_SAMPLER", "xray")]
    [InlineData("OTEL_TRACES_EXPORTER", "zipkin")]
    [InlineData("OTEL_SDK_DISABLED", "yes")]
    [InlineData("OTEL_BSP_MAX_QUEUE_SIZE", "-1")]
    [InlineData("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "few")]
    [InlineData("OTEL_EXPORTER_OTLP_COMPRESSION", "zip")]
    public async Task An_invalid_variable_is_ignored_with_a_warning_that_does_not_show_its_value(string name, string value)
    {
        var log = new KeptLog();
        await using Collector collector = await Collector.StartAsync();
        using (RequestTracing.Open(collector.Address, Settings, Variables((name, value)), log)) await AskAsync(Traced);
        Assert.Equal(1, collector.CountOf(Convert.FromHexString(Traced)));
        string line = Assert.Single(log.All);
        Assert.StartsWith($"traces: {name} is ignored: ", line, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", line, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "", 1, 0, 0)]
    [InlineData("always_off", "", 0, 0, 0)]
    [InlineData("always_on", "", 1, 1, 1)]
    [InlineData("Parentbased_Always_On", "", 1, 0, 1)]
    [InlineData("traceidratio", "0", 0, 0, 0)]
    [InlineData("parentbased_traceidratio", "1.0", 1, 0, 1)]
    [InlineData("parentbased_traceidratio", "0", 1, 0, 0)]
    public async Task The_sampler_in_the_variables_decides_which_requests_are_traced(string sampler, string argument, int sampled, int unsampled, int without)
    {
        await using Collector collector = await Collector.StartAsync();
        using (Open(collector.Address, ("OTEL_TRACES_SAMPLER", sampler), ("OTEL_TRACES_SAMPLER_ARG", argument)))
        {
            using Activity ofTheWebServer = new Activity("ambient").Start(); // must not become the parent of a request that has none
            await AskAsync(Traced);
            await AskAsync(Later, flags: "00");
            await AskAsync(null);
        }

        Assert.Equal((sampled, unsampled), (collector.CountOf(Convert.FromHexString(Traced)), collector.CountOf(Convert.FromHexString(Later))));
        Assert.Equal(sampled + unsampled + without, collector.CountOf("GET /key/{key}"u8));
    }

    /// <summary>Most tests look only at the spans that are sent at the end. The first ones of a process can take long on a busy machine.</summary>
    private static ApiSettings Settings => new() { AdvertisedApi = "node1.test:8001", Version = "1.2.3", LastSpansTimeout = TimeSpan.FromSeconds(30) };

    /// <summary>For a collector that takes no spans at the end.</summary>
    private static ApiSettings Brief => Settings with { LastSpansTimeout = TimeSpan.FromSeconds(1) };

    private static OpenTelemetryVariables Variables(params (string Name, string Value)[] set) => new(set.ToDictionary(one => one.Name, one => one.Value));

    private static RequestTracing? Open(Uri? endpoint, params (string Name, string Value)[] set) => RequestTracing.Open(endpoint, Settings, Variables(set));

    /// <summary>Requests a key. The client traces the request unless <paramref name="trace"/> is null.</summary>
    private static Task AskAsync(string? trace, string flags = "01")
    {
        var context = new DefaultHttpContext();
        IHttpRequestFeature request = context.Features.Get<IHttpRequestFeature>()!;
        (request.Method, request.RawTarget) = ("GET", "/key/a");
        if (trace is not null) context.Request.Headers.TraceParent = $"00-{trace}-b7ad6b7169203331-{flags}";
        return RequestTracing.Around(_ => Task.CompletedTask)(context);
    }
}
