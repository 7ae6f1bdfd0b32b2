using System.Globalization;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Simulation.Checker;
using Gache.Simulation.Workload;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>
/// Checks that the answers which six clients got from three real nodes under faults form a valid history: each key behaves as one register
/// (P1, P6, P11).
/// </summary>
/// <remarks>
/// <c>GACHE_HISTORY_SECONDS</c> makes the run longer (300 for the long form). Each request has its own connection, because the HTTP client
/// may silently repeat a request on a pooled connection that was closed. Every write is a PUT, whose answer tells whether the key existed.
/// </remarks>
[ShortForm]
public sealed class HistoryTests
{
    private const int Clients = 6;
    private const int Keys = 4;
    private const int LeastFaults = 3;
    private const int LeastDone = 200;
    private static readonly TimeSpan ShortForm = TimeSpan.FromSeconds(8);

    [Fact]
    public async Task Histories_of_six_clients_are_linearizable_while_nodes_are_paused_killed_and_restarted()
    {
        await using Shard shard = await Shard.StartAsync();
        using var end = new CancellationTokenSource(
            int.TryParse(Environment.GetEnvironmentVariable("GACHE_HISTORY_SECONDS"), CultureInfo.InvariantCulture, out int seconds)
                ? TimeSpan.FromSeconds(seconds) : ShortForm);
        var history = new History();
        using var stop = new CancellationTokenSource();
        Task[] clients = [.. Enumerable.Range(0, Clients).Select(client => Task.Run(() => AskAsync(shard, history, client, stop.Token)))];
        var dice = new Random(1);
        int faults = 0;
        try
        {
            // On a busy machine the time may be over sooner than these.
            while (faults < LeastFaults)
            {
                faults += (await Faults.OneAfterTheOtherAsync(
                    async () => [dice.Next(2) == 0 ? await shard.LeaderAsync() : shard.Nodes[dice.Next(shard.Nodes.Count)]], dice, end.Token)).Sum();
            }

            await Wait.UntilAsync($"{LeastDone} operations are done", () =>
            {
                lock (history) return Task.FromResult(history.DoneCount >= LeastDone);
            });
        }
        finally
        {
            await stop.CancelAsync();
        }

        await Task.WhenAll(clients);

        Violation? violation = HistoryChecker.Check(history.Operations);
        Assert.True(violation is null, $"{violation}");
        TestContext.Current.TestOutputHelper?.WriteLine($"{history.Operations.Count} operations, {history.DoneCount} done, {faults} faults: linearizable");
    }

    private static async Task AskAsync(Shard shard, History history, int client, CancellationToken end)
    {
        using var http = new Client(TimeSpan.FromSeconds(8));
        var random = new Random(client);
        while (!end.IsCancellationRequested)
        {
            string key = $"h{random.Next(Keys)}";
            string url = shard.Nodes[random.Next(shard.Nodes.Count)].Key(key);
            OperationKind kind = random.Next(2) == 0 ? OperationKind.Put : OperationKind.Read;
            ClientOperation operation;
            lock (history) operation = history.Invoke(client, kind, key);
            byte[]? body = kind == OperationKind.Put ? Encoding.ASCII.GetBytes(operation.Value.ToString(CultureInfo.InvariantCulture)) : null;
            HttpMethod method = kind == OperationKind.Put ? HttpMethod.Put : HttpMethod.Get;
            string routing = kind == OperationKind.Read && client % 2 == 0 ? "proxy" : "redirect"; // a follower answers the first itself
            Answer answer = await http.SendAsync(method, url, body, ("Connection", "close"), ("Gache-Routing", routing));
            if (answer.Status == 307) answer = await http.SendAsync(method, answer.Location!, body, ("Connection", "close"));
            lock (history) Note(history, operation, answer);
            if (answer.Outcome != RequestOutcome.Done) await Task.Delay(TimeSpan.FromMilliseconds(random.Next(20)), CancellationToken.None);
        }
    }

    private static void Note(History history, ClientOperation operation, Answer answer)
    {
        ulong revision = answer.ETag is { } tag ? ulong.Parse(tag.Trim('"'), CultureInfo.InvariantCulture) : 0;
        bool isRead = operation.Kind == OperationKind.Read;
        if (answer.Outcome == RequestOutcome.Done && isRead) history.CompleteRead(operation, true, long.Parse(answer.Text, CultureInfo.InvariantCulture), revision);
        else if (answer.Outcome == RequestOutcome.Done) history.Complete(operation, revision, existed: answer.Status == 200);
        else if (answer.Status == 404 && isRead) history.CompleteRead(operation, false, 0, 0);
        else if (answer.Outcome == RequestOutcome.NotApplied) history.Refuse(operation);
        else history.GiveUp(operation);
    }
}
