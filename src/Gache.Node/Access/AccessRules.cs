using System.Security.Cryptography;
using System.Text;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Store;

namespace Gache.Node.Access;

/// <summary>The rights of one document, in a form that each request can be checked against.</summary>
internal sealed class AccessRules
{
    /// <summary>Stands for the id of a token in the grant of a user as such.</summary>
    public const string UserToken = "user";

    /// <summary>Stands in place of a token's id if a client's certificate names the user.</summary>
    public const string Certificate = "certificate";

    /// <summary>Stands in place of a token's id for the password of an application.</summary>
    private const string Password = "application";

    /// <summary>Stands in place of a password's hash for administrators who act as an application.</summary>
    private const string Borrowed = "borrowed";

    /// <summary>The logins of all users. Two users may have the same password, so its hash cannot be the key.</summary>
    private readonly Dictionary<(string Name, string Id), (string Proof, Grant Grant)> logins = [];

    /// <summary>Only random tokens. A password here would log in without a name, and without the limit on guessing.</summary>
    private readonly Dictionary<string, Grant> byHash = [];

    /// <summary>The hashes of the passwords and tokens that do not log in only because their application is suspended.</summary>
    private readonly HashSet<string> suspended = [];

    /// <summary>The passwords of the users of suspended applications, by name. Their grants have ended.</summary>
    private readonly Dictionary<string, (string Hash, Grant Grant)[]> suspendedPasswords = [];

    private AccessRules(AccessDocument document, Grant anyone) => (Document, Anyone) = (document, anyone);

    /// <summary>The document.</summary>
    public AccessDocument Document { get; }

    /// <summary>The rights of clients without a login.</summary>
    public Grant Anyone { get; }

    /// <summary>The logins that are the older of an application's two passwords.</summary>
    public IEnumerable<Grant> OldPasswords => byHash.Values.Where(static grant => grant.OldPassword is not null);

    /// <summary>
    /// Returns the rules of a document. Grants stay valid as long as their tokens, and have the rights of the document from now on.
    /// </summary>
    /// <param name="before">The rules that were valid until now, or null.</param>
    /// <param name="document">The document.</param>
    /// <param name="now">The present time.</param>
    /// <param name="keeper">Keeps the rules, and knows whether they may be old; null if they never are.</param>
    public static AccessRules After(AccessRules? before, AccessDocument document, DateTimeOffset now, AccessKeeper? keeper = null)
    {
        AccessUser anyone = document.Users.GetValueOrDefault(AccessDocument.Anyone) ?? AccessUser.Nobody;
        var rules = new AccessRules(document, Next(before?.Anyone, AccessDocument.Anyone, "", anyone, Scope.Ordinary, null, keeper));
        foreach ((string name, AccessUser user) in document.Users)
        {
            Application? owner = document.FindApplication(user.Scope.Application);
            if (owner is { IsSuspended: true })
            {
                rules.suspended.UnionWith(user.Tokens.Values.Where(static one => !one.IsPassword).Select(static one => one.Hash));
                IEnumerable<AccessToken> passwords = user.Tokens.Values.Where(one => one.IsPassword && !user.IsOff && !(one.Ends <= now));
                rules.suspendedPasswords[name] = [.. passwords.Select(one => (one.Hash, EndedGrantOf(name)))];
                continue;
            }

            AccessUser rights = owner is null ? user : ApplicationLogins.RightsOf(owner, user);

            // All connections lose a user that is turned off. Only the connection that did it may take the new grant.
            if (user.IsOff && before?.Document.Users.GetValueOrDefault(name) is { IsOff: false }) before.Find(name, UserToken)?.End();
            Add(name, UserToken, $"{user.Generation}", rights, user.Scope, ends: null);
            if (user.IsOff) continue;
            bool isEverybody = name == AccessDocument.Anyone || (name == Passwords.DefaultUser && user.TakesAnyPassword);
            if (!isEverybody && owner is null) Add(name, Certificate, "", rights, user.Scope, ends: null);
            if (user.TakesAnyPassword) Add(name, Passwords.NoPassword, "", rights, user.Scope, ends: null);
            foreach ((string id, AccessToken token) in user.Tokens)
            {
                Grant grant = Add(name, id, token.Hash, rights, user.Scope, token.Ends);
                if (!token.IsPassword) rules.byHash[token.Hash] = grant;
            }
        }

        foreach (Application application in document.Applications.Where(static one => !one.IsRemoved))
        {
            if (application.IsSuspended) rules.suspended.UnionWith(application.PasswordHashes);
            foreach (string hash in (application.IsSuspended ? [] : application.PasswordHashes).Append(Borrowed))
            {
                (string, string) login = (Application.EntryOf(application.Id), hash);
                AccessUser rights = hash == Borrowed ? Application.Rights : ApplicationLogins.RightsOf(application, user: null);
                Grant? known = before?.logins.GetValueOrDefault(login).Grant;
                Grant grant = Next(known, application.Name, Password, rights, Scope.Of(application.Id), ends: null, keeper);
                grant.OldPassword = application.PasswordHashes is [var old, _] && old == hash ? grant.OldPassword ?? new() : null;
                rules.logins[login] = (hash, grant);
                if (hash != Borrowed) rules.byHash[grant.PasswordHash = hash] = grant;
            }
        }

        if (before is not null && Planted.Is(PlantedFault.RevokedTokenWorks))
        {
            foreach ((string hash, Grant old) in before.byHash) rules.byHash.TryAdd(hash, old);
            return rules;
        }

        foreach (((string, string) login, (_, Grant old)) in before?.logins ?? [])
            if (rules.logins.GetValueOrDefault(login).Grant != old) old.End();

        rules.EndTokens(now);
        return rules;

        Grant Add(string name, string id, string proof, AccessUser user, Scope scope, DateTimeOffset? ends)
        {
            (string Proof, Grant Grant)? old = before?.logins.GetValueOrDefault((name, id));
            Grant grant = Next(old?.Proof == proof ? old.Value.Grant : null, name, id, user, scope, ends, keeper);
            rules.logins[(name, id)] = (proof, grant);
            return grant;
        }
    }

    /// <summary>Returns the rights of the owner of a token; null if there is no such token, or if it has ended.</summary>
    public Grant? Find(ReadOnlySpan<char> token) =>
        byHash.Count > 0 && byHash.GetValueOrDefault(HashOf(token)) is { HasEnded: false } grant ? grant : null;

    /// <summary>Returns true if a token or an application's password would log in, but its application is suspended.</summary>
    public bool IsSuspended(ReadOnlySpan<char> secret) => suspended.Count > 0 && suspended.Contains(HashOf(secret));

    /// <summary>Returns the passwords that a user would have if its application were not suspended; null for any other user.</summary>
    public (string Hash, Grant Grant)[]? SuspendedPasswordsOf(string name) => suspendedPasswords.GetValueOrDefault(name);

    /// <summary>Returns the rights of a user that another node names; null if the token or the user is gone.</summary>
    public Grant? Find(ForwardedLogin login) => login.Token.Length == 0
        ? Anyone
        : Find(login.Name, login.Token) ?? (byHash.GetValueOrDefault(login.Token) is { HasEnded: false } grant ? grant : null);

    /// <summary>Returns the rights of a user, or null. They outlive its passwords, and end when it is turned off or removed.</summary>
    /// <remarks>This checks no login: a user that is off has them, too.</remarks>
    public Grant? FindForConnection(string name) => Find(name, UserToken);

    /// <summary>Returns the rights of the user that a checked certificate names; null if no such user may log in.</summary>
    public Grant? FindUser(string name) => Find(name, Certificate);

    /// <summary>Returns the rights of an application, or null. They end when its removal begins. This checks no login.</summary>
    public Grant? FindApplication(string name) =>
        Document.FindApplication(name) is { } known ? Find(Application.EntryOf(known.Id), Borrowed) : null;

    /// <summary>Returns the rights of a user that is on and has <c>nopass</c>, or null. They end with that rule.</summary>
    public Grant? FindWithoutPassword(string name) => Find(name, Passwords.NoPassword);

    /// <summary>Returns the stored passwords of a user that have not ended, each with its rights.</summary>
    public (string Hash, Grant Grant)[] PasswordsOf(string name) =>
    [
        .. (Document.Users.GetValueOrDefault(name) ?? AccessUser.Nobody).Tokens
            .Where(token => token.Value.IsPassword && Find(name, token.Key) is not null)
            .Select(token => logins[(name, token.Key)]),
    ];

    /// <summary>Ends the grants of expired tokens.</summary>
    public void EndTokens(DateTimeOffset now)
    {
        foreach ((_, Grant grant) in logins.Values)
            if (grant.Ends <= now && !grant.HasEnded) grant.End();
    }

    /// <summary>Returns the hash under which a token is stored.</summary>
    public static string HashOf(ReadOnlySpan<char> token)
    {
        byte[] bytes = new byte[Encoding.UTF8.GetMaxByteCount(token.Length)];
        return Convert.ToHexStringLower(SHA256.HashData(bytes.AsSpan(0, Encoding.UTF8.GetBytes(token, bytes))));
    }

    private Grant? Find(string name, string id) => logins.GetValueOrDefault((name, id)).Grant is { HasEnded: false } grant ? grant : null;

    private static Grant EndedGrantOf(string name)
    {
        var grant = new Grant(name, UserToken, AccessUser.Nobody, null, null);
        grant.End();
        return grant;
    }

    private static Grant Next(
        Grant? old, string name, string token, AccessUser user, Scope scope, DateTimeOffset? ends, AccessKeeper? keeper)
    {
        if (old is null || old.HasEnded || old.Ends != ends || old.Scope != scope)
            return new Grant(name, token, user, ends, keeper) { Application = scope.Application };

        if (!Planted.Is(PlantedFault.LoginKeepsOldRules)) old.Change(user);
        return old;
    }
}
