using Gache.Cli.Transfer.Model;
using Gache.Cli.Transfer.Resp;
using Gache.Node.Access;
using Gache.Primitives.Keys;

namespace Gache.Cli.Transfer;

/// <summary>Copies the users of a server or of an ACL file to gache. It sends only hashes of passwords, and shows none.</summary>
/// <param name="target">gache.</param>
/// <param name="mode">What is done with the users.</param>
/// <param name="overwrites">True if users that gache has are replaced.</param>
internal sealed class UserImport(RespSession target, TransferMode mode, bool overwrites)
{
    /// <summary>Reads the users of a server. Returns null and its error if it does not show them.</summary>
    public static List<AclLine>? Read(RespSession server, out string? error)
    {
        RespValue list = server.Run(new RespCommand(null, "ACL", "LIST"));
        error = list.Error;
        return error is null ? AclFile.Parse(string.Join('\n', list.Items.Select(static line => line.Text)), server.Name) : null;
    }

    /// <summary>Returns the user that a line describes, or why gache cannot have it.</summary>
    public static (AccessUser? User, string? Fault) Translate(AclLine line) =>
        UserRules.FaultOfName(line.Name) is { } fault ? (null, fault) : UserRules.Apply(UserRules.New, line.Rules, now: default);

    /// <summary>Copies or compares the users, and adds a line for each to the report.</summary>
    /// <exception cref="TransferException">gache does not show its users.</exception>
    public void Run(List<AclLine> users, TransferReport report)
    {
        List<AclLine> present = Read(target, out string? error)
            ?? throw new TransferException($"{target.Name} does not show its users: {error}");

        // The last one may take the rights of this very connection.
        foreach (AclLine line in users.OrderBy(static line => line.Name == Passwords.DefaultUser))
        {
            AccessUser? known = present.Find(one => one.Name == line.Name) is { } found ? Translate(found).User : null;
            (string outcome, bool hasFailed) = Deliver(line, known);
            report.NameUser(line.Name, outcome, hasFailed);
        }
    }

    private static bool AreEqual(AccessUser one, AccessUser other) => one.Rules!.Text == other.Rules!.Text
        && UserRules.FlagsOf(one).SequenceEqual(UserRules.FlagsOf(other))
        && UserRules.HashesOf(one).ToHashSet().SetEquals(UserRules.HashesOf(other));

    private (string Outcome, bool HasFailed) Deliver(AclLine line, AccessUser? known)
    {
        (AccessUser? user, string? fault) = Translate(line);
        if (user is null) return ($"refused: {fault}", true);
        if (known is not null && AreEqual(user, known)) return ("the same in gache", false);
        if (line.Name == Passwords.DefaultUser && known is not null && mode != TransferMode.Verify)
        {
            // gache always lists this user. It counts as missing while it is as a node without a password makes it.
            bool isOpen = AreEqual(known, UserRules.OpenDefault);
            if (user.TakesAnyPassword && !isOpen) return ("left out, because an import gives no rights to clients without a login", false);
            if (isOpen || AreEqual(known, UserRules.New)) known = null;
            else if (!overwrites) return ("left out, because gache has its own, such as that of --requirepass with all rights", false);
        }

        if (mode == TransferMode.Verify) return (known is null ? "missing in gache" : "different in gache", true);
        if (known is not null && !overwrites) return ("skipped, because gache has another user of this name: see --overwrite", false);
        if (mode == TransferMode.DryRun) return ("would be copied", false);
        string[] rules = UserRules.LineOf(line.Name, user).Split(' ')[2..];
        string? error = target.Run(new RespCommand(null, ["ACL", "SETUSER", line.Name, "reset", .. rules])).Error;
        if (error is null) return ("copied", false);
        bool isOfPassword = error.EndsWith(DefaultUser.HasRequiredPassword, StringComparison.Ordinal);
        return isOfPassword ? ($"left out: {DefaultUser.HasRequiredPassword}", false) : ($"refused: {error}", true);
    }
}
