using System.Diagnostics;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Raft.Log;
using Microsoft.Win32.SafeHandles;
using Xunit;

namespace Gache.Log.Tests.Files;

public sealed class RealFileSystemTests : IDisposable
{
    private readonly string folder = Directory.CreateTempSubdirectory("gache-log-").FullName;

    private static RealFileSystem Files => RealFileSystem.Instance;

    public void Dispose() => Directory.Delete(folder, recursive: true);

    [Fact]
    public void A_created_file_has_its_full_size_and_its_space_at_once()
    {
        string path = Path.Combine(folder, "a");
        using IFile file = Files.Create(path, 1 << 20);
        Assert.Equal(1 << 20, new FileInfo(path).Length);
        byte[] bytes = new byte[10];
        Assert.Equal(10, file.Read((1 << 20) - 10, bytes));
        Assert.Equal(4, file.Read((1 << 20) - 4, bytes));
        file.Write(100, [1, 2, 3]);
        file.Sync();
        Files.SyncFolder(folder);
        Assert.Equal(3, file.Read(100, bytes.AsSpan(0, 3)));
        Assert.Equal([1, 2, 3], bytes[..3]);
        Assert.True(Files.FreeBytes(folder) > 0);
    }

    [Fact]
    public void The_written_length_covers_every_write_before_and_after_its_sync()
    {
        const int Size = 8 << 20;
        using IFile file = Files.Create(Path.Combine(folder, "a"), Size);
        foreach (long offset in (long[])[0, 3 << 20, Size - 1])
        {
            file.Write(offset, [1]);
            Assert.InRange(file.WrittenLength, offset + 1, Size);
            file.Sync();
            file.ForgetCached();
            Assert.InRange(file.WrittenLength, offset + 1, Size);
        }
    }

    [Fact]
    public void Renaming_replaces_and_listing_is_in_order()
    {
        foreach (string name in new[] { "b", "a", "c" }) Files.Create(Path.Combine(folder, name), 1).Dispose();
        Files.Rename(Path.Combine(folder, "c"), Path.Combine(folder, "a"));
        Assert.Equal(["a", "b"], Files.List(folder));
        Files.Delete(Path.Combine(folder, "a"));
        Assert.Equal(["b"], Files.List(folder));
        Assert.True(Files.Exists(Path.Combine(folder, "b")));
        Assert.False(Files.Exists(Path.Combine(folder, "a")));
    }

    /// <summary>
    /// A file's space is freed piece by piece, but never while somebody reads it. Such a reader sends a snapshot, or reads a segment for a
    /// follower.
    /// </summary>
    [Fact]
    public void A_deleted_large_file_can_still_be_read_by_a_process_that_has_it_open()
    {
        const int Size = 20 << 20;
        string path = Path.Combine(folder, "large");
        using (IFile file = Files.Create(path, Size))
        {
            file.Write(Size - 3, [1, 2, 3]);
        }

        using IFile reader = Files.Open(path);
        Files.Delete(path);
        Assert.False(Files.Exists(path));
        AwaitFreed(stillOpen: 1);

        byte[] bytes = new byte[3];
        Assert.Equal((Size, 3), (reader.Length, reader.Read(Size - 3, bytes)));
        Assert.Equal([1, 2, 3], bytes);
    }

    /// <summary>Backups may be hard links (<c>cp -al</c>, <c>rsync --link-dest</c>). The rest of the file belongs to them.</summary>
    [Fact]
    public void A_large_file_that_is_deleted_stays_whole_under_its_other_names()
    {
        const int Size = 20 << 20;
        string path = Path.Combine(folder, "large");
        string backup = Path.Combine(folder, "backup");
        Files.Create(path, Size).Dispose();
        using (var link = Process.Start("ln", [path, backup])) link.WaitForExit();

        Files.Delete(path);
        AwaitFreed();

        Assert.Equal(Size, new FileInfo(backup).Length);
    }

    /// <summary>Otherwise files would be freed all at once, which blocks the log's syncs.</summary>
    [Fact]
    public void A_deleted_file_without_other_names_or_readers_is_recognised()
    {
        string path = Path.Combine(folder, "a");
        File.WriteAllText(path, "a");
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        Assert.False(IsNobodys());
        File.Delete(path);
        if (new DriveInfo(folder).DriveFormat is "ext3" or "ext4" or "xfs" or "btrfs" or "tmpfs") Assert.True(IsNobodys()); // file systems with leases

        bool IsNobodys() => OperatingSystem.IsLinux() && NativeCalls.IsNobodys(file);
    }

    [Fact]
    public void The_space_of_many_large_files_that_are_deleted_together_is_freed()
    {
        string[] paths = [.. Enumerable.Range(0, 5).Select(i => Path.Combine(folder, $"{i}"))];
        foreach (string path in paths) Files.Create(path, 20 << 20).Dispose();
        foreach (string path in paths) Files.Delete(path);
        AwaitFreed();
        Assert.Empty(Files.List(folder));
        Assert.True(SpinWait.SpinUntil(() => DeletedFiles.BytesToFree == 0, TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public void A_discarded_file_is_freed_unless_it_has_a_name()
    {
        const long Size = 20 << 20;
        (string deleted, string named) = (Path.Combine(folder, "deleted"), Path.Combine(folder, "named"));
        Files.Create(named, Size).Discard();
        IFile file = Files.Create(deleted, Size);
        Files.Delete(deleted);
        file.Discard();
        AwaitFreed();

        Assert.Equal(Size, new FileInfo(named).Length);
    }

    // Waits until this process holds no more deleted files of the folder than this.
    private void AwaitFreed(int stillOpen = 0)
    {
        if (OperatingSystem.IsLinux()) Assert.True(SpinWait.SpinUntil(() => Directory.GetFiles("/proc/self/fd").Count(IsDeleted) == stillOpen, TimeSpan.FromSeconds(30)));

        bool IsDeleted(string descriptor) => new FileInfo(descriptor).LinkTarget is { } target && target.StartsWith(folder, StringComparison.Ordinal) && target.EndsWith(" (deleted)", StringComparison.Ordinal);
    }

    [Fact]
    public void Errors_name_operation_path_and_number()
    {
        string missing = Path.Combine(folder, "no", "such");
        Check(FileOperation.Open, ErrorNumbers.NotFound, () => Files.Open(missing));
        Check(FileOperation.Create, ErrorNumbers.NotFound, () => Files.Create(missing, 10));
        Check(FileOperation.Delete, ErrorNumbers.NotFound, () => Files.Delete(missing));
        Check(FileOperation.Rename, ErrorNumbers.NotFound, () => Files.Rename(missing, missing + "2"));
        Check(FileOperation.List, ErrorNumbers.NotFound, () => Files.List(missing));
        if (OperatingSystem.IsLinux()) Check(FileOperation.SyncFolder, ErrorNumbers.NotFound, () => Files.SyncFolder(missing));

        string there = Path.Combine(folder, "there");
        Files.Create(there, 1).Dispose();
        FileFailedException e = Assert.Throws<FileFailedException>(() => { Files.Create(there, 1); });
        Assert.Equal(ErrorNumbers.Exists, e.ErrorNumber);

        void Check(FileOperation operation, int error, Action action)
        {
            FileFailedException e = Assert.Throws<FileFailedException>(action);
            Assert.Equal((operation, error), (e.Operation, e.ErrorNumber));
            Assert.Contains(e.Path, e.Message, StringComparison.Ordinal);
            Assert.StartsWith(missing, e.Path, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void P3_A_sync_that_the_system_cannot_do_is_an_error()
    {
        if (!OperatingSystem.IsLinux()) return;
        using IFile pipe = Files.Open("/dev/null"); // fdatasync returns EINVAL here, which the flush of .NET ignores
        FileFailedException e = Assert.Throws<FileFailedException>(pipe.Sync);
        Assert.Equal((FileOperation.Sync, 22), (e.Operation, e.ErrorNumber));
    }

    [Fact]
    public void ENOSPC_is_reported_as_a_full_disk()
    {
        if (!OperatingSystem.IsLinux()) return;
        using IFile full = Files.Open("/dev/full");
        FileFailedException e = Assert.Throws<FileFailedException>(() => full.Write(0, [1]));
        Assert.Equal((FileOperation.Write, true), (e.Operation, e.IsDiskFull));
    }

    [Fact]
    public void A_log_on_a_real_disk_can_be_opened_although_it_was_not_closed()
    {
        string path = Path.Combine(folder, "deep", "log");
        LogOptions options = TestLog.Options;
        var log = WriteAheadLog.Open(Files, path, TestLog.Shard, TestLog.Node, options, out _);
        using var done = new ManualResetEventSlim();
        var failures = new List<Exception>();
        var writer = new LogWriterThread(log, options, TimeProvider.System, d => { if (d.Write == 300) done.Set(); }, failures.Add);
        writer.Start();
        for (ulong i = 1; i <= 300; i++)
            writer.Submit(new LogWrite { Number = i, HardState = new HardState(i, new NodeId(i)), Entries = new[] { TestLog.Entry(i, i, bytes: 300) } });
        Assert.True(done.Wait(TimeSpan.FromMinutes(3), TestContext.Current.CancellationToken));
        Assert.Empty(failures);

        // A second reader opens the folder while the first still has it open, as after kill -9. (The server locks the folder, the log does
        // not.)
        string copy = Path.Combine(folder, "copy");
        Directory.CreateDirectory(copy);
        foreach (string file in Directory.GetFiles(path, "*.log")) File.Copy(file, Path.Combine(copy, Path.GetFileName(file)));
        using (var again = WriteAheadLog.Open(Files, copy, TestLog.Shard, TestLog.Node, options, out Recovered recovered))
        {
            Assert.Equal((new HardState(300, new NodeId(300)), 1UL, 300UL), (recovered.HardState, recovered.FirstIndex, recovered.LastIndex));
            var entries = new List<Entry>();
            Assert.True(again.TryRead(1, 300, int.MaxValue, entries));
            Assert.All(entries, e => Assert.Equal(TestLog.Bytes(e.Index, 300), e.Payload.ToArray()));
            Assert.Equal(300, entries.Count);
        }

        writer.Dispose();
        WriteAheadLog.Open(Files, path, TestLog.Shard, TestLog.Node, options, out Recovered closed).Dispose();
        Assert.Equal(300UL, closed.LastIndex);
        Assert.Null(closed.Cut);
    }
}
