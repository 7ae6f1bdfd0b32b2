namespace Gache.Store.Backlogs;

/// <summary>The keys in which well-known libraries keep a job that a worker has popped.</summary>
public static class QueueLibraries
{
    /// <summary>Returns true for Celery's <c>unacked</c> and Sidekiq's <c>retry</c> and <c>dead</c>, with any prefix.</summary>
    /// <remarks>
    /// These libraries pop a job on one connection, and may store it on another. Neither the command nor its connection shows the
    /// worker then, and a refusal would lose the job.
    /// </remarks>
    internal static bool IsOnlyForWorkers(ReadOnlySpan<byte> key, ValueKind kind) => kind == ValueKind.Hash
        ? key.EndsWith("unacked"u8)
        : kind == ValueKind.SortedSet && (key.EndsWith("retry"u8) || key.EndsWith("dead"u8));
}
