using Gache.Replication.Transport.Wire;
using Xunit;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Checks a member that catches up over a slow link while clients write.</summary>
public sealed class SlowLinkTests : IDisposable
{
    private const int ValueBytes = 4_000;
    private const int Keys = 300; // a snapshot of five chunks
    private const long SnapshotBytes = Keys * ValueBytes;

    private readonly Room room = Room.OfVoters(3);
    private readonly Seat far;
    private TimeSpan busyUntil;
    private long carriedBytes;
    private int written;

    public SlowLinkTests()
    {
        far = room.Seats[2];
        room.LeaveBehind(far);
        while (written < 2 * Keys) Write();
    }

    public void Dispose() => room.Dispose();

    /// <summary>A chunk needs longer than the first timeout. The leader takes two more snapshots meanwhile.</summary>
    [Fact]
    public void A_member_catches_up_with_one_snapshot_and_gets_little_twice()
    {
        StartBehindLink(bytesPerSecond: 150_000);
        int before = written;
        while (far.Replica.AppliedIndex + 2 < room.Leader.Core.CommitIndex)
        {
            Assert.True(written - before < 2_000, "the member does not catch up");
            Write();
            room.Tick(5); // 80,000 bytes a second
        }

        Assert.Equal(1, far.Replica.Counters.SnapshotsInstalled);
        Assert.InRange(carriedBytes, SnapshotBytes, (SnapshotBytes + ((written - before) * ValueBytes)) * 3 / 2);
    }

    [Fact]
    public void The_log_does_not_grow_for_ever_for_a_member_whose_link_is_slower_than_the_writes()
    {
        StartBehindLink(bytesPerSecond: 100_000);
        List<ulong> writesInLog = []; // most entries only lead to a fixed index, and take next to no space
        for (int n = 0; n < 8 * Keys; n++)
        {
            Write();
            writesInLog.Add(room.Leader.Core.LastIndex);
            room.Tick();
            writesInLog.RemoveAll(index => index < room.Leader.Core.FirstIndex);
            Assert.InRange(writesInLog.Count, 0, 5 * Keys);
        }
    }

    private void Write() => room.Write($"k{written++ % Keys}", ValueBytes);

    private void StartBehindLink(int bytesPerSecond)
    {
        room.Delay = (_, message) =>
        {
            if (message.To != far.Node || !message.IsBulk) return TimeSpan.Zero;
            int bytes = PeerFrame.SizeOf(message);
            carriedBytes += bytes;
            busyUntil = (busyUntil > room.Time.Now ? busyUntil : room.Time.Now) + TimeSpan.FromSeconds((double)bytes / bytesPerSecond);
            return busyUntil - room.Time.Now;
        };
        far.Start();
    }
}
