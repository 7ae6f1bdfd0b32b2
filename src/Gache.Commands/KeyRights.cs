namespace Gache.Commands;

/// <summary>The keys and channels that a caller may use. A command carries them if only the leader sees what it reaches (P13).</summary>
/// <param name="Read">The prefixes that the caller may read, or receive. An empty prefix stands for all.</param>
/// <param name="Write">The prefixes that the caller may write, or publish to.</param>
public sealed record KeyRights(IReadOnlyList<byte[]> Read, IReadOnlyList<byte[]> Write)
{
    /// <summary>The rights for all keys and channels.</summary>
    public static KeyRights All { get; } = new([[]], [[]]);

    /// <summary>No rights.</summary>
    public static KeyRights None { get; } = new([], []);

    /// <summary>The size of the prefixes in bytes, with their lengths.</summary>
    public int Bytes { get; } = Read.Concat(Write).Sum(static prefix => sizeof(uint) + prefix.Length);

    /// <summary>Returns true if a name begins with one of the prefixes.</summary>
    public static bool Covers(IReadOnlyList<byte[]> prefixes, ReadOnlySpan<byte> name)
    {
        for (int i = 0; i < prefixes.Count; i++)
            if (name.StartsWith(prefixes[i])) return true;

        return false;
    }

    /// <summary>Returns true if the caller may use a key or a channel in these ways.</summary>
    public bool Allows(KeyAccess access, ReadOnlySpan<byte> name) =>
        ((access & KeyAccess.Read) == 0 || Covers(Read, name)) && ((access & KeyAccess.Write) == 0 || Covers(Write, name));
}
