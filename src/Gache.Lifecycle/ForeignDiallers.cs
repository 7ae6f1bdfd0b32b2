using Gache.Replication;
using Gache.Replication.Transport;

namespace Gache.Lifecycle;

/// <summary>Reports members of another cluster that dial a member's raft port, as old machines do after a restore. Thread-safe.</summary>
/// <param name="time">The clock.</param>
internal sealed class ForeignDiallers(TimeProvider time)
{
    /// <summary>How long the alarm outlasts the last dial. A living member dials several times a second.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromSeconds(10);

    private const int MaxDiallers = 16;

    private readonly Lock gate = new();
    private readonly SortedDictionary<string, long> lastDials = new(StringComparer.Ordinal); // by the dialler's description

    /// <summary>Notes a dial.</summary>
    public void Note(PeerIdentity dialler)
    {
        string name = $"{dialler.ApiAddress} of cluster {dialler.Cluster}";
        lock (gate)
        {
            if (lastDials.Count < MaxDiallers || lastDials.ContainsKey(name)) lastDials[name] = time.GetTimestamp();
        }
    }

    /// <summary>Returns the alarm; null if nobody has dialled recently.</summary>
    /// <param name="own">This node.</param>
    public Alarm? FindAlarm(PeerIdentity own)
    {
        lock (gate)
        {
            if (lastDials.Count == 0) return null;
            foreach (string name in lastDials.Keys.Where(one => time.GetElapsedTime(lastDials[one]) >= Memory).ToArray())
                lastDials.Remove(name);
            string text = $"nodes of another cluster expect one of their members at {own.RaftAddress}: "
                + $"{string.Join(", ", lastDials.Keys)}. If they are old machines from before a restore, they may take writes that this "
                + "cluster never gets (split brain). Stop them, and keep their data directories. "
                + "If that cluster is meant to run, remove its former member there with gache cluster remove";
            return lastDials.Count == 0 ? null : new Alarm(AlarmCode.OtherCluster, text) { Subject = own.RaftAddress };
        }
    }
}
