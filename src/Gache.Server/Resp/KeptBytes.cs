using System.Buffers;

namespace Gache.Server.Resp;

/// <summary>The bytes of a connection that have left its pipe: the beginning of a command, or a pipeline that was read ahead.</summary>
/// <param name="pool">Has the arrays for reading ahead. New ones of that size would cause full collections.</param>
/// <param name="maxBytes">The largest command.</param>
internal sealed class KeptBytes(ArrayPool<byte> pool, int maxBytes)
{
    private byte[] array = [];
    private bool isRented;

    /// <summary>The number of bytes.</summary>
    public int Length { get; private set; }

    /// <summary>The number of bytes that fit without a new array.</summary>
    public int Capacity => array.Length;

    /// <summary>The bytes. They stay valid until the next change.</summary>
    public ReadOnlyMemory<byte> Bytes => array.AsMemory(0, Length);

    /// <summary>Appends bytes.</summary>
    /// <param name="more">The bytes.</param>
    /// <param name="isReadAhead">True if more follow at once, and <see cref="KeepOnly"/> follows soon.</param>
    public void Add(in ReadOnlySequence<byte> more, bool isReadAhead = false)
    {
        int length = Length + (int)more.Length;
        if (array.Length < length && (isReadAhead || isRented)) MoveTo(pool.Rent(isRented ? length : 2 * length), rented: true);
        else if (array.Length < length) Resize(Math.Max(length, Math.Min(2 * array.Length, maxBytes)));
        more.CopyTo(array.AsSpan(Length));
        Length = length;
    }

    /// <summary>Replaces the bytes by others, which may be their own end. An idle connection holds no array.</summary>
    public void KeepOnly(ReadOnlySpan<byte> rest)
    {
        byte[] to = rest.IsEmpty ? [] : isRented || array.Length < rest.Length ? new byte[rest.Length] : array;
        rest.CopyTo(to);
        Length = 0;
        if (to != array) MoveTo(to, rented: false);
        Length = rest.Length;
    }

    /// <summary>Moves the bytes into an array of this size.</summary>
    public void Resize(int capacity)
    {
        if (capacity != array.Length) MoveTo(GC.AllocateUninitializedArray<byte>(capacity), rented: false);
    }

    private void MoveTo(byte[] other, bool rented)
    {
        array.AsSpan(0, Length).CopyTo(other);
        if (isRented) pool.Return(array);
        (array, isRented) = (other, rented);
    }
}
