using System.Buffers;

namespace Gache.Store.Memory;

/// <summary>A pinned large value. Its bytes do not change before <see cref="Release"/>, whatever the store does.</summary>
/// <remarks>The thread that owns the store pins a value while it reads. Any thread may then use and release it.</remarks>
public sealed unsafe class LargeValue : MemoryManager<byte>
{
    private readonly LargeBytes bytes;
    private readonly NativeLedger ledger;
    private int isReleased;

    internal LargeValue(LargeBytes bytes, NativeLedger ledger)
    {
        this.bytes = bytes;
        this.ledger = ledger;
        bytes.AddReference();
    }

    /// <summary>Identifies the bytes while they are pinned. All pins of one value have the same id.</summary>
    public ulong Id => (ulong)bytes.Address;

    /// <summary>The number of all that keep the bytes in memory: pins, the record, snapshots. Read it only before the release.</summary>
    public int References => bytes.References;

    /// <summary>Releases the value. Do not use its memory after this call. A second call does nothing.</summary>
    public void Release()
    {
        if (Interlocked.Exchange(ref isReleased, 1) == 0) bytes.Release(ledger);
    }

    /// <inheritdoc/>
    public override Span<byte> GetSpan()
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref isReleased) != 0, this);
        return bytes.Bytes;
    }

    /// <inheritdoc/>
    public override MemoryHandle Pin(int elementIndex = 0)
    {
        fixed (byte* start = GetSpan()) return new MemoryHandle(start + elementIndex); // native memory never moves
    }

    /// <inheritdoc/>
    public override void Unpin()
    {
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing) => Release();
}
