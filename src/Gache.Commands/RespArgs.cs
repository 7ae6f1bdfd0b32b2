using System.Text;

namespace Gache.Commands;

/// <summary>
/// The name and the arguments of one command, as parts of the bytes that were received. They are valid until the command is answered;
/// <see cref="Keep"/> copies them.
/// </summary>
/// <param name="bytes">The bytes of the command.</param>
/// <param name="places">Where the arguments are in the bytes.</param>
/// <param name="first">The index of the first argument's place.</param>
/// <param name="count">The number of arguments with the name, at least 1.</param>
public readonly struct RespArgs(ReadOnlyMemory<byte> bytes, ArgPlace[] places, int first, int count)
{
    /// <summary>The number of arguments, with the command's name.</summary>
    public int Count => count;

    /// <summary>The length of the whole command in bytes.</summary>
    public int Length => bytes.Length;

    /// <summary>Returns an argument. The command's name is at 0.</summary>
    public ReadOnlyMemory<byte> this[int index] => bytes.Slice(places[first + index].At, places[first + index].Length);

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
    public ReadOnlySpan<byte> Span(int index) => bytes.Span.Slice(places[first + index].At, places[first + index].Length);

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
        return new RespArgs(bytes, chosen, 0, chosen.Length);
    }

    /// <summary>Returns the arguments from an index on as a command of its own.</summary>
    public RespArgs From(int index) => new(bytes, places, first + index, count - index);

    /// <summary>Returns some arguments in a row as a command of its own.</summary>
    public RespArgs Slice(int index, int length) => new(bytes, places, first + index, length);

    /// <summary>Returns a copy of the name and of each argument.</summary>
    public byte[][] ToArrays()
    {
        byte[][] all = new byte[count][];
        for (int i = 0; i < count; i++) all[i] = [.. Span(i)];
        return all;
    }

    /// <summary>Returns a copy that stays valid.</summary>
    public RespArgs Keep() => new(bytes.ToArray(), places.AsSpan(first, count).ToArray(), 0, count);
}

/// <summary>Where an argument is, from the beginning of its command.</summary>
/// <param name="At">The first byte.</param>
/// <param name="Length">The number of bytes.</param>
public readonly record struct ArgPlace(int At, int Length);
