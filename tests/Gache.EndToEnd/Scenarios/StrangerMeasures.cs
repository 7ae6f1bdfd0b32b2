using System.Globalization;
using System.Net.Http.Headers;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Measures what strangers cost a client that has the cluster's key. Run it by hand, on a quiet machine (long-forms.md).</summary>
public sealed class StrangerMeasures
{
    private const int Rounds = 5;
    private const int HandshakesASecond = 200;
    private const int BadTokens = 5_000;

    private static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan Every = TimeSpan.FromMilliseconds(5);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Calm and busy times alternate, and the best round of each kind counts: other programs can only make a round worse.</summary>
    [Fact(Explicit = true)]
    public async Task Handshakes_and_bad_tokens_of_strangers_at_most_double_the_time_of_a_good_client()
    {
        using var folder = new TestFolder();
        ClusterKey key = ClusterKey.Create(), foreign = ClusterKey.Create();
        await File.WriteAllTextAsync(folder["key"], key.ToSecretPem(), Cancel);
        await using var node = new Node("node", folder["node"], null, ["--cluster-key", folder["key"]]);
        await node.StartReadyAsync();
        using var owner = new Client(key: key);
        await using var prober = new Prober(Every, number => number % 2 == 0
            ? owner.SendAsync(HttpMethod.Post, node.Key("a"), "value"u8.ToArray())
            : owner.SendAsync(HttpMethod.Get, node.Key("a")));

        string raft = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{node.RaftPort}");
        var kinds = new (string Name, Func<Task> Disturb)[]
        {
            ("calm", () => Task.Delay(RoundTime, Cancel)),
            ("handshakes at the API port", () => KnockAsync(node.Api, foreign)),
            ("handshakes at the raft port", () => KnockAsync(raft, foreign)),
            ("bad tokens", () => GuessAsync(node)),
        };
        double[] best = [.. kinds.Select(_ => double.MaxValue)];
        await Task.Delay(RoundTime, Cancel);
        prober.Take(); // the first requests compile the server's code
        for (int round = 1; round <= Rounds; round++)
        {
            for (int i = 0; i < kinds.Length; i++)
            {
                await kinds[i].Disturb();
                Prober.Figures figures = prober.Take();
                best[i] = Math.Min(best[i], figures.P99);
                TestContext.Current.SendDiagnosticMessage($"{kinds[i].Name}, round {round}: {figures}");
            }
        }

        for (int i = 1; i < kinds.Length; i++) Assert.True(best[i] <= 2 * best[0], $"{kinds[i].Name}: p99 {best[i]:0.0} ms, and {best[0]:0.0} ms when it is calm");
    }

    private static async Task KnockAsync(string address, ClusterKey foreign)
    {
        var knocks = new List<Task<(IReadOnlyList<string>? Trusted, string? Fault)>>();
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / HandshakesASecond));
        for (int n = 0; n < HandshakesASecond * RoundTime.TotalSeconds && await timer.WaitForNextTickAsync(Cancel); n++) knocks.Add(PeerHttp.AskTrustAsync(address, foreign, Cancel));
        foreach ((IReadOnlyList<string>? trusted, string? fault) in await Task.WhenAll(knocks)) Assert.True(trusted is null && fault is not null, "a stranger got in");
    }

    private static async Task GuessAsync(Node node)
    {
        using var handler = new SocketsHttpHandler { UseProxy = false };
        using var client = new HttpClient(handler);
        using var timer = new PeriodicTimer(RoundTime / BadTokens);
        var guesses = new List<Task<int>>();
        for (int n = 0; n < BadTokens; n++)
        {
            await timer.WaitForNextTickAsync(Cancel);
            guesses.Add(GuessOnceAsync(n));
        }

        Assert.DoesNotContain(200, await Task.WhenAll(guesses));

        async Task<int> GuessOnceAsync(int n)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, node.Key("a"));
            request.Headers.Authorization = new AuthenticationHeaderValue("Bearer", string.Create(CultureInfo.InvariantCulture, $"gache_{n:D32}"));
            try
            {
                using HttpResponseMessage answer = await client.SendAsync(request, Cancel);
                return (int)answer.StatusCode;
            }
            catch (HttpRequestException)
            {
                return 0; // the node closes connections with many bad tokens
            }
        }
    }
}
