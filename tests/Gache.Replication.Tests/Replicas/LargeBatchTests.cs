using Gache.Store.Commands;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>The first answers of a large batch are on their way while the rest is applied.</summary>
public sealed class LargeBatchTests
{
    [Fact]
    public void Answers_leave_in_their_order_and_the_first_ones_before_the_last_entry_is_applied()
    {
        const int Writes = 400;
        using var room = new Room();
        Seat leader = room.AddSeat();
        leader.Options = leader.Options with { MaxBatchEntries = Writes, MaxBatchBytes = 1 << 20 };
        leader.Found();
        room.Until("it leads", () => leader.Leads && leader.Replica.AppliedIndex == leader.Core.LastIndex);
        ulong before = leader.Store.Revision;
        List<(int Write, ulong Applied)> answers = [];
        using (leader.Replica.Gather())
            for (int i = 0; i < Writes; i++) _ = WriteAsync(i);

        room.Settle(); // no tick comes to apply the rest
        Assert.Equal(Enumerable.Range(0, Writes), answers.Select(answer => answer.Write));
        Assert.InRange(answers[0].Applied - before, 100UL, (ulong)JoinedWrites.MaxCount);

        async Task WriteAsync(int write)
        {
            await leader.Replica.WriteAsync(Command.EncodePut("k"u8, "v"u8)).ConfigureAwait(false);
            answers.Add((write, leader.Store.Revision));
        }
    }
}
