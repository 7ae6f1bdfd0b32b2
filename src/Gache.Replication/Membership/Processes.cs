using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Messages;
using Gache.Replication.Transport;

namespace Gache.Replication.Membership;

/// <summary>The leader's reaction to a message, depending on the process that sent it.</summary>
internal enum Hearing
{
    /// <summary>Accept the message.</summary>
    Heard,

    /// <summary>Ignore the message. Its process is gone, or it is new and has not reported its log yet.</summary>
    NotHeard,

    /// <summary>The message comes from a new process that has less than its node acknowledged: it lost data (P7).</summary>
    LostData,
}

/// <summary>
/// Judges each new process of a member by its first answer. Its log must have all entries that the member acknowledged to this leader in
/// this term (P7).
/// </summary>
internal sealed class Processes(RaftCore core)
{
    private const int MaxKnown = 256; // each replaced machine leaves one behind

    private readonly Dictionary<NodeId, (ulong Order, ulong HeardInTerm)> latest = [];

    /// <summary>Decides what to do with a message to this leader.</summary>
    /// <param name="message">The message.</param>
    /// <param name="order">The number of the sending process among those of its node; see <see cref="ITransportEvents.MessageArrived"/>.</param>
    public Hearing Judge(Message message, ulong order)
    {
        (ulong known, ulong heardInTerm) = latest.GetValueOrDefault(message.From);
        if (order < known) return Hearing.NotHeard; // the next process may have lost what an old one acknowledged
        if (order == known && heardInTerm == core.Term) return Hearing.Heard;
        if (latest.Count >= MaxKnown) latest.Remove(latest.Keys.First(node => core.Configuration.Find(node) is null));
        latest[message.From] = (order, 0);
        if (core.FindFollower(message.From) is { Match: > 0 } follower)
        {
            // Only the answer to a heartbeat of this leader shows what the process has now.
            if (message.Kind != MessageKind.HeartbeatAnswer || message.Term < core.Term) return Hearing.NotHeard;
            if (message.LogIndex < follower.Match) return Hearing.LostData;
        }

        latest[message.From] = (order, core.Term);
        return Hearing.Heard;
    }
}
