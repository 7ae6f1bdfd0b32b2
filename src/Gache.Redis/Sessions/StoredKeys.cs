using Gache.Store;
using Gache.Store.Slots;

namespace Gache.Redis.Sessions;

/// <summary>Gives names the prefix of their database, without an allocation for each. Its owner can use it again.</summary>
internal sealed class StoredKeys
{
    private const int BufferBytes = 2 * 1024;

    private readonly byte[] prefix = new byte[Databases.MaxPrefixBytes];
    private int prefixBytes;
    private int? slotOfAll;
    private byte[] buffer = [];
    private int filled;

    /// <summary>The database of the next names.</summary>
    public int Database
    {
        get;
        set
        {
            if (field != value)
                (field, prefixBytes, slotOfAll) = (value, Databases.WritePrefix(value, prefix), Scope.OfDatabase(value).Slot);
        }
    }

    /// <summary>Returns the key of a name that is not empty, and its slot. The key is valid until <see cref="Clear"/>.</summary>
    public ReadOnlyMemory<byte> Of(ReadOnlyMemory<byte> name, out int slot)
    {
        ReadOnlyMemory<byte> key = prefixBytes == 0 ? name : Join(name.Span);
        slot = slotOfAll ?? Slot.Of(key.Span);
        return key;
    }

    /// <summary>Ends the use of all keys.</summary>
    public void Clear() => (buffer, filled) = (buffer.Length > BufferBytes ? [] : buffer, 0);

    private Memory<byte> Join(ReadOnlySpan<byte> name)
    {
        int length = prefixBytes + name.Length;
        if (buffer.Length - filled < length) (buffer, filled) = (new byte[Math.Max(length, BufferBytes)], 0); // earlier keys keep theirs
        Memory<byte> key = buffer.AsMemory(filled, length);
        prefix.AsSpan(0, prefixBytes).CopyTo(key.Span);
        name.CopyTo(key.Span[prefixBytes..]);
        filled += length;
        return key;
    }
}
