using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Gache.Store.Memory;

/// <summary>Allocates memory directly from the operating system, and returns it at once when it is freed.</summary>
/// <remarks>On Linux this uses <c>mmap</c>, because malloc keeps freed memory of this size. Other systems use malloc.</remarks>
internal static unsafe partial class Pages
{
    /// <summary>The size of a huge page, in bytes.</summary>
    public const int HugeBytes = 2 << 20;

    private const int ProtectionReadWrite = 0x1 | 0x2;
    private const int PrivateAnonymous = 0x02 | 0x20;
    private const int AdviseDiscard = 4;
    private const int AdviseHuge = 14;
    private const int AdviseNotHuge = 15;
    private const int Alignment = 64;

    /// <summary>Allocates <paramref name="bytes"/> bytes. The address is aligned at least to a cache line.</summary>
    /// <exception cref="InsufficientMemoryException">The system has not enough memory.</exception>
    public static byte* Take(int bytes)
    {
        if (!OperatingSystem.IsLinux()) return (byte*)NativeMemory.AlignedAlloc((nuint)bytes, Alignment);

        nint address = Map(0, (nuint)bytes, ProtectionReadWrite, PrivateAnonymous, -1, 0);
        if (address == -1) throw new InsufficientMemoryException($"mmap of {bytes} bytes: {Marshal.GetLastPInvokeErrorMessage()}");
        return (byte*)address;
    }

    /// <summary>Allocates one huge page, and waits until the system has provided it. Parts of it can be freed.</summary>
    /// <returns>Null where the system has no huge pages.</returns>
    public static byte* TakeHuge()
    {
        if (!OperatingSystem.IsLinux()) return null;

        // Only an aligned area can be one page. So take twice as much, and return the parts before and behind it.
        // Linux maps downwards, so the highest such area joins the last one. The number of a process's mappings is limited.
        nint all = Map(0, 2 * HugeBytes, ProtectionReadWrite, PrivateAnonymous, -1, 0);
        if (all == -1) return null;
        nint address = (all + HugeBytes) & ~(nint)(HugeBytes - 1);
        Free((byte*)all, (int)(address - all));
        if (address < all + HugeBytes) Free((byte*)address + HugeBytes, (int)(all + HugeBytes - address));
        _ = Advise(address, HugeBytes, AdviseHuge); // if it fails, the pages are small ones
        for (int at = 0; at < HugeBytes; at += Environment.SystemPageSize) ((byte*)address)[at] = 0;
        _ = Advise(address, HugeBytes, AdviseNotHuge); // the page stays huge, but the system does not fill discarded parts again
        return (byte*)address;
    }

    /// <summary>Frees memory that <see cref="Take"/> allocated.</summary>
    public static void Free(byte* address, int bytes)
    {
        if (!OperatingSystem.IsLinux()) NativeMemory.AlignedFree(address);
        else if (Unmap((nint)address, (nuint)bytes) != 0) throw new Win32Exception(Marshal.GetLastPInvokeError());
    }

    /// <summary>Returns the whole pages within an area to the system. The area stays allocated, and its content is lost.</summary>
    public static void Discard(byte* address, int bytes)
    {
        nint mask = Environment.SystemPageSize - 1;
        nint first = ((nint)address + mask) & ~mask, end = ((nint)address + bytes) & ~mask;
        if (OperatingSystem.IsLinux() && end > first) _ = Advise(first, (nuint)(end - first), AdviseDiscard); // if it fails, they stay
    }

    [LibraryImport("libc", EntryPoint = "mmap", SetLastError = true)]
    private static partial nint Map(nint address, nuint length, int protection, int flags, int file, nint offset);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nint address, nuint length, int advice);

    [LibraryImport("libc", EntryPoint = "munmap", SetLastError = true)]
    private static partial int Unmap(nint address, nuint length);
}
