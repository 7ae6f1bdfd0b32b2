namespace Gache.Replication.Requests;

/// <summary>Keeps a few finished operations for each thread, for the next requests.</summary>
internal static class OperationPool<T>
    where T : class
{
    private const int KeptPerThread = 64;

    /// <summary>A socket loop begins the requests of many clients, a few batches at a time.</summary>
    private const int KeptPerLoop = 4_096;

    [ThreadStatic]
    private static Stack<T>? kept;

    /// <summary>Returns an operation that can be used again, or null if this thread has none.</summary>
    public static T? Rent() => kept is not null && kept.TryPop(out T? operation) ? operation : null;

    public static void Return(T operation)
    {
        kept ??= new Stack<T>(KeptPerThread);
        if (kept.Count < KeptPerThread || (kept.Count < KeptPerLoop && CallerThread.Current is not null)) kept.Push(operation);
    }
}
