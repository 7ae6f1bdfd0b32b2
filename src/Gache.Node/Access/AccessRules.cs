using System.Security.Cryptography;
using System.Text;
using Gache.Primitives;

namespace Gache.Node.Access;

/// <summary>The rights of one document, in a form that each request can be checked against.</summary>
internal sealed class AccessRules
{
    /// <summary>Stands in place of a token's id if a client's certificate names the user.</summary>
    private const string Certificate = "certificate";

    private readonly Dictionary<string, Grant> byHash;
    private readonly Dictionary<string, Grant> byName = [];

    private AccessRules(AccessDocument document, Grant anyone, Dictionary<string, Grant> byHash) =>
        (Document, Anyone, this.byHash) = (document, anyone, byHash);

    /// <summary>The document.</summary>
    public AccessDocument Document { get; }

    /// <summary>The rights of clients without a login.</summary>
    public Grant Anyone { get; }

    /// <summary>
    /// Returns the rules of a document. Grants stay valid as long as their tokens, and have the rights of the document from now on.
    /// </summary>
    /// <param name="before">The rules that were valid until now, or null.</param>
    /// <param name="document">The document.</param>
    /// <param name="now">The present time.</param>
    /// <param name="keeper">Keeps the rules, and knows whether they may be old; null if they never are.</param>
    public static AccessRules After(AccessRules? before, AccessDocument document, DateTimeOffset now, AccessKeeper? keeper = null)
    {
        var grants = new Dictionary<string, Grant>();
        foreach ((string name, AccessUser user) in document.Users)
            foreach ((string id, AccessToken token) in user.Tokens)
                grants[token.Hash] = Next(before?.byHash.GetValueOrDefault(token.Hash), name, id, user, token.Ends, keeper);

        if (before is not null && Planted.Is(PlantedFault.RevokedTokenWorks))
            foreach ((string hash, Grant old) in before.byHash) grants.TryAdd(hash, old);

        Grant anyone = Next(
            before?.Anyone, AccessDocument.Anyone, "", document.Users.GetValueOrDefault(AccessDocument.Anyone) ?? AccessUser.Nobody, null,
            keeper);
        foreach ((string hash, Grant old) in before?.byHash ?? [])
            if (grants.GetValueOrDefault(hash) != old) old.End();

        var rules = new AccessRules(document, anyone, grants);
        foreach ((string name, AccessUser user) in document.Users.Where(static one => one.Key != AccessDocument.Anyone))
            rules.byName[name] = Next(before?.FindUser(name), name, Certificate, user, null, keeper);
        foreach ((string name, Grant old) in before?.byName ?? [])
            if (rules.FindUser(name) != old) old.End();

        rules.EndTokens(now);
        return rules;
    }

    /// <summary>Returns the rights of the owner of a token; null if there is no such token, or if it has ended.</summary>
    public Grant? Find(ReadOnlySpan<char> token) => byHash.GetValueOrDefault(HashOf(token)) is { HasEnded: false } grant ? grant : null;

    /// <summary>Returns the rights of the user that a checked certificate names; null if no such user may log in.</summary>
    public Grant? FindUser(string name) => byName.GetValueOrDefault(name);

    /// <summary>Returns the rights of a user that another node names; null if the token or the user is gone.</summary>
    public Grant? Find(ForwardedLogin login) => login.Token.Length == 0 ? Anyone
        : login.Token == Certificate ? FindUser(login.Name)
        : Document.Users.GetValueOrDefault(login.Name)?.Tokens.GetValueOrDefault(login.Token) is { } token
            && byHash.GetValueOrDefault(token.Hash) is { HasEnded: false } grant ? grant
        : null;

    /// <summary>Returns the stored passwords of a user that have not ended, each with its rights.</summary>
    public (string Hash, Grant Grant)[] PasswordsOf(string name) =>
    [
        .. (Document.Users.GetValueOrDefault(name) ?? AccessUser.Nobody).Tokens.Values
            .Where(token => token.IsPassword && !byHash[token.Hash].HasEnded)
            .Select(token => (token.Hash, byHash[token.Hash])),
    ];

    /// <summary>Ends the grants of expired tokens.</summary>
    public void EndTokens(DateTimeOffset now)
    {
        foreach (Grant grant in byHash.Values)
            if (grant.Ends <= now && !grant.HasEnded) grant.End();
    }

    /// <summary>Returns the hash under which a token is stored.</summary>
    public static string HashOf(ReadOnlySpan<char> token)
    {
        byte[] bytes = new byte[Encoding.UTF8.GetMaxByteCount(token.Length)];
        return Convert.ToHexStringLower(SHA256.HashData(bytes.AsSpan(0, Encoding.UTF8.GetBytes(token, bytes))));
    }

    private static Grant Next(Grant? old, string name, string token, AccessUser user, DateTimeOffset? ends, AccessKeeper? keeper)
    {
        if (old is null || old.HasEnded || old.Name != name || old.Token != token || old.Ends != ends)
            return new Grant(name, token, user, ends, keeper);
        old.Change(user);
        return old;
    }
}
