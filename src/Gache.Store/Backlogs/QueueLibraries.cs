using System.Text;
using Gache.Store.Eviction;

namespace Gache.Store.Backlogs;

/// <summary>The keys in which well-known libraries keep a job that a worker has popped.</summary>
public static class QueueLibraries
{
    private static readonly (string Name, string Queue, string[] Keys)[] All =
    [
        ("Sidekiq", "queue:default", ["schedule", "retry", "dead"]),
        ("Celery", "celery", ["unacked"]),
    ];

    /// <summary>Returns a warning for each library whose default queue is in a list of <c>--overflow</c> without its other keys.</summary>
    public static IEnumerable<string> FindGaps(CacheKeys listed) =>
        from database in Enumerable.Range(0, Databases.Count)
        from library in All
        where IsIn(listed, database, library.Queue)
        let missing = library.Keys.Where(key => !IsIn(listed, database, key)).Select(key => database == 0 ? key : $"db{database}/{key}")
        where missing.Any()
        select $"If you use {library.Name}, add {string.Join(',', missing)} to --overflow. "
            + "Otherwise the jobs that its workers keep there can fill the memory, and get lost";

    /// <summary>Returns true if an element that is pushed to the right end of a list is a job that Sidekiq puts back.</summary>
    /// <remarks>
    /// Its producers push to the left end. A stopping worker uses any connection of its pool, also one that has popped no job.
    /// Other programs enqueue at the right end of keys with such names, so only the job's id shows Sidekiq.
    /// </remarks>
    public static bool IsReturnedJob(ReadOnlySpan<byte> key, ReadOnlySpan<byte> element) =>
        key.IndexOf("queue:"u8) >= 0 && element.IndexOf("\"jid\":"u8) >= 0;

    /// <summary>Returns true for Celery's <c>unacked</c>, Sidekiq's <c>retry</c> and <c>dead</c>, and RQ's <c>rq:wip:</c>.</summary>
    /// <remarks>
    /// These libraries pop a job on one connection, and may store it on another. Neither the command nor its connection shows the
    /// worker then, and a refusal would lose the job. The keys may have any prefix.
    /// </remarks>
    internal static bool IsOnlyForWorkers(ReadOnlySpan<byte> key, ValueKind kind) => kind == ValueKind.Hash
        ? key.EndsWith("unacked"u8)
        : kind == ValueKind.SortedSet && (key.EndsWith("retry"u8) || key.EndsWith("dead"u8) || key.IndexOf("rq:wip:"u8) >= 0);

    private static bool IsIn(CacheKeys listed, int database, string name) =>
        listed.Contains(Databases.KeyOf(database, Encoding.ASCII.GetBytes(name)).Span);
}
