using System.Security.Cryptography;
using Gache.Commands.Acl;
using Gache.Primitives.Keys;

namespace Gache.Node.Access;

/// <summary>Where the password of a login stands in the node's file now.</summary>
internal enum PasswordLine
{
    /// <summary>The client has not logged in with such a password.</summary>
    None,

    /// <summary>It is the first or only password.</summary>
    First,

    /// <summary>It is the second password.</summary>
    Second,

    /// <summary>The file does not have it any more.</summary>
    Removed,

    /// <summary>It is not in the file, but is the older of an application's two passwords.</summary>
    OldOfApplication,
}

/// <summary>The passwords of <c>--requirepass</c>, which may change while the node runs. Any thread may read them.</summary>
/// <remarks>Each password has its own grant, which ends when the password goes (P13). So has the line <c>nopass</c>.</remarks>
internal sealed class RequiredPasswords
{
    private readonly Lock changing = new();
    private volatile State state;
    private long secondUses;

    /// <summary>Takes the passwords of the start.</summary>
    public RequiredPasswords(Passwords first)
    {
        OfConnections = new Grant(Passwords.DefaultUser, Grant.OfPassword.Token, Grant.OfPassword.User, ends: null);
        state = new State(first, [], Anyone: null, Version: 0);
        Replace(first);
    }

    /// <summary>The valid passwords.</summary>
    public Passwords Current => state.Passwords;

    /// <summary>True if this is only the first password of <c>default</c>, as in a redis.conf. ACL rules may then change it.</summary>
    public bool YieldsToRules { get; set; }

    /// <summary>The rights of Redis connections that have logged in. As in Redis, they outlive their password.</summary>
    public Grant OfConnections { get; }

    /// <summary>The rights that those connections have after <see cref="Yield"/>; null before, or if <c>default</c> was off.</summary>
    public Grant? Successor { get; private set; }

    /// <summary>Rises with each change, after which a wrong password may be right.</summary>
    public int Version => state.Version;

    /// <summary>The rights of a client without a login.</summary>
    public Grant Anyone => state.Anyone ?? Grant.Nobody;

    /// <summary>The HTTP requests and Redis logins that came with the second password.</summary>
    public long SecondUses => Interlocked.Read(ref secondUses);

    /// <summary>Returns the grant of the password with this <see cref="Authenticator.DigestOf"/>; null if it is not valid.</summary>
    public Grant? Find(byte[] digest) =>
        Array.Find(state.Logins, login => CryptographicOperations.FixedTimeEquals(login.Digest, digest)).Grant;

    /// <summary>Returns where the password of a grant stands now.</summary>
    public PasswordLine LineOf(Grant? grant) => grant?.Token != Grant.OfPassword.Token ? PasswordLine.None
        : grant.HasEnded ? PasswordLine.Removed
        : state.Logins is [_, var second] && second.Grant == grant ? PasswordLine.Second
        : PasswordLine.First;

    /// <summary>Counts a request or a login, if it has the second password.</summary>
    public void CountUse(Grant grant)
    {
        if (LineOf(grant) == PasswordLine.Second) Interlocked.Increment(ref secondUses);
    }

    /// <summary>Takes other passwords. A password that stays keeps its grant, also on another line.</summary>
    public void Replace(Passwords next)
    {
        using Lock.Scope locked = changing.EnterScope();
        State last = state;
        (byte[] Digest, Grant Grant)[] logins =
        [
            .. next.All.Distinct().Select(Authenticator.DigestOf)
                .Select(digest => (digest, Find(digest) ?? NewGrant(Passwords.DefaultUser, Grant.OfPassword.Token))),
        ];
        state = new State(next, logins, next.IsOptional ? last.Anyone ?? NewGrant(AccessDocument.Anyone, "") : null, last.Version + 1);
        foreach ((_, Grant removed) in last.Logins.Where(old => Find(old.Digest) is null)) removed.End();
        if (!next.IsOptional) last.Anyone?.End();
    }

    /// <summary>Gives all logins the <see cref="AccessDocument.PasswordRules"/>. They keep their role, which the tools need.</summary>
    public void Restrict(AclRules? rules)
    {
        using Lock.Scope locked = changing.EnterScope();
        AccessUser user = rules is null ? Grant.OfPassword.User : Grant.OfPassword.User.WithRules(rules) with { Roles = Rights.Admin };
        if (user.Rules?.Text == OfConnections.User.Rules?.Text) return;
        OfConnections.Change(user);
        state.Anyone?.Change(user);
        foreach ((_, Grant login) in state.Logins) login.Change(user);
    }

    /// <summary>Ends all logins with these passwords, because the stored user <c>default</c> takes their place.</summary>
    public void Yield(Grant? successor)
    {
        Successor = successor;
        foreach ((_, Grant login) in state.Logins) login.End();
        OfConnections.End();
    }

    private Grant NewGrant(string name, string token) => new(name, token, OfConnections.User, ends: null);

    private sealed record State(Passwords Passwords, (byte[] Digest, Grant Grant)[] Logins, Grant? Anyone, int Version);
}
