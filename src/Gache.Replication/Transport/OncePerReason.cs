using Microsoft.Extensions.Logging;

namespace Gache.Replication.Transport;

/// <summary>Remembers which faults were logged, so that a fault that repeats four times a second is logged once.</summary>
internal sealed class OncePerReason(TimeProvider time)
{
    /// <summary>A fault that lasts longer than this deserves a warning. Nodes that start or restart are there sooner.</summary>
    public static readonly TimeSpan Lasting = TimeSpan.FromSeconds(10);

    private const int MaxRemembered = 256;

    private readonly Lock gate = new();
    private readonly Dictionary<(string Subject, string Reason), (long Since, bool IsWarned)> said = [];

    /// <summary>Returns true when a subject has this fault for the first time.</summary>
    public bool IsNew(string subject, string reason)
    {
        lock (gate) return Add(subject, reason);
    }

    /// <summary>Returns the level for a repeating fault: debug at first, one warning if it lasts, and otherwise none.</summary>
    /// <remarks>In each healthy start, join and stop, some dials come too early or too late. Their reasons would mislead.</remarks>
    public LogLevel LevelOf(string subject, string reason)
    {
        lock (gate)
        {
            if (Add(subject, reason)) return LogLevel.Debug;
            (long since, bool isWarned) = said[(subject, reason)];
            if (isWarned || time.GetElapsedTime(since) < Lasting) return LogLevel.None;
            said[(subject, reason)] = (since, true);
            return LogLevel.Warning;
        }
    }

    /// <summary>Forgets the faults of a subject that works again, so that the next one is logged.</summary>
    public void Forget(string subject)
    {
        lock (gate)
        {
            foreach ((string Subject, string Reason) one in said.Keys)
                if (one.Subject == subject) said.Remove(one);
        }
    }

    private bool Add(string subject, string reason)
    {
        if (said.Count >= MaxRemembered) said.Clear(); // a repeated log line is better than unbounded memory
        return said.TryAdd((subject, reason), (time.GetTimestamp(), false));
    }
}
