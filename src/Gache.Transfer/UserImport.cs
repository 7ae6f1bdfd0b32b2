using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer;

/// <summary>Copies the users of a server or of an ACL file to gache. It sends only hashes of passwords, and shows none.</summary>
/// <param name="target">gache.</param>
/// <param name="mode">What is done with the users.</param>
/// <param name="overwrites">True if users that gache has are replaced.</param>
internal sealed class UserImport(RespSession target, TransferMode mode, bool overwrites)
{
    private const string Withheld = "not copied, because one of the other users could not be copied. The import copies all users or none";

    private const string DefaultHasMore =
        "the user 'default' has more permissions in gache than in the source. With --requirepass, 'default' always has all permissions. "
        + "To restrict 'default', start gache with --cluster-key instead of --requirepass. "
        + "Or, if only administrators know the password, import an ACL file that has no line for 'default'";

    private const string NeedsFile =
        "refused: gache would lose this change to the user 'default' at its next start. Set aclfile, and put the users in that file";

    private const string CannotSave =
        "refused: the import runs as this user and needs ACL SAVE, but the user's new rules forbid that command. "
        + "Put the users in the aclfile and send ACL LOAD, or import as another user";

    private TransferException? stop; // the first failure that ended a command without a reply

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

    /// <summary>Copies all users or none, or compares them. It adds a line for each to the report.</summary>
    /// <exception cref="TransferException">gache does not show its users, or stops responding.</exception>
    public void Run(List<AclLine> users, TransferReport report)
    {
        List<AclLine> present = Read(target, out string? error)
            ?? throw new TransferException($"cannot read the users of {target.Name}: {error}");

        // The last ones may take the permissions of this very connection. The removal of a new user undoes its copy exactly.
        string? own = target.Run(new RespCommand(null, "ACL", "WHOAMI")) is { Error: null } who ? who.Text : null;
        Step[] steps =
        [
            .. users.Select(line => Plan(line, present.Find(one => one.Name == line.Name)))
                .OrderBy(step => (step.Name == own, step.Name == Passwords.DefaultUser, step.Before is not null)),
        ];
        Step? ofDefault = Array.Find(steps, static step => step is { Name: Passwords.DefaultUser, Outcome: null });
        bool needsSave = ofDefault is not null && PlanSave(ofDefault, isOwn: own is null or Passwords.DefaultUser);
        bool hasFailed = steps.Any(static step => step.HasFailed);
        foreach (Step step in steps.Where(static step => step.Outcome is null))
        {
            if (hasFailed) step.Outcome = Withheld;
            else if (mode == TransferMode.DryRun) step.Outcome = "would be copied";
            else Copy(step);
            hasFailed |= step.HasFailed;
        }

        if (!hasFailed && needsSave && ofDefault!.MayBeStored && Send(new RespCommand(null, "ACL", "SAVE")) is { } unsaved)
            hasFailed = ofDefault.Fail($"not saved in the aclfile: {unsaved}").HasFailed;

        if (hasFailed) Undo(steps.Where(static step => step.MayBeStored));
        foreach (Step step in steps) report.NameUser(step.Name, step.Outcome!, step.HasFailed);
        if (stop is not null) throw stop;
    }

    private static RespCommand SetUser(string name, string[] rules) => new(null, ["ACL", "SETUSER", name, "reset", .. rules]);

    private static bool AreEqual(AccessUser one, AccessUser other) => one.Rules!.Text == other.Rules!.Text
        && UserRules.FlagsOf(one).SequenceEqual(UserRules.FlagsOf(other))
        && UserRules.HashesOf(one).ToHashSet().SetEquals(UserRules.HashesOf(other));

    private static bool HasMore(AccessUser known, AccessUser wanted) => !known.IsOff
        && (wanted.IsOff || !wanted.Rules!.Includes(known.Rules!) || (known.TakesAnyPassword && !wanted.TakesAnyPassword));

    /// <summary>Decides what becomes of a user. The step has no outcome yet if the user must be copied.</summary>
    private Step Plan(AclLine line, AclLine? before)
    {
        (AccessUser? user, string? fault) = Translate(line);
        AccessUser? known = before is null ? null : Translate(before).User;
        bool isDefault = line.Name == Passwords.DefaultUser;

        // Redis keeps nopass after "default off". It means nothing then, and a cluster with a key refuses it.
        if (isDefault && user is { IsOff: true }) user = user with { TakesAnyPassword = false };
        if (isDefault && known is { IsOff: true }) known = known with { TakesAnyPassword = false };
        var step = new Step(line.Name, user, before, HasMore: user is not null && known is not null && HasMore(known, user));
        if (isDefault && target.Application is not null) return step.End("left out: the application's password takes its place");
        if (user is null) return step.Fail($"refused: {fault}");
        if (known is not null && AreEqual(user, known)) return step.End("the same in gache");
        if (mode == TransferMode.Verify) return step.Fail(known is null ? "missing in gache" : "different in gache");

        // gache always lists 'default'. It counts as missing while it is as a node without a password makes it.
        bool isOpen = isDefault && known is not null && AreEqual(known, UserRules.OpenDefault);
        bool isMissing = known is null || isOpen || (isDefault && AreEqual(known, UserRules.New));
        bool admitsStrangers = isDefault && !isOpen && user.TakesAnyPassword;
        if (!admitsStrangers && (isMissing || overwrites)) return step;
        if (step.HasMore && isDefault) return step.Fail($"refused: {DefaultHasMore}. Without --requirepass, --overwrite replaces the user");
        if (step.HasMore)
            return step.Fail("refused: this user already exists in gache, with more permissions. To replace the user, add --overwrite");
        return step.End(
            admitsStrangers ? "skipped, because an import never grants permissions to clients that have not logged in"
            : isDefault ? "skipped, because gache defines this user itself, for example from --requirepass"
            : "skipped, because this user already exists in gache, with other rules. To replace the user, add --overwrite");
    }

    /// <summary>Returns true if a change of <c>default</c> needs ACL SAVE. Refuses the step if the change cannot outlast a start.</summary>
    /// <remarks>This must be known first, because a restricted <c>default</c> may be unable to undo its own change.</remarks>
    private bool PlanSave(Step step, bool isOwn)
    {
        RespValue setting = target.Run(new RespCommand(null, "CONFIG", "GET", "aclfile"));
        if (setting is { Error: null, Items: [] }) return false; // the node stores 'default' as it does any user
        if (setting.Items is [_, { Text: "" }]) step.Fail(NeedsFile);
        else if (isOwn && !step.User!.Rules!.Commands.Allows(AclCommand.Find("acl|save"))) step.Fail(CannotSave);
        return true;
    }

    private void Copy(Step step)
    {
        RespCommand set = SetUser(step.Name, UserRules.LineOf(step.Name, step.User!).Split(' ')[2..]);
        string? error = Send(set);
        step.MayBeStored = error is null || set.HadUnknownOutcome;
        if (error is null) step.End("copied");
        else if (step.MayBeStored || stop is not null) step.Fail($"failed: {error}");
        else if (!error.EndsWith(DefaultUser.HasRequiredPassword, StringComparison.Ordinal)) step.Fail($"refused: {error}");
        else if (step.HasMore) step.Fail($"refused: {DefaultHasMore}");
        else step.End($"left out: {DefaultUser.HasRequiredPassword}");
    }

    private void Undo(IEnumerable<Step> steps)
    {
        string? outage = null; // each further command would wait for its whole timeout, too
        foreach (Step step in steps)
        {
            RespCommand undo = step.Before is { } before ? SetUser(step.Name, before.Rules) : new(null, "ACL", "DELUSER", step.Name);
            string? error = outage ?? Send(undo);
            if (stop is { ExitCode: ToolExitCode.Unreachable }) outage = error;
            string outcome = step.HasFailed ? step.Outcome!.TrimEnd('.') : Withheld;
            if (error is not null && step.HasFailed)
                step.Fail($"{outcome}. The user may have been stored anyway, and the rollback failed: {error}");
            else if (error is not null) step.Fail($"copied, and the rollback failed: {error}");
            else step.End(step.Before is null ? outcome : $"{outcome}. The user's rules were restored, but its access tokens are lost");
        }
    }

    /// <summary>Runs a command, and returns its error or null. A lost server is an error, too, so that the caller can undo.</summary>
    private string? Send(RespCommand command)
    {
        try
        {
            return target.Run(command).Error;
        }
        catch (TransferException failure)
        {
            stop ??= failure;
            return failure.Message;
        }
    }

    /// <summary>One user of the source, and what becomes of it.</summary>
    /// <param name="Name">The user's name.</param>
    /// <param name="User">The user as the source gives it; null if gache cannot have it.</param>
    /// <param name="Before">The user that gache has; null for none.</param>
    /// <param name="HasMore">True if that user may do more than the source allows.</param>
    private sealed record Step(string Name, AccessUser? User, AclLine? Before, bool HasMore)
    {
        public string? Outcome { get; set; }

        public bool MayBeStored { get; set; }

        public bool HasFailed { get; private set; }

        public Step End(string outcome)
        {
            Outcome = outcome;
            return this;
        }

        public Step Fail(string outcome)
        {
            HasFailed = true;
            return End(outcome);
        }
    }
}
