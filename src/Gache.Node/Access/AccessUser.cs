using static Gache.Commands.KeyRights;

namespace Gache.Node.Access;

/// <summary>The rights and the tokens of a user. It is immutable.</summary>
internal sealed record AccessUser
{
    /// <summary>A user without rights and tokens.</summary>
    public static readonly AccessUser Nobody = new();

    /// <summary>The prefixes of the keys that the user may read; an empty prefix stands for all keys.</summary>
    public IReadOnlyList<byte[]> Read { get; init; } = [];

    /// <summary>The prefixes of the keys that the user may write.</summary>
    public IReadOnlyList<byte[]> Write { get; init; } = [];

    /// <summary>
    /// The rights that do not depend on keys: <see cref="Rights.Observe"/>, <see cref="Rights.Operate"/>, <see cref="Rights.Admin"/>.
    /// </summary>
    public Rights Roles { get; init; }

    /// <summary>The tokens by their ids.</summary>
    public IReadOnlyDictionary<string, AccessToken> Tokens { get; init; } = new Dictionary<string, AccessToken>();

    /// <summary>Returns true if the user has the rights for a key, or for all keys that begin with these bytes.</summary>
    public bool May(Rights rights, ReadOnlySpan<byte> key) => Has(Rights.Admin)
        || (((rights & Rights.Read) == 0 || Covers(Read, key))
            && ((rights & Rights.Write) == 0 || Covers(Write, key))
            && Has(rights & ~(Rights.Read | Rights.Write)));

    /// <summary>Returns true if the user has all of these roles.</summary>
    public bool Has(Rights roles) => (Roles & Rights.Admin) != 0 || (Roles & roles) == roles;

    /// <summary>Returns true if the user has all rights that another user has.</summary>
    public bool MayAllOf(AccessUser other) =>
        Has(other.Roles)
            && (Has(Rights.Admin) || (other.Read.All(prefix => Covers(Read, prefix)) && other.Write.All(prefix => Covers(Write, prefix))));
}

/// <summary>The stored form of a token. The token itself is sent once, to the client that asked for it, and is stored nowhere.</summary>
/// <param name="Hash">Its SHA-256, in hexadecimal digits. The token has 256 random bits, so nobody can guess it from this.</param>
/// <param name="Ends">When it ends; null for never.</param>
/// <param name="Made">When it was made; null if a node of an earlier version made it, or wrote the document since.</param>
internal sealed record AccessToken(string Hash, DateTimeOffset? Ends, DateTimeOffset? Made = null)
{
    /// <summary>True if a person has chosen the secret. <see cref="Hash"/> is then a <see cref="PasswordHash"/>.</summary>
    public bool IsPassword => PasswordHash.Is(Hash);
}
