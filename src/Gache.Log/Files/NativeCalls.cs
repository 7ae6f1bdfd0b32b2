using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Gache.Log.Files;

/// <summary>Linux system calls that the BCL lacks, or whose errors it hides. Its flush ignores EROFS, EINVAL and ENOTSUP, which would break P3.</summary>
internal static partial class NativeCalls
{
    private const int ReadOnly = 0;
    private const int CloseOnExec = 0x80000;
    private const int SetSignal = 10;
    private const int UrgentSignal = 23; // ignored unless a program asks for it
    private const int SetLease = 1024;
    private const int WriteLease = 1;
    private const int NoLease = 2;
    private const int EmptyPath = 0x1000; // the file itself, not a path below it
    private const int DontNeed = 4;
    private const int LinkCount = 4;
    private const int SeekData = 3;
    private const int SeekHole = 4;
    private const int NoMoreData = 6; // ENXIO
    private const nuint GetFlags = 0x80086601; // linux/fs.h, FS_IOC_GETFLAGS and others, for 64 bits
    private const nuint SetFlags = 0x40086602;
    private const long NoCopyOnWrite = 0x00800000;
    private const int StatusBytes = 256;
    private const int LinkCountOffset = 16; // statx has the same layout on every architecture

    // The kernel's value of O_DIRECTORY depends on the architecture.
    private static int Directory => RuntimeInformation.ProcessArchitecture is Architecture.Arm64 or Architecture.Arm ? 0x4000 : 0x10000;

    /// <summary>Syncs a file's data. Returns 0 or the error number. Retries after EINTR.</summary>
    public static int SyncData(SafeFileHandle file) => Repeat(file, static f => FDataSync(f));

    /// <summary>Reserves the bytes and sets the file's size. Returns 0 or the error number. Retries after EINTR.</summary>
    public static int Allocate(SafeFileHandle file, long sizeBytes)
    {
        int error;
        do error = FAllocate(file, 0, 0, sizeBytes) == 0 ? 0 : Marshal.GetLastPInvokeError();
        while (error == ErrorNumbers.Interrupted);
        return error;
    }

    /// <summary>
    /// Makes btrfs overwrite a new, empty file in place. By default btrfs writes every change to a new place, and a full disk has no space for that, even if the
    /// file's space was reserved. This turns btrfs's checksums off for the file, but the log has its own. Other file systems write in place and ignore the flag.
    /// </summary>
    public static void WriteInPlace(SafeFileHandle empty)
    {
        long flags = 0;
        if (Control(empty, GetFlags, ref flags) != 0) return;
        flags |= NoCopyOnWrite;
        _ = Control(empty, SetFlags, ref flags);
    }

    /// <summary>Syncs a folder. Returns 0 or the error number. Retries after EINTR.</summary>
    public static int SyncFolder(string folder)
    {
        int descriptor;
        int error;
        do
        {
            descriptor = Open(folder, ReadOnly | Directory | CloseOnExec, 0);
            error = descriptor >= 0 ? 0 : Marshal.GetLastPInvokeError();
        }
        while (error == ErrorNumbers.Interrupted);
        if (error != 0) return error;
        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        return Repeat(handle, static f => FSync(f));
    }

    /// <summary>
    /// Returns true if a deleted file is not used any more: it has no other name (such as a backup's hard link), and nobody else has it open, in this
    /// process or another. Returns false if the file system cannot tell.
    /// </summary>
    public static bool IsNobodys(SafeFileHandle deleted)
    {
        Span<byte> status = stackalloc byte[StatusBytes];
        try
        {
            if (Status(deleted, "", EmptyPath, LinkCount, status) != 0 || BinaryPrimitives.ReadInt32LittleEndian(status[LinkCountOffset..]) != 0) return false;
        }
        catch (EntryPointNotFoundException)
        {
            return false; // a C library older than 2018
        }

        // The kernel grants a lease only if nobody else has the file open. It is returned at once. If somebody opens the file in between (scanners do, by its
        // number), the kernel signals this process. The default signal would end the process.
        if (FControl(deleted, SetSignal, UrgentSignal) != 0 || FControl(deleted, SetLease, WriteLease) != 0) return false;
        return FControl(deleted, SetLease, NoLease) == 0;
    }

    /// <summary>Returns the end of the last part of a file that is no hole; null if the system does not tell it.</summary>
    public static long? EndOfData(SafeFileHandle file)
    {
        for (long end = 0; Environment.Is64BitProcess;)
        {
            long data = Seek(file, end, SeekData);
            if (data < 0) return Marshal.GetLastPInvokeError() == NoMoreData ? end : null;
            end = Seek(file, data, SeekHole);
            if (end <= data) break;
        }

        return null;
    }

    /// <summary>Returns all inodes of a folder's file system, and those that this user may still take; zeros if that is unknown.</summary>
    public static (ulong Total, ulong Free) CountInodes(string folder)
    {
        Span<ulong> status = stackalloc ulong[StatusBytes / sizeof(ulong)];
        return Environment.Is64BitProcess && VolumeStatus(folder, status) == 0 ? (status[5], status[7]) : default; // f_files, f_favail
    }

    /// <summary>Starts to write a file's dirty pages. It does not wait, so the next sync still reports their errors.</summary>
    public static void BeginWriteback(SafeFileHandle file) => _ = SyncFileRange(file, 0, 0, flags: 2); // SYNC_FILE_RANGE_WRITE

    /// <summary>Asks the system to drop a file's clean pages from the page cache. The system may keep them.</summary>
    public static void ForgetCached(SafeFileHandle file) => _ = FAdvise(file, 0, 0, DontNeed);

    /// <summary>Returns the system's text for an error number.</summary>
    public static string Describe(int error) => Marshal.GetPInvokeErrorMessage(error);

    private static int Repeat(SafeFileHandle file, Func<SafeFileHandle, int> call)
    {
        int error;
        do error = call(file) == 0 ? 0 : Marshal.GetLastPInvokeError();
        while (error == ErrorNumbers.Interrupted);
        return error;
    }

    /// <summary>Fills a buffer from the system's cache. Returns false if that would need the disk.</summary>
    public static unsafe bool TryReadCached(SafeFileHandle file, long offset, Span<byte> into)
    {
        const int NoWait = 8;
        long call = RuntimeInformation.ProcessArchitecture switch { Architecture.X64 => 327, Architecture.Arm64 => 286, _ => 0 };
        fixed (byte* start = into)
        {
            nint* vector = stackalloc nint[] { (nint)start, into.Length };
            return call != 0 && ReadVector(call, file, vector, 1, offset, 0, NoWait) == into.Length;
        }
    }

    // preadv2, by its number: older C libraries lack the function.
    [LibraryImport("libc", EntryPoint = "syscall")]
    private static unsafe partial long ReadVector(long call, SafeFileHandle file, nint* vector, long count, long offset, long high, long flags);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Control(SafeFileHandle file, nuint request, ref long flags);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FControl(SafeFileHandle file, int command, int argument);

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Status(SafeFileHandle folder, string path, int flags, uint mask, Span<byte> status);

    [LibraryImport("libc", EntryPoint = "statvfs", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int VolumeStatus(string path, Span<ulong> status);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "lseek", SetLastError = true)]
    private static partial long Seek(SafeFileHandle file, long offset, int whence);

    [LibraryImport("libc", EntryPoint = "sync_file_range")]
    private static partial int SyncFileRange(SafeFileHandle file, long offset, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int FAdvise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int FAllocate(SafeFileHandle file, int mode, long offset, long length);
}
