using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Gache.Store;
using Gache.Store.Effects;

namespace Gache.Commands.Scripts;

/// <summary>Bounds the <see cref="StoredScripts"/> that an application with a quota has added (P10).</summary>
/// <remarks>
/// An application cannot delete scripts, so a refusal would last for ever. Its oldest ones go instead, and its clients load them again.
/// One key for each application lists them, the oldest first: a hash and a size (4 bytes, little-endian) for each.
/// </remarks>
internal static class OwnScripts
{
    /// <summary>The scripts of a job library fit, however small the quota is.</summary>
    private const int LeastBytes = 512 << 10;

    /// <summary>The keys of a script, its link and its entry here.</summary>
    private const int BytesBesideText = 400;

    private const int EntryBytes = Script.HashBytes + sizeof(int);
    private const int MaxCount = StoredScripts.MaxCount / 4;

    /// <summary>Returns true if a text alone is within the application's share.</summary>
    public static bool Fits(int textBytes, long quotaBytes) => textBytes + BytesBesideText <= ShareOf(quotaBytes);

    /// <summary>Notes a new script of an application, and returns the hashes of those that must go for it.</summary>
    public static List<byte[]> Add(Keyspace keys, int application, long quotaBytes, ReadOnlySpan<byte> hash, int textBytes)
    {
        byte[] key = [.. ReservedKeys.Scripts, .. "of"u8, .. Encoding.ASCII.GetBytes(application.ToString(CultureInfo.InvariantCulture))];
        byte[] added = [.. hash, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32LittleEndian(added.AsSpan(Script.HashBytes), textBytes + BytesBesideText);
        List<byte[]> entries = [.. keys.Find(key).Value.ToArray().Chunk(EntryBytes).Where(IsOther), added];
        long bytes = entries.Sum(SizeIn);
        int gone = 0;
        for (; gone < entries.Count - 1 && (bytes > ShareOf(quotaBytes) || entries.Count - gone > MaxCount); gone++)
            bytes -= SizeIn(entries[gone]);

        keys.Put(key, [.. entries.Skip(gone).SelectMany(static entry => entry)], Expiry.Never);
        return [.. entries.Take(gone).Select(static entry => entry[..Script.HashBytes])];

        bool IsOther(byte[] entry) => entry.Length == EntryBytes && !entry.AsSpan().StartsWith(added.AsSpan(0, Script.HashBytes));
    }

    private static long ShareOf(long quotaBytes) => Math.Max(LeastBytes, quotaBytes / 4);

    private static long SizeIn(byte[] entry) => BinaryPrimitives.ReadUInt32LittleEndian(entry.AsSpan(Script.HashBytes));
}
