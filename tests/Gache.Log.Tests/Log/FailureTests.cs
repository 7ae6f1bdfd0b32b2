using Gache.Log.Files;
using Gache.Raft.Log;
using Xunit;

namespace Gache.Log.Tests.Log;

public class FailureTests
{
    [Theory]
    [InlineData(FileOperation.Write, ErrorNumbers.InputOutput)]
    [InlineData(FileOperation.Write, ErrorNumbers.NoSpace)]
    [InlineData(FileOperation.Sync, ErrorNumbers.InputOutput)]
    [InlineData(FileOperation.Sync, ErrorNumbers.NoSpace)]
    public void P3_After_a_failed_write_or_sync_no_write_is_accepted_or_acknowledged(FileOperation operation, int error)
    {
        TestLog test = TestLog.Opened();
        test.WriteAndSync(entries: [TestLog.Entry(1)]);
        test.Files.Faults.FailNth(operation, 1, error);
        LogFailedException e = Assert.Throws<LogFailedException>(() => test.WriteAndSync(entries: [TestLog.Entry(2)]));
        FileFailedException cause = Assert.IsType<FileFailedException>(e.InnerException);
        Assert.Equal((operation, error, error == ErrorNumbers.NoSpace), (cause.Operation, cause.ErrorNumber, cause.IsDiskFull));
        Assert.Contains(TestLog.PathOf(1), e.Message, StringComparison.Ordinal);

        // The disk would work again, but the log must not try it.
        Assert.Throws<LogFailedException>(() => test.WriteAndSync(entries: [TestLog.Entry(2)]));
        Assert.Throws<LogFailedException>(test.Log.WriteIdleHead);
        Assert.Throws<LogFailedException>(test.Log.PrepareAhead);
        Assert.Throws<LogFailedException>(test.Log.CloseCleanly);
    }

    /// <summary>The node must stay, because it may have the only copy of the data in its memory.</summary>
    [Fact]
    public void A_deleted_segment_is_reported_and_does_not_fail_the_preparation()
    {
        TestLog test = TestLog.Opened();
        LogBatch batch = test.Write(entries: [.. Enumerable.Range(1, 2).Select(i => TestLog.Entry((ulong)i, bytes: 900))]);
        test.Files.Delete(TestLog.PathOf(1));

        Assert.True(test.Log.NeedsPreparing);
        test.Log.PrepareAhead();
        test.Log.Sync(batch);
        Assert.Equal(TestLog.PathOf(1), test.Log.FindMissing());
    }

    [Fact]
    public void P3_A_failure_on_the_preparing_thread_also_stops_the_writer()
    {
        TestLog test = TestLog.Opened();
        LogBatch batch = test.Write(entries: [.. Enumerable.Range(1, 2).Select(i => TestLog.Entry((ulong)i, bytes: 900))]);
        Assert.True(test.Log.NeedsPreparing);
        test.Files.Faults.FailNth(FileOperation.Sync, 1, ErrorNumbers.InputOutput);
        Assert.Throws<LogFailedException>(test.Log.PrepareAhead);
        Assert.Throws<LogFailedException>(() => test.Log.Sync(batch)); // the kernel may have marked the pages of this batch as clean
    }

    [Fact]
    public void P3_After_a_failed_sync_and_a_restart_the_recovered_data_is_in_stable_storage()
    {
        TestLog test = TestLog.Opened();
        LogBatch batch = test.Write(entries: [TestLog.Entry(1), TestLog.Entry(2)]);
        test.Files.Faults.FailNth(FileOperation.Sync, 1, ErrorNumbers.InputOutput);
        Assert.Throws<LogFailedException>(() => test.Log.Sync(batch)); // some pages are clean in the cache but not on disk
        test.Files.Kill();
        test.Reopen();
        ulong last = test.Recovered.LastIndex;
        test.Files.Crash();
        test.Reopen();
        Assert.Equal(last, test.Recovered.LastIndex);
    }

    [Fact]
    public void A_full_volume_fails_the_log_when_it_needs_its_next_segment_and_keeps_what_was_acknowledged()
    {
        TestLog test = TestLog.Opened();
        test.Files.VolumeBytes = TestLog.Options.SegmentSize + 100;
        ulong acknowledged = 0;
        void WriteUntilFull()
        {
            while (acknowledged < 100) acknowledged = test.WriteAndSync(entries: [TestLog.Entry(acknowledged + 1, bytes: 900)]).LastIndex;
        }

        LogFailedException e = Assert.Throws<LogFailedException>(WriteUntilFull);
        Assert.True(Assert.IsType<FileFailedException>(e.InnerException).IsDiskFull);
        Assert.InRange(acknowledged, 5UL, 9UL);
        test.Files.Crash();
        test.Reopen();
        Assert.Equal(acknowledged, test.Recovered.LastIndex);
    }

    [Fact]
    public void On_a_full_volume_the_log_keeps_its_space_and_uses_space_that_becomes_free()
    {
        TestLog test = TestLog.Opened();
        test.Files.VolumeBytes = TestLog.Options.SegmentSize + 100;
        ulong last = 0;
        while (last < 16) last = test.WriteAndSync(entries: [TestLog.Entry(last + 1, bytes: 200)]).LastIndex;
        Assert.True(test.Log.NeedsPreparing); // more than half of the segment is used
        test.Log.PrepareAhead(); // there is no space for the next segment, which is not needed yet
        Assert.False(test.Log.NeedsPreparing); // does not retry at once

        test.Files.VolumeBytes = long.MaxValue;
        ulong until = last + 200;
        while (last < until)
        {
            last = test.WriteAndSync(entries: [TestLog.Entry(last + 1, bytes: 200)]).LastIndex;
            if (test.Log.NeedsPreparing) test.Log.PrepareAhead();
        }

        test.Reopen();
        Assert.Equal(last, test.Recovered.LastIndex);
    }

    [Fact]
    public void A_flipped_bit_on_reading_an_entry_is_an_error_and_never_a_wrong_entry()
    {
        TestLog test = TestLog.Opened();
        test.WriteAndSync(entries: [.. Enumerable.Range(1, 10).Select(i => TestLog.Entry((ulong)i, bytes: 100))]);
        test.Files.Faults.FlippedBitProbability = 1;
        int errors = 0;
        for (int i = 0; i < 200; i++)
        {
            try
            {
                List<Entry> entries = test.Read(1, 10);
                Assert.All(entries, e => Assert.Equal(TestLog.Bytes(e.Index, 100), e.Payload.ToArray()));
            }
            catch (LogDamagedException)
            {
                errors++;
            }
        }

        Assert.InRange(errors, 10, 200);
    }
}
