using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Concurrent PATCHes of a document lose no update through a killed leader (P1, P11).</summary>
public sealed class PatchFailoverTests
{
    private const int Clients = 8;
    private const int WritesInPhase = 5;

    [Fact]
    public async Task Concurrent_patches_lose_no_update_through_a_killed_leader()
    {
        await using Shard shard = await Shard.StartOfClusterAsync(3, "--routing", "proxy");
        Node leader = await shard.LeaderAsync();
        Node[] others = [.. shard.Nodes.Where(node => node != leader)];
        using var client = new Client(Wait.Deadline);
        foreach (string key in (string[])["members", "counter"]) await UntilDoneAsync(HttpMethod.Post, $"{key}?type=json", """{"n":0}""");

        await using var watch = new Watching(others, "key=counter");
        await watch.StandsAsync();
        ConcurrentDictionary<string, Answer> members = [], increments = [];
        int[] decided = new int[Clients];
        using var stop = new CancellationTokenSource();
        Task[] running = [.. Enumerable.Range(0, Clients).Select(RunAsync)];
        try
        {
            await GoOnAsync();
            await leader.Process.KillAsync();
            await GoOnAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(running);
        }

        Check(members, (await UntilDoneAsync(HttpMethod.Get, "members")).Json);
        JsonElement counter = (await UntilDoneAsync(HttpMethod.Get, "counter")).Json;
        Check(increments, counter);
        Assert.Equal(counter.GetPropertyCount() - 1, counter.GetProperty("n").GetInt32());

        // A watcher sees each version of the document, and no later one in its place.
        int[] versions = [.. Enumerable.Range(1, counter.GetProperty("n").GetInt32())];
        await Wait.UntilAsync("the watcher has all changes", () => watch.Changes.Count() >= versions.Length);
        Assert.Equal(versions, watch.Changes.Select(static change => JsonElement.Parse(change.Value!).GetProperty("n").GetInt32()));

        // Each patch adds a member of its own. Half of the clients also count, by a read and If-Match.
        async Task RunAsync(int number)
        {
            bool counts = number < Clients / 2;
            string url = others[number % others.Length].Key(counts ? "counter" : "members");
            for (int round = 0; !stop.IsCancellationRequested; round++)
            {
                Answer? read = counts ? await UntilDoneAsync(HttpMethod.Get, "counter?path=n") : null;
                string name = $"c{number}r{round}", patch = $$"""{"{{name}}":1,"n":{{read?.Json.GetInt32() + 1 ?? 0}}}""";
                Answer answer =
                    await client.SendAsync(HttpMethod.Patch, url, Encoding.UTF8.GetBytes(patch), counts ? [("If-Match", read!.ETag!)] : []);
                (counts ? increments : members)[name] = answer;
                if (answer.Status is 200 or 412) Interlocked.Increment(ref decided[number]);
            }
        }

        Task GoOnAsync()
        {
            int[] before = [.. decided];
            return Wait.UntilAsync("all clients go on", () => decided.Zip(before).All(one => one.First > one.Second + WritesInPhase));
        }

        Task<Answer> UntilDoneAsync(HttpMethod method, string target, string body = "") => Wait.ForAsync($"{method} {target}", async () =>
            await client.SendAsync(method, others[0].Key(target), Encoding.UTF8.GetBytes(body)) is { Status: 200 } answer ? answer : null);
    }

    private static void Check(ConcurrentDictionary<string, Answer> patches, JsonElement document)
    {
        Assert.Contains(patches.Values, static answer => answer.Status == 200);
        foreach ((string name, Answer answer) in patches.Where(static one => one.Value.Status != 504))
        {
            Assert.True(answer.Status is 200 or 412 or 429 or 503, $"{answer}");
            Assert.True(answer.Status == 200 == document.TryGetProperty(name, out _), $"{name} got {answer}");
        }
    }
}
