using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Gache.Primitives.Files;

/// <summary>
/// Reads and writes a file that a user has named. It may be a plain file, a pipe, a FIFO or a device such as <c>/dev/stdin</c>. Read it
/// only once, unless it <see cref="IsPlain"/>.
/// </summary>
public static partial class UserFile
{
    private const int WorkingFolder = -100;
    private const uint WantsType = 1;
    private const int StatusWords = 128; // struct statx, which has the same layout on every architecture
    private const int ModeWord = 14;
    private const int TypeBits = 0xF000;
    private const int RegularFile = 0x8000;
    private const int Folder = 0x4000;
    private const int Socket = 0xC000;
    private const int KeepsLink = 0x100;
    private const uint WantsOwner = 8;
    private const int OwnerWord = 10;
    private const uint WantsInodeAndChange = 0x180;
    private const int InodeLong = 4;
    private const int ChangeLong = 12;

    /// <summary>Returns false for a pipe, a FIFO, a socket, a device and an open descriptor. Returns true for a missing file.</summary>
    public static bool IsPlain(string path)
    {
        if (DescriptorOf(path) is not null) return false;
        if (OperatingSystem.IsWindows()) return !Path.GetFullPath(path).StartsWith(@"\\.\", StringComparison.Ordinal);
        if (!OperatingSystem.IsLinux()) return !Path.GetFullPath(path).StartsWith("/dev/", StringComparison.Ordinal);
        Span<ushort> status = stackalloc ushort[StatusWords];
        return Status(WorkingFolder, path, 0, WantsType, status) != 0 || (status[ModeWord] & TypeBits) is RegularFile or Folder;
    }

    /// <summary>Returns true if stdin is a pipe, a socket or a device such as <c>/dev/null</c>. Only Linux can tell.</summary>
    public static bool IsStdinSpecial()
    {
        const int OfDescriptor = 0x1000; // AT_EMPTY_PATH
        Span<ushort> status = stackalloc ushort[StatusWords];
        return OperatingSystem.IsLinux()
            && (Status(0, "", OfDescriptor, WantsType, status) != 0 || (status[ModeWord] & TypeBits) != RegularFile);
    }

    /// <summary>Returns true for the file of a Unix socket, but not for a link to one. Only Linux can tell.</summary>
    public static bool IsSocket(string path)
    {
        Span<ushort> status = stackalloc ushort[StatusWords];
        return OperatingSystem.IsLinux() && Status(WorkingFolder, path, KeepsLink, WantsType, status) == 0
            && (status[ModeWord] & TypeBits) == Socket;
    }

    /// <summary>Returns the id of the user who owns a file or link; null if it is missing. Only Linux can tell.</summary>
    public static uint? OwnerOf(string path)
    {
        Span<ushort> status = stackalloc ushort[StatusWords];
        return OperatingSystem.IsLinux() && Status(WorkingFolder, path, KeepsLink, WantsOwner, status) == 0
            ? MemoryMarshal.Cast<ushort, uint>(status[OwnerWord..])[0]
            : null;
    }

    /// <summary>Returns a file's inode, and the nanosecond of its last change of any kind. Only Linux can tell; else both are 0.</summary>
    public static (ulong Inode, long ChangedAt) IdentityOf(string path)
    {
        Span<long> status = stackalloc long[StatusWords / 4];
        if (!OperatingSystem.IsLinux()) return default;
        return Status(WorkingFolder, path, 0, WantsInodeAndChange, MemoryMarshal.Cast<long, ushort>(status)) == 0
            ? ((ulong)status[InodeLong], (status[ChangeLong] * 1_000_000_000) + (uint)status[ChangeLong + 1])
            : default;
    }

    /// <summary>Returns true for the names of stdout.</summary>
    public static bool IsStdout(string path) => DescriptorOf(path) == 1;

    /// <summary>Opens a file for reading. Waits until a FIFO has a writer.</summary>
    /// <exception cref="IOException">There is no such file, or it is a folder.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not read it.</exception>
    public static FileStream OpenRead(string path, int bufferBytes = 0)
    {
        RequireName(path);
        return DescriptorOf(path) is { } descriptor
            ? new FileStream(Borrow(path, descriptor), FileAccess.Read, bufferBytes)
            : new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite, bufferBytes, FileOptions.SequentialScan);
    }

    /// <summary>Reads a whole text. It is UTF-8, unless a byte order mark says otherwise.</summary>
    /// <exception cref="IOException">There is no such file, or it has more than <paramref name="maxBytes"/>.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not read it.</exception>
    public static string ReadText(string path, int maxBytes)
    {
        using FileStream file = OpenRead(path);
        using var whole = new MemoryStream();
        Span<byte> piece = stackalloc byte[4096];
        for (int count; (count = file.Read(piece)) > 0;)
        {
            if (whole.Length + count > maxBytes) throw new IOException($"the file is too large: the limit is {maxBytes / 1024} KiB");
            whole.Write(piece[..count]);
        }

        whole.Position = 0;
        using var text = new StreamReader(whole, Encoding.UTF8, detectEncodingFromByteOrderMarks: true);
        return text.ReadToEnd();
    }

    /// <summary>Writes a whole text as UTF-8, in the way of <see cref="OutputFile"/>.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not write it.</exception>
    public static void WriteText(string path, string text, bool isSecret)
    {
        using OutputFile file = OutputFile.Open(path, isSecret);
        file.Write(Encoding.UTF8.GetBytes(text));
        file.Finish();
    }

    /// <summary>
    /// Returns the descriptor that a name such as <c>/dev/stdout</c> stands for, or null. Linux cannot open such a name if the descriptor
    /// is a socket or another user's pipe, and it would forget the position in a file.
    /// </summary>
    internal static int? DescriptorOf(string path) => OperatingSystem.IsWindows() ? null : path switch
    {
        "/dev/stdin" => 0,
        "/dev/stdout" => 1,
        "/dev/stderr" => 2,
        _ => Path.GetDirectoryName(path) is "/dev/fd" or "/proc/self/fd"
            && int.TryParse(Path.GetFileName(path), NumberStyles.None, CultureInfo.InvariantCulture, out int number) ? number : null,
    };

    /// <summary>Returns a handle that leaves the descriptor open.</summary>
    internal static SafeFileHandle Borrow(string path, int descriptor) => descriptor <= 2 || Path.Exists(path)
        ? new SafeFileHandle(descriptor, ownsHandle: false)
        : throw new IOException("this process has no such file descriptor; "
            + "note that sudo closes all descriptors except stdin, stdout and stderr");

    /// <summary>Refuses the names for which the class library gives a misleading reason.</summary>
    internal static void RequireName(string path)
    {
        if (path.Length == 0) throw new IOException("the file name is empty");
        if (Directory.Exists(path)) throw new IOException("it is a directory: give the path of a file");
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Status(int folder, string path, int flags, uint mask, Span<ushort> status);
}
