using System.Buffers;
using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Effects;

namespace Gache.Commands;

/// <summary>Holds the replies of one request within a limit and a budget (P10). Beyond them it stops the command.</summary>
/// <param name="share">Grows before the buffer does.</param>
/// <param name="keys">The keys of the running commands.</param>
public sealed class ReplyBuffer(BudgetShare share, Keyspace keys) : IBufferWriter<byte>
{
    /// <summary>A buffer up to this size needs no budget.</summary>
    private const int FreeBytes = 16 * 1024;

    private const int LargeBytes = 1024 * 1024;

    private static readonly byte[] Dropped = new byte[8 * 1024]; // nobody reads it, so all threads may write to it

    [ThreadStatic]
    private static byte[]? spare;

    private byte[] bytes = [];
    private byte[]? borrowed;
    private byte[]? pooled;
    private int size; // the part of the array that the budget covers
    private int limit;

    /// <summary>The number of written bytes.</summary>
    public int Length { get; private set; }

    /// <summary>The bytes by which the present reply may still grow.</summary>
    public int Capacity => limit - Length;

    /// <summary>The written bytes.</summary>
    public ReadOnlyMemory<byte> Written => bytes.AsMemory(0, Length);

    /// <summary>Says whether the present reply is complete.</summary>
    public ReplyState State { get; private set; }

    /// <summary>Creates a buffer for one reply that needs no budget.</summary>
    public static ReplyBuffer Unbudgeted(Keyspace keys, int maxBytes)
    {
        var buffer = new ReplyBuffer(new BudgetShare(new ByteBudget(long.MaxValue)), keys);
        buffer.BeginReply(0, maxBytes);
        return buffer;
    }

    /// <summary>Creates a buffer that begins with this thread's own array. <see cref="End"/> gives that back.</summary>
    /// <remarks>That array is in the processor's cache, and a reply of some kilobytes need not grow five times.</remarks>
    public static ReplyBuffer Borrow(BudgetShare share, Keyspace keys)
    {
        (byte[] own, spare) = (spare ?? new byte[FreeBytes], null);
        return new ReplyBuffer(share, keys) { bytes = own, borrowed = own, size = own.Length };
    }

    /// <summary>Returns a reply in memory that outlives the buffer. Call this when all replies are written.</summary>
    /// <remarks>Large replies get an array each. One array for all would be a large object, and cause full collections.</remarks>
    public ReadOnlyMemory<byte> Keep(int position, int length)
    {
        if (bytes == borrowed) MoveTo(GC.AllocateUninitializedArray<byte>(Length), Length);
        if (bytes != pooled) return bytes.AsMemory(position, length);
        byte[] own = GC.AllocateUninitializedArray<byte>(length);
        bytes.AsSpan(position, length).CopyTo(own);
        return own;
    }

    /// <summary>Gives the borrowed memory back. Only the results of <see cref="Keep"/> stay valid.</summary>
    public void End()
    {
        if (pooled is not null) ArrayPool<byte>.Shared.Return(pooled);
        (spare, borrowed, pooled) = (borrowed, null, null);
    }

    /// <summary>Begins a reply at a position, and drops all bytes behind it.</summary>
    public void BeginReply(int position, int maxBytes) => (Length, limit, State) = (position, position + maxBytes, ReplyState.Complete);

    /// <summary>Drops the bytes behind a position in the present reply.</summary>
    public void Truncate(int position) => Length = position;

    /// <inheritdoc/>
    public void Advance(int count)
    {
        if (State != ReplyState.Complete) return;
        Length += count;
        if (Length > limit) Stop(ReplyState.TooLarge);
    }

    /// <inheritdoc/>
    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int needed = Length + Math.Max(1, sizeHint);
        if (State == ReplyState.Complete && needed > size) Grow(needed);
        return State == ReplyState.Complete ? bytes.AsMemory(Length..size) : Dropped;
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0) =>
        State == ReplyState.Complete && sizeHint < size - Length ? bytes.AsSpan(Length..size) : GetMemory(sizeHint).Span;

    /// <summary>Writes a bulk string below 100 bytes if there surely is space. Returns the written bytes, or 0.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal int TryAddShortBulk(ReadOnlySpan<byte> text)
    {
        const int MostBytes = 99 + 7;
        if (text.Length > 99 || State != ReplyState.Complete || Math.Min(limit, size) - Length < MostBytes) return 0;
        Span<byte> to = bytes.AsSpan(Length, MostBytes);
        (uint tens, uint ones) = Math.DivRem((uint)text.Length, 10);
        int from = tens == 0 ? 4 : 5, end = from + text.Length;
        (to[0], to[1]) = ((byte)'$', (byte)('0' + tens));
        (to[from - 3], to[from - 2], to[from - 1]) = ((byte)('0' + ones), (byte)'\r', (byte)'\n');
        (to[end], to[end + 1]) = ((byte)'\r', (byte)'\n');
        Length += end + 2;
        text.CopyTo(to[from..]);
        return end + 2;
    }

    private void Grow(int needed)
    {
        int wanted = Math.Max(needed, Math.Min(Math.Max(128, 2 * size), limit + Dropped.Length));
        if (needed > limit + Dropped.Length) Stop(ReplyState.TooLarge);
        else if (!TryResize(wanted) && !TryResize(Math.Min(wanted, needed + (needed / 8)))) Stop(ReplyState.NoMemory);
    }

    private bool TryResize(int wanted)
    {
        if (wanted > FreeBytes + share.Bytes && !share.TryGrow(wanted - FreeBytes - share.Bytes)) return false;
        if (wanted > LargeBytes && keys.IsLong && !keys.MayAllocate(wanted)) return false;
        bool isPooled = borrowed is not null && wanted <= LargeBytes;
        MoveTo(isPooled ? pooled ??= ArrayPool<byte>.Shared.Rent(LargeBytes) : GC.AllocateUninitializedArray<byte>(wanted), wanted);
        return true;
    }

    private void MoveTo(byte[] other, int usableBytes)
    {
        if (other != bytes) bytes.AsSpan(0, Length).CopyTo(other);
        (bytes, size) = (other, usableBytes);
    }

    private void Stop(ReplyState why)
    {
        State = why;
        keys.Refuse(CommandEnd.Failed);
    }
}

/// <summary>Says whether a reply is complete.</summary>
public enum ReplyState
{
    /// <summary>No byte was dropped.</summary>
    Complete,

    /// <summary>The reply exceeds its limit.</summary>
    TooLarge,

    /// <summary>The budget is full.</summary>
    NoMemory,
}
