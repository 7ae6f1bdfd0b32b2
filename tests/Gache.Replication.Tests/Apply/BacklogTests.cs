using System.Globalization;
using System.Text;
using Gache.Log;
using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Replication.Apply;
using Gache.Simulation.Files;
using Xunit;

namespace Gache.Replication.Tests.Apply;

/// <summary>Entries that are applied from the disk, while another thread reads ahead.</summary>
public sealed class BacklogTests
{
    private const int Entries = 60_000;

    [Fact]
    public void Entries_are_read_in_order_while_more_are_committed()
    {
        var disk = new SimulatedFileSystem(new Random(1));
        var large = new LogOptions
        {
            SegmentSize = 16 << 20, ZeroAhead = 8 << 10, MaxEntryBytes = 8 << 10, MaxBatchEntries = Entries, MaxBatchBytes = 8 << 20,
        };
        using WriteAheadLog log = WriteAheadLog.Open(disk, "/log", new ShardId(1), new NodeId(1), large, out _);
        Entry[] entries = [.. Enumerable.Range(1, Entries).Select(i => new Entry((ulong)i, 1, EntryKind.Command, Payload((ulong)i)))];
        log.Submit(new LogWrite { Number = 1, HardState = new HardState(1, default), Entries = entries });
        while (log.TryTake(out LogBatch batch))
        {
            log.Write(batch);
            log.Sync(batch);
        }

        var backlog = new Backlog(log);
        ulong limit = 20_000;
        for (ulong index = 1; index <= Entries; index++)
        {
            if (index == 30_000) index = 45_000; // a snapshot was loaded
            while (index > limit) limit = Math.Min(Entries, limit + 17_000);
            Entry entry = backlog.Take(index, limit);
            Assert.Equal(index, entry.Index);
            Assert.True(entry.Payload.Span.SequenceEqual(Payload(index)), $"entry {index} has other bytes");
        }
    }

    private static byte[] Payload(ulong index) => Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"entry {index} of some length that makes several pieces"));
}
