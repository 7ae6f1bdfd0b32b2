using Gache.Replication;
using Gache.Replication.Transport;
using Microsoft.Extensions.Logging;

namespace Gache.Node.Life;

/// <summary>Says why a node is in no shard yet.</summary>
internal sealed class WaitingReason(TimeProvider time, ILogger logger)
{
    private volatile string text = "starting";
    private long since; // when `Report` was first called; 0 before that
    private bool saidThatItLasts;

    /// <summary>The reason, for people. Setting it logs nothing.</summary>
    public string Text
    {
        get => text;
        set => text = value;
    }

    /// <summary>Sets the reason and logs it, if it is new.</summary>
    public void Report(string reason)
    {
        // A starting node does not know the others yet. Warn only if that lasts.
        if (since == 0) since = Math.Max(1, time.GetTimestamp());
        bool lasts = time.GetElapsedTime(since) >= OncePerReason.Lasting;
        if (reason != text || lasts != saidThatItLasts) logger.StillJoining(lasts ? LogLevel.Warning : LogLevel.Information, reason);
        (text, saidThatItLasts) = (reason, lasts);
    }
}
