using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;

namespace Gache.EndToEnd.Harness;

/// <summary>Clients that use every kind of write and know exactly what must be stored at the end.</summary>
/// <remarks>
/// A client repeats each request with the same Idempotency-Key, through any node, until its outcome is clear. So a write that takes effect
/// twice, or not at all, shows in the next answer or at the end.
/// </remarks>
internal sealed class MixedLoad : IAsyncDisposable
{
    private const int KeysOfAPrefix = 4;

    private static readonly TimeSpan LongWait = TimeSpan.FromMinutes(2);

    private readonly CancellationTokenSource stop = new();
    private readonly ClientSpeed speed = new();
    private readonly Client client;
    private readonly ConcurrentDictionary<string, string?> expected = new();
    private readonly IReadOnlyList<Node> nodes;
    private readonly Task[] tasks;
    private int rounds;
    private int repeats;

    public MixedLoad(IReadOnlyList<Node> nodes, int clients, string? token = null)
    {
        // The timeout is short, so that some answers are missed and some requests repeated.
        client = new Client(TimeSpan.FromMilliseconds(1_500), token: token);
        this.nodes = nodes;
        tasks = [.. Enumerable.Range(0, clients).Select(number => Task.Run(() => RunAsync(number)))];
    }

    /// <summary>Every key that was ever written, with its value. Null means that the key must be deleted.</summary>
    public IReadOnlyDictionary<string, string?> Expected => expected;

    /// <summary>The number of completed rounds. A round has every kind of write.</summary>
    public int Rounds => Volatile.Read(ref rounds);

    /// <summary>The number of requests that were repeated because their outcome was not clear.</summary>
    public int Repeats => Volatile.Read(ref repeats);

    /// <summary>Waits until this many more rounds are complete, which shows that the system still works.</summary>
    public Task GoOnAsync(int more = 20)
    {
        int goal = Rounds + more;
        return speed.HurryUntilAsync($"{more} more rounds of writes are done", async () =>
        {
            if (tasks.FirstOrDefault(task => task.IsFaulted) is { } failed) await failed;
            return Rounds >= goal;
        }, LongWait);
    }

    /// <summary>Stops after the present rounds, so that the outcome of every write is known.</summary>
    /// <exception cref="Exception">A client got a wrong answer.</exception>
    public async Task StopAsync()
    {
        await stop.CancelAsync();
        await Task.WhenAll(tasks);
    }

    public async ValueTask DisposeAsync()
    {
        await stop.CancelAsync();
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stop.Dispose();
        client.Dispose();
    }

    private async Task RunAsync(int number)
    {
        var random = new Random(number);
        string? revision = null;
        for (int n = 0; !stop.IsCancellationRequested; n++)
        {
            await AddAsync(random, number, n);
            revision = await ReplaceAsync(random, number, n, revision);
            await LeaseAsync(random, number, n);
            await TransferAsync(random, number, n);
            await DeletePrefixAsync(random, number, n);
            Interlocked.Increment(ref rounds);
        }
    }

    private async Task AddAsync(Random random, int number, int n)
    {
        string key = $"count-{number}";
        for (int times = random.Next(10) == 0 ? 2 : 1; times > 0; times--) // sometimes repeats an answered request, which must count only once
        {
            Answer added = await SendAsync(random, HttpMethod.Post, $"/key/{key}?add=1", "", ("Idempotency-Key", $"add-{n}"));
            Assert.Equal((200, $"{n + 1}"), (added.Status, added.Text));
        }

        expected[key] = $"{n + 1}";
    }

    /// <summary>Replaces a value with its latest revision as the condition, and checks that the previous revision fails.</summary>
    private async Task<string> ReplaceAsync(Random random, int number, int n, string? revision)
    {
        string key = $"version-{number}";
        (string, string) condition = revision is null ? ("If-None-Match", "*") : ("If-Match", revision);
        Answer replaced = await SendAsync(random, HttpMethod.Put, $"/key/{key}", $"{n}", condition, ("Idempotency-Key", $"replace-{n}"));
        Assert.True(replaced.Status == (revision is null ? 201 : 200), $"{key}, {n}: {replaced}");
        Answer refused = await SendAsync(random, HttpMethod.Put, $"/key/{key}", "wrong", condition, ("Idempotency-Key", $"late-{n}"));
        Assert.True(refused.Status == 412, $"{key}, {n}, with the revision before: {refused}");
        expected[key] = $"{n}";
        return replaced.ETag!;
    }

    private async Task LeaseAsync(Random random, int number, int n)
    {
        string kept = $"lease-{number}";
        string brief = $"brief-{number}-{n}";
        Answer[] answers =
        [
            await SendAsync(random, HttpMethod.Put, $"/key/{kept}?ttl=1h", $"{n}", ("Idempotency-Key", $"lease-{n}")),
            await SendAsync(random, HttpMethod.Post, $"/key/{kept}?touch=2h", "", ("Idempotency-Key", $"touch-{n}")),
            await SendAsync(random, HttpMethod.Post, $"/key/{brief}?ttl=500ms", $"{n}", ("Idempotency-Key", "once")),
        ];
        Assert.All(answers, answer => Assert.True(answer.Status is 200 or 201, $"{kept}, {n}: {answer}"));
        expected[kept] = $"{n}";
        expected[brief] = null;
    }

    private async Task TransferAsync(Random random, int number, int n)
    {
        string tag = $"{{bank-{number}}}";
        Answer moved = await SendAsync(random, HttpMethod.Post, "/txn",
            $$"""{"then":[{"op":"add","key":"{{tag}}ann","value":-1},{"op":"add","key":"{{tag}}bob","value":1}]}""", ("Idempotency-Key", $"transfer-{number}-{n}"));
        Assert.True(moved.Status == 200, $"{tag}, {n}: {moved}");
        Assert.Equal([$"{-n - 1}", $"{n + 1}"], moved.Json.GetProperty("results").EnumerateArray().Select(result => result.GetProperty("value").GetString()));
        expected[$"{tag}ann"] = $"{-n - 1}";
        expected[$"{tag}bob"] = $"{n + 1}";
    }

    /// <summary>Writes keys in a batch, deletes those with a prefix, and deletes the key beside them one round later.</summary>
    private async Task DeletePrefixAsync(Random random, int number, int n)
    {
        string beside = $"tmp-{number}-{n}";
        string[] keys = [beside, .. Enumerable.Range(0, KeysOfAPrefix).Select(i => $"{beside}-{i}")];
        string lines = string.Join('\n', keys.Select(key => $$"""{"op":"set","key":"{{key}}","value":"{{n}}","idempotency_key":"once"}"""));
        await Wait.UntilAsync("every line of a batch is done", async () =>
        {
            Answer batch = await SendAsync(random, HttpMethod.Post, "/batch", lines);
            Assert.True(batch.Status == 200, $"{beside}: {batch}");
            return batch.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Count(line => JsonElement.Parse(line).GetProperty("status").GetInt32() is 200 or 201) == keys.Length;
        }, LongWait);

        string cursor = "";
        await Wait.UntilAsync("a prefix is deleted", async () =>
        {
            Answer deleted = await SendAsync(random, HttpMethod.Delete, $"/keys?prefix={beside}-{cursor}", null);
            Assert.True(deleted.Status == 200, $"{beside}: {deleted}");
            bool isMore = deleted.Json.TryGetProperty("cursor", out JsonElement next);
            cursor = isMore ? $"&cursor={next.GetString()}" : "";
            return !isMore;
        }, LongWait);
        foreach (string key in keys) expected[key] = null;
        expected[beside] = $"{n}";

        if (n == 0) return;
        Answer gone = await SendAsync(random, HttpMethod.Delete, $"/key/tmp-{number}-{n - 1}", null, ("Idempotency-Key", "gone"));
        Assert.True(gone.Status == 204, $"{beside}: {gone}");
        expected[$"tmp-{number}-{n - 1}"] = null;
    }

    /// <summary>Sends a request to random nodes until an answer says whether it took effect.</summary>
    private Task<Answer> SendAsync(Random random, HttpMethod method, string target, string? body, params (string, string)[] headers) =>
        Wait.ForAsync($"{method} {target} has a clear outcome", async () =>
        {
            await speed.RestAsync();
            Node node = nodes[random.Next(nodes.Count)];
            Answer answer = await client.FollowAsync(method, $"{node.Url}{target}", body is null ? null : Encoding.UTF8.GetBytes(body), headers);
            if (answer.Status is not (0 or 307 or 429 or 503 or 504 or 508)) return answer;
            Interlocked.Increment(ref repeats);
            return null;
        }, LongWait);
}
