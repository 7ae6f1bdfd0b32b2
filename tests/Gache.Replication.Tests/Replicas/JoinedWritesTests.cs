using System.Text;
using Gache.Replication.Proposals;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>P14: small writes of one batch share an entry. Each keeps its order, its answer and its own end for observers.</summary>
public sealed class JoinedWritesTests
{
    [Theory]
    [InlineData(FeatureGates.JoinedWrites, 3)]
    [InlineData(FeatureGates.JoinedWrites - 1, 6)] // the last release knows no such entry
    public void Small_writes_share_an_entry_and_keep_their_order_around_a_large_one(uint level, int entries)
    {
        using Room room = Room.OfVoters(3, level: level);
        Seat leader = room.Leader;
        (ulong index, ulong revision) = (leader.Core.LastIndex, leader.Store.Revision);
        var ends = new Ends();
        leader.Store.Observe(ends);

        WriteAnswer[] answers = room.Answered(leader.WritePipelineAsync(
            Set("a", 1), Command.EncodeDelete("none"u8), Set("a", 2), Set("a", 3_000), Command.EncodeDelete("a"u8), Set("b", 4)));

        Assert.Equal((ulong)entries, leader.Core.LastIndex - index);
        Assert.Equal([1ul, 1, 2, 3, 4, 5], answers.Select(answer => answer.Revision - revision));
        Assert.Equal([false, false, true, true, true, false], answers.Select(static answer => answer.Existed));
        Assert.Equal(1, ends.MostChangesTogether);
        room.Until("all have applied it", () => room.Seats.TrueForAll(seat => seat.Store.Checksum == leader.Store.Checksum));
    }

    [Fact]
    public void Writes_whose_leader_steps_down_each_get_their_own_answer_from_the_log()
    {
        using Room room = Room.OfVoters(3);
        Seat leader = room.Leader;
        ulong revision = leader.Store.Revision;
        room.Loses = (_, to, _) => to == leader;
        Task<WriteAnswer[]> writes = leader.WritePipelineAsync([.. Enumerable.Range(0, 20).Select(static i => Set($"k{i % 10}", i))]);
        room.Until("another node leads", () => !leader.Leads && room.Seats.Exists(static seat => seat.Leads));
        room.Loses = static (_, _, _) => false;

        WriteAnswer[] answers = room.Answered(writes);
        Assert.All(answers, static answer => Assert.Null(answer.Refusal));
        Assert.Equal(
            Enumerable.Range(1, 20).Select(i => (revision + (ulong)i, i > 10)),
            answers.Select(static one => (one.Revision, one.Existed)));
    }

    private static byte[] Set(string key, int valueBytes) => Command.EncodeSet(Encoding.ASCII.GetBytes(key), new byte[valueBytes]);

    private sealed class Ends : IChangeObserver
    {
        private int changes;

        public int MostChangesTogether { get; private set; }

        public void KeyChanged(in KeyChange change) => MostChangesTogether = Math.Max(MostChangesTogether, ++changes);

        public void EntryApplied() => changes = 0;
    }
}
