using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Gache.Commands;

/// <summary>
/// The name and the arguments of one command, as parts of the bytes that were received. They are valid until the command is answered;
/// <see cref="Keep"/> copies them.
/// </summary>
public readonly struct RespArgs
{
    private readonly byte[] bytes; // a span of a Memory would take twice as long
    private readonly ArgPlace[] places;
    private readonly int start, first, count;

    /// <summary>Creates the command.</summary>
    /// <param name="bytes">The bytes of the command. They are copied unless they are in an array.</param>
    /// <param name="places">Where the arguments are in the bytes.</param>
    /// <param name="first">The index of the first argument's place.</param>
    /// <param name="count">The number of arguments with the name, at least 1.</param>
    public RespArgs(ReadOnlyMemory<byte> bytes, ArgPlace[] places, int first, int count)
    {
        if (!MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> segment)) segment = bytes.ToArray();
        (this.bytes, start, Length) = (segment.Array!, segment.Offset, segment.Count);
        (this.places, this.first, this.count) = (places, first, count);
    }

    private RespArgs(in RespArgs whole, ArgPlace[] places, int first, int count)
    {
        (bytes, start, Length) = (whole.bytes, whole.start, whole.Length);
        (this.places, this.first, this.count) = (places, first, count);
    }

    /// <summary>The number of arguments, with the command's name.</summary>
    public int Count => count;

    /// <summary>The length of the whole command in bytes.</summary>
    public int Length { get; }

    /// <summary>Returns an argument. The command's name is at 0.</summary>
    public ReadOnlyMemory<byte> this[int index]
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get
        {
            ArgPlace place = places[first + index];
            return new ReadOnlyMemory<byte>(bytes, start, Length).Slice(place.At, place.Length);
        }
    }

    /// <summary>Makes a command from copies of its name and arguments.</summary>
    public static RespArgs Of(params ReadOnlySpan<ReadOnlyMemory<byte>> all)
    {
        var places = new ArgPlace[all.Length];
        int length = 0;
        for (int i = 0; i < all.Length; length = checked(length + all[i++].Length)) places[i] = new ArgPlace(length, all[i].Length);
        byte[] bytes = GC.AllocateUninitializedArray<byte>(length);
        for (int i = 0; i < all.Length; i++) all[i].Span.CopyTo(bytes.AsSpan(places[i].At));
        return new RespArgs(bytes, places, 0, places.Length);
    }

    /// <summary>Returns the bytes of an argument.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> Span(int index)
    {
        ArgPlace place = places[first + index];
        return new ReadOnlySpan<byte>(bytes, start, Length).Slice(place.At, place.Length);
    }

    /// <summary>Returns the length of an argument in bytes.</summary>
    public int LengthOf(int index) => places[first + index].Length;

    /// <summary>Returns an argument as text.</summary>
    public string Text(int index) => Encoding.UTF8.GetString(Span(index));

    /// <summary>Returns true if the argument at this index exists and equals the given one, in upper or lower case.</summary>
    public bool Is(int index, ReadOnlySpan<byte> name) => index < count && Ascii.EqualsIgnoreCase(Span(index), name);

    /// <summary>Returns true if an argument from this index on equals the given one, in upper or lower case.</summary>
    public bool HasFrom(int index, ReadOnlySpan<byte> name)
    {
        for (int i = index; i < count; i++)
            if (Is(i, name)) return true;

        return false;
    }

    /// <summary>Returns the command with only these arguments after its name.</summary>
    /// <param name="indexes">The indexes of the arguments.</param>
    public RespArgs Only(IReadOnlyList<int> indexes)
    {
        var chosen = new ArgPlace[indexes.Count + 1];
        chosen[0] = places[first];
        for (int i = 0; i < indexes.Count; i++) chosen[i + 1] = places[first + indexes[i]];
        return new RespArgs(this, chosen, 0, chosen.Length);
    }

    /// <summary>Returns the arguments from an index on as a command of its own.</summary>
    public RespArgs From(int index) => Slice(index, count - index);

    /// <summary>Returns some arguments in a row as a command of its own.</summary>
    public RespArgs Slice(int index, int length) => new(this, places, first + index, length);

    /// <summary>Returns a copy of the name and of each argument.</summary>
    public byte[][] ToArrays()
    {
        byte[][] all = new byte[count][];
        for (int i = 0; i < count; i++) all[i] = [.. Span(i)];
        return all;
    }

    /// <summary>Returns a copy that stays valid.</summary>
    public RespArgs Keep() => new(bytes.AsSpan(start, Length).ToArray(), places.AsSpan(first, count).ToArray(), 0, count);
}

/// <summary>Where an argument is, from the beginning of its command.</summary>
/// <param name="At">The first byte.</param>
/// <param name="Length">The number of bytes.</param>
public readonly record struct ArgPlace(int At, int Length);
