using System.Runtime.InteropServices;

namespace Gache.Cli.Locking;

/// <summary>Applies the kernel's default action for a signal to this process.</summary>
internal static partial class KernelAction
{
    private const int ActionBytes = 512; // more than struct sigaction has in any C library

    /// <summary>Stops or ends this process. After a stop, returns when the process is continued.</summary>
    /// <remarks>Returns at once if no shell could continue the process. The kernel does not stop it then.</remarks>
    public static void Take(int signal)
    {
        if (!OperatingSystem.IsLinux()) return;
        Span<byte> standard = stackalloc byte[ActionBytes]; // all zero means the kernel's default action
        Span<byte> handler = stackalloc byte[ActionBytes];
        standard.Clear();
        handler.Clear();
        if (SetAction(signal, ref standard[0], ref handler[0]) != 0) return;
        _ = Raise(signal);
        _ = SetAction(signal, ref handler[0], ref standard[0]);
    }

    [LibraryImport("libc", EntryPoint = "sigaction")]
    private static partial int SetAction(int signal, ref byte action, ref byte before);

    [LibraryImport("libc", EntryPoint = "raise")]
    private static partial int Raise(int signal);
}
