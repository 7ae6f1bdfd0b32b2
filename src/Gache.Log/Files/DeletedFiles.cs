using Microsoft.Win32.SafeHandles;

namespace Gache.Log.Files;

/// <summary>
/// Frees the space of large deleted files piece by piece, on its own thread. The system would free a file at once. For 100 MiB that delays every sync
/// of the volume, the log's too, by 20 to 40 ms; for 4 MiB, by 2 to 4 ms. If the process ends meanwhile, the system frees the rest.
/// </summary>
internal static class DeletedFiles
{
    private const long PieceBytes = 4 << 20;

    // If less space is free, the deleted space is needed now.
    private const long AmpleBytes = 256 << 20;

    private static readonly TimeSpan BetweenPieces = TimeSpan.FromMilliseconds(2);
    private static readonly Queue<Deleted> Waiting = [];
    private static bool isFreeing;
    private static long bytesToFree;

    /// <summary>The number of bytes that will be free soon, in all folders together.</summary>
    public static long BytesToFree => Interlocked.Read(ref bytesToFree);

    /// <summary>Deletes a file. If it is large and nobody else uses it, its space is freed in the background.</summary>
    public static void Delete(string path)
    {
        SafeFileHandle? file = OpenIfLarge(path); // an open file is not freed when its name is deleted
        try
        {
            File.Delete(path);
            if (file is not null) Close(file, path);
            file = null;
        }
        finally
        {
            file?.Dispose();
        }
    }

    /// <summary>Closes a file that was deleted. If it is large and nobody else uses it, its space is freed in the background.</summary>
    public static void Close(SafeFileHandle file, string path)
    {
        long bytes = OperatingSystem.IsLinux() && NativeCalls.IsNobodys(file) ? RandomAccess.GetLength(file) : 0;
        if (bytes > PieceBytes) FreeLater(new Deleted(file, bytes, Path.GetDirectoryName(Path.GetFullPath(path))!));
        else file.Dispose();
    }

    private static SafeFileHandle? OpenIfLarge(string path)
    {
        try
        {
            return OperatingSystem.IsLinux() && new FileInfo(path).Length > PieceBytes ? File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, RealFileSystem.Sharing) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null; // the file can still be deleted
        }
    }

    private static void FreeLater(Deleted deleted)
    {
        Interlocked.Add(ref bytesToFree, deleted.Bytes);
        lock (Waiting)
        {
            Waiting.Enqueue(deleted);
            if (isFreeing) return;
            isFreeing = true;
        }

        try
        {
            new Thread(() => FreeAll(inPieces: true)) { IsBackground = true, Name = "gache-free" }.Start();
        }
        catch (OutOfMemoryException)
        {
            FreeAll(inPieces: false); // the system cannot create a thread
        }
    }

    private static void FreeAll(bool inPieces)
    {
        while (true)
        {
            Deleted? next;
            lock (Waiting)
            {
                isFreeing = Waiting.TryDequeue(out next);
                if (next is null) return;
            }

            long left = inPieces ? FreePieces(next) : next.Bytes;
            next.File.Dispose();
            Interlocked.Add(ref bytesToFree, -left);
        }
    }

    // Returns how many bytes are left. They are freed when the file is closed.
    private static long FreePieces(Deleted deleted)
    {
        long left = deleted.Bytes;

        // The deletion must be durable before the content changes. Otherwise the file could come back shortened after a power failure, which looks like damage.
        if (NativeCalls.SyncFolder(deleted.Folder) != 0) return left;
        try
        {
            var volume = new DriveInfo(deleted.Folder);
            while (left > PieceBytes && volume.AvailableFreeSpace >= AmpleBytes)
            {
                RandomAccess.SetLength(deleted.File, left - PieceBytes);
                left -= PieceBytes;
                Interlocked.Add(ref bytesToFree, -PieceBytes);
                Thread.Sleep(BetweenPieces); // lets the log's syncs run in between
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The rest is freed at once.
        }

        return left;
    }

    private sealed record Deleted(SafeFileHandle File, long Bytes, string Folder);
}
