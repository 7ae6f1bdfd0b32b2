using System.Runtime.InteropServices;

namespace Gache.Cli;

/// <summary>Repairs the settings for signals that pass from a process to its children.</summary>
internal static partial class InheritedSignals
{
    private const int BrokenPipe = 13;
    private const int ChildEnded = 17; // on Linux
    private const int SetMask = 2;
    private const int MaskBytes = 128;

    /// <summary>Lets children begin as they do under a shell. Call it before the first child starts.</summary>
    public static void Reset()
    {
        if (OperatingSystem.IsWindows()) return;

        // The runtime ignores SIGPIPE, and an ignored signal stays ignored in a child. A handled one gets its default action there.
        // Managed code must not run in a signal handler, so the handler is a C function that has no effect.
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "getpid", out nint noEffect)) _ = Handle(BrokenPipe, noEffect);
        if (!OperatingSystem.IsLinux()) return;

        // If the caller has ignored or blocked SIGCHLD, the runtime never notices that a child has ended.
        _ = Handle(ChildEnded, 0);
        _ = Block(SetMask, new byte[MaskBytes], 0);
    }

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint Handle(int signal, nint handler);

    [LibraryImport("libc", EntryPoint = "sigprocmask")]
    private static partial int Block(int how, ReadOnlySpan<byte> signals, nint before);
}
