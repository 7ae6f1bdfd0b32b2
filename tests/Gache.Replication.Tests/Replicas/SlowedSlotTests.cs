using System.Text;
using Gache.Primitives;
using Gache.Replication.Proposals;
using Gache.Store.Commands;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>The writes that wait for the move of their slot leave the queue to other slots (P19).</summary>
public sealed class SlowedSlotTests
{
    private const int QueuedRequests = 64;

    private static readonly int Busy = Slot.Of("{busy}"u8);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Writes_that_wait_for_a_move_do_not_fill_the_queue(bool areOfOneKey)
    {
        using Room room = Room.With(1, Room.ReplicaSizes with { MaxQueuedRequests = QueuedRequests });
        Seat leader = room.Leader;
        byte[] leave = new SlotsCommand(CommandKind.Leave, new ShardId(9), false, SlotSet.Of(Busy, Busy)).Encode();
        Assert.Null(room.Answered(leader.Replica.WriteAsync(leave).AsTask()).Refusal);
        using SlotExport export = leader.Store.BeginExport(Busy);
        List<Task<WriteAnswer>> writes = [];
        for (int i = 0; !leader.Replica.HasSlowedWritersOf(Busy); i++)
        {
            export.Next(maxBytes: 1); // a slow target
            writes = [Write($"{{busy}}{i}")];
        }

        for (int i = 0; i < 2 * QueuedRequests; i++) writes.Add(Write(areOfOneKey ? "{busy}" : $"{{busy}}more{i}"));
        Task<WriteAnswer> ofOtherSlot = Write("other");

        Assert.Null(room.Answered(ofOtherSlot, withinTicks: 1).Refusal);
        Assert.Equal(QueuedRequests / 2, writes.TakeWhile(static write => !write.IsCompleted).Count());
        WriteAnswer[] answers = room.Answered(writes);
        Assert.All(answers[..(QueuedRequests / 2)], static answer => Assert.Null(answer.Refusal));
        Assert.All(answers[(QueuedRequests / 2)..], static answer => Assert.Equal(RefusalCode.Overloaded, answer.Refusal?.Code));

        Task<WriteAnswer> Write(string key)
        {
            Task<WriteAnswer> answer = leader.Replica.WriteAsync(Command.EncodeSet(Encoding.ASCII.GetBytes(key), "v"u8)).AsTask();
            room.Settle();
            return answer;
        }
    }
}
