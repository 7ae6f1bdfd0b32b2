using System.Text;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Paging;

/// <summary>Sessions with TTLs take ten times the memory, and most reads find theirs in memory (P21).</summary>
/// <remarks>The sizes are those of a node with 24 MiB. The short tests divide the memory, the keys and the slots by a scale.</remarks>
public sealed class HitRateTests : IDisposable
{
    private const long MemoryBytes = 24 << 20;
    private const long HistoryBytes = MemoryBytes / 32;
    private const long ReserveBytes = MemoryBytes / 4;
    private const int SmallScale = 32;

    private readonly KeyValueStore store = new();
    private readonly TestScratch disk = new();
    private readonly Random dice = new(1);
    private byte[][] keys = [];

    public void Dispose() => store.Dispose();

    /// <summary>The same skew gives fewer hits with fewer keys.</summary>
    [Theory]
    [InlineData(SmallScale, 200, 0.99, 66)]
    [InlineData(SmallScale, 1_000, 0.8, 37)]
    [InlineData(1, 200, 0.99, 75, Explicit = true)]
    [InlineData(1, 200, 0.8, 49, Explicit = true)]
    [InlineData(1, 1_000, 0.99, 73, Explicit = true)]
    public void Keys_that_are_read_often_stay_in_memory(int scale, int valueBytes, double skew, int leastPercent)
    {
        Fill(scale, valueBytes);
        Read(2 * keys.Length, skew);

        double percent = Read(keys.Length / 2, skew);

        TestContext.Current.SendDiagnosticMessage($"{keys.Length} values of {valueBytes} bytes, Zipf {skew}: {percent:0.0} % hits");
        Assert.InRange(percent, leastPercent, 100);
    }

    [Fact]
    public void Data_uses_the_reserve_of_the_buffers_only_while_they_are_idle()
    {
        Fill(SmallScale, valueBytes: 200);
        long budgetBytes = store.Pager.BudgetBytes, reserveBytes = store.Pager.BufferReserveBytes;
        Read(keys.Length, skew: 0.8);
        Assert.InRange(store.ResidentBytes, budgetBytes + (reserveBytes / 2), budgetBytes + reserveBytes);

        var loads = new Loads(isGuess: true);
        for (int i = 0; !loads.IsCut; i++) store.LoadKey(keys[i], withValue: false, ref loads);
        store.EndStep();

        Assert.InRange(store.Pager.BufferBytes, reserveBytes / 2, long.MaxValue);
        Assert.InRange(store.ResidentBytes, 0, budgetBytes + reserveBytes);
    }

    private void Fill(int scale, int valueBytes)
    {
        long budgetBytes = SlotTable.EmptyBytes + ((MemoryBytes - HistoryBytes - ReserveBytes - SlotTable.EmptyBytes) / scale);
        disk.Attach(store, budgetBytes);
        var sizes = new PagerSizes();
        store.Pager.Sizes = sizes with { ReadBytes = sizes.ReadBytes / scale, WriteBytes = sizes.WriteBytes / scale };
        store.Pager.BufferReserveBytes = ReserveBytes / scale;
        store.Apply(1, FeatureLevels.Encode(FeatureLevels.Latest));
        (var rehearsal, var written, byte[] value) = (new Rehearsal(store, 1 << 20), new List<byte[]>(), new byte[valueBytes]);
        while (store.UsedBytes - SlotTable.EmptyBytes < ((10 * MemoryBytes) - SlotTable.EmptyBytes) / scale)
        {
            rehearsal.Begin(new Moment(1));
            rehearsal.BeginCommand(0, null);
            for (int left = 20; left > 0; left--)
            {
                (int number, int tag) = Math.DivRem(written.Count, Slot.Count / scale);
                written.Add(Encoding.UTF8.GetBytes(scale == 1 ? $"session:{written.Count}" : $"session{{{tag}}}{number}"));
                rehearsal.Put(written[^1], value, new Expiry(ExpiryKind.After, 3_600_000));
            }

            rehearsal.EndCommand(out _);
            foreach (byte[] entry in rehearsal.End()) store.Apply(store.AppliedIndex + 1, entry);
            disk.RunJobs();
        }

        keys = [.. written];
        dice.Shuffle(keys);
    }

    /// <summary>Reads keys with a Zipf distribution. Returns the percentage of the reads that needed no disk.</summary>
    private double Read(int count, double skew)
    {
        double[] sums = new double[keys.Length];
        double sum = 0;
        for (int rank = 0; rank < sums.Length; rank++) sums[rank] = sum += Math.Pow(rank + 1, -skew);
        int hits = 0;
        for (int read = 0; read < count; read++)
        {
            long before = store.Pager.LoadedCount;
            Assert.True(store.TryGet(keys[~Array.BinarySearch(sums, dice.NextDouble() * sum)], out _));
            if (store.Pager.LoadedCount == before) hits++;
            store.EndStep();
            disk.RunJobs();
            if (read % 10_000 == 0) store.Pager.Tidy();
        }

        return 100.0 * hits / count;
    }
}
