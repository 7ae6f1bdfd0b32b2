namespace Gache.Node.Requests;

/// <summary>Measures how long a request has looked for the leaders of slots. <see cref="Router.LeaderTimeout"/> is the limit.</summary>
internal sealed class Patience(TimeProvider time)
{
    private long began = time.GetTimestamp();

    /// <summary>True if the time is over, and the request has been allowed its last poll.</summary>
    public bool IsOver { get; private set; }

    /// <summary>
    /// Returns true if the request may look for a leader again. After the timeout it may do so once more: a paused leader may have used up
    /// the time before it refused, and another one leads since.
    /// </summary>
    public bool MayPoll(TimeSpan timeout)
    {
        if (time.GetElapsedTime(began) < timeout) return true;
        (bool may, IsOver) = (!IsOver, true);
        return may;
    }

    /// <summary>Starts the time again, because the request made progress.</summary>
    public void Renew() => (began, IsOver) = (time.GetTimestamp(), false);
}
