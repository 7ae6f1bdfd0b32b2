using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Gache.Cli;

/// <summary>
/// Repairs the bad settings that a process may inherit: closed standard streams, a log file that is not opened for appending, and a umask that does
/// not fit a data folder.
/// </summary>
internal static unsafe partial class StandardStreams
{
    private const int Errors = 2;
    private const int ReadWrite = 2;
    private const int Output = 1;
    private const int GetFlags = 1;
    private const int GetStatus = 3;
    private const int SetStatus = 4;
    private const int Append = 0x400;
    private const int FromHere = 1;
    private const int CloseOnExecute = 1;
    private const uint OwnersRights = 0b111_000_000;
    private const uint OthersMayWrite = 0b000_000_010;

    /// <summary>Opens the standard streams that are closed. In <c>Main</c> it would be too late: the runtime has opened files by then.</summary>
    [ModuleInitializer]
    internal static void OpenClosed()
    {
        if (OperatingSystem.IsLinux() && Assembly.GetEntryAssembly() == typeof(StandardStreams).Assembly && FillClosed()) Restart();
    }

    /// <summary>Lets the owner do everything with new files, and keeps others from writing them.</summary>
    public static void SetUmask()
    {
        if (!OperatingSystem.IsLinux()) return;
        uint given = SetUmask(OwnersRights);
        _ = SetUmask((given & ~OwnersRights) | OthersMayWrite);
    }

    /// <summary>Makes stdout and stderr fit for a log.</summary>
    public static void AppendToFiles()
    {
        if (!OperatingSystem.IsLinux()) return;
        AppendTo(Output);
        AppendTo(Errors);
    }

    /// <summary>Makes each line go to the end of a file that was opened with <c>></c>, as with <c>>></c>.</summary>
    /// <remarks>Otherwise, if a tool rotated the log and truncated the file, the next line would leave a gap of zeros before it.</remarks>
    private static void AppendTo(int stream)
    {
        if (Seek(stream, 0, FromHere) < 0) return; // a pipe or a terminal
        int status = Control(stream, GetStatus);
        if (status >= 0) _ = Control(stream, SetStatus, status | Append);
    }

    /// <summary>Opens <c>/dev/null</c> in place of each standard stream that was closed (<c>2>&amp;-</c>).</summary>
    /// <returns>True if the runtime has opened a file of its own in such a place. The program must then start again, or the log's lines would go into that file.</returns>
    private static bool FillClosed()
    {
        bool isRuntimes = false;
        int nothing = Open("/dev/null", ReadWrite);
        if (nothing < 0) return false;
        for (int stream = 0; stream <= Errors; stream++)
        {
            // Inherited streams do not have this flag, or the system would have closed them. The runtime sets the flag on each file that it opens.
            int flags = Control(stream, GetFlags);
            if (stream == nothing || (flags >= 0 && (flags & CloseOnExecute) == 0)) continue;
            isRuntimes |= flags >= 0;
            _ = Duplicate(nothing, stream);
        }

        if (nothing > Errors) _ = Close(nothing);
        return isRuntimes;
    }

    /// <summary>Executes the same program with the same arguments in the same process. Returns only if that fails.</summary>
    private static void Restart()
    {
        byte[] line = File.ReadAllBytes("/proc/self/cmdline"); // arguments, each followed by a zero byte
        fixed (byte* first = line)
        {
            List<nint> arguments = [];
            for (int at = 0; at < line.Length; at += line.AsSpan(at).IndexOf((byte)0) + 1) arguments.Add((nint)(first + at));
            arguments.Add(0);
            fixed (nint* all = CollectionsMarshal.AsSpan(arguments)) _ = Execute("/proc/self/exe", all);
        }
    }

    [LibraryImport("libc", EntryPoint = "open", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int file);

    [LibraryImport("libc", EntryPoint = "dup2")]
    private static partial int Duplicate(int file, int to);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int file, int command);

    // "fcntl" takes a variable number of arguments. On Linux's processors such an integer is passed as any other one.
    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int file, int command, int value);

    [LibraryImport("libc", EntryPoint = "lseek")]
    private static partial long Seek(int file, long offset, int from);

    [LibraryImport("libc", EntryPoint = "umask")]
    private static partial uint SetUmask(uint mask);

    [LibraryImport("libc", EntryPoint = "execv", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string path, nint* arguments);
}
