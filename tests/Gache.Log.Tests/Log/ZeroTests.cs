using Xunit;

namespace Gache.Log.Tests.Log;

/// <summary>The zeros ahead of the writer.</summary>
public sealed class ZeroTests
{
    [Fact]
    public void Zeros_pause_while_batches_are_large_and_never_cover_an_entry()
    {
        var test = new TestLog { Sizes = new LogOptions { SegmentSize = 16 << 20, ZeroAhead = 2048 } };
        test.Open();
        List<int> sizes = [];

        SyncsForZeros(batches: 10, bytes: 200_000);
        Assert.Equal(0, SyncsForZeros(batches: 5, bytes: 200_000));
        Assert.Equal(1, SyncsForZeros(batches: 30, bytes: 100));
        test.Files.Crash();
        test.Open();

        for (ulong index = 1; index <= (ulong)sizes.Count; index++)
            Assert.Equal(TestLog.Bytes(index, sizes[(int)index - 1]), test.Read(index, index)[0].Payload.ToArray());

        long SyncsForZeros(int batches, int bytes)
        {
            long before = test.Files.Syncs;
            for (int i = 0; i < batches; i++)
            {
                sizes.Add(bytes);
                test.WriteAndSync(entries: TestLog.Entry((ulong)sizes.Count, bytes: bytes));
                test.Log.PrepareAhead();
            }

            return test.Files.Syncs - before - batches;
        }
    }
}
