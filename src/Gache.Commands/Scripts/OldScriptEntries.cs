using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;

namespace Gache.Commands.Scripts;

/// <summary>Reads the two forms in which shards below feature level 9 kept the order of their <see cref="StoredScripts"/>.</summary>
/// <remarks>
/// An entry is a script's hash (40 bytes) and its length (4). Below level 8 one index held all entries, oldest first. Level 8 had a ring
/// with a key for each position. Its head has the oldest position (2 bytes), the number of entries (2), and the length of their texts (8).
/// </remarks>
internal static class OldScriptEntries
{
    private const int MaxEntries = 4_096;
    private const int EntryBytes = Script.HashBytes + sizeof(int);

    private static readonly byte[] Index = StoredScripts.KeyOf(Scope.Ordinary, "index"u8);
    private static readonly byte[] RingHead = StoredScripts.KeyOf(Scope.Ordinary, "ring"u8);

    /// <summary>Removes the ring and the index, and returns their entries, oldest first. The texts stay.</summary>
    /// <remarks>Clients of a node without the cluster key can write anything to these keys, so only whole entries count.</remarks>
    public static List<(byte[] Hash, uint Length)> TakeAll(Keyspace keys)
    {
        List<(byte[] Hash, uint Length)> entries = [];
        var head = new ByteReader(keys.Find(RingHead).Value); // a missing head reads as zeros
        (int oldest, int count) = (head.ReadUInt16(), Math.Min((int)head.ReadUInt16(), MaxEntries));
        for (int i = 0; i < count; i++)
        {
            int position = (oldest + i) % MaxEntries;
            byte[] key = [.. RingHead, (byte)(position >> 8), (byte)position];
            if (keys.Find(key).Value is { Length: EntryBytes } entry) entries.Add(Parse(entry));
            keys.Remove(key);
        }

        ReadOnlySpan<byte> index = keys.Find(Index).Value;
        for (int i = 0; i < Math.Min(MaxEntries, index.Length / EntryBytes); i++) entries.Add(Parse(index[(i * EntryBytes)..]));
        keys.Remove(RingHead);
        keys.Remove(Index);
        return entries;
    }

    private static (byte[] Hash, uint Length) Parse(ReadOnlySpan<byte> entry) =>
        (entry[..Script.HashBytes].ToArray(), BinaryPrimitives.ReadUInt32LittleEndian(entry[Script.HashBytes..]));
}
