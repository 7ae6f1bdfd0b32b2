using Gache.Commands.Acl;
using Gache.Store;
using Gache.Store.Effects;

namespace Gache.Commands;

/// <summary>The keys and channels that a caller may use. A command carries them if only the leader sees what it reaches (P13).</summary>
/// <param name="Read">The prefixes that the caller may read, or receive. An empty prefix stands for all.</param>
/// <param name="Write">The prefixes that the caller may write, or publish to.</param>
public sealed record KeyRights(IReadOnlyList<byte[]> Read, IReadOnlyList<byte[]> Write)
{
    private static readonly Comparer<byte[]> ByteOrder = Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b));

    /// <summary>The rights for all keys and channels.</summary>
    public static KeyRights All { get; } = new([[]], [[]]);

    /// <summary>No rights.</summary>
    public static KeyRights None { get; } = new([], []);

    /// <summary>The caller's ACL rules, or null. They alone decide, and the prefixes only say where the caller's keys begin.</summary>
    public AclRules? Rules { get; internal init; }

    /// <summary>The size of the prefixes in bytes, with their lengths.</summary>
    public int PrefixBytes { get; } = Read.Concat(Write).Sum(static prefix => sizeof(uint) + prefix.Length);

    /// <summary>The most bytes that the rights take in a request.</summary>
    public int Bytes => Rules is null ? PrefixBytes : 3 * Rules.Text.Length;

    /// <summary>Returns true if a name begins with one of the prefixes.</summary>
    public static bool Covers(IReadOnlyList<byte[]> prefixes, ReadOnlySpan<byte> name)
    {
        for (int i = 0; i < prefixes.Count; i++)
            if (name.StartsWith(prefixes[i])) return true;

        return false;
    }

    /// <summary>Returns true if the caller may use a key in these ways, or all keys with a prefix.</summary>
    public bool Allows(KeyAccess access, ReadOnlySpan<byte> name, bool isPrefix = false, Keyspace? work = null) =>
        Rules?.AllowsKey(access, name, isPrefix, work) ?? HasPrefixes(access, name);

    /// <summary>Returns true if the caller may use a channel in these ways.</summary>
    public bool AllowsChannel(KeyAccess access, ReadOnlySpan<byte> name, Keyspace? work = null) =>
        Rules?.AllowsChannel(name, work) ?? HasPrefixes(access, name);

    /// <summary>Returns the ranges that hold the readable keys under a beginning, in their order. None of them covers another.</summary>
    /// <remarks>
    /// A glob leaves other keys in its range, so the caller must check each key. A range is never narrowed to the beginning.
    /// Otherwise the time of a listing, and its cursor, would tell whether forbidden keys have that beginning (P13).
    /// </remarks>
    public IReadOnlyList<KeyRange> ReadableUnder(byte[] beginning)
    {
        if (ReservedKeys.IsReserved(beginning)) return [];
        IEnumerable<KeyRange> all = Rules?.ReadableRanges ?? Read.Select(static prefix => new KeyRange(prefix, IsOneKey: false));
        List<KeyRange> found = [];
        foreach (KeyRange own in all.Where(Overlaps).OrderBy(static one => one.Beginning, ByteOrder).ThenBy(static one => one.IsOneKey))
        {
            // In this order, only the last range can cover the next. Two rules may spell one key in different ways.
            bool isCovered = found is [.., var last] && (last.Covers(own.Beginning) || last.Beginning.SequenceEqual(own.Beginning));
            if (!isCovered && !ReservedKeys.IsReserved(own.Beginning)) found.Add(own);
        }

        return found;

        bool Overlaps(KeyRange range) => range.Beginning.AsSpan().StartsWith(beginning) || range.Covers(beginning);
    }

    private bool HasPrefixes(KeyAccess access, ReadOnlySpan<byte> name) =>
        ((access & KeyAccess.Read) == 0 || Covers(Read, name)) && ((access & KeyAccess.Write) == 0 || Covers(Write, name));
}

/// <summary>All keys with a prefix, or one key.</summary>
/// <param name="Beginning">The prefix, or the key.</param>
/// <param name="IsOneKey">True if longer keys do not belong to the range.</param>
public readonly record struct KeyRange(byte[] Beginning, bool IsOneKey)
{
    /// <summary>Returns true if the range has all keys with a prefix.</summary>
    public bool Covers(ReadOnlySpan<byte> prefix) => !IsOneKey && prefix.StartsWith(Beginning);
}
