using System.Diagnostics.CodeAnalysis;
using System.Runtime.InteropServices;
using Gache.Commands;
using Gache.Node.Commands.FlowControl;
using Gache.Redis.Transactions;
using Gache.Replication.Reads;
using Gache.Store;

namespace Gache.Redis.Sessions;

/// <summary>Chooses the commands of a session's next turn at this node's shard. The runner takes all other turns.</summary>
internal static class NextTurn
{
    /// <summary>Returns true if the next command on keys goes to this node's shard at once.</summary>
    /// <param name="session">The session.</param>
    /// <param name="head">The index of that command.</param>
    /// <param name="row">Its row; null if there is none.</param>
    /// <param name="hasScript">True if the session has looked for the command's script.</param>
    public static bool IsAtOwnShard(RedisSession session, int head, [NotNullWhen(true)] RedisCommand? row, bool hasScript)
    {
        if (row is not { IsOnKeys: true } || session.Queue is not null) return false;
        if (row.Script == ScriptArgument.Function && !hasScript) return false;
        if (session.Host.Router.Cluster is null) return true;
        RespArgs args = session.Arrived[head];
        ShardGates gates = session.Turns.Gates;
        return row.Takes(args.Count) && row.Keys.In(args) is { Count: > 0 } keys
            && gates.Of(Databases.SlotOf(session.Database, args[keys.First])) == gates.Own;
    }

    /// <summary>Returns the size of the turn for that command, and the index at which it ends. It cuts no whole transaction.</summary>
    public static TurnSize Measure(RedisSession session, int head, RedisCommand first, out int end)
    {
        bool isStale = session.IsReadOnly && !first.IsWrite
            && session.Host.Shard is { } own && session.LevelOfReads(own) == ReadLevel.Stale;
        var size = new TurnSize(isStale ? session.Turns.Gates.OfStaleReads : session.Turns.Gates.Own, first.IsWrite);
        ReadOnlySpan<RespArgs> arrived = CollectionsMarshal.AsSpan(session.Arrived);
        (int at, CommandCosts costs) = (session.Next, session.Turns.Costs);
        for (; at < arrived.Length && !size.IsFull; at++)
        {
            RedisCommand? row = at == head ? first : session.RowAt(at);
            if (row is { IsOnKeys: true }) costs.AddTo(ref size, row, arrived[at]);
            if (row is not { IsOnKeys: false }) continue;
            if (WholeTransaction.EndOf(session, at, row) is not { } exec) break;
            for (at++; at < exec; at++) costs.AddTo(ref size, session.RowAt(at)!, arrived[at]);
        }

        end = at;
        return size;
    }
}
