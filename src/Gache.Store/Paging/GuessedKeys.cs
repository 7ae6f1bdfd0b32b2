using System.IO.Hashing;

namespace Gache.Store.Paging;

/// <summary>The keys that a script will probably use next, each once and in their order. See DESIGN.md, "Scripts".</summary>
/// <param name="maxKeys">The most keys that will be read.</param>
public sealed class GuessedKeys(int maxKeys)
{
    private const int MaxBytes = 1 << 20;
    private const int BytesBesideKey = 64;

    /// <summary>A loop that brings no new key may be endless: its guessed replies never change.</summary>
    private const int MaxRepeats = 64;

    private readonly List<ReadOnlyMemory<byte>> keys = [];
    private readonly HashSet<ulong> hashes = [];
    private int bytes;
    private int repeats; // since the last new key

    /// <summary>True if further guessing is of no use.</summary>
    public bool IsComplete => keys.Count >= maxKeys || bytes >= MaxBytes || repeats >= MaxRepeats;

    internal IEnumerable<ReadOnlyMemory<byte>> All => keys;

    /// <summary>Adds a copy of a key, unless it is known.</summary>
    public void Add(ReadOnlySpan<byte> key)
    {
        repeats++;
        if (IsComplete || !hashes.Add(XxHash3.HashToUInt64(key))) return;
        keys.Add(key.ToArray());
        (bytes, repeats) = (bytes + key.Length + BytesBesideKey, 0);
    }
}
