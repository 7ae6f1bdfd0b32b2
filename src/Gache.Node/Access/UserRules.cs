using System.Globalization;
using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Primitives.Keys;

namespace Gache.Node.Access;

/// <summary>Reads and writes users in Redis's ACL language. No error contains a password or a hash.</summary>
internal static class UserRules
{
    private const int HashDigits = 64;
    private const int MaxShownLength = 128;
    private const int MaxRules = 2_048;

    /// <summary>The commands that need no role, and no right to all keys.</summary>
    private const string WithoutRole =
        "+@all -@dangerous -cluster -function -dbsize -script|flush -script|kill +info +keys +restore +role +sort +sort_ro";

    /// <summary>The further commands for such a user of an application. Each checks the user's keys itself, or shows none.</summary>
    private const string InApplication =
        "+cluster +config|get +dbsize +flushall +flushdb +ft._list +ft.dropindex +function -function|kill";

    /// <summary>The user that <c>ACL SETUSER</c> starts from.</summary>
    public static readonly AccessUser New = AccessUser.Nobody.WithRules(AclRules.None) with { IsOff = true };

    /// <summary>The user <c>default</c> of a node without a password or a key, until somebody changes it.</summary>
    public static readonly AccessUser OpenDefault = AccessUser.Nobody.WithRules(AclRules.All) with { TakesAnyPassword = true };

    /// <summary>Returns why rules cannot be given to this name, or null.</summary>
    public static string? FaultOfName(string name) =>
        name.AsSpan().ContainsAny(' ', '\0') ? "Usernames can't contain spaces or null characters"
        : !AccessDocument.IsName(name) ? AccessDocument.NameForm
        : name == AccessDocument.Anyone ? $"gache reserves the user name '{name}' for clients without a login: choose another name"
        : null;

    /// <summary>Applies rules to a user: all of them, or none.</summary>
    /// <param name="user">The user so far.</param>
    /// <param name="rules">The arguments of <c>ACL SETUSER</c> after the name.</param>
    /// <param name="now">The date of new passwords.</param>
    /// <param name="newUser">The user that <c>reset</c> makes; null for <see cref="New"/>.</param>
    public static (AccessUser? User, string? Fault) Apply(
        AccessUser user, IReadOnlyList<string> rules, DateTimeOffset now, AccessUser? newUser = null)
    {
        if (rules.Count > MaxRules) return (null, $"at most {MaxRules} rules can be applied to a user at once");
        AccessUser before = user;
        for (int i = 0; i < rules.Count; i++)
        {
            (AccessUser? next, string? fault) = rules[i].Equals("reset", StringComparison.OrdinalIgnoreCase)
                ? ((newUser ?? New) with { Generation = user.Generation, Scope = user.Scope }, null)
                : Apply(user, rules[i], before, now);
            if (next is null) return (null, $"Error in ACL SETUSER modifier '{Shown(rules[i], i)}': {fault}");
            user = next;
        }

        return user.Rules?.Text.Length > AclRules.MaxLength
            ? (null, $"the rules of a user can have at most {AclRules.MaxLength} characters")
            : (user, null);
    }

    /// <summary>Returns the user <c>default</c> that the passwords of <c>--requirepass</c> make.</summary>
    public static AccessUser DefaultOf(Passwords passwords) => passwords.IsOptional
        ? OpenDefault
        : Apply(OpenDefault, [.. passwords.All.Select(static password => $">{password}")], now: default).User!;

    /// <summary>Returns a line of ACL LIST, which Redis can load. Tokens and salted passwords have no form there.</summary>
    public static string LineOf(string name, AccessUser user) =>
        string.Join(' ', ["user", name, .. FlagsOf(user), .. HashesOf(user).Select(static hash => $"#{hash}"), RulesOf(user).Text]);

    /// <summary>Returns true if <see cref="LineOf"/> has all that the user has.</summary>
    public static bool FitsLine(AccessUser user) =>
        user.Rules is not null && user.Tokens.Values.All(static token => token is { RedisHash: not null, Ends: null });

    /// <summary>Returns <c>on</c> or <c>off</c>, and perhaps <c>nopass</c>.</summary>
    public static string[] FlagsOf(AccessUser user)
    {
        string state = user.IsOff ? "off" : "on";
        return user.TakesAnyPassword ? [state, Passwords.NoPassword] : [state];
    }

    /// <summary>Returns the SHA-256 of each password that a rule has given.</summary>
    public static string[] HashesOf(AccessUser user) => [.. user.Tokens.Values.Select(static token => token.RedisHash).OfType<string>()];

    /// <summary>Returns the rules of a user. For one with prefixes and roles, they are the nearest that reach no further keys.</summary>
    public static AclRules RulesOf(AccessUser user)
    {
        if (user.Rules is not null || user.Has(Rights.Admin)) return user.Rules ?? AclRules.All;
        AclRules rules = AclRules.Read(user.Scope.IsApplication ? $"{WithoutRole} {InApplication}" : WithoutRole);
        bool onlyReceives = user is { Scope.IsApplication: true, Write: [] };
        if (onlyReceives) rules = AclRules.Read($"{rules.Text} -publish -spublish");
        foreach (byte[] prefix in user.Read.Concat(user.Write))
        {
            (bool reads, bool writes) = (KeyRights.Covers(user.Read, prefix), KeyRights.Covers(user.Write, prefix));
            string pattern = NamePattern.TextOfPrefix(prefix);
            rules = rules.With($"%{(reads ? "R" : "")}{(writes ? "W" : "")}~{pattern}").Next ?? rules; // no pattern has a blank
            if (reads && (writes || onlyReceives)) rules = rules.With($"&{pattern}").Next ?? rules;
        }

        return rules;
    }

    private static (AccessUser? User, string? Fault) Apply(AccessUser user, string rule, AccessUser before, DateTimeOffset now)
    {
        switch (rule.ToLowerInvariant())
        {
            case "on": return (user with { IsOff = false }, null);
            case "off": return (user with { IsOff = true }, null);
            case "nopass": return (user with { Tokens = New.Tokens, TakesAnyPassword = true }, null);
            case "resetpass": return (user with { Tokens = New.Tokens, TakesAnyPassword = false }, null);
            case "" or "sanitize-payload" or "skip-sanitize-payload" or "clearselectors" or "alldbs": return (user, null);
            case ['>' or '<' or '#' or '!', ..]: return ChangePassword(user, rule, before, now);
            default:
                if (user is { Rules: null, Roles: not Rights.None } && !user.Has(Rights.Admin))
                    return (null, "the user has --observe or --operate, which ACL rules cannot express. "
                        + "Put reset before the other rules, or use gache access add");

                (AclRules? next, string? fault) = RulesOf(user).With(rule);
                return (next is null ? null : user.WithRules(next), fault);
        }
    }

    private static (AccessUser? User, string? Fault) ChangePassword(AccessUser user, string rule, AccessUser before, DateTimeOffset now)
    {
        string secret = rule[1..];
        bool isHash = rule[0] is '#' or '!', adds = rule[0] is '>' or '#';
        if (isHash && (secret.Length != HashDigits || !secret.All(char.IsAsciiHexDigitLower)))
            return (null, "The password hash must be exactly 64 characters and contain only lowercase hexadecimal characters");

        if (!isHash && Passwords.FaultOf(secret) is { } fault) return (null, fault);
        string hash = isHash ? secret : AccessRules.HashOf(secret);
        var tokens = new SortedDictionary<string, AccessToken>(user.Tokens.ToDictionary(), StringComparer.Ordinal);

        // A password that comes back after a reset keeps its id, so that its requests go on.
        (string? id, AccessToken? known) = tokens.Concat(before.Tokens).FirstOrDefault(token => token.Value.RedisHash == hash);
        if (adds) tokens[id ?? NewId()] = known ?? AccessToken.OfRedis(hash, now);
        else if (id is null || !tokens.Remove(id)) return (null, "The password you are trying to remove from the user does not exist");
        return tokens.Count > AccessDocument.MaxTokens
            ? (null, $"a user can have at most {AccessDocument.MaxTokens} passwords and tokens")
            : (user with { Tokens = tokens, TakesAnyPassword = user.TakesAnyPassword && !adds }, null);

        // Logs show the id, so it must tell nothing about the password.
        string NewId() => Enumerable.Range(0, int.MaxValue)
            .Select(i => unchecked((uint)(now.ToUnixTimeSeconds() + i)).ToString("x8", CultureInfo.InvariantCulture))
            .First(one => !tokens.ContainsKey(one) && !before.Tokens.ContainsKey(one));
    }

    /// <summary>Names a rule in an error. An unknown one may be a password that has lost its mark, so it gets only its number.</summary>
    private static string Shown(string rule, int index) =>
        rule is ['+' or '-' or '~' or '%' or '&' or '(', ..] && rule.Length <= MaxShownLength
            ? rule.Split(' ')[0]
            : string.Create(CultureInfo.InvariantCulture, $"number {index + 1}");
}
