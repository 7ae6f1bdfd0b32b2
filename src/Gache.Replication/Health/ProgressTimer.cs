namespace Gache.Replication.Health;

/// <summary>Measures how long numbered work takes, such as writes to the log. It times one piece at a time.</summary>
/// <param name="time">Monotonic time.</param>
internal sealed class ProgressTimer(TimeProvider time)
{
    private (ulong Number, long Since, long Bytes)? pending;
    private (int Count, double Weight, double Seconds, double Bytes) sums; // the last two are weighted

    /// <summary>The age and the size of the piece that is timed now. Null if no work is under way.</summary>
    public Timing? Pending => pending is { } piece ? new Timing(time.GetElapsedTime(piece.Since), piece.Bytes) : null;

    /// <summary>The mean of the pieces that finished since <see cref="TakeMean"/>. Null if there is none.</summary>
    /// <remarks>A piece counts by its duration, as it does for the clients that arrive meanwhile.</remarks>
    public Timing? Mean => sums.Count == 0 ? null
        : sums.Weight == 0 ? default(Timing)
        : new Timing(TimeSpan.FromSeconds(sums.Seconds / sums.Weight), (long)(sums.Bytes / sums.Weight));

    /// <summary>Records the present state of the work.</summary>
    /// <param name="begun">The highest number that was begun.</param>
    /// <param name="finished">The number up to which all work is finished.</param>
    /// <param name="bytes">The size of the work under way.</param>
    public void Observe(ulong begun, ulong finished, long bytes = 0)
    {
        if (pending is { } piece)
        {
            if (finished < piece.Number) return;
            double took = time.GetElapsedTime(piece.Since).TotalSeconds;
            sums = (sums.Count + 1, sums.Weight + took, sums.Seconds + (took * took), sums.Bytes + (took * piece.Bytes));
        }

        pending = finished < begun ? (begun, time.GetTimestamp(), bytes) : null;
    }

    /// <summary>Returns <see cref="Mean"/>, and begins a new one.</summary>
    public Timing? TakeMean()
    {
        Timing? mean = Mean;
        sums = default;
        return mean;
    }

    /// <summary>Forgets all work.</summary>
    public void Restart() => (pending, sums) = (null, default);
}

/// <summary>The time that work of some size took.</summary>
/// <param name="Time">The time.</param>
/// <param name="Bytes">The size in bytes.</param>
internal readonly record struct Timing(TimeSpan Time, long Bytes);
