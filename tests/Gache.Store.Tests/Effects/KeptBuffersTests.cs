using System.Text;
using Gache.Store.Effects;
using Gache.Store.Slots;
using Xunit;

namespace Gache.Store.Tests.Effects;

/// <summary>One rehearsal after another needs no new large buffers. Each would cause a full collection.</summary>
public sealed class KeptBuffersTests : IDisposable
{
    private const int Slack = 100_000;

    private readonly KeyValueStore store = new();
    private readonly Rehearsal keys;

    public KeptBuffersTests() => keys = new Rehearsal(store, maxEntryBytes: 16 << 20);

    public void Dispose() => store.Dispose();

    [Theory]
    [InlineData(30, 100_000)] // effects of 3 MB
    [InlineData(450, 2_000)] // an undo log of 900 kB
    public void A_further_batch_allocates_only_its_entry(int count, int valueBytes)
    {
        store.Apply(store.AppliedIndex + 1, Rehearse(count, valueBytes, out _));
        Rehearse(count, valueBytes, out _);

        byte[] entry = Rehearse(count, valueBytes, out long allocated);

        Assert.InRange(allocated, entry.Length, entry.Length + Slack);
    }

    [Fact]
    public void The_buffer_of_a_large_batch_is_not_kept_for_good()
    {
        Rehearse(30, 100_000, out _);

        keys.Trim();

        byte[] entry = Rehearse(30, 100_000, out long allocated);
        Assert.True(allocated >= 2 * entry.Length, $"{allocated} bytes were allocated");
    }

    private byte[] Rehearse(int count, int valueBytes, out long allocated)
    {
        byte[] value = new byte[valueBytes];
        byte[][] names = [.. Enumerable.Range(0, count).Select(static i => Encoding.ASCII.GetBytes($"key{i}"))];
        long before = GC.GetAllocatedBytesForCurrentThread();
        keys.Begin(default);
        foreach (byte[] name in names)
        {
            keys.BeginCommand(Slot.Of(name), outdated: null);
            keys.Put(name, value, Expiry.Never);
            Assert.True(keys.EndCommand(out _) == CommandEnd.Done);
        }

        byte[][] entries = keys.End();
        allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        return Assert.Single(entries);
    }
}
