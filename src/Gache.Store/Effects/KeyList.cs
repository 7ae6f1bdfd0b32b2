using Gache.Primitives;

namespace Gache.Store.Effects;

/// <summary>A bounded list of the stored keys that one call has used.</summary>
/// <remarks>Format: whether it is cut (1 byte), and a blob. That has the length (2 bytes) and the bytes of each key.</remarks>
public sealed class KeyList
{
    private const int MaxBytes = 64 * 1024;

    private readonly ByteWriter keys = new(0);

    /// <summary>True if some keys did not fit.</summary>
    public bool IsCut { get; private set; }

    /// <summary>The size of the encoded list, in bytes.</summary>
    public int Bytes => 1 + sizeof(uint) + keys.Length;

    /// <summary>Reads a list.</summary>
    public static KeyList Read(ref ByteReader reader)
    {
        var list = new KeyList { IsCut = reader.ReadBoolean() };
        list.keys.WriteBytes(reader.ReadBlob());
        return list;
    }

    /// <summary>Adds a copy of a key, if it fits.</summary>
    public void Add(ReadOnlySpan<byte> key)
    {
        IsCut |= keys.Length + key.Length > MaxBytes;
        if (IsCut) return;
        keys.WriteUInt16((ushort)key.Length);
        keys.WriteBytes(key);
    }

    /// <summary>Lists the keys.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> All()
    {
        for (ReadOnlyMemory<byte> rest = keys.WrittenMemory; rest.Length >= sizeof(ushort);)
        {
            int end = Math.Min(rest.Length, sizeof(ushort) + new ByteReader(rest.Span).ReadUInt16());
            yield return rest[sizeof(ushort)..end];
            rest = rest[end..];
        }
    }

    /// <summary>Encodes the list.</summary>
    public void WriteTo(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.WriteBoolean(IsCut);
        writer.WriteBlob(keys.Written);
    }
}
