using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Gache.Server.Hosting.Sockets;

/// <summary>The events of a socket, as Linux numbers them.</summary>
[Flags]
internal enum SocketEvents : uint
{
    /// <summary>Nothing has happened.</summary>
    None = 0,

    /// <summary>Bytes have arrived.</summary>
    Readable = 0x1,

    /// <summary>The kernel takes more bytes to send.</summary>
    Writable = 0x4,

    /// <summary>An error, a closed connection, or the end of the client's bytes.</summary>
    Ended = 0x8 | 0x10 | 0x2000,
}

/// <summary>Waits for many sockets at once (Linux). Each change of a socket is reported once.</summary>
internal sealed partial class Epoll : IDisposable
{
    private const int MaxEvents = 256;
    private const int CloseOnExec = 0x80000;
    private const int AddOperation = 1;
    private const int RemoveOperation = 2;
    private const int Interrupted = 4;
    private const uint EdgeTriggered = 1u << 31;

    /// <summary>The size of <c>epoll_event</c> in 32-bit words: the events, padding except on x86, and two words of our own.</summary>
    private static readonly int Words = RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.X86 ? 3 : 4;

    private readonly int poller = Check(Create(CloseOnExec));
    private readonly int bell = Check(CreateCounter(0, CloseOnExec));
    private readonly uint[] events = new uint[MaxEvents * Words];

    /// <summary>Creates the poller.</summary>
    /// <exception cref="IOException">The process may open no more files.</exception>
    public Epoll() => Add(bell, SocketEvents.Readable);

    /// <summary>Returns an event of the last wait. Its file is no socket if <see cref="Wake"/> has caused it.</summary>
    public (int File, SocketEvents Events) this[int index] =>
        ((int)events[(index * Words) + Words - 2], (SocketEvents)events[index * Words]);

    /// <summary>Reports the events of a file from now on, until it is closed.</summary>
    /// <exception cref="IOException">The system allows no more.</exception>
    public void Add(int file, SocketEvents wanted)
    {
        Span<uint> entry = [(uint)wanted | EdgeTriggered, 0, 0, 0];
        entry[Words - 2] = (uint)file;
        Check(Control(poller, AddOperation, file, entry));
    }

    /// <summary>Stops reporting the events of a file that stays open.</summary>
    public void Remove(int file) => _ = Control(poller, RemoveOperation, file, []);

    /// <summary>Takes the next events, and returns their number. Only one thread may call it.</summary>
    /// <param name="milliseconds">How long to wait for the first event; -1 for ever.</param>
    public int Wait(int milliseconds)
    {
        int count = Wait(poller, events, MaxEvents, milliseconds);
        return count < 0 && Marshal.GetLastPInvokeError() == Interrupted ? 0 : Check(count);
    }

    /// <summary>Ends the present or the next wait. Nobody reads the counter: each addition is an event, and 64 bits never fill.</summary>
    public void Wake() => Check(AddToCounter(bell, 1));

    /// <inheritdoc/>
    public void Dispose()
    {
        _ = Close(bell);
        _ = Close(poller);
    }

    private static int Check(int result) =>
        result >= 0 ? result : throw new IOException($"cannot wait for sockets: {new Win32Exception().Message}");

    [LibraryImport("libc", EntryPoint = "epoll_create1", SetLastError = true)]
    private static partial int Create(int flags);

    [LibraryImport("libc", EntryPoint = "epoll_ctl", SetLastError = true)]
    private static partial int Control(int poller, int operation, int file, ReadOnlySpan<uint> entry);

    [LibraryImport("libc", EntryPoint = "epoll_wait", SetLastError = true)]
    private static partial int Wait(int poller, Span<uint> events, int most, int milliseconds);

    [LibraryImport("libc", EntryPoint = "eventfd", SetLastError = true)]
    private static partial int CreateCounter(uint start, int flags);

    [LibraryImport("libc", EntryPoint = "eventfd_write", SetLastError = true)]
    private static partial int AddToCounter(int counter, ulong amount);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int file);
}
