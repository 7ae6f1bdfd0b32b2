using Gache.Lifecycle;
using Gache.Log.Files;
using Gache.Simulation.Files;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>
/// Checks a shard in which most members were restored from old copies of their folders, while one living member has the writes acknowledged
/// since (P1).
/// </summary>
public sealed class OldMajorityTests
{
    /// <summary>The two restored members find each other first and elect a leader from their old data.</summary>
    /// <param name="writes">The number of writes that this leader acknowledges before it hears the third member.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public void Members_from_old_copies_do_not_make_another_member_set_its_newer_data_aside(int writes)
    {
        using Room room = Room.OfVoters(3);
        Seat living = room.Leader;
        Seat[] others = [.. room.Seats.Where(seat => seat != living)];
        room.Write("before");
        SimulatedFileSystem[] copies = [.. others.Select(CopyOf)];
        for (int n = 0; n < 3; n++) room.Write($"later{n}");
        PutBack(room, living, others, copies, writes);
    }

    /// <summary>Without skipped terms, both leaders could be elected in the same term, and their entries would look the same.</summary>
    [Fact]
    public void Entries_of_the_next_leader_differ_from_those_of_a_leader_from_old_copies()
    {
        using Room room = Room.OfVoters(3);
        room.Write("before");
        Dictionary<Seat, SimulatedFileSystem> copies = room.Seats.ToDictionary(seat => seat, CopyOf);
        Seat first = room.Leader;
        first.Kill();
        room.Until("another one leads", () => room.Seats.Any(seat => seat != first && seat.Leads && seat.Core.HasCommittedInTerm));
        Seat living = room.Leader;
        for (int n = 0; n < 3; n++) room.Write($"later{n}");
        Seat[] others = [.. room.Seats.Where(seat => seat != living)];
        PutBack(room, living, others, [.. others.Select(seat => copies[seat])], writes: 5);
    }

    private static void PutBack(Room room, Seat living, Seat[] others, SimulatedFileSystem[] copies, int writes)
    {
        room.Loses = (from, to, _) => from == living || to == living;
        foreach (Seat other in others.Where(seat => seat.IsUp)) other.Kill();
        foreach ((Seat other, SimulatedFileSystem copy) in others.Zip(copies))
        {
            other.Disk = copy;
            other.Start();
        }

        room.Until("the two have a leader", () => others.Any(seat => seat.Leads && seat.Core.HasCommittedInTerm) && !living.Leads);
        for (int n = 0; n < writes; n++) room.Write($"other{n}");
        room.Loses = static (_, _, _) => false;
        room.Tick(3_000);

        Assert.True(living.End is null, $"the living member ends: {living.End}");
        Assert.True(living.Store.TryGet("later2"u8, out _), "the living member lost what was acknowledged");
        Assert.True(living.Replica.Status.Has(AlarmCode.LogConflict)); // an operator must decide
        Assert.False(living.Replica.Status.MayServe);
    }

    private static SimulatedFileSystem CopyOf(Seat seat)
    {
        var copy = new SimulatedFileSystem(new Random(9));
        new DataFolder(copy, Seat.Folder).CreateNodeFolders(seat.Node);
        foreach (string place in new[] { Seat.Folder, seat.Data.LogOf(seat.Node), seat.Data.SnapshotsOf(seat.Node) })
        {
            foreach (string name in seat.Disk.List(place))
            {
                using IFile read = seat.Disk.Open($"{place}/{name}"), written = copy.Create($"{place}/{name}", read.Length);
                byte[] bytes = new byte[read.Length];
                read.Read(0, bytes);
                written.Write(0, bytes);
                written.Sync();
            }

            copy.SyncFolder(place);
        }

        return copy;
    }
}
