using Gache.Primitives;

namespace Gache.Store.Paging;

/// <summary>Remembers about as many keys that were read from disk as the memory holds. A new key replaces an older one by chance.</summary>
internal sealed class RecentMisses(Pager pager)
{
    private const int BudgetBytesOfKey = 256;

    /// <summary>A key's place comes from 24 bits of its hash. The place holds the other 8.</summary>
    private const int MaxKeys = 1 << 24;

    private byte[] fingerprints = [];

    /// <summary>The memory of the table, in bytes.</summary>
    public int Bytes => fingerprints.Length;

    /// <summary>Notes a key. Returns false if it was noted a short time ago, and by mistake for one key in 256.</summary>
    public bool Add(ReadOnlySpan<byte> key)
    {
        long length = Math.Clamp(pager.BudgetBytes / BudgetBytesOfKey, 1, MaxKeys);
        if (fingerprints.Length != length) fingerprints = new byte[length];
        uint hash = Crc32C.Compute(key);
        ref byte fingerprint = ref fingerprints[hash * length >> 32];
        bool isNew = fingerprint != (byte)hash;
        fingerprint = (byte)hash;
        return isNew;
    }

    public void Clear() => fingerprints = [];
}
