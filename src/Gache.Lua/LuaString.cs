using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace Gache.Lua;

/// <summary>An immutable string of bytes. Its constructors charge no budget; <see cref="LuaRun.NewString"/> does.</summary>
public sealed class LuaString
{
    private readonly byte[] array;
    private readonly int start;
    private int hash;

    /// <summary>Makes a string of the UTF-8 bytes of a text.</summary>
    public LuaString(string text) : this(Encoding.UTF8.GetBytes(text)) { }

    /// <summary>Makes a string without a copy. Do not change the bytes while the string is in use.</summary>
    public LuaString(byte[] bytes) => (array, Length) = (bytes, bytes.Length);

    /// <summary>Makes a string, without a copy if the memory is an array. Do not change the bytes while the string is in use.</summary>
    public LuaString(ReadOnlyMemory<byte> bytes)
    {
        bool isArray = MemoryMarshal.TryGetArray(bytes, out ArraySegment<byte> segment);
        (array, start, Length) = (isArray ? segment.Array! : bytes.ToArray(), segment.Offset, bytes.Length);
    }

    internal LuaString(byte[] bytes, int offset, int length) => (array, start, Length) = (bytes, offset, length);

    /// <summary>Gets the string without bytes.</summary>
    public static LuaString Empty { get; } = new("");

    /// <summary>Gets the number of bytes.</summary>
    public int Length { get; }

    /// <summary>Gets the bytes.</summary>
    public ReadOnlySpan<byte> Bytes => new(array, start, Length);

    /// <summary>Gets the bytes, for a caller that keeps them.</summary>
    public ReadOnlyMemory<byte> Memory => new(array, start, Length);

    internal int Hash
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => hash != 0 ? hash : ComputeHash();
    }

    /// <summary>Returns the bytes read as UTF-8.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Bytes);

    internal LuaString Slice(int offset, int length) => new(array, start + offset, length);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    internal bool HasSameBytes(LuaString? other) => this == other || (other is not null && Bytes.SequenceEqual(other.Bytes));

    internal bool EndsAt(byte[] buffer, int end) => array == buffer && start + Length == end;

    /// <summary>Returns the start of the string for an error message.</summary>
    internal string Abridged() => Encoding.UTF8.GetString(Bytes[..Math.Min(Length, 200)]);

    /// <summary>Uses the runtime's hash of strings, because it is seeded and made to withstand chosen keys.</summary>
    internal static int HashOf(ReadOnlySpan<byte> bytes)
    {
        int pairs = string.GetHashCode(MemoryMarshal.Cast<byte, char>(bytes));
        return bytes.Length % 2 == 0 ? pairs : HashCode.Combine(pairs, bytes[^1]);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private int ComputeHash() => hash = HashOf(Bytes);
}
