using System.Diagnostics;
using Gache.Compare.Wires;

namespace Gache.Compare.Neighbours;

/// <summary>The figures of one round. The arrays have the p99 in milliseconds at the leader, and then at followers, if any.</summary>
internal sealed record NeighbourRound(
    double[] LockP99, double[] SessionP99, long BystanderErrors, double SuccessesPerSecond, long NeighbourErrors, string? FirstError);

/// <summary>Measures bystanders beside one neighbour at one server, round by round.</summary>
/// <param name="neighbour">The load.</param>
/// <param name="findAddresses">Returns the present leader, and then its followers.</param>
internal sealed class NeighbourTrial(Neighbour neighbour, Func<Task<string[]>> findAddresses)
{
    private readonly byte[][] pipelines = [.. neighbour.Pipelines.Select(BlockingClient.Encode)];
    private bool isSetUp;

    public List<NeighbourRound> Rounds { get; } = [];

    /// <summary>Runs a round. It lasts until the neighbour has the replies to all pipelines that it began in time.</summary>
    public async Task<NeighbourRound> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        string[] addresses = await findAddresses().ConfigureAwait(false);
        if (!neighbour.VisitsAllNodes) addresses = [.. addresses.Take(2)];
        if (!isSetUp || neighbour.RunsOnce)
        {
            using RespConnection connection = await RespConnection.OpenAsync(addresses[0], stop).ConfigureAwait(false);
            await connection.RunAllAsync(neighbour.SetUp, stop).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            isSetUp = true;
        }

        string loaded = addresses[neighbour.VisitsAllNodes ? Rounds.Count % addresses.Length : 0];
        BlockingClient[] clients = [.. pipelines.Select(_ => new BlockingClient(loaded))];
        Bystander[] locks = [.. addresses.Select(Bystander.WithLock)];
        Bystander[] sessions = [.. addresses.Select(Bystander.WithSession)];
        Bystander[] bystanders = [.. locks, .. sessions];
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
        CancellationToken ended = end.Token;
        Task beats = Task.WhenAll(bystanders.Select(bystander => BlockingClient.OnThreadAsync(() => bystander.Run(ended))));
        try
        {
            var clock = Stopwatch.StartNew();
            var minimum = Task.Delay(duration, stop);
            Task<long>[] loads =
                [.. clients.Select((client, n) => BlockingClient.OnThreadAsync(() => Load(client, pipelines[n], minimum)))];
            long replies = (await Task.WhenAll(loads).ConfigureAwait(false)).Sum();
            double seconds = clock.Elapsed.TotalSeconds;
            await minimum.ConfigureAwait(false);
            await end.CancelAsync().ConfigureAwait(false);
            await beats.ConfigureAwait(false);

            long errors = clients.Sum(static client => client.Errors);
            IEnumerable<string?> texts = bystanders.Select(static b => b.FirstError).Concat(clients.Select(static c => c.FirstError));
            return new NeighbourRound(
                [.. locks.Select(static bystander => bystander.P99)], [.. sessions.Select(static bystander => bystander.P99)],
                bystanders.Sum(static bystander => bystander.Errors), replies == 0 ? 0 : (replies - errors) / seconds, errors,
                texts.FirstOrDefault(static text => text is not null));
        }
        finally
        {
            await end.CancelAsync().ConfigureAwait(false);
            await beats.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (IDisposable connection in bystanders.Concat<IDisposable>(clients)) connection.Dispose();
        }
    }

    /// <summary>Repeats a pipeline until a task has ended. Returns the number of replies.</summary>
    private long Load(BlockingClient client, byte[] pipeline, Task until)
    {
        long replies = 0;
        do
        {
            client.Send(pipeline);
            for (int i = 0; i < neighbour.Depth; i++) client.ReadReply();
            replies += neighbour.Depth;
        }
        while (!until.IsCompleted && !neighbour.RunsOnce);

        return replies;
    }
}
