using Gache.Replication;
using Gache.Replication.Transport;
using Microsoft.Extensions.Logging;

namespace Gache.Lifecycle;

/// <summary>Says why a node is in no shard yet.</summary>
internal sealed class WaitingReason(TimeProvider time, ILogger logger)
{
    private readonly OncePerReason said = new(time);
    private volatile string text = "starting";

    /// <summary>The reason, for people. Setting it logs nothing.</summary>
    public string Text
    {
        get => text;
        set => text = value;
    }

    /// <summary>Sets the reason and logs it, if it is new.</summary>
    public void Report(string reason)
    {
        // A starting node does not know the others yet. Warn only if one reason lasts: a new reason is progress.
        bool lasts = said.LevelOf("", reason) == LogLevel.Warning;
        if (reason != text || lasts) logger.StillJoining(lasts ? LogLevel.Warning : LogLevel.Information, reason);
        text = reason;
    }
}
