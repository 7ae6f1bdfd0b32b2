using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside;

/// <summary>
/// Sends a node more requests than it can take (P10). It refuses those above its limit at once and does not apply them (P11), carries out
/// the others, and keeps its memory bounded.
/// </summary>
public sealed class OverloadTests
{
    private const int Clients = 9_000;
    private const int Queue = 8_192;
    private const long MostMemoryKilobytes = 700 * 1024;

    [Fact]
    public async Task What_is_beyond_the_queue_is_refused_at_once_and_not_done_and_what_was_taken_is_done()
    {
        using var folder = new TestFolder();
        await using var node = new Node("node", folder["node"], null, "--request-timeout", "2m", "--slow-request", "0") { From = folder.Path, HasRaft = false };
        node.Start(Strace.HoldSyncs(folder["trace"], from: 12));
        using HeldSyncs held = new(node.Process);
        await node.ReadyAsync();
        using var patient = new Client(TimeSpan.FromMinutes(2));
        Task<Answer> first = await UntilTheDiskStandsStillAsync(node, patient);

        using Crowd crowd = await Crowd.ConnectAsync(node.Port, Clients);
        Task<IReadOnlyList<CrowdAnswer>> asked = crowd.PostAsync(TimeSpan.FromMinutes(2));
        int beyond = Clients - (Queue - 1); // the first one waits in the queue, too
        await Wait.UntilAsync("all writes above the queue's limit are refused while the disk hangs", () => Task.FromResult(crowd.Answered >= beyond), TimeSpan.FromSeconds(60));
        Assert.Equal(beyond, crowd.Answered);
        Assert.InRange(ProcessMemory.PeakKilobytes(node.Process), 1, MostMemoryKilobytes);
        // The machine may be slow for some seconds, but a node that refuses late is always late.
        await Wait.UntilAsync("clients that come while the queue is full are refused at once", async () => await MedianOfRefusalsAsync(node) < Crowd.SoonRefused);
        held.Dispose();

        IReadOnlyList<CrowdAnswer> answers = await asked;
        CrowdAnswer[] done = [.. answers.Where(answer => answer.Status == 200)];
        CrowdAnswer[] refused = [.. answers.Where(answer => answer.Status == 429)];
        Assert.Equal((Queue - 1, beyond, 200), (done.Length, refused.Length, (await first).Status));
        Assert.All(refused, answer =>
        {
            Assert.Contains("\r\nRetry-After: 1\r\n", answer.Text, StringComparison.Ordinal);
            Assert.Contains("\r\nGache-Retry-After-Ms: 1000\r\n", answer.Text, StringComparison.Ordinal);
            Assert.Contains("\"code\":\"overloaded\",\"outcome\":\"not-applied\",\"retryable\":true", answer.Text, StringComparison.Ordinal);
        });
        foreach (CrowdAnswer answer in refused.Take(100)) Assert.Equal(404, (await node.Client.SendAsync(HttpMethod.Get, node.Key($"crowd-{answer.Number}"))).Status);
        foreach (CrowdAnswer answer in done.Take(100)) Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Get, node.Key($"crowd-{answer.Number}"))).Status);
        Assert.Equal(200, (await node.Client.SendAsync(HttpMethod.Post, node.Key("late"), "v"u8.ToArray())).Status); // this client was refused before, and its connection still works
    }

    /// <summary>Returns the median of several refusals. The machine may pause for longer than any single answer takes.</summary>
    private static async Task<TimeSpan> MedianOfRefusalsAsync(Node node)
    {
        var times = new List<TimeSpan>();
        for (int i = 0; i < 21; i++)
        {
            long began = Stopwatch.GetTimestamp();
            Assert.Equal(429, (await node.Client.SendAsync(HttpMethod.Post, node.Key("late"), "v"u8.ToArray())).Status);
            times.Add(Stopwatch.GetElapsedTime(began));
        }

        times.Sort();
        return times[times.Count / 2];
    }

    /// <summary>Sends writes until one gets no answer.</summary>
    /// <returns>That write.</returns>
    private static async Task<Task<Answer>> UntilTheDiskStandsStillAsync(Node node, Client patient)
    {
        return await Wait.ForAsync("a write waits for the disk", async () =>
        {
            Task<Answer> write = patient.SendAsync(HttpMethod.Post, node.Key("first"), "v"u8.ToArray());
            while (!write.IsCompleted)
            {
                string figures = (await node.Client.SendAsync(HttpMethod.Get, $"{node.Url}/metrics")).Text;
                string? age = figures.Split('\n').FirstOrDefault(line => line.StartsWith("gache_disk_wal_unsynced_age_seconds", StringComparison.Ordinal));
                if (age is not null && double.Parse(age.Split(' ')[1], CultureInfo.InvariantCulture) > 5) return write; // the machine may pause for a second or two
            }

            return null;
        });
    }
}
