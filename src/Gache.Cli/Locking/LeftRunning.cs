using System.Diagnostics;
using System.Globalization;
using Gache.Cli.Terminals;
using Gache.Primitives;

namespace Gache.Cli.Locking;

/// <summary>Watches processes that the command left running. The lock is held until they have ended too.</summary>
/// <remarks>After Ctrl-C or another signal, the user wants them to end: they get SIGTERM, and SIGKILL after the grace period.</remarks>
internal sealed class LeftRunning(LockOptions options, Job job, PassedSignals signals, Terminal terminal)
{
    private const int MaxNamed = 5;
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(1); // most end on their own at once
    private static readonly TimeSpan FirstLook = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LastLook = TimeSpan.FromMilliseconds(250);

    private TimeSpan? since;
    private TimeSpan? killAt;
    private bool isTold;

    /// <summary>The time until the next look. Looks are frequent only at first, because each one reads all processes.</summary>
    public TimeSpan Pause { get; private set; } = FirstLook;

    /// <summary>Returns true if the command and everything that it started have ended.</summary>
    public bool IsOver()
    {
        if (!job.Ended.IsCompleted) return false;
        IReadOnlyList<ProcessEntry> left = job.Running();
        if (left.Count == 0) return true;
        TimeSpan now = Stopwatch.GetElapsedTime(0);
        since ??= now;
        Pause = TimeSpan.FromTicks(Math.Clamp((now - since.Value).Ticks / 4, FirstLook.Ticks, LastLook.Ticks));
        if (signals.Which != 0) End(now, left);
        else if (now - since > Silence) Tell(left, "Ctrl-C or SIGTERM kills them.");
        return false;
    }

    private void End(TimeSpan now, IReadOnlyList<ProcessEntry> left)
    {
        if (killAt is null)
        {
            killAt = now + options.Grace;
            if (signals.Which != Signal.Terminate) job.Send(Signal.Terminate); // background processes of a shell may ignore Ctrl-C
        }
        else if (now >= killAt && !job.Send(Signal.Kill))
        {
            Tell(left, "This user has no permission to kill them.");
        }
    }

    private void Tell(IReadOnlyList<ProcessEntry> left, string what)
    {
        if (isTold) return;
        isTold = true;
        string names = string.Join(", ", left.Take(MaxNamed).Select(one => string.Create(CultureInfo.InvariantCulture, $"{one.Name} ({one.Id})")));
        string more = left.Count > MaxNamed ? string.Create(CultureInfo.InvariantCulture, $" and {left.Count - MaxNamed} more") : "";
        terminal.Errors.WriteLine(Printable.Line($"gache: the command has exited, but it left processes running: {names}{more}. The lock '{options.Name}' is held until they exit. {what}"));
    }
}
