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
        return new ReplyBuffer(share, keys) { bytes = own, borrowed = own };
    }

    /// <summary>Returns the written bytes in memory of their own. Earlier results of <see cref="Written"/> become invalid.</summary>
    public ReadOnlyMemory<byte> End()
    {
        if (bytes == borrowed) MoveTo(GC.AllocateUninitializedArray<byte>(Length));
        (spare, borrowed) = (borrowed, null);
        return Written;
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
        if (State == ReplyState.Complete && needed > bytes.Length) Grow(needed);
        return State == ReplyState.Complete ? bytes.AsMemory(Length) : Dropped;
    }

    /// <inheritdoc/>
    public Span<byte> GetSpan(int sizeHint = 0) =>
        State == ReplyState.Complete && sizeHint < bytes.Length - Length ? bytes.AsSpan(Length) : GetMemory(sizeHint).Span;

    /// <summary>Writes a bulk string below 100 bytes if there surely is space. Returns the written bytes, or 0.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal int TryAddShortBulk(ReadOnlySpan<byte> text)
    {
        const int MostBytes = 99 + 7;
        if (text.Length > 99 || State != ReplyState.Complete || Math.Min(limit, bytes.Length) - Length < MostBytes) return 0;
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
        int size = Math.Max(needed, Math.Min(Math.Max(128, 2 * bytes.Length), limit + Dropped.Length));
        if (needed > limit + Dropped.Length) Stop(ReplyState.TooLarge);
        else if (!TryResize(size) && !TryResize(Math.Min(size, needed + (needed / 8)))) Stop(ReplyState.NoMemory);
    }

    private bool TryResize(int size)
    {
        if (size > FreeBytes + share.Bytes && !share.TryGrow(size - FreeBytes - share.Bytes)) return false;
        if (size > LargeBytes && keys.IsLong && !keys.MayAllocate(size)) return false;
        MoveTo(GC.AllocateUninitializedArray<byte>(size));
        return true;
    }

    private void MoveTo(byte[] other)
    {
        bytes.AsSpan(0, Length).CopyTo(other);
        bytes = other;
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
