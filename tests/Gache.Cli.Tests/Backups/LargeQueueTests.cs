using System.Globalization;
using System.Text;
using Gache.Cli.StandIn;
using Gache.Commands;
using Gache.Lifecycle.Recovery;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Rdb;
using Gache.Replication.Paging;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Time;
using Gache.Transfer.Files;
using Gache.Transfer.Follow;
using Xunit;

namespace Gache.Cli.Tests.Backups;

/// <summary>The tools need bounded memory for a backup whose one slot has many large jobs.</summary>
public sealed class LargeQueueTests : IDisposable
{
    private const int Jobs = 150; // in a list, and as many in keys of their own
    private const int JobBytes = 20_000;
    private const int AllBytes = 2 * Jobs * JobBytes;
    private const int MemoryBytes = 200_000;

    private static readonly Moment Now = new(StoreTime: 1, Date: 1);
    private static readonly byte[] Backup = TakeBackup();

    private readonly string folder = Directory.CreateTempSubdirectory("gache-queue-").FullName;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private ScratchSpace Scratch => new(RealFileSystem.Instance, folder) { MemoryBytes = MemoryBytes };

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public async Task A_check_loads_a_slot_in_bounded_memory()
    {
        using var store = new KeyValueStore();
        Scratch.Attach(store);
        var loader = new BackupLoader(store, SlotSet.All, restored: null);
        BackupReader backup = await OpenAsync();
        (long resident, long all) = (0, 0);
        for (BackupFrameKind kind; (kind = await backup.ReadAsync(Cancel)) != BackupFrameKind.End;)
        {
            loader.Take(kind, backup);
            (resident, all) = (Math.Max(resident, ResidentBytesOf(store)), Math.Max(all, store.DataBytes));
        }

        Assert.InRange(all, AllBytes, 2 * AllBytes);
        Assert.InRange(resident, 1, 2 * MemoryBytes);
    }

    [Fact]
    public async Task The_keys_of_a_backup_are_read_in_bounded_memory()
    {
        List<byte[]> jobs = [];
        foreach ((KeyValueStore store, int slot) in BackupKeys.LoadSlots(await OpenAsync(), [.. Enumerable.Repeat(1, Slot.Count)], Scratch))
        {
            foreach (RdbItem item in new SlotKeys(store, slot, Now).Read(new([], null), Scope.Ordinary)
                .SelectMany(static one => one.Key.Value.Items))
            {
                jobs.Add(((RdbElement)item).Bytes);
                Assert.InRange(ResidentBytesOf(store), 1, 2 * MemoryBytes);
            }
        }

        Assert.Equal(Enumerable.Range(0, 2 * Jobs).Select(JobOf), jobs);
        Assert.Empty(Directory.GetFileSystemEntries(folder));
    }

    [Fact]
    public void A_dump_is_the_same_with_little_memory()
    {
        Assert.True(Dump(Scratch).AsSpan().SequenceEqual(Dump(Scratch with { MemoryBytes = 2 * AllBytes })));

        static byte[] Dump(ScratchSpace scratch)
        {
            using MemoryStream file = new(), backup = new(Backup);
            new StoreDump(new ShardId(1), static () => new MemoryStream(), Cancel).Write(file, backup, revision: 1, scratch);
            Assert.InRange(file.Length, AllBytes, 2 * AllBytes);
            return file.ToArray();
        }
    }

    [Fact]
    public async Task A_restore_writes_the_same_snapshot_from_a_scratch_file_as_from_memory()
    {
        (_, byte[] expected, _) = await RestoreAsync(scratch: null);
        (_, byte[] snapshot, long scratchBytes) = await RestoreAsync(Scratch);

        Assert.Equal(new PagerSizes().LeastFileBytes, scratchBytes);
        Assert.True(expected.AsSpan().SequenceEqual(snapshot));
        Assert.True(SpinWait.SpinUntil(() => !ScratchFiles().Any(), TimeSpan.FromSeconds(30))); // another thread frees it in pieces
    }

    [Fact]
    public async Task A_restore_goes_on_in_memory_if_the_disk_is_short_or_fails()
    {
        (_, byte[] expected, _) = await RestoreAsync(scratch: null);
        foreach (ScratchSpace scratch in new[] { Scratch with { ResultBytes = 1L << 60 }, Scratch with { Folder = $"{folder}/missing" } })
        {
            (_, byte[] snapshot, long scratchBytes) = await RestoreAsync(scratch);
            Assert.Equal((true, 0), (expected.AsSpan().SequenceEqual(snapshot), scratchBytes));
        }
    }

    [Fact]
    public async Task A_restore_tells_the_size_of_the_data_and_of_the_part_that_needs_memory()
    {
        using var empty = new KeyValueStore();
        (RestoredSnapshot restored, _, _) = await RestoreAsync(Scratch);
        Assert.InRange(restored.StoreBytes - empty.Bytes, AllBytes, AllBytes + MemoryBytes);
        Assert.InRange(restored.PinnedBytes - empty.Bytes, 0, MemoryBytes);
    }

    private static byte[] JobOf(int number) => Encoding.ASCII.GetBytes(number.ToString($"D{JobBytes}", CultureInfo.InvariantCulture));

    private static long ResidentBytesOf(KeyValueStore store) => store.DataBytes - store.ColdBytes;

    private static Task<BackupReader> OpenAsync() => BackupReader.OpenAsync(new MemoryStream(Backup), Cancel);

    private static byte[] TakeBackup()
    {
        using var store = new KeyValueStore();
        store.Apply(1, FeatureLevels.Encode(FeatureLevels.Latest));
        var rehearsal = new Rehearsal(store, 1 << 20);
        ReplyBuffer replies = ReplyBuffer.Unbudgeted(rehearsal, 1 << 10);
        for (int number = 0; number < 2 * Jobs; number++)
        {
            string[] start = number < Jobs ? ["SET", $"q:{{1}}job{number:D3}"] : ["RPUSH", "q:{1}list"];
            rehearsal.Begin(Now);
            rehearsal.BeginCommand(slot: 0, outdated: null);
            replies.BeginReply(0, 1 << 10);
            var context = new CommandContext(rehearsal, replies) { Rights = KeyRights.All };
            var command = new SourceCommand(0, [.. start.Select(Encoding.ASCII.GetBytes), JobOf(number)]);
            Assert.Null(Imports.Replay(context, command.ToArgs(), rehearsal));
            Assert.Equal(CommandEnd.Done, rehearsal.EndCommand(out _));
            foreach (byte[] entry in rehearsal.End()) store.Apply(store.AppliedIndex + 1, entry);
        }

        var writer = new BackupWriter(new ClusterId(1), DateTimeOffset.UnixEpoch);
        var copier = new SlotCopier(SlotSet.All, new ShardId(1), long.MaxValue);
        for (CopyState state = CopyState.More; state == CopyState.More;) state = copier.CopyNext(store, 1, writer);
        writer.WriteEnd();
        return writer.Pending.ToArray();
    }

    private async Task<(RestoredSnapshot, byte[] File, long ScratchBytes)> RestoreAsync(ScratchSpace? scratch)
    {
        var restore = new ClusterRestore(shards: 1, DateTimeOffset.UnixEpoch, new Random(1)) { Scratch = scratch };
        string path = Path.Combine(folder, Path.GetRandomFileName());
        using IFile file = RealFileSystem.Instance.Create(path, 0);
        long scratchBytes = 0;
        RestoredSnapshot snapshot = await restore.WriteSnapshotAsync(await OpenAsync(), restore.Shards[0], file, Measure, Cancel);
        return (snapshot, await File.ReadAllBytesAsync(path, Cancel), scratchBytes);

        void Measure(long readBytes) => scratchBytes = readBytes > AllBytes ? ScratchBytes() : 0;
    }

    /// <summary>A scratch file has no name, so only the process's open files show it.</summary>
    private IEnumerable<string> ScratchFiles() => Directory.GetFileSystemEntries("/proc/self/fd")
        .Where(path => new FileInfo(path).LinkTarget?.StartsWith($"{folder}/gache-scratch-", StringComparison.Ordinal) is true);

    private long ScratchBytes() => ScratchFiles().Sum(static path =>
    {
        using IFile file = RealFileSystem.Instance.Open(path);
        return file.Length;
    });
}
