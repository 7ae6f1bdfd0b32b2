using Gache.Commands.Acl;
using Gache.Node.Problems;
using Gache.Replication.Node;

namespace Gache.Node.Access;

/// <summary>The answers to clients that lack the rights for a request. They never say whether a key exists.</summary>
internal static class Refused
{
    /// <summary>Says that a login is not valid, in the words of Redis.</summary>
    public static readonly Declined WrongPair = new(ProblemTable.LoginUnknown, "invalid username-password pair or user is disabled.");

    /// <summary>Says that a login is not valid, at a node with a password and without the cluster's key.</summary>
    public static readonly Declined WrongPassword = new(
        ProblemTable.LoginUnknown,
        $"{WrongPair.Detail} The password of --requirepass belongs to the user 'default'");

    /// <summary>Says that a right password does not log in at present.</summary>
    public static readonly Declined Suspended = new(
        ProblemTable.LoginUnknown, "the application is suspended. An administrator can resume it with gache app set NAME --resume");

    /// <summary>Asks for a login, at a node that has a password and no users.</summary>
    public static readonly Declined NoPassword = new(
        ProblemTable.LoginRequired, "this request needs the password of the node's --requirepass, as with curl -u default");

    /// <summary>Refuses a client on another machine. Libraries know the first words from Redis.</summary>
    public static readonly Declined Protected = new(
        ProblemTable.Forbidden,
        "Redis is running in protected mode, and the user 'default' has no password, so gache accepts only clients on its own machine. "
        + "Give that user a password, turn it off, or restart with protected-mode no");

    /// <summary>Says that a password was not checked.</summary>
    public static readonly Declined Busy = new(
        ProblemTable.Overloaded, "too many logins are waiting, because other clients are sending wrong passwords: try again");

    private static readonly Declined Required = new(
        ProblemTable.LoginRequired,
        "this request needs a login: use curl -u NAME with a token or password, or the header Authorization: Bearer TOKEN. "
        + "For the --requirepass password, use the user name 'default'. An administrator can create a user with gache access add NAME");

    /// <summary>Returns the answer to a client that lacks rights for a key, or for the keys with a prefix.</summary>
    public static Declined OfKeys(Grant grant, Rights rights) => Of(grant, rights switch
    {
        Rights.Read when grant.User.Rules is not null =>
            "may not read some of these keys: it needs a rule ~PATTERN or %R~PATTERN that matches them",
        Rights.Write when grant.User.Rules is not null =>
            "may not write some of these keys: it needs a rule ~PATTERN or %W~PATTERN that matches them",
        _ when grant.User.Rules is not null =>
            "may not run a request that reads and writes these keys: it needs a rule ~PATTERN that matches them",
        Rights.Read => "may not read some of these keys: it needs --read with their prefix",
        Rights.Write => "may not write some of these keys: it needs --write with their prefix",
        _ => "may not run a request that reads and writes these keys: it needs --read and --write with their prefix",
    });

    /// <summary>Returns the answer to a client that lacks a role.</summary>
    public static Declined OfRole(Grant grant, Rights role) => grant is { Scope.IsApplication: true, User.Rules: not null, HasEnded: false }
        ? new(ProblemTable.Forbidden, $"the user '{grant.Name}' may not do this: it needs a role, or all keys of its application")
        : Of(grant, WhatIsMissing(grant, role));

    /// <summary>Returns the answer to a client whose ACL rules forbid one of the commands that a request counts as; else null.</summary>
    public static Declined? OfCommands(Grant grant, ReadOnlySpan<AclCommand> commands) => grant.FindForbidden(commands) is { } command
        ? Of(grant, $"needs the ACL rule +{command.Name} for this request")
        : null;

    /// <summary>Makes a waiting request end when its right ends, and not only when its client has gone.</summary>
    /// <param name="permit">The right.</param>
    /// <param name="gone">Cancelled when the client has gone. On return it is also cancelled when the right ends.</param>
    /// <returns>The object to dispose after the wait; null if the right cannot end.</returns>
    public static CancellationTokenSource? LinkTo(this Permit permit, ref CancellationToken gone)
    {
        if (!permit.Ended.CanBeCanceled) return null;
        var both = CancellationTokenSource.CreateLinkedTokenSource(gone, permit.Ended);
        gone = both.Token;
        return both;
    }

    private static string WhatIsMissing(Grant grant, Rights role) => role switch
    {
        Rights.Read | Rights.Observe when grant.User.Rules is not null => "may not copy all keys: it needs %R~* and +sync",
        _ when grant.User.Rules is not null => "may not do this: it needs the rules +@all ~* &* without exclusions",
        Rights.Observe => "may not view the cluster: it needs --observe",
        Rights.Operate => "may not change the cluster: it needs --operate",
        Rights.Read | Rights.Observe => "may not copy all keys: it needs --read '' and --observe",
        _ => "is not an administrator: it needs --admin",
    };

    private static Declined Of(Grant grant, string words) => grant.HasEnded ? EndedRights.OfLogin
        : grant.IsAnonymous ? Required
        : new Declined(ProblemTable.Forbidden, $"the user '{grant.Name}' {words}. An administrator can grant this with "
            + (grant.User.Rules is null ? "gache access add" : "ACL SETUSER")
            + (grant is { Scope.IsApplication: true, User.Rules: not null } ? ", unless gache app set --forbid has forbidden it" : ""));
}
