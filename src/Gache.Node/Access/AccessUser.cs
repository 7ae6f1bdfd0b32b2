using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Store;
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
    /// <remarks>The user of an application has none, whatever its rules allow (P13).</remarks>
    public Rights Roles { get => Scope.IsApplication ? Rights.None : field; init; }

    /// <summary>The application that the user belongs to, or the ordinary users. Prefixes and rules speak of the names in it.</summary>
    public Scope Scope { get; init; }

    /// <summary>The tokens by their ids.</summary>
    public IReadOnlyDictionary<string, AccessToken> Tokens { get; init; } = new Dictionary<string, AccessToken>();

    /// <summary>The ACL rules, which take the place of prefixes and roles; null if the user has none.</summary>
    public AclRules? Rules { get; private init; }

    /// <summary>True if the user cannot log in.</summary>
    public bool IsOff { get; init; }

    /// <summary>True after the rule <c>nopass</c>.</summary>
    public bool TakesAnyPassword { get; init; }

    /// <summary>Changes when the connections that outlive the user's passwords must end, as for a new user of the same name.</summary>
    public ulong Generation { get; init; }

    /// <summary>True if the user has more than prefixes, roles and tokens, such as ACL rules or the password of such a rule.</summary>
    public bool UsesAcl => Rules is not null || IsOff || TakesAnyPassword || Generation != 0
        || Tokens.Values.Any(static token => token.RedisHash is not null);

    /// <summary>True for an administrator whom no rule restricts. That of <c>--requirepass</c> keeps its role beside rules.</summary>
    public bool MayDoAll => Has(Rights.Admin) && Rules is not { AllowsAll: false };

    /// <summary>Returns the user with ACL rules in place of its rights. Only rules that allow everything give a role.</summary>
    public AccessUser WithRules(AclRules rules) =>
        this with { Rules = rules, Read = [], Write = [], Roles = rules.AllowsAll ? Rights.Admin : Rights.None };

    /// <summary>Returns the user without one token or password, or without all. The connections that may have used it end.</summary>
    public AccessUser Revoke(string? id = null)
    {
        bool endsConnections = id is null ? UsesAcl : Tokens.GetValueOrDefault(id)?.RedisHash is not null;
        return this with
        {
            Tokens = Tokens.Where(token => id is not null && token.Key != id).ToDictionary(),
            TakesAnyPassword = TakesAnyPassword && id is not null,
            Generation = endsConnections ? Generation + 1 : Generation,
        };
    }

    /// <summary>Returns true if the user has the rights for a key, or for all keys that begin with these bytes.</summary>
    public bool May(Rights rights, ReadOnlySpan<byte> key, bool isPrefix = false)
    {
        if (Has(Rights.Admin)) return true;
        if (!Has(rights & ~(Rights.Read | Rights.Write))) return false;
        return Rules?.AllowsKey((KeyAccess)rights, key, isPrefix)
            ?? (((rights & Rights.Read) == 0 || Covers(Read, key)) && ((rights & Rights.Write) == 0 || Covers(Write, key)));
    }

    /// <summary>Returns true if the user has all of these roles.</summary>
    public bool Has(Rights roles) => (Roles & Rights.Admin) != 0 || (Roles & roles) == roles;

    /// <summary>Returns true if the user has all rights that another user has.</summary>
    public bool MayAllOf(AccessUser other) => MayDoAll || (Has(other.Roles) && (Rules, other.Rules) switch
    {
        (null, null) => other.Read.All(prefix => Covers(Read, prefix)) && other.Write.All(prefix => Covers(Write, prefix)),
        ({ } own, { } others) => own.Includes(others),
        _ => false,
    });
}

/// <summary>The stored form of a token. The token itself is sent once, to the client that asked for it, and is stored nowhere.</summary>
/// <param name="Hash">Its SHA-256, in hexadecimal digits. The token has 256 random bits, so nobody can guess it from this.</param>
/// <param name="Ends">When it ends; null for never.</param>
/// <param name="Made">When it was made; null if the stored document has no such date.</param>
internal sealed record AccessToken(string Hash, DateTimeOffset? Ends, DateTimeOffset? Made = null)
{
    /// <summary>The beginning of each random token.</summary>
    public const string Prefix = "gache_";

    private const string RedisPrefix = "redis-sha256$";

    /// <summary>True if a person has chosen the secret. <see cref="Hash"/> then begins with the name of its kind.</summary>
    public bool IsPassword => Hash.Contains('$', StringComparison.Ordinal);

    /// <summary>The SHA-256 of a password that an ACL rule has given; null for all others.</summary>
    public string? RedisHash => Hash.StartsWith(RedisPrefix, StringComparison.Ordinal) ? Hash[RedisPrefix.Length..] : null;

    /// <summary>Returns the stored form of the password with this SHA-256.</summary>
    public static AccessToken OfRedis(string hash, DateTimeOffset? made = null) => new(RedisPrefix + hash, Ends: null, made);
}
