using Gache.Simulation.Checker;

namespace Gache.Simulation.Redis;

/// <summary>The ways in which workers take jobs.</summary>
internal enum QueueKind
{
    /// <summary>A list, with <c>BRPOP</c>. A pop with an unknown outcome may lose a job.</summary>
    List,

    /// <summary>A sorted set, with <c>BZPOPMIN</c>. It may lose jobs as a list does.</summary>
    SortedSet,

    /// <summary>A list, with <c>BLMOVE</c> to another one. A job stays there until it is done.</summary>
    SafeList,

    /// <summary>A stream with a consumer group. A job stays pending until it is done.</summary>
    Group,

    /// <summary>A stream that one worker follows with <c>XREAD</c>.</summary>
    Log,
}

/// <summary>The commands of one queue, and the account of its jobs. A job is a number.</summary>
/// <param name="key">The key, with a tag.</param>
/// <param name="kind">The way in which workers take its jobs.</param>
internal sealed class JobQueue(string key, QueueKind kind)
{
    /// <summary>No worker waits longer beside a job. A failover is part of this time.</summary>
    private static readonly TimeSpan MostBlocked = TimeSpan.FromSeconds(2);

    private readonly List<Job> jobs = [];
    private readonly List<(TimeSpan From, TimeSpan Until)> waits = []; // long ones that nothing has disturbed
    private int unknownTakes;
    private string lastRead = "0";

    /// <summary>The way in which workers take jobs.</summary>
    public QueueKind Kind => kind;

    /// <summary>The command that prepares the queue; null if it needs none.</summary>
    public string? Creation => kind == QueueKind.Group ? $"XGROUP CREATE {key} g 0 MKSTREAM" : null;

    /// <summary>The command that lists the jobs which were taken and are not done; null if the queue does not keep them.</summary>
    public string? Unfinished => kind switch
    {
        QueueKind.SafeList => $"LRANGE {key}-taken 0 -1",
        QueueKind.Group => $"XREADGROUP GROUP g w STREAMS {key} 0",
        _ => null,
    };

    /// <summary>Returns a new job, and the command that adds it.</summary>
    public (int Job, string Line) NextPush()
    {
        int job = jobs.Count;
        jobs.Add(new Job());
        return (job, kind switch
        {
            QueueKind.List or QueueKind.SafeList => $"LPUSH {key} {job}",
            QueueKind.SortedSet => $"ZADD {key} {job % 7} {job}",
            _ => $"XADD {key} * job {job}",
        });
    }

    /// <summary>Returns the command that takes a job.</summary>
    /// <param name="milliseconds">The timeout; 0 for none.</param>
    public string Take(int milliseconds) => kind switch
    {
        QueueKind.List => $"BRPOP {key}-empty {key} {milliseconds}e-3",
        QueueKind.SortedSet => $"BZPOPMIN {key} {milliseconds}e-3",
        QueueKind.SafeList => $"BLMOVE {key} {key}-taken RIGHT LEFT {milliseconds}e-3",
        QueueKind.Group => $"XREADGROUP GROUP g w COUNT 1 BLOCK {milliseconds} STREAMS {key} >",
        _ => $"XREAD COUNT 1 BLOCK {milliseconds} STREAMS {key} {lastRead}",
    };

    /// <summary>Returns the commands that tell the queue that a job is done, given the reply that had the job.</summary>
    public string[] Done(RedisReply taken) => kind switch
    {
        QueueKind.SafeList => [$"LREM {key}-taken 1 {taken.Text}"],
        QueueKind.Group => [$"XACK {key} g {IdOf(taken)}", $"XDEL {key} {IdOf(taken)}"],
        QueueKind.Log => [$"XTRIM {key} MINID {IdOf(taken)}"],
        _ => [],
    };

    /// <summary>Records the reply to a push.</summary>
    public void SeePush(int job, RedisReply reply, TimeSpan now) =>
        (jobs[job].IsRefused, jobs[job].AcknowledgedAt) = (reply.IsRefused, reply.IsExecuted ? now : null);

    /// <summary>Records and checks the reply to <see cref="Take"/>.</summary>
    /// <param name="reply">The reply.</param>
    /// <param name="began">When the command was sent.</param>
    /// <param name="now">The world's time.</param>
    /// <param name="isUndisturbed">True if no fault excuses a delay of the command.</param>
    public Violation? SeeTake(RedisReply reply, TimeSpan began, TimeSpan now, bool isUndisturbed)
    {
        if (isUndisturbed && now - began > MostBlocked) waits.Add((began, now));
        if (reply.IsUnknown && kind != QueueKind.Log) unknownTakes++;
        if (!reply.IsExecuted || reply.IsNull) return null;
        if (kind == QueueKind.Log) lastRead = IdOf(reply);
        int number = kind switch
        {
            QueueKind.SafeList => (int)reply.Number,
            QueueKind.List or QueueKind.SortedSet => (int)reply.Items()[1].Number,
            _ => JobOf(EntriesOf(reply)[0]),
        };
        Job job = jobs[number];
        if (job.IsTaken) return Broken("a job was taken twice", number);
        job.IsTaken = true;

        // The job was in the queue at least until this command took it.
        TimeSpan waitedUntil = isUndisturbed ? now : began;
        return job.AcknowledgedAt is { } since
            && waits.Exists(wait => Earlier(wait.Until, waitedUntil) - Later(wait.From, since) > MostBlocked)
            ? Broken("a worker stayed blocked while a job waited", number)
            : null;
    }

    /// <summary>Checks the account after the queue was emptied.</summary>
    /// <param name="unfinished">The reply to <see cref="Unfinished"/>, or null.</param>
    public Violation? Check(RedisReply? unfinished)
    {
        int[] kept = unfinished is null ? []
            : kind == QueueKind.Group ? [.. EntriesOf(unfinished).Where(static entry => !entry.Items()[1].IsNull).Select(JobOf)]
            : [.. unfinished.Items().Select(static item => (int)item.Number)];
        int missed = 0;
        foreach ((int number, Job job) in jobs.Index())
        {
            int copies = kept.Count(one => one == number);
            if (copies > 1) return Broken("a job was taken twice", number);
            if (job.IsRefused && (job.IsTaken || copies > 0)) return Broken("a refused job was added", number);
            if (job.IsTaken || (job.AcknowledgedAt is null && copies == 0)) continue;
            if (unfinished is not null && copies == 0) return Broken("a safe queue has lost a job", number);
            if (++missed > unknownTakes) return Broken("no worker got a job, although no pop had an unknown outcome for it", number);
        }

        return null;
    }

    private static RedisReply[] EntriesOf(RedisReply read) => read.Items()[0].Items()[1].Items();

    private static string IdOf(RedisReply read) => EntriesOf(read)[0].Items()[0].Text;

    private static int JobOf(RedisReply entry) => (int)entry.Items()[1].Items()[1].Number;

    private static TimeSpan Earlier(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Later(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private Violation Broken(string rule, int job) => new(rule, $"job {job} of the {kind} {key}");

    private sealed class Job
    {
        public TimeSpan? AcknowledgedAt { get; set; }

        public bool IsRefused { get; set; }

        public bool IsTaken { get; set; }
    }
}
