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

    /// <summary>Returns the prefixes of the readable keys under a beginning, in their order. None of them covers another.</summary>
    /// <remarks>With ACL rules, other keys may have these prefixes, too. The caller must check each key (P13).</remarks>
    public IReadOnlyList<byte[]> ReadableUnder(byte[] beginning)
    {
        if (Rules is not null && Covers(Read, beginning)) return ReservedKeys.IsReserved(beginning) ? [] : [beginning];
        List<byte[]> found = [];
        foreach (byte[] own in Read.Where(one => one.AsSpan().StartsWith(beginning)).Order(ByteOrder))
            if (!ReservedKeys.IsReserved(own) && !Covers(found, own)) found.Add(own);

        return found;
    }

    private bool HasPrefixes(KeyAccess access, ReadOnlySpan<byte> name) =>
        ((access & KeyAccess.Read) == 0 || Covers(Read, name)) && ((access & KeyAccess.Write) == 0 || Covers(Write, name));
}
