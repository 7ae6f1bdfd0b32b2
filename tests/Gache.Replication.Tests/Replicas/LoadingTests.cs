using Gache.Replication.Transport;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Checks a follower that gets the leader's snapshot while clients write.</summary>
public sealed class LoadingTests
{
    /// <summary>P10: entries that arrive while a large snapshot is loaded are in the log, so they need not stay in memory.</summary>
    [Fact]
    public void Entries_that_come_meanwhile_leave_memory()
    {
        using Room room = Room.OfVoters(3);
        Seat away = room.Seats[^1];
        room.LeaveBehind(away);
        bool holds = true;
        away.HoldsBackground = () => holds && away.Replica.IsLoading && away.Core.SnapshotIndex > away.Replica.AppliedIndex;
        away.Start();
        room.Until("it loads", () => away.HoldsBackground());
        for (int i = 0; i < 100; i++) room.Write($"k{i % 10}", valueBytes: 1_000);
        room.Tick(10);
        Assert.Equal(room.Leader.Core.LastIndex, away.Core.DurableIndex);
        Assert.False(away.Core.TryGetCached(away.Core.SnapshotIndex + 1, out _), "the first entry after the snapshot is still in memory");

        holds = false;
        room.Until("it has everything", () => away.Replica.AppliedIndex == room.Leader.Replica.AppliedIndex);
    }

    /// <summary>P10: a new member may receive gigabytes of log faster than it applies them.</summary>
    [Fact]
    public void Entries_that_a_follower_cannot_apply_in_one_step_leave_memory()
    {
        using Room room = Room.With(voters: 3, Room.ReplicaSizes with { SnapshotAfterBytes = 1 << 30 });
        Seat slow = room.Seats.Find(static seat => !seat.Leads)!;
        slow.HoldsLog = true;
        for (int batch = 0; batch < 10; batch++)
            room.Answered([.. Enumerable.Range(0, 600).Select(_ => room.Leader.Replica.WriteAsync(Command.EncodeSet("k"u8, [])).AsTask())]);

        room.Tick(10);
        int fromDisk = 0;
        slow.Store.KeyChanging += _ => fromDisk += slow.Core.TryGetCached(slow.Replica.AppliedIndex + 1, out Raft.Log.Entry _) ? 0 : 1;
        slow.HoldsLog = false;
        using (slow.Replica.Gather()) slow.Work(); // one step finds all entries durable
        room.Until("it has everything", () => slow.Replica.AppliedIndex == room.Leader.Replica.AppliedIndex);
        Assert.InRange(fromDisk, 1_000, 2_000);
    }

    /// <summary>
    /// The follower has a whole snapshot, but knew no leader when it installed it. By now the leader's log begins after that snapshot.
    /// Without another attempt, the leader would wait for an answer that was never sent.
    /// </summary>
    [Fact]
    public void A_follower_that_got_an_overtaken_snapshot_gets_the_next()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        Seat away = room.Seats[^1];
        room.LeaveBehind(away);
        bool holds = true;
        away.HoldsBackground = () => holds;
        ulong sent = 0;
        room.Sent = (from, message) => sent = from == leader && message is SnapshotChunk piece ? piece.SnapshotIndex : sent;
        away.Start();
        room.Until("a snapshot is on its way", () => sent != 0);
        ulong first = sent;
        room.WriteUntilSnapshotAt(leader, first);
        leader.Replica.PeerConnected(away.Node); // one of the two connections was opened again
        room.Tick(2);
        Assert.Equal(first, sent);

        room.Loses = (from, to, message) => from == leader && to == away && message is CoreMessage; // the other connection is stuck
        room.Until("it knows no leader", () => away.Core.Leader.IsNone);
        holds = false;
        room.Until("it has the first snapshot", () => away.Replica.AppliedIndex == first);
        room.Loses = static (_, _, _) => false;
        room.Until("it has everything", () => away.Replica.AppliedIndex == leader.Replica.AppliedIndex, withinTicks: 4_000);
        Assert.True(leader.Leads);
    }
}
