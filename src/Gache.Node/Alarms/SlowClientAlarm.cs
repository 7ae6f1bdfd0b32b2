using System.Net;
using Gache.Primitives;
using Gache.Replication;

namespace Gache.Node.Alarms;

/// <summary>Names the client whose slow commands keep other clients waiting. See DESIGN.md.</summary>
internal sealed class SlowClientAlarm(TimeProvider time)
{
    /// <summary>A faster command does not count, because turns keep a load of such commands from delaying others (P19).</summary>
    public const long LeastMicroseconds = 10_000;

    private const int BusyPercent = 30;
    private const int LeastBusyWindows = 3;
    private const int MaxClients = 1_024;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(5);

    private readonly Lock gate = new();
    private readonly Dictionary<Sender, (TimeSpan Time, long? LastId)> senders = [];
    private long windowBegan = time.GetTimestamp();
    private TimeSpan longest;
    private TimeSpan pause; // that may follow the longest command of the last window
    private long busyWindows;
    private Alarm? alarm;

    /// <summary>Counts a command that has held its shard for at least <see cref="LeastMicroseconds"/>.</summary>
    /// <remarks>The client of another node has no id here, and its user may be empty.</remarks>
    public void Count(long? clientId, IPAddress? host, string user, string name, string command, long microseconds)
    {
        var took = TimeSpan.FromMicroseconds(microseconds);
        var sender = new Sender(host?.Unmapped(), user, name, command);
        lock (gate)
        {
            if (took > longest) longest = took;
            if (senders.TryGetValue(sender, out var sum) || senders.Count < MaxClients) senders[sender] = (sum.Time + took, clientId);
        }
    }

    /// <summary>Returns the alarm; null if there is none. Call it more often than a window ends.</summary>
    public Alarm? Read()
    {
        lock (gate)
        {
            TimeSpan passed = time.GetElapsedTime(windowBegan);
            if (passed < Window) return alarm;
            long percent = Math.Min(100, 100 * senders.Values.Sum(static one => one.Time.Ticks) / passed.Ticks);

            // The shard rests after a large command, and the next one counts only at its end. So the window waits for that end.
            if (percent < BusyPercent && passed < Window + pause) return alarm;
            pause = percent < BusyPercent ? TimeSpan.Zero : 2 * longest;

            // A command counts when it ends, so a long one stands for all the windows that it has filled.
            busyWindows = percent < BusyPercent ? 0 : busyWindows + Math.Max(1, longest.Ticks / Window.Ticks);
            alarm = busyWindows < LeastBusyWindows ? null : Describe(percent);
            senders.Clear();
            (windowBegan, longest) = (time.GetTimestamp(), default);
            return alarm;
        }
    }

    private Alarm Describe(long percent)
    {
        (Sender busiest, (_, long? id)) = senders.MaxBy(static one => one.Value.Time);
        string name = busiest.Name.Length > 0 ? $" name={busiest.Name[..Math.Min(busiest.Name.Length, 64)]}" : "";
        string user = busiest.User.Length > 0 ? $" user={busiest.User}" : "";
        string cure = id is null ? "Stop" : FormattableString.Invariant($"Send CLIENT KILL ID {id} to this node, and stop");
        string text = FormattableString.Invariant($"slow commands take about {percent} % of the time, and other clients wait. ")
            + $"Most of it is {busiest.Command} from {busiest.Host?.ToString() ?? "a Unix socket"}{user}{name}. {cure} that program";
        return new Alarm(AlarmCode.SlowLeader, text) { Subject = "slow commands" };
    }

    private readonly record struct Sender(IPAddress? Host, string User, string Name, string Command);
}
