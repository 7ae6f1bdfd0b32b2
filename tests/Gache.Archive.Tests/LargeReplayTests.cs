using System.Text;
using Gache.Archive.Replays;
using Gache.Primitives;
using Gache.Replication.Paging;
using Gache.Replication.Past;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Gache.Store.Time;
using Xunit;

namespace Gache.Archive.Tests;

/// <summary>A replay needs bounded memory for a slot with many large values.</summary>
public sealed class LargeReplayTests
{
    private const int Jobs = 200;
    private const int JobBytes = 20_000;

    private static readonly (ShardId Source, ShardId Target) Shards = (new(1), new(2));
    private static readonly int QueueSlot = Slot.Of("q"u8);
    private static readonly ScratchSpace Scratch = ScratchSpace.Temporary with { MemoryBytes = 200_000 };

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_backup_of_a_replay_has_the_values_that_left_memory(bool isHanded)
    {
        using var file = new MemoryStream();
        using var handed = new ScratchFile(Scratch);
        var backup = new PastBackup(new BackupWriter(default, DateTimeOffset.UnixEpoch), bytes => file.WriteAsync(bytes));
        using (var source = new PastReplay(Shards.Source, Scratch, handed))
        {
            for (int number = 0; number < Jobs; number++) Apply(source, Command.EncodeSet(KeyOf(number), JobOf(number)));
            Assert.InRange(source.Store.ColdBytes, (Jobs * JobBytes) - Scratch.MemoryBytes, long.MaxValue);
            if (isHanded)
            {
                Apply(source, new SlotsCommand(CommandKind.Leave, Shards.Target, false, SlotSet.Of(QueueSlot, QueueSlot)).Encode());
                Apply(source, new SlotCommand(CommandKind.Hand, QueueSlot, 1, Shards.Target).Encode());
                Assert.InRange(handed.TryAppend([]) ?? 0, (Jobs * JobBytes) - (1 << 20), long.MaxValue);
            }

            await backup.AddAsync(source);
        }

        using (var target = new PastReplay(Shards.Target))
        {
            Apply(target, new SlotsCommand(CommandKind.Found, default, false, new SlotSet()).Encode());
            await backup.AddAsync(target);
        }

        Assert.Equal((0, Jobs), ((await backup.FinishAsync()).Count, backup.Keys));
        file.Position = 0;
        using var restored = new KeyValueStore();
        var loader = new BackupLoader(restored, SlotSet.All, DateTimeOffset.UnixEpoch);
        BackupReader reader = await BackupReader.OpenAsync(file, TestContext.Current.CancellationToken);
        for (BackupFrameKind kind; (kind = await reader.ReadAsync(TestContext.Current.CancellationToken)) != BackupFrameKind.End;)
            loader.Take(kind, reader);

        Assert.All(Enumerable.Range(0, Jobs), number =>
            Assert.True(restored.TryGet(KeyOf(number), out ValueRef value) && value.Bytes.SequenceEqual(JobOf(number))));
    }

    [Fact]
    public async Task The_backup_of_a_moment_in_an_outage_counts_the_outage_so_far()
    {
        const ulong Evening = 1_800_000_000_000, Hour = 3_600_000;
        using var replay = new PastReplay(Shards.Source);
        Apply(replay, FeatureLevels.Encode(FeatureGates.RunningTtls));
        Apply(replay, StoreCalendar.EncodeCommand(storeTime: 0, Evening));
        var token = new CommandDraft(CommandKind.Set, 1, 0, new WriteOptions { TtlMilliseconds = Hour, TtlRuns = true });
        token.Key.Fill((byte)'t');
        Apply(replay, token.Bytes);
        var end = new ByteWriter();
        PastPiece.Begin(end, PastPieceKind.End, percent: 100);
        end.WriteUInt64(Evening + (2 * Hour));
        end.WriteUInt64(0); // the store time has stood still
        end.WriteBoolean(true);
        replay.Take(PastPiece.End(end).Span);

        using var file = new MemoryStream();
        var backup = new PastBackup(new BackupWriter(default, DateTimeOffset.UnixEpoch), bytes => file.WriteAsync(bytes));
        await backup.AddAsync(replay);
        await backup.FinishAsync();
        file.Position = 0;
        BackupReader reader = await BackupReader.OpenAsync(file, TestContext.Current.CancellationToken);
        var overdue = new OverdueKeys(new BackupAge(reader.Begun, Now: reader.Begun, CountsDowntime: null));
        for (BackupFrameKind kind; (kind = await reader.ReadAsync(TestContext.Current.CancellationToken)) != BackupFrameKind.End;)
            overdue.Take(kind, reader);

        Assert.Equal(1, overdue.Expired);
    }

    private static byte[] KeyOf(int number) => Encoding.ASCII.GetBytes($"{{q}}{number}");

    private static byte[] JobOf(int number) => [.. Enumerable.Repeat((byte)number, JobBytes)];

    private static void Apply(PastReplay replay, byte[] command)
    {
        var piece = new ByteWriter();
        PastPiece.Begin(piece, PastPieceKind.Entries, percent: 0);
        piece.WriteUInt64(1); // the term
        piece.WriteBlob(command);
        replay.Take(PastPiece.End(piece).Span);
    }
}
