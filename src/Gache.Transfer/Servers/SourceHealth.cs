using System.Text;
using Gache.Store.Slots;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Finds the states in which a server lists fewer keys than its clients have written. Each method returns why, or null.</summary>
internal sealed class SourceHealth(RespSession session, TimeProvider clock)
{
    private const int ProbesPerPipeline = 1_000;

    /// <summary>This many numbered names reach every slot, unless they have a tag.</summary>
    private const int MaxProbeNames = 32 * Slot.Count;

    /// <summary>An idle primary pings its replicas every ten seconds.</summary>
    private static readonly TimeSpan PrimaryTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan PollPause = TimeSpan.FromMilliseconds(100);

    /// <summary>Checks that the known shards have all keys.</summary>
    /// <param name="prefix">The beginning of keys that the user may read.</param>
    public string? CheckSlots(byte[] prefix) => session.Mode switch
    {
        ServerMode.Unknown =>
            "does not report whether it is part of a cluster. "
            + "Allow the user to run INFO, or give the address of the server behind the proxy",
        ServerMode.Single => null,
        _ when session.UnownedSlots > 0 => $"has no primary for {session.UnownedSlots} slots. Repair the cluster first",
        _ when !session.IsGache && FindMovingSlot(prefix) is { } slot =>
            $"is moving slot {slot}. Wait until the move has finished, or finish it with redis-cli --cluster fix",
        _ => null,
    };

    /// <summary>Checks that a node of Redis has its data.</summary>
    public static string? CheckNode(ShardStatus status)
    {
        if (status["loading"] == "1" || status["async_loading"] == "1") return "is still loading its data. Wait until it has finished";
        if (status.Role.Length == 0) return "does not report whether it is a replica. Allow the user to run INFO";
        if (!status.IsReplica) return null;
        if (status["master_link_status"] is not { } link)
            return "is a replica, and does not report whether it is in sync. "
                + "Allow the user to run INFO, or give the address of the primary";
        return link == "up" && status["master_sync_in_progress"] != "1"
            ? null
            : "is a replica that is not in sync with its primary. Give the address of the primary";
    }

    /// <summary>Waits until a replica has applied something new. Its link counts as up for a minute after the primary has gone.</summary>
    /// <param name="slot">A slot that the replica serves.</param>
    /// <param name="first">Its present status.</param>
    public string? AwaitPrimary(int slot, ShardStatus first)
    {
        const string Offset = "slave_repl_offset";
        if (!first.IsReplica || first[Offset] is null) return null;
        for (long began = clock.GetTimestamp(); clock.GetElapsedTime(began) < PrimaryTimeout; Task.Delay(PollPause, clock).Wait())
            if (new ShardStatus(session, slot)[Offset] != first[Offset]) return null;

        return $"is a replica that has received nothing from its primary for {PrimaryTimeout.TotalSeconds:0} s. Give the "
            + "address of the primary";
    }

    /// <summary>Asks for a missing key in each slot. The owner of a moving slot answers <c>ASK</c>. This needs no further right.</summary>
    private int? FindMovingSlot(byte[] prefix)
    {
        IEnumerable<RespCommand> probes = Enumerable.Range(0, MaxProbeNames)
            .Select(byte[] (number) => [.. prefix, .. Encoding.ASCII.GetBytes($".gache-probe-{number}")])
            .DistinctBy(static name => Slot.Of(name))
            .Take(Slot.Count)
            .Select(static name => new RespCommand(name, "TYPE", name) { FollowsAsk = false });
        foreach (RespCommand[] pipeline in probes.Chunk(ProbesPerPipeline))
        {
            session.Run(pipeline);
            if (Array.Find(pipeline, static probe => RespErrors.CodeOf(probe.Reply.Error ?? "") == "ASK") is { } moving)
                return Slot.Of(moving.Key);
        }

        return null;
    }
}
