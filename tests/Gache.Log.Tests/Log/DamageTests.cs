using CsCheck;
using Gache.Log.Files;
using Gache.Log.Segments;
using Gache.Log.Tests.Model;
using Gache.Raft.Log;
using Gache.Tests;
using Xunit;

namespace Gache.Log.Tests.Log;

/// <summary>P4: a wrong byte costs at most the record that holds it, and nothing if that record is known from elsewhere.</summary>
public sealed class DamageTests
{
    private const ulong Last = 40;

    [Fact]
    public void P4_A_wrong_byte_in_synced_data_does_no_harm_or_is_reported_and_is_never_cut_off()
    {
        int passed = 0, named = 0;
        Gen.Select(Gen.Int[0, int.MaxValue], Gen.Int[1, 255]).Sample((place, mask) =>
        {
            (TestLog test, List<LogPosition> ends) = Written();
            (string path, long offset) = PlaceIn(ends, place);
            test.Files.Corrupt(path, offset, (byte)mask);

            try
            {
                test.Open();
            }
            catch (LogDamagedException e)
            {
                Assert.Equal(path, e.File);
                Assert.InRange(offset - e.Offset, 0, 600); // the record that holds the byte, and not an earlier one
                Assert.Contains("move this data directory away", e.Message, StringComparison.Ordinal);
                named++;
                return;
            }

            AssertWhole(test, 1);
            passed++;
        }, iter: Repeats.Of(600), threads: 1);
        Assert.True(passed > 20 && named > 200, $"{passed} passed, {named} named");
    }

    /// <summary>No later batch head proves that it was synced. The second case has it at the beginning of a segment.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void P4_A_flipped_bit_in_the_last_batch_before_a_crash_does_no_harm_or_is_reported(bool beginsSegment)
    {
        int passed = 0, named = 0;
        for (long bit = 0, bits = 1; bit < bits; bit += bit < 8 * 200 ? 1 : 13) // each bit of the heads, and some of the payload
        {
            TestLog test = TestLog.Opened();
            (LogPosition begin, LogPosition end, ulong last) = (default, Append(test, 1), 1);
            while (last == 1 || (beginsSegment && end.Segment == 1)) (begin, end) = (end, Append(test, ++last));
            long from = beginsSegment ? SegmentHead.Size : begin.Offset;
            bits = 8 * (end.Offset - from);
            test.Files.Kill();
            test.Files.Corrupt(TestLog.PathOf((int)end.Segment), from + (bit / 8), (byte)(1 << (int)(bit % 8)));
            try
            {
                test.Open();
                Assert.Equal(last, test.Recovered.LastIndex);
                passed++;
            }
            catch (LogDamagedException)
            {
                named++;
            }
        }

        Assert.True(passed >= 8 * RecordFormat.BatchHeadSize && named > 500, $"{passed} passed, {named} named");
    }

    [Fact]
    public void Wrong_bytes_in_or_behind_the_closing_record_do_no_harm()
    {
        for (int at = 0; at < 3 * RecordFormat.BatchHeadSize; at++)
        {
            TestLog test = TestLog.Opened();
            LogPosition end = Append(test, 1);
            test.Log.CloseCleanly();
            test.Files.Corrupt(TestLog.PathOf(1), end.Offset + at, 4);
            if (at % RecordFormat.BatchHeadSize is >= 8 and < 31) test.Files.Corrupt(TestLog.PathOf(1), end.Offset + at + 1, 1);
            if (at is >= 40 and < 63) test.Files.Corrupt(TestLog.PathOf(1), end.Offset + RecordFormat.BatchHeadSize, 1);
            test.Open();
            test.WriteAndSync(entries: [TestLog.Entry(2)]);
            test.Reopen();
            Assert.Equal(2ul, test.Recovered.LastIndex);
        }
    }

    [Fact]
    public void Entries_that_an_intact_snapshot_contains_may_be_damaged()
    {
        int passed = 0, named = 0;
        Gen.Select(Gen.Int[0, int.MaxValue], Gen.Int[1, 255], Gen.ULong[1, Last]).Sample((place, mask, index) =>
        {
            (TestLog test, List<LogPosition> ends) = Written();
            (string path, long offset) = PlaceIn(ends, place);
            test.Files.Corrupt(path, offset, (byte)mask);
            var whole = new SnapshotMeta(index, index, RandomWrites.SomeConfiguration(1));
            ulong damaged = 1 + (ulong)ends.FindIndex(end => TestLog.PathOf((int)end.Segment) == path && end.Offset > offset);

            try
            {
                test.Open(whole: whole);
            }
            catch (LogDamagedException)
            {
                Assert.True(damaged > index, $"entry {damaged} is damaged, and the snapshot has all up to {index}");
                named++;
                return;
            }

            AssertWhole(test, index + 1);
            test.WriteAndSync(entries: [TestLog.Entry(Last + 1, Last)]);
            test.Log.CloseCleanly();
            test.Open(whole: whole); // the wrong byte is still there
            Assert.Equal(Last + 1, test.Recovered.LastIndex);
            passed++;
        }, iter: Repeats.Of(600), threads: 1);
        Assert.True(passed > 200 && named > 100, $"{passed} passed, {named} named");
    }

    /// <summary>The wrong length may lead exactly to a later record. The records before that one are intact all the same.</summary>
    [Fact]
    public void A_wrong_length_of_an_entry_that_a_snapshot_contains_costs_no_later_batch()
    {
        for (int mask = 1; mask <= byte.MaxValue; mask++)
        {
            TestLog test = TestLog.Opened();
            for (ulong index = 1; index <= 10; index++) test.WriteAndSync(entries: [TestLog.Entry(index)]);
            test.Log.CloseCleanly();
            using (IFile file = test.Files.Open(TestLog.PathOf(1)))
            {
                byte[] bytes = new byte[file.Length];
                file.Read(0, bytes);
                int second = bytes.AsSpan().IndexOf(TestLog.Bytes(2, 20)) - RecordFormat.EntryBodyWithoutPayload - RecordFormat.HeadSize;
                Assert.Equal(RecordFormat.EntryBodyWithoutPayload + 20, bytes[second + sizeof(uint)]);
                test.Files.Corrupt(TestLog.PathOf(1), second + sizeof(uint), (byte)mask);
            }

            test.Open(whole: new SnapshotMeta(2, 1, RandomWrites.SomeConfiguration(1)));
            Assert.Equal([3ul, 4, 5, 6, 7, 8, 9, 10], test.Read(3, 10).Select(entry => entry.Index));
        }
    }

    [Fact]
    public void A_shortened_segment_is_not_needed_if_an_intact_snapshot_has_its_entries()
    {
        TestLog test = TestLog.Opened();
        ulong last = test.FillSegment(1);
        test.WriteAndSync(entries: [TestLog.Entry(last + 1)]);
        test.Log.CloseCleanly();
        test.Files.Delete(TestLog.PathOf(1));
        test.Files.Create(TestLog.PathOf(1), 100).Dispose();

        Assert.Throws<LogDamagedException>(() => test.Open());
        Assert.Throws<LogDamagedException>(() => test.Open(whole: new SnapshotMeta(last - 2, 1, RandomWrites.SomeConfiguration(1))));
        test.Open(whole: new SnapshotMeta(last, 1, RandomWrites.SomeConfiguration(1)));

        Assert.Equal((last, last + 1), (test.Recovered.Snapshot?.Index, test.Recovered.LastIndex));
        Assert.DoesNotContain($"{1:D20}.log", test.Files.List(TestLog.Folder));
        test.Log.CloseCleanly();
        test.Open(whole: new SnapshotMeta(last, 1, RandomWrites.SomeConfiguration(1)));
    }

    /// <summary>The log creates a segment before it needs it. Nothing is lost if that one's head is damaged.</summary>
    [Fact]
    public void The_head_of_a_segment_without_records_may_be_damaged()
    {
        for (int offset = 0; offset < 64; offset++)
        {
            TestLog test = WithSpare();
            test.Files.Corrupt(TestLog.PathOf(2), offset, 0x10);
            test.Open();
            Assert.Equal(6UL, test.Recovered.LastIndex);
            test.WriteAndSync(entries: [TestLog.Entry(7)]);
        }
    }

    /// <summary>A file system may return zeros for a whole block. There may have been records in it.</summary>
    [Fact]
    public void A_segment_of_zeros_is_damaged()
    {
        TestLog test = WithSpare();
        using (IFile file = test.Files.Open(TestLog.PathOf(2))) file.Write(0, new byte[64]);
        Assert.Throws<LogDamagedException>(() => test.Open());
    }

    private static LogPosition Append(TestLog test, ulong index)
    {
        LogBatch batch = test.Write(entries: [TestLog.Entry(index, bytes: 601)]);
        LogPosition end = batch.End;
        test.Log.Sync(batch);
        return end;
    }

    // Returns a closed log that uses more than half of its only segment, so that the next one exists.
    private static TestLog WithSpare()
    {
        TestLog test = TestLog.Opened();
        for (ulong i = 1; i <= 6; i++) test.WriteAndSync(entries: [TestLog.Entry(i, bytes: 900)]);
        test.Log.PrepareAhead();
        Assert.Equal(2, test.Files.List(TestLog.Folder).Count);
        test.Log.CloseCleanly();
        return test;
    }

    // Writes entries 1 to Last, each with its own write and term, over several segments, and closes the log.
    private static (TestLog Test, List<LogPosition> Ends) Written()
    {
        TestLog test = TestLog.Opened();
        var ends = new List<LogPosition>();
        for (ulong i = 1; i <= Last; i++)
        {
            LogBatch batch = test.Write(i % 3 == 0 ? new HardState(i, TestLog.Node) : null, entries: [TestLog.Entry(i, i, bytes: 500)]);
            ends.Add(batch.End);
            test.Log.Sync(batch);
        }

        test.Log.WriteIdleHead();
        test.Log.CloseCleanly();
        return (test, ends);
    }

    // Returns the place of a byte that a later head covers.
    private static (string Path, long Offset) PlaceIn(List<LogPosition> ends, int place)
    {
        ulong segment = 1 + ((ulong)place % ends[^1].Segment);
        long end = ends.Last(end => end.Segment == segment).Offset;
        return (TestLog.PathOf((int)segment), place / 7 % end);
    }

    private static void AssertWhole(TestLog test, ulong from)
    {
        Assert.Equal(Last, test.Recovered.LastIndex);
        Assert.InRange(test.Recovered.FirstIndex, 1ul, from);
        Assert.True(test.Recovered.MayLackHardState || test.Recovered.HardState == new HardState(39, TestLog.Node), $"{test.Recovered.HardState}");
        if (from > Last) return;
        List<Entry> read = test.Read(from, Last);
        Assert.Equal((int)(Last - from + 1), read.Count);
        foreach (Entry entry in read) Assert.Equal(TestLog.Bytes(entry.Index, 500), entry.Payload.ToArray());
    }
}
