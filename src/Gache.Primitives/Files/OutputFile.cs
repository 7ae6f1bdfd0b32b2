using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Gache.Primitives.Files;

/// <summary>
/// Writes a file that a user has named. A plain file is replaced in one step when the new one is complete and synced, so a reader or a
/// crash never meets half of it. A pipe, a FIFO or a device is written in place. A symbolic link stays, and its target is written.
/// </summary>
public sealed partial class OutputFile : IDisposable
{
    private const string Unfinished = ".part";
    private const int Busy = 16; // EBUSY

    private readonly FileStream file;
    private readonly SafeFileHandle handle;
    private readonly bool isSecret;
    private bool isFinished;

    private OutputFile(FileStream file, string? plainPath, bool isSecret) =>
        (this.file, handle, PlainPath, this.isSecret) = (file, file.SafeFileHandle, plainPath, isSecret);

    /// <summary>The full path of the plain file that <see cref="Finish"/> replaces; null if the file is written in place.</summary>
    public string? PlainPath { get; }

    /// <summary>Opens a file. Waits until a FIFO has a reader.</summary>
    /// <param name="path">The name that the user gave.</param>
    /// <param name="isSecret">True if only this user may read a plain file.</param>
    /// <exception cref="IOException">The file cannot be written, or another process is writing it.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not write it.</exception>
    public static OutputFile Open(string path, bool isSecret)
    {
        UserFile.RequireName(path);
        if (UserFile.DescriptorOf(path) is { } descriptor)
            return new OutputFile(new FileStream(UserFile.Borrow(path, descriptor), FileAccess.Write, bufferSize: 0), null, isSecret);
        if (!UserFile.IsPlain(path)) return InPlace(FileMode.Open);
        string full = Path.GetFullPath(path);
        if (File.Exists(full)) full = File.ResolveLinkTarget(full, returnFinalTarget: true)?.FullName ?? full;
        try
        {
            return new OutputFile(Begin(full + Unfinished, isSecret), full, isSecret);
        }
        catch (UnauthorizedAccessException) when (!isSecret && File.Exists(full))
        {
            return InPlace(FileMode.Truncate); // the user may write the file, but not its folder
        }

        OutputFile InPlace(FileMode mode) => new(new FileStream(path, mode, FileAccess.Write, FileShare.ReadWrite, 0), null, isSecret);
    }

    /// <summary>Writes the next bytes. They are synced if the file is a plain one.</summary>
    /// <exception cref="IOException">The disk is full, or the pipe has no reader any more.</exception>
    public void Write(ReadOnlySpan<byte> bytes)
    {
        // A stream keeps a position of its own. Others may share the descriptor, so each write takes the position from there and puts it
        // back.
        using var stream = new FileStream(new SafeFileHandle(handle.DangerousGetHandle(), ownsHandle: false), FileAccess.Write, 0);
        stream.Write(bytes);
        stream.Flush(flushToDisk: PlainPath is not null);
        _ = stream.SafeFileHandle;
    }

    /// <summary>Gives a plain file its name.</summary>
    /// <exception cref="IOException">The disk failed, or the name cannot be replaced.</exception>
    public void Finish()
    {
        if (PlainPath is not { } path) return;
        try
        {
            File.Move(path + Unfinished, path, overwrite: true);
            isFinished = true;
            file.Dispose(); // its lock would keep readers out
            SyncFolder(Path.GetDirectoryName(path)!);
        }
        catch (IOException failure) when (failure.HResult == Busy && !isSecret)
        {
            file.Dispose();
            File.WriteAllBytes(path, File.ReadAllBytes(path + Unfinished)); // the file alone is mounted into a container
        }
    }

    /// <summary>Closes the file. Removes a plain file that was not finished.</summary>
    public void Dispose()
    {
        if (PlainPath is not null && !isFinished) File.Delete(PlainPath + Unfinished);
        isFinished = true;
        file.Dispose();
    }

    private static FileStream Begin(string path, bool isSecret)
    {
        // A leftover may have other permissions, so it is not used again. The lock shows that no other process still writes it.
        if (File.Exists(path))
        {
            File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.None).Dispose();
            File.Delete(path);
        }

        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, BufferSize = 0 };
        options.Share = OperatingSystem.IsWindows() ? FileShare.Delete : FileShare.None;
        if (isSecret && !OperatingSystem.IsWindows()) options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new FileStream(path, options);
    }

    private static void SyncFolder(string folder)
    {
        if (!OperatingSystem.IsLinux()) return;
        int descriptor = OpenFolder(folder, 0);
        if (descriptor < 0) return; // a folder that this user may write, but not read
        using var opened = new SafeFileHandle(descriptor, ownsHandle: true);
        RandomAccess.FlushToDisk(opened);
    }

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenFolder(string path, int flags);
}
