using CsCheck;
using Gache.Store.Blocks;
using Gache.Store.Snapshots;
using Gache.Tests;
using Xunit;

namespace Gache.Store.Tests.Model;

/// <summary>Compares any sequence of operations on the store with a sorted dictionary.</summary>
public sealed class StoreAgainstModelTests
{
    private enum Kind
    {
        Set,
        Put,
        Delete,
        Get,
        BeginSnapshot,
        Fill,
    }

    // Few tags make large slots, long shared prefixes make long separators, and the keys use all bytes.
    private static readonly Gen<byte[]> Keys = Gen.OneOf(
        Gen.Byte.Array[1, 3],
        Gen.Select(Gen.Byte[0, 3], Gen.Int[0, 400]).Select((tag, number) => Key($"{{{tag}}}", 0, number)),
        Gen.Select(Gen.Int[0, 2], Gen.Int[0, 40]).Select((size, number) => Key("{long}", 400 + 820 * size, number)),
        Gen.Byte.Array[1, StoreLimits.MaxKeyBytes]);

    private static readonly Gen<byte[]> Values = Gen.Select(
        Gen.Frequency((3, Gen.Int[0, 200]), (2, Gen.Int[0, BlockRecord.InlineBytesMax + 100]), (1, Gen.Int[BlockRecord.InlineBytesMax, 30_000])),
        Gen.Int[0, 10]).Select(StoreDriver.Value);

    private static readonly Gen<(Kind Kind, byte[] Key, byte[] Value)[]> Histories = Gen.Select(
        Gen.Frequency(
            (6, Gen.Const(Kind.Set)),
            (2, Gen.Const(Kind.Put)),
            (5, Gen.Const(Kind.Delete)),
            (2, Gen.Const(Kind.Get)),
            (1, Gen.Const(Kind.BeginSnapshot)),
            (4, Gen.Const(Kind.Fill))),
        Keys,
        Values).Array[0, 400];

    [Fact]
    public void Any_history_matches_a_sorted_dictionary() => Histories.Sample(
        history =>
        {
            using var store = new KeyValueStore();
            using var restored = new KeyValueStore();
            Run(history, store, restored);
            store.Dispose();
            restored.Dispose();
            Assert.Equal(0, store.NativeBytes);
            Assert.Equal(0, restored.NativeBytes);
        },
        iter: Repeats.Of(100));

    [Fact]
    public void A_slot_with_many_keys_behaves_as_a_small_one()
    {
        int keys = Thorough.IsOn ? 150_000 : 30_000;
        using var store = new KeyValueStore();
        var model = new ModelStore();
        var random = new Random(1);
        for (int i = 0; i < 2 * keys; i++)
        {
            byte[] key = Key("{one tag}", 0, random.Next(keys));
            store.Expect([key, default, Key("{one tag}", 0, random.Next(keys))], areWritten: true);
            if (random.Next(3) > 0)
            {
                byte[] value = new byte[random.Next(60)];
                Assert.Equal(model.Set(key, value), store.Set(key, value));
            }
            else Assert.Equal(model.Delete(key), store.Delete(key));
        }

        Assert.InRange(store.KeyCount, keys / 2, keys);
        model.AssertEquals(store);
        model.AssertEquals(store.BeginSnapshot().Drain());
    }

    private static void Run((Kind Kind, byte[] Key, byte[] Value)[] history, KeyValueStore store, KeyValueStore restored)
    {
        var model = new ModelStore();
        SnapshotCapture? capture = null;
        ModelStore? atBegin = null;
        var chunks = new List<byte[]>();
        byte[] buffer = new byte[SnapshotCapture.MinChunkBytes];
        for (int i = 0; i < history.Length; i++)
        {
            // The hint about the next operations may be right or wrong. It does not change the result.
            if (i % KeyValueStore.MaxExpected == 0)
                store.Expect(history.Skip(i).Take(KeyValueStore.MaxExpected).Select(next => (ReadOnlyMemory<byte>)next.Key).ToArray(), areWritten: i % 3 == 0);
            (Kind kind, byte[] key, byte[] value) = history[i];
            switch (kind)
            {
                case Kind.Set:
                    Assert.Equal(model.Set(key, value), store.Set(key, value));
                    break;
                case Kind.Put:
                    Assert.Equal(model.Set(key, value), store.Put(key, value));
                    break;
                case Kind.Delete:
                    Assert.Equal(model.Delete(key), store.Delete(key));
                    break;
                case Kind.Get:
                    Assert.Equal(model.Records.TryGetValue(key, out (ulong, byte[] Value) record) ? record.Value : null, store.Get(key));
                    break;
                case Kind.BeginSnapshot when capture is null:
                    capture = store.BeginSnapshot();
                    atBegin = model.Copy();
                    chunks.Clear();
                    break;
                case Kind.Fill when capture is not null:
                    int length = capture.Fill(buffer);
                    if (length > 0) chunks.Add(buffer[..length]);
                    break;
            }
        }

        model.AssertEquals(store);
        if (capture is null) return;

        chunks.AddRange(capture.Drain(buffer.Length));
        atBegin!.AssertEquals(chunks);
        restored.Restore(capture.Head, chunks);
        atBegin.AssertEquals(restored);
        Assert.Equal(capture.Head.Checksum, restored.Checksum);
        Assert.Equal(capture.Head.AppliedIndex, restored.AppliedIndex);
    }

    private static byte[] Key(string prefix, int filling, int number) =>
        System.Text.Encoding.Latin1.GetBytes($"{prefix}{new string('f', filling)}{number}");
}
