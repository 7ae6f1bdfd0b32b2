namespace Gache.Simulation.Redis;

/// <summary>Clients add jobs to a queue of each kind. Workers of their own wait for jobs all the time, at any node.</summary>
/// <remarks>Some workers leave or are unblocked: while they wait, or at about the moment of their first try.</remarks>
internal sealed class Queues(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    /// <summary>The number of the workers in a trace.</summary>
    private const int Worker = 100;

    private const int Burst = 10; // so many jobs wake their workers in any order
    private const int BusyWorkers = 12;
    private const double RacesWithWait = 0.25;
    private const double IsInterrupted = 0.3;
    private const double IsPipeline = 0.1;
    private static readonly Interruption[] Interruptions = Enum.GetValues<Interruption>();
    private static readonly int[] Pushes = [1, 1, 2, 2, 3, 4, 4, Burst];
    private static readonly int[] Timeouts = [0, 0, 0, 30, 4_000];
    private static readonly TimeSpan MostUntilWait = TimeSpan.FromMilliseconds(3);
    private static readonly TimeSpan MostWork = TimeSpan.FromMilliseconds(30);
    private static readonly TimeSpan MostRest = TimeSpan.FromSeconds(1);

    private readonly JobQueue[] queues = [.. Enum.GetValues<QueueKind>().Select(kind => new JobQueue(redis.NewKey(), kind))];
    private readonly HashSet<JobQueue> created = [];
    private readonly List<JobQueue> workers = []; // the queue of each worker that has not ended
    private int racing; // pushes under way that belong to no client
    private bool hasBegun;
    private bool isStopped;

    /// <inheritdoc/>
    public Task ActAsync(RedisSocket connection, int focus)
    {
        if (!hasBegun) Array.ForEach(queues, Hire);
        hasBegun = true;
        JobQueue queue = queues[focus % queues.Length];
        return redis.HasOnlyRaces ? TryCreateAsync(connection, queue) : PushAsync(connection, queue, random.Pick(Pushes));
    }

    /// <inheritdoc/>
    /// <remarks>Only a job ends a worker that has no timeout. So one that is never woken shows as a client that does not end.</remarks>
    public async Task<bool> TryFinishAsync(RedisSocket connection)
    {
        isStopped = true;
        foreach (JobQueue queue in workers.ToArray()) await PushAsync(connection, queue, 1).ConfigureAwait(false);
        if (workers.Count > 0 || racing > 0) return false;
        foreach (JobQueue queue in queues.Where(created.Contains))
        {
            RedisReply last;
            do last = await TakeAsync(connection, queue, milliseconds: 1).ConfigureAwait(false);
            while (last.IsExecuted && !last.IsNull);

            if (last.NeedsUpgrade) continue;
            RedisReply? unfinished = queue.Unfinished is { } line ? (await connection.SendAsync(line).ConfigureAwait(false))[0] : null;
            if (!last.IsExecuted || unfinished is { IsExecuted: false }) return false;
            if (queue.Check(unfinished) is { } violation) redis.World.Fail(violation);
        }

        return true;
    }

    private bool IsBusy(JobQueue queue) => redis.World.HasBusyQueues && queue.Kind != QueueKind.Log;

    private void Hire(JobQueue queue)
    {
        int count = queue.Kind == QueueKind.Log || redis.HasOnlyRaces || random.Chance(0.5) ? 1 : 3;
        for (int left = IsBusy(queue) ? BusyWorkers : count; left > 0; left--)
        {
            workers.Add(queue);
            WorkAfter(MostRest, queue);
        }
    }

    private async Task PushAsync(RedisSocket connection, JobQueue queue, int count)
    {
        if (!await TryCreateAsync(connection, queue).ConfigureAwait(false)) return;
        (int Job, string Line)[] pushes = [.. Enumerable.Range(0, count).Select(_ => queue.NextPush())];
        string[] lines = [.. pushes.Select(static push => push.Line)];
        RedisReply[] replies = await (random.Chance(0.2) ? connection.ExecAsync(lines) : connection.SendAsync(lines)).ConfigureAwait(false);
        for (int i = 0; i < count; i++) queue.SeePush(pushes[i].Job, replies[i], redis.Now);
    }

    private async Task<bool> TryCreateAsync(RedisSocket connection, JobQueue queue)
    {
        if (created.Contains(queue)) return true;
        if (queue.Creation is { } line && !(await connection.SendAsync(line).ConfigureAwait(false))[0].IsExecuted) return false;
        created.Add(queue); // BUSYGROUP is as good as OK
        return true;
    }

    private void WorkAfter(TimeSpan most, JobQueue queue) => redis.World.Scheduler.After(random.Between(TimeSpan.Zero, most), () =>
    {
        if (isStopped) workers.Remove(queue);
        else if (created.Contains(queue) && redis.Connect(Worker) is { } connection) redis.Launch(() => WorkAsync(connection, queue));
        else WorkAfter(MostRest, queue);
    });

    private async Task WorkAsync(RedisSocket connection, JobQueue queue)
    {
        if (redis.HasOnlyRaces || random.Chance(RacesWithWait)) Race(queue, jobs: 1);
        if (IsBusy(queue) && random.Chance(0.5 / Burst)) Race(queue, Burst); // fewer jobs than workers take, so that they go on waiting
        if (!redis.HasOnlyRaces && queue.Kind != QueueKind.Log && random.Chance(IsPipeline))
            await TakeSeveralAsync(connection, queue).ConfigureAwait(false);

        if (!redis.HasOnlyRaces && random.Chance(IsInterrupted))
        {
            TimeSpan most = random.Chance(RacesWithWait) ? MostUntilWait : MostRest;
            connection.InterruptAfter(random.Between(TimeSpan.Zero, most), random.Pick(Interruptions));
        }

        RedisReply reply = await TakeAsync(connection, queue, random.Pick(Timeouts)).ConfigureAwait(false);
        WorkAfter(reply.IsExecuted ? MostWork : MostRest, queue);
    }

    /// <summary>Adds jobs at about the moment between a worker's first try and its wait.</summary>
    private void Race(JobQueue queue, int jobs)
    {
        racing++;
        redis.World.Scheduler.After(random.Between(TimeSpan.Zero, MostUntilWait), () => redis.Launch(async () =>
        {
            if (redis.Connect(Worker) is { } connection) await PushAsync(connection, queue, jobs).ConfigureAwait(false);
            racing--;
        }));
    }

    /// <summary>Sends a pipeline of takes. Its replies come together, so they do not show how long each has waited.</summary>
    private async Task TakeSeveralAsync(RedisSocket connection, JobQueue queue)
    {
        TimeSpan began = redis.Now;
        foreach (RedisReply reply in await connection.BlockAsync(queue.Take(milliseconds: 30), times: 3).ConfigureAwait(false))
        {
            if (queue.SeeTake(reply, began, redis.Now, isUndisturbed: false) is { } violation) redis.World.Fail(violation);
            if (reply is { IsExecuted: true, IsNull: false } && queue.Done(reply) is [_, ..] done)
                await connection.ExecAsync(done).ConfigureAwait(false);
        }
    }

    private async Task<RedisReply> TakeAsync(RedisSocket connection, JobQueue queue, int milliseconds)
    {
        TimeSpan began = redis.Now;
        RedisReply reply = await connection.BlockAsync(queue.Take(milliseconds)).ConfigureAwait(false);
        SimulatedSession session = connection.Session;
        if (session.MustTakeNothing) redis.Count(RedisCounts.Interruptions);
        if (session.MustTakeNothing && reply is { IsError: false, IsNull: false })
            redis.World.Fail(new("a worker took a job after it had left or was unblocked", $"{reply}"));

        bool isUndisturbed = !session.HasLeft && redis.IsUndisturbed(connection.Machine, began);
        if (queue.SeeTake(reply, began, redis.Now, isUndisturbed) is { } violation) redis.World.Fail(violation);
        if (!reply.IsExecuted || reply.IsNull) return reply;
        redis.Count(RedisCounts.Jobs);
        if (redis.Now - began > MostRest) redis.Count(RedisCounts.Wakings);
        if (session.HasLeft || queue.Done(reply) is not [_, ..] done) return reply;
        await connection.ExecAsync(done).ConfigureAwait(false);
        return reply;
    }
}
