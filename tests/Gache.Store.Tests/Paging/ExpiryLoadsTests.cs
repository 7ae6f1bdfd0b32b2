using System.Text;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Time;
using Xunit;

namespace Gache.Store.Tests.Paging;

/// <summary>P21: all that a mass expiry deletes is read beforehand, so that apply never waits for the disk.</summary>
public sealed class ExpiryLoadsTests : IDisposable
{
    private const long BudgetBytes = SlotTable.EmptyBytes + (8 << 20);
    private const int Keys = 24_000;
    private const ulong Begin = 1_000, Today = 1_800_000_000_000;

    private static readonly byte[] Value = new byte[900];

    private readonly KeyValueStore store = new();
    private readonly TestScratch disk = new();
    private readonly Rehearsal keys;
    private readonly Random dice = new(1);

    public ExpiryLoadsTests()
    {
        disk.Attach(store, BudgetBytes);
        store.Pager.Sizes = new PagerSizes { LeastFileBytes = 4 << 20 };
        store.Apply(1, FeatureLevels.Encode(FeatureLevels.Latest));
        keys = new Rehearsal(store, 1 << 20);
    }

    public void Dispose() => store.Dispose();

    [Theory]
    [InlineData(1, 1, 200, ExpiryKind.AtDate, 0)] // times in another order than the keys
    [InlineData(1, 1, 1, ExpiryKind.After, 0)]
    [InlineData(30, 1, 200, ExpiryKind.AtDate, 0)] // further dates pass while older ones wait
    [InlineData(1_200, 5, 1, ExpiryKind.AtDate, 0)] // one key in each leaf
    [InlineData(1_200, 1, 200, ExpiryKind.After, JoinedWrites.MaxCount)]
    [InlineData(1_200, 1, 8_000, ExpiryKind.After, 0)] // the next key of each slot has time left
    [InlineData(7, 2, 200, ExpiryKind.After, 20)]
    public void Keys_are_read_before_their_deletion(int tags, int every, int spread, ExpiryKind kind, int writesOfEntry)
    {
        Fill(Keys, n => keys.Put(KeyOf(n, tags), Value, n / tags % every == 0 ? ExpiryIn(spread, kind) : Expiry.Never));
        long expiring = store.Table.Dues.KeyCount;

        ExpireAll(() => store.ExpiredKeys == expiring, writesOfEntry);

        Assert.InRange(expiring, Keys / every / 2, Keys);
    }

    [Theory]
    [InlineData(3_000, 2, 1)]
    [InlineData(3_000, 2, 2)] // the hashes end with their fields
    [InlineData(4, 2_000, 1_500)]
    public void Fields_are_read_before_their_deletion(int hashes, int fields, int expiring)
    {
        Fill(hashes * fields, n =>
        {
            Collection hash = keys.Open(Encoding.ASCII.GetBytes($"hash{n / fields}"), ValueKind.Hash)!;
            byte[] field = Encoding.ASCII.GetBytes($"field{n}");
            hash.Put(field, Value);
            hash.Count++;
            if (n % fields < expiring) hash.SetExpiry(field, ExpiryIn(spread: 200, ExpiryKind.AtDate));
        });
        Fill(Keys, n => keys.Put(KeyOf(n, tags: 1_200), Value, Expiry.Never));

        ExpireAll(() => store.Table.DueFields.RecordBytes == 0, writesOfEntry: 0);
    }

    [Fact]
    public void The_leaves_of_hot_keys_are_read_before_a_write_finds_them_expired()
    {
        Fill(Keys, n => keys.Put(KeyOf(n, tags: 1), Value, ExpiryIn(spread: 1, ExpiryKind.After)));
        byte[][] hot = [.. Enumerable.Range(1, JoinedWrites.MaxCount).Select(static n => KeyOf(Keys - (40 * n), tags: 1))];
        for (int read = 0; read < 4 * Keys; read++)
        {
            Assert.NotNull(store.Get(read % 4 == 0 ? KeyOf(dice.Next(Keys / 2), tags: 1) : hot[read / 4 % hot.Length]));
            if (read % 100 == 0) EndStep();
        }

        (store.WaitsInApply, long blockingReads) = (false, store.Pager.BlockingReads);
        Apply(Command.EncodeTime(Begin + 1), Begin + 1);
        Apply(JoinedWrites.Encode([.. hot.Select(static key => Command.EncodeSet(key, "new"u8))]), Begin + 1);

        Assert.Equal(blockingReads, store.Pager.BlockingReads);
    }

    private static byte[] KeyOf(int number, int tags) => Encoding.ASCII.GetBytes($"{{{number % tags}}}{number:D6}");

    private Expiry ExpiryIn(int spread, ExpiryKind kind) =>
        new(kind, (kind == ExpiryKind.AtDate ? Today : 0) + Begin + (ulong)dice.Next(spread));

    private void Fill(int count, Action<int> change)
    {
        foreach (int[] numbers in Enumerable.Range(0, count).Chunk(100))
        {
            keys.Begin(new Moment(0, Today));
            foreach (int number in numbers)
            {
                keys.BeginCommand(0, null);
                change(number);
                Assert.Equal(CommandEnd.Done, keys.EndCommand(out _));
            }

            foreach (byte[] entry in keys.End()) store.Apply(store.AppliedIndex + 1, entry);
            disk.RunJobs();
        }
    }

    /// <summary>Applies entries as a follower does, while the time goes on. They have only that time, or also plain writes.</summary>
    private void ExpireAll(Func<bool> isOver, int writesOfEntry)
    {
        (store.WaitsInApply, long blockingReads, long reads) = (false, store.Pager.BlockingReads, store.Pager.ReadCount);
        for (ulong time = Begin + 100; !isOver(); time += 20)
        {
            Assert.InRange(time, Begin, Begin + 10_000);
            byte[] entry = writesOfEntry == 0
                ? EffectsEntry.EncodeEmpty(new Moment(time, Today + time))
                : JoinedWrites.Encode([.. Enumerable.Repeat(Command.EncodeSet("hot"u8, "x"u8), writesOfEntry)]);
            Apply(entry, time);
        }

        Assert.InRange(store.Pager.ReadCount - reads, 1_000, long.MaxValue);
        Assert.Equal(0, store.Pager.BlockingReads - blockingReads);
    }

    private void Apply(byte[] entry, ulong time)
    {
        Command.StampTime(entry, time);
        for (var rounds = default(LoadRounds); rounds.Await(Load(entry)) is not null; EndStep()) disk.RunJobs();
        disk.RunJobs(); // if the rounds are over, a loan waits for the reads of the last one
        store.Apply(store.AppliedIndex + 1, entry);
        EndStep();
    }

    private Loads Load(byte[] entry)
    {
        var loads = new Loads(isGuess: false);
        store.LoadDeletions(entry, ref loads);
        store.LoadChanges(entry, ref loads);
        return loads;
    }

    private void EndStep()
    {
        store.EndStep();
        disk.RunJobs();
    }
}
