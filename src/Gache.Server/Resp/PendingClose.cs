using System.IO.Pipelines;

namespace Gache.Server.Resp;

/// <summary>Closes a connection in a pause of its client, if one comes soon. See Gache.Redis/Sentinel/DESIGN.md.</summary>
/// <param name="input">The connection's bytes. A read that waits is cancelled at that moment.</param>
/// <param name="time">The clock.</param>
internal sealed class PendingClose(PipeReader input, TimeProvider time) : IDisposable
{
    /// <summary>How long a connection stays open after <see cref="Begin"/> at most, apart from commands that still run.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(250);

    /// <summary>A client that sends nothing for this time after a reply has probably finished its series of commands.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(10);

    private volatile ITimer? timer;
    private volatile bool isDue;
    private long beganAt;

    /// <summary>True if the connection must not wait for further commands.</summary>
    public bool IsDue => isDue;

    /// <summary>Begins to wait for a pause. Any thread may call it, once.</summary>
    public void Begin()
    {
        beganAt = time.GetTimestamp();
        timer = time.CreateTimer(static own => ((PendingClose)own!).MakeDue(), this, LongestWait, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Ends the waiting. Any thread may call it.</summary>
    public void MakeDue()
    {
        if (isDue) return;
        isDue = true;
        input.CancelPendingRead();
    }

    /// <summary>Notes that all commands of the client are answered.</summary>
    public void BeginPause() => timer?.Change(AtMost(Pause), Timeout.InfiniteTimeSpan);

    /// <summary>Notes that the client has sent more.</summary>
    public void EndPause() => timer?.Change(AtMost(LongestWait), Timeout.InfiniteTimeSpan);

    /// <inheritdoc/>
    public void Dispose()
    {
        isDue = true;
        timer?.Dispose();
    }

    private TimeSpan AtMost(TimeSpan wanted)
    {
        TimeSpan left = LongestWait - time.GetElapsedTime(beganAt);
        if (left <= TimeSpan.Zero) isDue = true; // a busy client could move the timer for ever
        return TimeSpan.FromTicks(Math.Clamp(left.Ticks, 0, wanted.Ticks));
    }
}
