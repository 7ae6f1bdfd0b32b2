using System.Buffers.Binary;
using System.Diagnostics;
using Gache.Store.Commands;
using Gache.Store.Snapshots;
using Gache.Tests;
using Xunit;

namespace Gache.Store.Tests.Snapshots;

public sealed class SnapshotUnderLoadTests
{
    private const int ChangesASlice = 1_500;
    private static readonly int Keys = Math.Min(Repeats.Of(200_000), 1_000_000);
    private static readonly double LongestApplyMilliseconds = 5 * (Keys / 1e6); // so that work for each key is noticed at every size
    private static readonly byte[] First = StoreDriver.Value(100, 1);
    private static readonly byte[] Longer = StoreDriver.Value(150, 2);

    [ThoroughFact]
    public void A_snapshot_during_changes_of_all_keys_has_the_state_at_its_beginning_and_delays_no_apply()
    {
        // The machine may delay any apply beyond the limit, but not the same one each time. So each apply counts with its shortest run.
        float[] shortest = new float[Keys];
        Array.Fill(shortest, float.MaxValue);
        for (int run = 0; run < 4; run++)
        {
            ChangeAllDuringSnapshot(shortest);
            if (shortest.Max() <= LongestApplyMilliseconds) break;
        }

        TestContext.Current.SendDiagnosticMessage($"longest apply during the snapshot: {shortest.Max():f3} ms");
        Assert.InRange(shortest.Max(), 0, LongestApplyMilliseconds);
    }

    private static void ChangeAllDuringSnapshot(float[] shortest)
    {
        using var store = new KeyValueStore();
        using var restored = new KeyValueStore();
        for (int i = 0; i < Keys; i++) store.Set(Key(i), First);
        SnapshotCapture capture = store.BeginSnapshot();
        restored.BeginRestore(capture.Head);
        byte[] chunk = new byte[SnapshotCapture.ChunkBytes];

        // Every key changes, in another order than the snapshot's. Keys are replaced, also by values of other lengths, or deleted, and new
        // ones are created.
        for (int i = 0; i < Keys; i++)
        {
            byte[] command = (i % 4) switch
            {
                0 => Command.EncodeDelete(Key(i)),
                1 => Command.EncodeSet(Key(i), Longer),
                _ => Command.EncodeSet(Key(i), First),
            };
            long begun = Stopwatch.GetTimestamp();
            store.Apply(store.AppliedIndex + 1, command);
            shortest[i] = Math.Min(shortest[i], (float)Stopwatch.GetElapsedTime(begun).TotalMilliseconds);
            if (i % 4 == 3) store.Set(Key(Keys + i), First);
            if (i % ChangesASlice == 0) Take(capture, chunk, restored);
        }

        Assert.False(capture.IsAbandoned);
        while (!capture.IsComplete) Take(capture, chunk, restored);
        restored.FinishRestore(capture.Head.Checksum);
        Assert.Equal(Keys, restored.KeyCount);
        for (int i = 0; i < Keys; i += 97)
        {
            Assert.True(restored.TryGet(Key(i), out ValueRef found));
            Assert.Equal((ulong)i + 1, found.Revision);
            Assert.True(found.Bytes.SequenceEqual(First));
        }
    }

    private static void Take(SnapshotCapture capture, byte[] chunk, KeyValueStore restored)
    {
        int length = capture.Fill(chunk);
        if (length > 0) restored.RestoreChunk(chunk.AsSpan(0, length));
    }

    private static byte[] Key(int number)
    {
        byte[] key = "key:00000000000"u8.ToArray();
        BinaryPrimitives.WriteInt32BigEndian(key.AsSpan(11), number);
        return key;
    }
}
