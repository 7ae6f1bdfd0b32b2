namespace Gache.Replication.Requests;

/// <summary>Lets the reads of several clients of one thread share a step.</summary>
/// <remarks>
/// A step costs more than the read of a key, and it waits for memory once for all its keys. The read of the last client starts the step
/// itself. So a lone client is answered without a wait.
/// </remarks>
public static class HeldReads
{
    [ThreadStatic]
    private static bool isHolding;

    [ThreadStatic]
    private static StepGuard? awaited; // its replica has reads that nobody has signalled

    /// <summary>Lets this thread's reads start no step, because more clients follow. It must not block before <see cref="End"/>.</summary>
    public static void Begin() => isHolding = true;

    /// <summary>Tells that the last client is next. Its read starts the step for all.</summary>
    public static void BeginLast() => isHolding = false;

    /// <summary>Starts the step, unless the last client has done so.</summary>
    public static void End()
    {
        isHolding = false;
        if (awaited is { } guard) Signal(guard);
    }

    /// <summary>Starts a step for a read that was queued, now or by <see cref="End"/>.</summary>
    internal static void Signal(StepGuard guard)
    {
        if (awaited is null || awaited == guard)
        {
            awaited = isHolding ? guard : null;
            if (isHolding) return;
        }

        guard.Signal();
    }
}
