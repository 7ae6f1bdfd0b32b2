using System.Diagnostics;
using System.Globalization;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Queues;

/// <summary>The result of one queue in a trial.</summary>
/// <param name="Name">The queue.</param>
/// <param name="Acknowledged">The jobs whose enqueue succeeded.</param>
/// <param name="Refused">The jobs whose enqueue ended with an error.</param>
/// <param name="Retried">The jobs that were done at a later attempt.</param>
/// <param name="Lost">The numbers of the acknowledged jobs that were not done.</param>
/// <param name="DoneTwice">The jobs that were done more than once.</param>
/// <param name="Standstills">The longest time without a job, for each kill.</param>
internal sealed record QueueResult(
    string Name, int Acknowledged, int Refused, int Retried, int[] Lost, int DoneTwice, TimeSpan[] Standstills)
{
    public override string ToString() =>
        $"{Name}: {Acknowledged} acknowledged, {Refused} refused, {Retried} retried, {DoneTwice} done twice, " +
        $"{Lost.Length} lost [{string.Join(' ', Lost.Take(20))}], " +
        $"standstills in ms [{string.Join(' ', Standstills.Order().Select(time => (long)time.TotalMilliseconds))}]";
}

/// <summary>Runs all queues side by side, and causes failovers while they work. DESIGN.md describes the steps.</summary>
/// <param name="Jobs">Each queue does at least so many jobs.</param>
/// <param name="Kills">The count of failovers.</param>
internal sealed record QueueTrial(int Jobs, int Kills)
{
    /// <summary>A queue that does no job for so long has lost the rest.</summary>
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(1);

    private static int PauseMilliseconds => Variable("GACHE_QUEUE_PAUSE_MS") ?? 10;

    /// <summary>Returns a trial of this size, unless variables set another one.</summary>
    public static QueueTrial WithDefaults(int jobs, int kills) =>
        new(Variable("GACHE_QUEUE_JOBS") ?? jobs, Variable("GACHE_QUEUE_KILLS") ?? kills);

    /// <summary>Runs the trial at a follower. Each failover kills the leader, waits for the next one, and restarts it.</summary>
    /// <param name="shard">The nodes.</param>
    /// <param name="passwords">Each runs its own copy of all queues. An empty one stands for no login.</param>
    public async Task<QueueResult[]> RunAsync(Shard shard, string[]? passwords = null)
    {
        Node first = await shard.LeaderAsync();
        Node follower = shard.Nodes.First(node => node != first);
        List<RunningQueue> queues = [];
        foreach (string password in passwords ?? [""])
            queues.AddRange(await RunningQueue.StartAllAsync([follower.Api], PauseMilliseconds, password));

        return await RunAsync(queues.ToArray(), async () =>
        {
            Node leader = await shard.LeaderAsync();
            if (leader == follower) await shard.TransferToAsync(leader = first);
            await leader.Process.KillAsync();
            Node next = await shard.LeaderAsync();
            await leader.StartReadyAsync();
            if (next == follower) await shard.TransferToAsync(leader);
        });
    }

    /// <summary>Runs the trial at one server.</summary>
    public async Task<QueueResult[]> RunAsync(IEnumerable<string> addresses, Func<Task> failOver) =>
        await RunAsync(await RunningQueue.StartAllAsync(addresses, PauseMilliseconds), failOver);

    /// <summary>Runs the trial with queues that are started already, and ends their processes.</summary>
    public async Task<QueueResult[]> RunAsync(RunningQueue[] queues, Func<Task> failOver)
    {
        try
        {
            List<DateTimeOffset> times = [];
            await WorkAsync(queues);
            for (int kill = 0; kill < Kills; kill++)
            {
                times.Add(DateTimeOffset.UtcNow);
                await failOver();
                await WorkAsync(queues);
            }

            times.Add(DateTimeOffset.UtcNow);
            foreach (RunningQueue queue in queues) queue.Finish();
            await WaitAsync(queues, queue => queue.Journal.IsFinished && !queue.Journal.Missing.Any());
            return [.. queues.Select(queue => ResultOf(queue.Name, queue.Journal, times))];
        }
        finally
        {
            foreach (RunningQueue queue in queues) await queue.DisposeAsync();
        }
    }

    private static QueueResult ResultOf(string name, JobJournal journal, List<DateTimeOffset> times) => new(
        name, journal.Acknowledged, journal.Refused, journal.Retried, [.. journal.Missing], journal.DoneTwice,
        [.. times.Zip(times[1..], (from, to) => journal.LongestStandstill(from, to))]);

    private static int? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    /// <summary>Waits until each queue has done its share of jobs between two kills.</summary>
    private async Task WorkAsync(RunningQueue[] queues)
    {
        int share = (Jobs + Kills) / (Kills + 1);
        Dictionary<RunningQueue, int> goals = queues.ToDictionary(queue => queue, queue => queue.Poll() + share);
        RunningQueue[] stuck = await WaitAsync(queues, queue => queue.Journal.Done >= goals[queue]);
        Assert.True(stuck.Length == 0, $"these queues stand still: {string.Join(", ", stuck.Select(queue => queue.Name))}");
    }

    /// <summary>Waits until all queues meet a condition. Returns those that do not, and did no job for the idle timeout.</summary>
    private static async Task<RunningQueue[]> WaitAsync(RunningQueue[] queues, Func<RunningQueue, bool> isMet)
    {
        var idle = Stopwatch.StartNew();
        return await Wait.ForAsync("the queues have done their jobs", () =>
        {
            foreach (RunningQueue queue in queues)
            {
                (int before, bool wasMet) = (queue.Journal.Done, isMet(queue));
                if (queue.Poll() > before && !wasMet) idle.Restart();
            }

            RunningQueue[] behind = [.. queues.Where(queue => !isMet(queue))];
            return Task.FromResult(behind.Length == 0 || idle.Elapsed > IdleTimeout ? behind : null);
        }, TimeSpan.FromHours(1));
    }
}
