using Gache.Replication.Node;

namespace Gache.Node.Problems;

/// <summary>The answers to clients whose login or permit has ended.</summary>
internal static class EndedRights
{
    /// <summary>Says that a login is not valid, or not any more. Unknown, revoked and expired tokens get the same answer.</summary>
    public static readonly Declined OfLogin = new(
        ProblemTable.LoginUnknown,
        "the user name, token or password is not valid: it was mistyped, revoked or replaced, or it has expired. "
        + "An administrator can create a new token with gache access token NAME. If the cluster has lost all its data, run gache restore");

    private static readonly Declined Changed = new(
        ProblemTable.AccessChanged,
        "the permissions of this user changed during the request: retry the request");

    /// <summary>Returns the answer to a request whose permit ended while it was under way.</summary>
    public static Declined Of(Permit permit) => permit.HasLogin ? Changed : OfLogin;
}
