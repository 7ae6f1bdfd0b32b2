using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Primitives.Keys;
using Gache.Replication.Node;
using Gache.Store;

namespace Gache.Node.Access;

/// <summary>The rights of the client that sent a request, until its login ends. Only this type makes a <see cref="Permit"/>.</summary>
/// <remarks>
/// A grant belongs to one token of one user, or to everybody without a name. It ends with the token. If the user gets more rights, the
/// permits stay valid. If the user loses a right, all permits end, because none knows which right it needs. Their requests can begin again
/// with the rights that are left. Code that checks several rights must keep the first permit: that one ends if a right is lost between the
/// checks.
/// </remarks>
internal sealed class Grant
{
    /// <summary>Allows everything: for a node without logins, and for requests that another node has already checked.</summary>
    public static readonly Grant Open = OpenUntilEnded();

    /// <summary>The permit for a call of another node. The node that the client asked has already checked the rights.</summary>
    public static readonly Permit Forwarded = Open.For(Rights.None)!;

    /// <summary>The rights of a client with the cluster's key.</summary>
    public static readonly Grant Administrator = new("the cluster's key", "", new AccessUser { Roles = Rights.Admin }, null);

    /// <summary>The rights of a Redis connection that has logged in with a password of <c>--requirepass</c>.</summary>
    public static readonly Grant OfPassword = new(Passwords.DefaultUser, "requirepass", Administrator.User, null);

    /// <summary>Allows nothing.</summary>
    public static readonly Grant Nobody = new(AccessDocument.Anyone, "", AccessUser.Nobody, null);

    /// <summary>Allows nothing, but counts as a login: for a client without one at an open Sentinel port.</summary>
    public static readonly Grant Guest = new("sentinel-guest", "", AccessUser.Nobody, null);

    private readonly AccessKeeper? keeper;
    private volatile OnePermit present;
    private volatile bool hasEnded;

    /// <summary>Creates a grant.</summary>
    /// <param name="name">The user's name.</param>
    /// <param name="token">The id of the token; empty if there is none.</param>
    /// <param name="user">The user's rights.</param>
    /// <param name="ends">When the token ends; null for never.</param>
    /// <param name="keeper">Keeps the copy of the rights that the grant comes from; null if the grant never ends.</param>
    public Grant(string name, string token, AccessUser user, DateTimeOffset? ends, AccessKeeper? keeper = null)
    {
        (Name, Token, Ends, this.keeper) = (name, token, ends, keeper);
        present = new OnePermit(this, user);
    }

    /// <summary>The user's name; empty for <see cref="Open"/>.</summary>
    public string Name { get; }

    /// <summary>The id of the client's token; empty if there was none.</summary>
    public string Token { get; }

    /// <summary>The hash of an application's password; null for any other login. Other nodes find the login by it.</summary>
    public string? PasswordHash { get; set; }

    /// <summary>When the token ends; null for never.</summary>
    public DateTimeOffset? Ends { get; }

    /// <summary>
    /// The number of the latest document that this node knows; null if the grant never ends. While a permit is valid, that document allows
    /// what it allows.
    /// </summary>
    public ulong? Document => keeper?.Rules?.Document.Number;

    /// <summary>The user's rights.</summary>
    public AccessUser User => present.User;

    /// <summary>True if everything is allowed, including gache's own keys.</summary>
    public bool IsOpen { get; private init; }

    /// <summary>The id of the application whose login this is; 0 for a user. Its rights count only in its own databases.</summary>
    public int Application { get; init; }

    /// <summary>The owner of the keys and channels that the login reaches.</summary>
    public Scope Scope => Scope.Of(Application);

    /// <summary>The administrator who acts as the application; null for any other login.</summary>
    public Grant? Borrower { get; private init; }

    /// <summary>Collects the clients of this login while it is the older of an application's two passwords; else null.</summary>
    public PasswordSenders? OldPassword { get; set; }

    /// <summary>True if the client has no login.</summary>
    public bool IsAnonymous => Name == AccessDocument.Anyone;

    /// <summary>True if the client may use <c>--app</c>. The node's password always may, because it can undo its own rules.</summary>
    public bool MayActAsApplication => IsOpen || (!IsAnonymous && Application == 0 && (User.MayDoAll || Token == OfPassword.Token));

    /// <summary>True if the client is an administrator, also one without a login, and so expects all keys in a copy.</summary>
    public bool ExpectsApplications => MayActAsApplication || (Application == 0 && User.MayDoAll);

    /// <summary>True if the login is not valid any more.</summary>
    public bool HasEnded => hasEnded;

    /// <summary>False if there is surely no key that may be read or written.</summary>
    public bool HasKeys => IsOpen || User.Has(Rights.Admin) || User.Read.Count + User.Write.Count > 0 || User.Rules is not null;

    /// <summary>The rights for a command that the leader checks. Read them after the permit, which ends if they shrink.</summary>
    public KeyRights KeyRights =>
        User is var user && (IsOpen || user.MayDoAll) ? KeyRights.All : user.Rules?.Rights ?? new(user.Read, user.Write);

    /// <summary>The permit for all that the user may do now. It does not say whether that is enough for a request.</summary>
    public Permit Present => present;

    /// <summary>Returns a grant that allows everything, and whose permit ends with <see cref="End"/>.</summary>
    public static Grant OpenUntilEnded() => new("", "", AccessUser.Nobody, null) { IsOpen = true };

    /// <summary>
    /// Returns a permit if the client has the rights for a key, else null. Only gache itself has rights for its own keys.
    /// </summary>
    public Permit? For(Rights rights, ReadOnlySpan<byte> key)
    {
        OnePermit permit = present;
        return IsOpen || (!hasEnded && !ReservedKeys.IsReserved(key) && permit.User.May(rights, key)) ? permit : null;
    }

    /// <summary>Returns a permit if the client has the rights for all keys with a prefix, else null.</summary>
    /// <remarks>
    /// Lists and watches leave out gache's own keys. A deletion cannot leave them out, so its prefix must not match them.
    /// </remarks>
    public Permit? ForAll(Rights rights, ReadOnlySpan<byte> prefix)
    {
        OnePermit permit = present;
        bool isOwn = ReservedKeys.IsReserved(prefix) || ((rights & Rights.Write) != 0 && ReservedKeys.MayBeUnder(prefix));
        return IsOpen || (!hasEnded && !isOwn && permit.User.May(rights, prefix, isPrefix: true)) ? permit : null;
    }

    /// <summary>Returns a permit if the client has the roles, else null.</summary>
    public Permit? For(Rights roles)
    {
        OnePermit permit = present;
        return IsOpen || (!hasEnded && permit.User.Has(roles)) ? permit : null;
    }

    /// <summary>Returns a permit for a Redis command that needs roles, else null. Call it only while that command runs.</summary>
    /// <remarks>
    /// An ordinary user with ACL rules needs no role, because its rules have allowed the command before it began.
    /// Inside an application, rules only take away.
    /// </remarks>
    public Permit? ForCommand(Rights roles) =>
        present is { User.Rules: not null } permit && !hasEnded && !Scope.IsApplication ? permit : For(roles);

    /// <summary>Returns the first of these commands that the user's ACL rules forbid; null if there is none.</summary>
    /// <remarks>Call it after you have the permit, which ends if the rules shrink.</remarks>
    public AclCommand? FindForbidden(ReadOnlySpan<AclCommand> commands)
    {
        if (User.Rules is not { } rules) return null;
        foreach (AclCommand command in commands)
            if (!rules.Commands.Allows(command)) return command;

        return null;
    }

    /// <summary>Returns true if the client may receive the messages of a channel.</summary>
    public bool MayReceive(ReadOnlySpan<byte> channel) => User.Rules is { } rules
        ? !hasEnded && rules.AllowsChannel(channel) && !ReservedKeys.IsReserved(channel)
        : For(Rights.Read, channel) is not null;

    /// <summary>Returns the present rights of this application for an administrator. Only the caller changes or ends them.</summary>
    public Grant Copy(Grant borrower) => new(Name, Token, User, Ends, keeper) { Application = Application, Borrower = borrower };

    /// <summary>Replaces the user's rights. If they do not include all that the user had, the permits end.</summary>
    public void Change(AccessUser next)
    {
        OnePermit last = present;
        if (next.MayAllOf(last.User))
        {
            last.User = next;
            return;
        }

        present = new OnePermit(this, next);
        last.End();
    }

    /// <summary>Ends the login, and the requests and watches that use it.</summary>
    public void End()
    {
        hasEnded = true;
        present.End();
    }

    /// <summary>
    /// Returns another permit instead of one that has ended, if the user may still do the same: the right that it lost was another one.
    /// </summary>
    /// <param name="ended">The permit that has ended.</param>
    /// <param name="rights">The rights that are needed.</param>
    /// <param name="key">The key; empty for several keys, for which there is no other permit.</param>
    public static Permit? Renew(Permit ended, Rights rights, ReadOnlySpan<byte> key) =>
        ended is OnePermit { Grant: { HasEnded: false } grant } && !key.IsEmpty
            && grant.For(rights, key) is OnePermit { User.Rules: null } next
            ? next
            : null; // a user with ACL rules may have lost the command

    /// <summary>Returns another permit instead of one that has ended, if the user's present ACL rules allow the command.</summary>
    public static Permit? Renew(Permit ended, CommandRow row, in RespArgs args) =>
        ended is OnePermit { Grant: { HasEnded: false, Present: OnePermit { User.Rules: { } rules } next } }
            && rules.Check(row, args) is null
            ? next
            : null;

    // Code that uses the rights may look at the token later. A source without a timer or a wait handle holds nothing that must be disposed.
#pragma warning disable CA1001
    private sealed class OnePermit(Grant grant, AccessUser user) : Permit
#pragma warning restore CA1001
    {
        private readonly CancellationTokenSource ended = new();
        private volatile AccessUser user = user;

        /// <summary>The rights; they only grow.</summary>
        public AccessUser User
        {
            get => user;
            set => user = value;
        }

        public Grant Grant => grant;

        public override CancellationToken Ended => grant == Open ? CancellationToken.None : ended.Token;

        public override bool IsInDoubt => grant.keeper is { IsBehind: true };

        public override bool HasLogin => !grant.HasEnded || grant.IsOpen;

        public override ValueTask<bool> HoldsAsync() =>
            grant.keeper is { IsBehind: true } behind ? CatchUpAsync(behind) : new(!ended.IsCancellationRequested);

        public void End() => _ = ended.CancelAsync(); // on other threads, because it belongs to many watches and requests

        private async ValueTask<bool> CatchUpAsync(AccessKeeper behind)
        {
            await behind.CatchUpAsync().ConfigureAwait(false);
            return !ended.IsCancellationRequested;
        }
    }
}
