using System.Globalization;
using System.Text;
using CsCheck;
using Gache.Lifecycle;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Replication.History;
using Gache.Simulation.Files;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Moves;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Tests;
using Xunit;

namespace Gache.Replication.Tests.History;

/// <summary>
/// Checks what a reader gets from a history: every change of its keys once and in order, from its position on, or the answer that it is too
/// late.
/// </summary>
public sealed class ChangeHistoryTests : IDisposable
{
    private static readonly ShardId A = new(0xA);
    private static readonly ShardId B = new(0xB);
    private static readonly WatchFilter Everything = WatchFilter.OfPrefix([]);

    private readonly List<Shard> shards = [];

    public void Dispose()
    {
        foreach (Shard shard in shards) shard.Dispose();
    }

    /// <summary>
    /// Writes random changes and reads them at random times with small answers. Each read returns the applied changes, or says that its
    /// position was trimmed.
    /// </summary>
    [Theory]
    [InlineData(Stores.None)]
    [InlineData(Stores.AtOnce)]
    [InlineData(Stores.Late)]
    [InlineData(Stores.UntilTheDiskFails)]
    [InlineData(Stores.ToADiskThatFlipsBits)]
    [InlineData(Stores.ToADiskThatCannotRead)]
    public void Any_reader_gets_every_change_once_and_in_order_or_learns_that_it_is_too_late(Stores stores)
    {
        bool wasEverCompacted = false;
        long stored = 0;
        Gen.Select(Gen.Int[0, 5], Gen.Int[0, 6_000], Gen.Int[0, 2]).Array[1, 120].Select(Gen.Int[20, 4_000], Gen.Int[24_000, 300_000]).Sample((writes, maxAnswer, maxHistory) =>
        {
            Shard shard = NewShard(maxHistory, stores: stores);
            Reader[] readers = [new(Everything), new(WatchFilter.OfKey("k3"u8)), new(WatchFilter.OfPrefix("k{t}"u8))];
            foreach (Reader reader in readers) reader.Begin(shard);
            foreach ((int key, int size, int read) in writes)
            {
                string name = key < 4 ? $"k{key}" : $"k{{t}}{key}";
                if (size % 7 == 0) shard.Delete(name);
                else shard.Set(name, new string('v', size));
                if (stores == Stores.Late && size % 5 == 0) shard.Work();
                if (read == 0) readers[key % 3].ReadAll(shard, maxAnswer);
            }

            foreach (Reader reader in readers)
            {
                reader.ReadAll(shard, maxAnswer);
                wasEverCompacted |= reader.IsCompacted;
                string[] due = [.. shard.Applied.Where(change => reader.Filter.Matches(Encoding.UTF8.GetBytes(change.Key))).Select(change => change.Words)];
                if (reader.IsCompacted) Assert.Equal(due[..reader.Told.Count], reader.Told);
                else Assert.Equal(due, reader.Told);
            }

            Assert.True(shard.History.Bytes <= maxHistory + shard.History.LeastBytes);
            Interlocked.Add(ref stored, shard.History.TotalBytes - shard.History.Bytes);
        }, iter: Repeats.Of(40));
        Assert.True(wasEverCompacted);
        Assert.Equal(stores != Stores.None, stored > 0);
    }

    [Fact]
    public void With_a_file_only_the_newest_eighth_is_in_memory_and_all_can_be_read()
    {
        const int Bytes = 4 << 20;
        Shard shard = NewShard(Bytes, stores: Stores.AtOnce);
        for (int i = 0; i < 9_000; i++) shard.Set($"k{i % 100}", new string('v', 1_000)); // enough to fill the history more than once
        var reader = new Reader(Everything);
        reader.Begin(shard);
        int first = shard.Applied.Count;
        for (int i = 0; i < 3_000; i++) shard.Set($"k{i % 100}", new string('w', 1_000));

        Assert.InRange(shard.History.Bytes, Bytes / 8, Bytes / 4);
        Assert.InRange(shard.History.TotalBytes, Bytes / 8 * 7, Bytes);
        reader.ReadAll(shard, 20_000);
        Assert.False(reader.IsCompacted);
        Assert.Equal(shard.Applied.Skip(first).Select(change => change.Words), reader.Told);
    }

    [Theory]
    [InlineData(long.MaxValue, false)]
    [InlineData(8 << 20, true)]
    public void A_busy_history_uses_the_disk_only_if_memory_is_short_and_a_calm_one_in_small_steps(long memoryBytes, bool usesDisk)
    {
        const int Bytes = 16 << 20;
        Shard shard = NewShard(Bytes, memoryBytes: memoryBytes, stores: Stores.AtOnce);
        var reader = new Reader(Everything);
        reader.Begin(shard);
        shard.IsBusy = true;
        for (int i = 1; i <= 1_200; i++)
        {
            shard.Set("k", new string('v', 10_000));
            if (i % 30 == 0) shard.History.StoreUnlessBusy();
        }

        Assert.Equal(usesDisk, shard.CreatedFiles > 0);
        for (int halves = 0; halves < 16; halves++)
        {
            long before = shard.History.Bytes;
            shard.History.StoreUnlessBusy();
            Assert.InRange(before - shard.History.Bytes, 0, Bytes / 7);
        }

        Assert.InRange(shard.History.Bytes, 1, Bytes / 6);
        reader.ReadAll(shard, 1 << 20);
        Assert.Equal((1_200, false), (reader.Told.Count, reader.IsCompacted));
    }

    [Fact]
    public void No_place_in_a_file_is_used_twice_and_old_files_go()
    {
        const int Bytes = 4 << 20;
        Shard shard = NewShard(Bytes, stores: Stores.AtOnce);

        for (int i = 0; i < 5 * Bytes / 1_000; i++) shard.Set("k", new string('v', 1_000));

        Assert.InRange(shard.CreatedFiles, 4 * 8, 6 * 8);
        Assert.InRange(shard.FreeAtFirst - shard.Free, Bytes / 2, Bytes * 3 / 2); // the simulated disk also counts holes
    }

    [Fact]
    public void A_quiet_history_keeps_little_in_memory_and_loses_no_change()
    {
        Shard shard = NewShard(16 << 20, stores: Stores.AtOnce);
        var reader = new Reader(Everything);
        reader.Begin(shard);
        for (int i = 0; i < 1_800; i++) shard.Set("k", new string('v', 1_000));
        Assert.InRange(shard.History.Bytes, 1_800_000, 3 << 20);

        shard.History.TrimMemory();

        Assert.InRange(shard.History.Bytes, 1, 1 << 19);
        shard.Set("k", "last");
        reader.ReadAll(shard, 20_000);
        Assert.Equal((1_801, false), (reader.Told.Count, reader.IsCompacted));
    }

    [Fact]
    public void No_file_is_made_if_the_disk_has_no_space_for_all_of_it()
    {
        Shard shard = NewShard(1 << 20, stores: Stores.AtOnce);
        shard.History.Fit((1 << 20) - 1);
        for (int i = 0; i < 2_000; i++) shard.Set("k", new string('v', 1_000));
        Assert.Equal(shard.History.TotalBytes, shard.History.Bytes);
        shard.History.Fit(1 << 20);
        for (int i = 0; i < 2_000; i++) shard.Set("k", new string('v', 1_000));
        Assert.InRange(shard.History.Bytes, 1, 1 << 18);
        shard.History.Fit(1 << 19); // the space that the files already take counts
        for (int i = 0; i < 2_000; i++) shard.Set("k", new string('v', 1_000));
        Assert.InRange(shard.History.Bytes, 1, 1 << 18);
    }

    [Fact]
    public void The_file_is_deleted_if_others_need_the_disk_and_the_changes_in_memory_stay()
    {
        Shard shard = NewShard(1 << 20, stores: Stores.AtOnce);
        for (int i = 0; i < 2_000; i++) shard.Set("k", new string('v', 1_000));
        var late = new Reader(Everything);
        late.Begin(shard);
        for (int i = 0; i < 500; i++) shard.Set("k", new string('w', 1_000));
        var reader = new Reader(Everything);
        reader.Begin(shard);
        for (int i = 0; i < 50; i++) shard.Set("k", new string('x', 1_000));

        shard.History.Fit(-1);

        Assert.Equal(shard.History.TotalBytes, shard.History.Bytes);
        Assert.Equal(0, shard.Free - shard.FreeAtFirst);
        reader.ReadAll(shard, 20_000);
        Assert.Equal((50, false), (reader.Told.Count, reader.IsCompacted));
        late.ReadAll(shard, 20_000);
        Assert.True(late.IsCompacted);
        shard.History.Fit();
        for (int i = 0; i < 2_000; i++) shard.Set("k", new string('v', 1_000));
        Assert.True(shard.Free < shard.FreeAtFirst);
    }

    [Fact]
    public void A_reset_while_chunks_are_being_written_mixes_no_changes()
    {
        Shard shard = NewShard(1 << 20, stores: Stores.Late);
        var random = new Random(5);
        for (int round = 0; round < Repeats.Of(50); round++)
        {
            var reader = new Reader(Everything);
            reader.Begin(shard);
            int first = shard.Applied.Count;
            int writes = random.Next(1, 1_500);
            for (int i = 0; i < writes; i++)
            {
                shard.Set($"k{i % 10}", new string((char)('a' + (round % 26)), random.Next(10, 1_200)));
                if (random.Next(400) == 0) shard.Work();
            }

            if (random.Next(3) != 0) shard.Work();
            reader.ReadAll(shard, 30_000);
            if (!reader.IsCompacted) Assert.Equal(shard.Applied.Skip(first).Select(change => change.Words), reader.Told);
            if (round % 3 == 0) shard.History.StateReplaced();
            if (round % 7 == 0) shard.History.Fit(-1);
            if (round % 7 == 3) shard.History.Fit();
        }
    }

    /// <summary>Chunks move to the file, out of it, and out of the history while readers are active.</summary>
    [Fact]
    public async Task Readers_get_no_wrong_change_while_others_write()
    {
        Shard shard = NewShard(1 << 20, stores: Stores.OnAThread);
        bool isOver = false;
        Task[] reading =
        [
            .. Enumerable.Range(0, 3).Select(n => Task.Run(() =>
            {
                ulong last = 0;
                while (!Volatile.Read(ref isOver))
                {
                    HistoryAnswer answer = HistoryReader.Read(shard.History, Everything, [new SlotPlace(0, Slot.Count - 1, 0, last)], 50_000);
                    ReadOnlyMemory<byte> changes = answer.Changes;
                    for (; WatchedChange.TryTake(ref changes, out WatchedChange change); last = change.Revision)
                    {
                        Assert.Equal(last + 1, change.Revision);
                        Assert.Equal(change.Revision.ToString("D500", CultureInfo.InvariantCulture), Encoding.UTF8.GetString(change.Value));
                    }

                    Assert.True(changes.IsEmpty);
                    bool isTooLate = answer.Pieces[0].Fate == PieceFate.Compacted;
                    if (isTooLate) last = shard.History.Top - (n == 0 ? 0 : Math.Min(shard.History.Top, 1_500)); // two readers always stay near the oldest changes, which are about to be trimmed
                }
            }, TestContext.Current.CancellationToken)),
        ];
        for (int i = 1; i <= 60_000; i++) shard.Set("k", i.ToString("D500", CultureInfo.InvariantCulture));
        Volatile.Write(ref isOver, true);
        await Task.WhenAll(reading);
        for (int more = 0; shard.History.TotalBytes <= shard.History.Bytes; more++) // the thread that writes the file may have stood still for so long that all its chunks were trimmed
        {
            Assert.True(more < 3_000, "no change moved to the file");
            for (int i = 0; i < 100; i++) shard.Set("k", new string('v', 500));
            await Task.Delay(5, TestContext.Current.CancellationToken); // lets that thread run; the condition ends the wait
        }
    }

    /// <summary>If a reader combined the top of one moment with the end of another, it would get a change twice or miss it.</summary>
    [ThoroughFact]
    public async Task A_look_during_writes_shows_a_single_moment()
    {
        const int Changes = 300_000;
        Shard shard = NewShard(64 << 20);
        shard.Set("k", "v");
        long length = shard.History.End; // all changes have this length
        Task writing = Task.Run(
            () =>
            {
                for (int i = 0; i < Changes; i++) shard.Set("k", "v");
            },
            TestContext.Current.CancellationToken);
        int torn = 0;
        while (!writing.IsCompleted)
        {
            HistoryLook look = shard.History.Look();
            if (look.End != (long)look.Top * length) torn++;
        }

        await writing;
        Assert.Equal(0, torn);
        Assert.Equal((ulong)Changes + 1, shard.History.Look().Top);
    }

    /// <summary>P10: the store and its history share one limit. The history is trimmed before a write is refused.</summary>
    [Fact]
    public void A_history_shrinks_if_the_store_needs_memory_and_keeps_the_latest_changes()
    {
        const long Memory = 4 << 20;
        Shard shard = NewShard(Memory / 8, memoryBytes: Memory);
        for (int i = 0; i < 1_000; i++) shard.Set("k", new string('v', 1_000));
        Assert.InRange(shard.History.Bytes, Memory / 16, Memory / 8);
        var reader = new Reader(Everything);
        for (int i = 0; shard.Store.Bytes < Memory - shard.History.LeastBytes; i++)
        {
            reader.Begin(shard);
            shard.Set($"k{i}", new string('v', 1_000));

            // The history decides once a chunk. The store grows a little more meanwhile, by the free space in its blocks.
            long mostBytes = Memory + (Memory / 32) + 4_096;
            Assert.True(shard.Store.Bytes + shard.History.Bytes <= mostBytes, $"{shard.Store.Bytes} + {shard.History.Bytes}");
        }

        Assert.InRange(shard.History.Bytes, 1_000, shard.History.LeastBytes);
        reader.ReadAll(shard, 1 << 20);
        Assert.Single(reader.Told);
    }

    [Fact]
    public void A_history_without_new_changes_shrinks_too()
    {
        Shard shard = NewShard(1 << 20, memoryBytes: 8 << 20);
        for (int i = 0; i < 1_000; i++) shard.Set("k", new string('v', 1_000));
        var reader = new Reader(Everything);
        reader.Begin(shard);
        shard.Store.StopObserving(shard.History); // as when the slots of another shard arrive, which are not changes
        for (int i = 0; shard.Store.Bytes < 8 << 20; i++) shard.Set($"k{i}", new string('v', 1_000));
        shard.History.Fit();
        Assert.True(shard.History.Bytes <= shard.History.LeastBytes);
        shard.Store.Observe(shard.History);
        shard.Set("k", "after");
        reader.ReadAll(shard, 1 << 20);
        Assert.Single(reader.Told);
    }

    [Fact]
    public void A_reader_follows_a_slot_to_another_shard_and_back_and_gets_each_change_once()
    {
        Shard a = NewShard(owned: SlotSet.All);
        Shard b = NewShard(owned: new SlotSet());
        var reader = new Reader(WatchFilter.OfPrefix("{t}"u8));
        var late = new Reader(WatchFilter.OfPrefix("{t}"u8));
        reader.Begin(a);
        late.Begin(a);
        for (int round = 0; round < 3; round++)
        {
            a.Set("{t}1", $"a{round}");
            a.Set("other", "x"); // the shard continues while the slot is away
            Move(a, b, "t", (ulong)(2 * round) + 1);
            a.Set("other", "y");
            b.Set("{t}1", $"b{round}");
            if (round > 0) reader.ReadAll([a, b], 100);
            b.Delete("{t}1");
            Move(b, a, "t", (ulong)(2 * round) + 2);
            reader.ReadAll([b, a], 100);
        }

        string[] due = [.. Enumerable.Range(0, 3).SelectMany(round => new[] { $"Put {{t}}1=a{round}", $"Put {{t}}1=b{round}", "Delete {t}1=" })];
        late.ReadAll([b, a], 1);
        Assert.Equal(due, reader.Told.Select(words => words[..words.IndexOf(" @", StringComparison.Ordinal)]));
        Assert.Equal(reader.Told, late.Told);
    }

    /// <summary>An arriving slot raises the revision without a change. So an epoch can end at a revision that no change has.</summary>
    [Fact]
    public void A_reader_leaves_an_epoch_that_ended_after_the_arrival_of_another_slot()
    {
        int watched = Slot.Of("t"u8), arriving = Slot.Of("u"u8);
        Shard a = NewShard(owned: SlotSet.Of(watched, watched));
        Shard b = NewShard(owned: SlotSet.Of(arriving, arriving));
        a.Set("t", "old");
        var place = new SlotPlace(watched, watched, 1, a.Store.Revision);
        for (int i = 0; i < 5; i++) b.Set("u", "");
        Move(b, a, arriving, 1);
        Move(a, b, watched, 1);
        Move(b, a, watched, 2);
        a.Set("t", "new");

        HistoryAnswer answer = HistoryReader.Read(a.History, WatchFilter.OfKey("t"u8), [place], maxBytes: 1_000);

        Assert.True(answer.Changes.IsEmpty); // the changes at the other shard come first
        Assert.Equal(2UL, Assert.Single(answer.Pieces).EpochAfter);
    }

    /// <summary>Otherwise each read of each watcher would check as many ranges as slots were moved.</summary>
    [Fact]
    public void Neighbouring_slots_that_arrived_one_by_one_are_one_piece_for_a_reader_that_is_past_all_arrivals()
    {
        int own = Slot.Of("k"u8);
        Shard a = NewShard(owned: SlotSet.All);
        Shard b = NewShard(owned: SlotSet.Of(own, own));
        Assert.NotInRange(own, 99, 200);
        for (int slot = 100; slot < 200; slot++)
        {
            Move(a, b, slot, 1);
            b.Set("k", $"{slot}"); // so each slot begins at a different revision
        }

        Assert.Equal(101, b.History.Coverage.Open.Count);
        Assert.Equal(2, b.History.Coverage.Joined.Count);
        HistoryPiece piece = Assert.Single(HistoryReader.Probe(b.History, [new SlotPlace(100, 199, 2, b.Store.Revision)]).Pieces);
        Assert.Equal((100, 199, PieceFate.Served), (piece.First, piece.Last, piece.Fate));

        // A reader that is behind some of the slots gets a separate piece for each, because the missing changes differ.
        Assert.Equal(100, HistoryReader.Probe(b.History, [new SlotPlace(100, 199, 2, 0)]).Pieces.Count);
    }

    [Fact]
    public void A_slot_that_was_kept_continues_in_its_next_epoch()
    {
        Shard a = NewShard();
        var reader = new Reader(Everything);
        reader.Begin(a);
        int slot = Slot.Of("k"u8);
        a.Set("k", "1");
        a.Apply(new SlotsCommand(CommandKind.Leave, B, false, SlotSet.Of(slot, slot)).Encode());
        a.Set("k", "2");
        a.Apply(new SlotCommand(CommandKind.Keep, slot, 1, B).Encode());
        a.Set("k", "3");
        a.Apply(new SlotCommand(CommandKind.EndKeep, slot, 3, B).Encode());
        a.Set("k", "4");
        reader.ReadAll(a, 1);
        Assert.Equal(["Put k=1 @1", "Put k=2 @2", "Put k=3 @3", "Put k=4 @4"], reader.Told);
    }

    [Fact]
    public void After_a_snapshot_was_loaded_only_places_before_it_are_too_old()
    {
        Shard a = NewShard();
        var early = new Reader(Everything);
        early.Begin(a);
        a.Set("k", "1");
        var present = new Reader(Everything);
        present.Begin(a);
        SnapshotCapture capture = a.Store.BeginSnapshot();
        byte[] chunk = new byte[SnapshotCapture.ChunkBytes];
        Shard loaded = NewShard();
        HistoryId before = loaded.History.Id;
        loaded.Store.Clear();
        loaded.Store.BeginRestore(capture.Head);
        while (!capture.IsComplete)
        {
            int length = capture.Fill(chunk);
            if (length > 0) loaded.Store.RestoreChunk(chunk.AsSpan(0, length));
        }

        loaded.Store.FinishRestore(capture.Head.Checksum);
        Assert.NotEqual(before, loaded.History.Id);
        loaded.Set("k", "2");
        early.ReadAll(loaded, 100);
        present.ReadAll(loaded, 100);
        Assert.True(early.IsCompacted);
        Assert.Equal(["Put k=2 @2"], present.Told);
    }

    [Fact]
    public void News_lists_the_changed_keys_and_slots_or_says_that_it_cannot()
    {
        Shard a = NewShard(60_000);
        HistoryId id = a.History.Id;
        a.Set("k", "1");
        a.Apply(new SlotsCommand(CommandKind.Leave, B, false, SlotSet.Of(7, 7)).Encode());
        a.Apply(new SlotCommand(CommandKind.Hand, 7, 1, B).Encode());
        HistoryNews news = HistoryNews.After(a.History, id, 0);
        Assert.False(news.IsAnything);
        Assert.Equal([(Slot.Of("k"u8), "k"), (7, "")], Named(news));
        Assert.Equal(1ul, news.Top);

        HistoryNews none = HistoryNews.After(a.History, id, news.Offset);
        Assert.True(none.Keys.IsEmpty && !none.IsAnything && !none.IsMore);
        Assert.True(HistoryNews.After(a.History, id with { ProcessNonce = 99 }, news.Offset).IsAnything);
        for (int i = 0; i < 20; i++) a.Set("k", new string('v', 5_000));
        Assert.True(HistoryNews.After(a.History, id, news.Offset).IsAnything);
    }

    [Fact]
    public void After_a_change_that_is_too_large_for_the_history_all_earlier_places_are_too_old()
    {
        Shard a = NewShard(20_000);
        var reader = new Reader(Everything);
        reader.Begin(a);
        a.Set("k", "1");
        a.Set("k", new string('v', 30_000));
        reader.ReadAll(a, 100);
        Assert.True(reader.IsCompacted);
        reader = new Reader(Everything);
        reader.Begin(a);
        a.Set("k", "3");
        reader.ReadAll(a, 100);
        Assert.Equal(["Put k=3 @3"], reader.Told);
    }

    private static List<(int Slot, string Key)> Named(HistoryNews news)
    {
        var named = new List<(int, string)>();
        ReadOnlySpan<byte> keys = news.Keys.Span;
        while (HistoryNews.TryTake(ref keys, out int slot, out ReadOnlySpan<byte> key)) named.Add((slot, Encoding.UTF8.GetString(key)));
        return named;
    }

    [Fact]
    public void Changed_keys_continue_in_another_history_or_report_a_gap()
    {
        Shard shard = NewShard(maxBytes: 64 * 1024);
        shard.Set("old", "");
        HistoryPlace own = ChangedKeys.After(shard.History, default).Place, foreign = new(new(new NodeId(2), 1, 0), 12_345, own.Revision);
        shard.History.KeyTouched(0, "t"u8);
        shard.Set("k", "");
        byte[] both = [2, 1, 0, 0, 0, (byte)'t', 2, 1, 0, 0, 0, (byte)'k'];
        Assert.Equal(both, ChangedKeys.After(shard.History, own).Keys.ToArray());
        Assert.Equal(both, ChangedKeys.After(shard.History, foreign).Keys.ToArray());

        for (int i = 0; i < 100; i++) shard.Set("k", new string('v', 1_000));
        Assert.True(ChangedKeys.After(shard.History, own).HasGap);
        Assert.True(ChangedKeys.After(shard.History, foreign).HasGap);

        own = ChangedKeys.After(shard.History, default).Place;
        shard.History.StateReplaced();
        Assert.True(ChangedKeys.After(shard.History, own).HasGap);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(10_000)]
    public void A_large_flush_and_the_writes_during_its_sweep_are_read_as_one_entry(int maxBytes)
    {
        Shard shard = NewShard();
        shard.Apply(FeatureLevels.Encode(FeatureLevels.Latest));
        for (int i = 0; i < 20; i++) shard.Set($"old{i}", "v");
        ulong before = shard.Store.Revision;
        var keys = new Store.Effects.Rehearsal(shard.Store, 64 << 10) { IsLong = true, FlushedAtOnce = 4 };
        keys.Begin(default);
        keys.BeginCommand(0, null);
        keys.Flush(new(0, 0, SlotSet.All), out _, out _);
        keys.EndCommand(out _);
        shard.Apply(Assert.Single(keys.End()));
        shard.Set("new", "v");
        shard.Set("\0gache/1/other", "v");
        Assert.Equal([false], MarksOf(WatchFilter.OfPrefix("\0gache/1/"u8)));
        for (; shard.Store.HasFlushedKeysIn(0); shard.Apply(Command.EncodeTime(1, false))) Assert.Empty(MarksOf(Everything));
        shard.Set("later", "v");
        Assert.Equal([.. Enumerable.Repeat(true, 20), false, false], MarksOf(Everything));

        List<bool> MarksOf(WatchFilter filter)
        {
            List<bool> marks = [];
            for (ulong after = before; ;)
            {
                HistoryAnswer answer = HistoryReader.Read(shard.History, filter, [new(0, Slot.Count - 1, 1, after)], maxBytes);
                for (ReadOnlyMemory<byte> rest = answer.Changes; WatchedChange.TryTake(ref rest, out WatchedChange change);)
                    if (filter.Shows(change.Key)) marks.Add(change.HasMore);

                if (answer.IsAtEnd || answer.IsHeldBack) return marks;
                after = answer.Pieces[0].RevisionAfter;
            }
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(1_000)]
    public void An_entry_is_read_only_when_it_is_whole_and_the_reader_has_reached_all_its_slots(int maxBytes)
    {
        ChangeHistory history = NewShard().History;
        history.KeyChanged(new KeyChange(KeyChangeKind.Put, 0, "a"u8, "v"u8, 1));
        history.KeyChanged(new KeyChange(KeyChangeKind.Put, 0, "b"u8, new byte[20_000], 2));
        history.KeyChanged(new KeyChange(KeyChangeKind.Put, 1, "c"u8, "v"u8, 3));
        history.KeyChanged(new KeyChange(KeyChangeKind.Put, 1, "\0gache/1/hidden"u8, "v"u8, 4));
        Assert.True(Read(new SlotPlace(0, 1, 1, 0)) is { IsAtEnd: true, Changes.IsEmpty: true });
        history.EntryApplied();

        Assert.True(Read(new SlotPlace(0, 0, 1, 0)).IsHeldBack);
        Assert.True(Read(new(0, 0, 1, 0), new(1, 1, 0, 0)).IsHeldBack);
        Assert.True(IsMarked(Read(new SlotPlace(0, 1, 1, 1))));
        Assert.False(IsMarked(Read(new(0, 0, 1, 1), new(1, 1, 2, 0)))); // the reader is past the other slot's epoch
        Assert.False(IsMarked(Read(new SlotPlace(0, 1, 1, 2))));

        HistoryAnswer Read(params SlotPlace[] places) => HistoryReader.Read(history, Everything, places, maxBytes);

        static bool IsMarked(HistoryAnswer answer)
        {
            ReadOnlyMemory<byte> changes = answer.Changes;
            Assert.True(WatchedChange.TryTake(ref changes, out WatchedChange change));
            return change.HasMore;
        }
    }

    private static void Move(Shard from, Shard to, string tag, ulong epoch) => Move(from, to, Slot.Of(Encoding.UTF8.GetBytes(tag)), epoch);

    private static void Move(Shard from, Shard to, int slot, ulong epoch)
    {
        from.Apply(new SlotsCommand(CommandKind.Leave, B, false, SlotSet.Of(slot, slot)).Encode());
        to.Apply(new SlotCommand(CommandKind.BeginImport, slot, epoch + 1, A, epoch).Encode());
        from.Apply(new SlotCommand(CommandKind.Hand, slot, epoch, B).Encode());
        using (SlotExport export = from.Store.BeginExport(slot))
        {
            for (ulong chunk = 0; !export.IsCaughtUp;)
            {
                byte[] records = export.Next(4_096);
                if (records.Length > 0) to.Apply(new SlotCommand(CommandKind.Import, slot, epoch + 1, A, epoch, chunk++).Encode(records));
            }
        }

        to.Apply(new SlotCommand(CommandKind.TakeOver, slot, epoch + 1, A, epoch, from.Store.Revision, from.Store.SlotChecksum(slot), from.Store.SlotTime(slot)).Encode());
        from.Apply(new SlotCommand(CommandKind.Release, slot, epoch + 1, Number: 1_000).Encode());
    }

    [Fact]
    public void A_small_list_is_kept_as_its_runs_and_read_as_the_packed_value_of_each_revision()
    {
        Shard shard = NewShard();
        shard.Apply(FeatureLevels.Encode(FeatureLevels.Latest));
        var reader = new Reader(Everything);
        reader.Begin(shard);
        var packed = new ByteWriter();
        PackedValue.WriteHead(packed, ValueKind.List);
        List<string> expected = [];
        var keys = new Rehearsal(shard.Store, 1 << 20);
        for (byte place = 0; place < 4; place++)
        {
            keys.Begin(default);
            keys.BeginCommand(Slot.Of("k"u8), outdated: null);
            Collection list = keys.Open("k"u8.ToArray(), ValueKind.List)!;
            var run = new RunDraft(new byte[RunDraft.BufferBytes]);
            while (run.Count < 30 && run.TryAdd("1000000"u8)) packed.WriteBlob("1000000"u8);
            list.PutRun([place], run);
            (list.Count, list.IsSmallList) = (list.Count + run.Count, true);
            keys.EndCommand(out _);
            shard.Apply(Assert.Single(keys.End()));
            expected.Add($"Put k={Encoding.UTF8.GetString(packed.Written)} @{shard.Store.Revision}");
        }

        reader.ReadAll(shard, maxBytes: 1_500);
        Assert.Equal(expected, reader.Told);
        Assert.InRange(shard.History.End, 1, 1_500); // the packed values have 3,336 bytes
    }

    [Fact]
    public void A_flush_that_is_larger_than_the_history_is_read_in_parts()
    {
        Shard shard = NewShard();
        shard.Apply(FeatureLevels.Encode(FeatureLevels.Latest));
        for (int i = 0; i < 20_000; i++) shard.Set($"{i:D100}", "v");
        ulong after = shard.Store.Revision;
        var keys = new Store.Effects.Rehearsal(shard.Store, 64 << 10) { IsLong = true, FlushedAtOnce = 200 };
        keys.Begin(default);
        keys.BeginCommand(0, null);
        keys.Flush(new(0, 0, SlotSet.All), out _, out _);
        keys.EndCommand(out _);
        shard.Apply(Assert.Single(keys.End()));

        int deleted = 0;
        while (shard.Store.HasFlushedKeysIn(0))
        {
            shard.Apply(Command.EncodeTime(1, false));
            HistoryAnswer answer = HistoryReader.Read(shard.History, Everything, [new(0, Slot.Count - 1, 1, after)], 4 << 20);
            for (ReadOnlyMemory<byte> rest = answer.Changes; WatchedChange.TryTake(ref rest, out _);) deleted++;
            after = answer.Pieces[0].RevisionAfter;
        }

        Assert.Equal(20_000, deleted);
    }

    private Shard NewShard(long maxBytes = 1 << 20, SlotSet? owned = null, long memoryBytes = long.MaxValue, Stores stores = Stores.None)
    {
        var shard = new Shard(maxBytes, memoryBytes, stores);
        lock (shards) shards.Add(shard); // CsCheck runs samples on several threads
        if (owned is not null) shard.Apply(new SlotsCommand(CommandKind.Found, default, owned.Count > 0, owned).Encode());
        return shard;
    }

    /// <summary>The ways to move parts of a history from memory to a file.</summary>
    public enum Stores
    {
        None,
        AtOnce,
        Late,
        OnAThread,
        UntilTheDiskFails,
        ToADiskThatFlipsBits,
        ToADiskThatCannotRead,
    }

    private sealed class Shard : IChangeObserver, IBackground, IDisposable
    {
        private readonly SimulatedFileSystem files = new(new Random(1)) { VolumeBytes = 1L << 40 };
        private readonly Queue<Action> work = new();
        private readonly BackgroundThread? thread;
        private readonly Stores stores;

        public Shard(long maxBytes, long memoryBytes, Stores stores)
        {
            this.stores = stores;
            if (stores == Stores.OnAThread) thread = new BackgroundThread();
            files.CreateFolder("/data");
            FreeAtFirst = Free;
            if (stores == Stores.UntilTheDiskFails) files.Faults.FailNth(FileOperation.Write, 3, 28);
            if (stores == Stores.ToADiskThatFlipsBits) files.Faults.FlippedBitProbability = 0.3;
            if (stores == Stores.ToADiskThatCannotRead) files.Faults.FailRandomly(FileOperation.Read, 0.3, 5);
            HistoryFile? file = stores == Stores.None ? null : new HistoryFile(CreateFile, this, maxBytes, _ => { });
            History = new ChangeHistory(Store, new NodeId(1), 1, maxBytes, memoryBytes, file);
            Store.Observe(History);
            Store.Observe(this);
        }

        public KeyValueStore Store { get; } = new();

        public ChangeHistory History { get; }

        public long Free => files.FreeBytes("/data");

        public long FreeAtFirst { get; }

        public int CreatedFiles { get; private set; }

        private IFile CreateFile()
        {
            CreatedFiles++;
            IFile made = files.Create("/data/history", 0);
            files.Delete("/data/history");
            return made;
        }

        public void Run(Action item)
        {
            if (thread is not null) thread.Run(item);
            else if (stores == Stores.Late) work.Enqueue(item);
            else item();
        }

        public void Work()
        {
            while (work.TryDequeue(out Action? item)) item();
        }

        public void Dispose()
        {
            thread?.Dispose();
            History.Dispose();
            Store.Dispose();
        }

        public List<(string Key, string Words)> Applied { get; } = [];

        public void Set(string key, string value) => Apply(Command.EncodeSet(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value)));

        public void Delete(string key) => Store.Apply(Store.AppliedIndex + 1, Command.EncodeDelete(Encoding.UTF8.GetBytes(key)));

        /// <summary>False if a second passes after each command.</summary>
        public bool IsBusy { get; set; }

        public void Apply(byte[] command)
        {
            Assert.Equal(ApplyStatus.Done, Store.Apply(Store.AppliedIndex + 1, command).Status);
            for (int halves = 0; !IsBusy && halves < 2; halves++) History.StoreUnlessBusy();
        }

        public void KeyChanged(in KeyChange change)
        {
            string key = Encoding.UTF8.GetString(change.Key);
            Applied.Add((key, $"{change.Kind} {key}={Encoding.UTF8.GetString(change.Value)} @{change.Revision}"));
        }
    }

    private sealed class Reader(WatchFilter filter)
    {
        private List<SlotPlace> places = [];

        public WatchFilter Filter => filter;

        public List<string> Told { get; } = [];

        public bool IsCompacted { get; private set; }

        public void Begin(Shard shard) => places =
        [
            .. shard.History.Coverage.Open.Where(run => run.First <= filter.LastSlot && run.Last >= filter.FirstSlot)
                .Select(run => new SlotPlace(Math.Max(run.First, filter.FirstSlot), Math.Min(run.Last, filter.LastSlot), run.Epoch, shard.Store.Revision)),
        ];

        public void ReadAll(Shard shard, int maxBytes) => ReadAll([shard], maxBytes);

        public void ReadAll(Shard[] shards, int maxBytes)
        {
            bool goesOn = true;
            while (goesOn)
            {
                goesOn = false;
                foreach (Shard shard in shards)
                {
                    HistoryAnswer answer = HistoryReader.Read(shard.History, filter, places, maxBytes);
                    IsCompacted |= answer.Pieces.Any(piece => piece.Fate == PieceFate.Compacted);
                    goesOn |= !answer.IsAtEnd && answer.Pieces.Any(piece => piece.IsRead);
                    goesOn |= answer.Pieces.Any(piece => piece.EpochAfter != piece.Epoch);
                    places = [.. answer.Pieces.Select(piece => new SlotPlace(piece.First, piece.Last, piece.EpochAfter, piece.RevisionAfter))];
                    ReadOnlyMemory<byte> changes = answer.Changes;
                    while (WatchedChange.TryTake(ref changes, out WatchedChange change))
                        Told.Add($"{change.Kind} {Encoding.UTF8.GetString(change.Key)}={Encoding.UTF8.GetString(change.Value)} @{change.Revision}");
                    Assert.True(changes.IsEmpty);
                }
            }
        }
    }
}
