using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Gache.Replication.Node;
using Gache.Store;

namespace Gache.Redis.Acl;

/// <summary>Answers one ACL SETUSER, DELUSER, LOAD or SAVE. A change is in force at all nodes that answer before its reply.</summary>
internal sealed class AclChange(RedisSession session, RespWriter reply)
{
    private const string NoFile = "This Redis instance is not configured to use an ACL file";

    private readonly RedisHost server = session.Host;
    private readonly Scope scope = session.Login.Scope;
    private readonly ConfiguredUsers? configured = session.Host.Settings.ConfiguredUsers;
    private readonly DateTimeOffset now = session.Host.Router.Time.GetUtcNow();

    private AccessKeeper Keeper => server.Logins.Keeper;

    /// <summary>Answers the command.</summary>
    public async Task AnswerAsync(RespArgs args)
    {
        string[] texts = [.. Enumerable.Range(2, args.Count - 2).Select(args.Text)];
        session.Login.Identify(out Grant grant);
        Invocation command = session.InvocationOf(server.Rows.Find("ACL"u8)!, args);
        Permit? permit = RedisLogin.Authorize(grant, command, out RespError? error);
        error ??= AclCommands.ErrorOfRole(session.Login); // again, because only now is there a permit that ends with the right
        bool usesFile = args.Is(1, "SAVE"u8) || args.Is(1, "LOAD"u8);
        if (error is null && usesFile && !await server.AclFileUse.EnterAsync(0, session.Deadline.LeftToStart, []).ConfigureAwait(false))
            error = RedisErrors.Late;

        if (error is not null)
        {
            reply.Error(error);
            return;
        }

        ulong revision = 0;
        session.IsChangingUsers = true;
        try
        {
            await server.Router.Yield(); // files must not hold the socket's thread
            if (args.Is(1, "SAVE"u8)) Save();
            else revision = await ChangeAsync(grant, permit!, args, texts).ConfigureAwait(false);
        }
        finally
        {
            session.IsChangingUsers = false;
            if (usesFile) server.AclFileUse.Leave(0);
        }

        session.HasKilledItself |= RevokedClients.IsRevoked(session);
        if (revision == 0) return;
        var body = new ByteWriter();
        body.WriteUInt64(revision);
        var timeout = TimeSpan.FromTicks(Math.Min(AllNodes.Timeout.Ticks, session.Deadline.LeftToStart.Ticks));
        await server.AllNodes.AskAsync(NodeQuestion.AwaitUsers, body.WrittenMemory, timeout).ConfigureAwait(false);
    }

    private (AccessDocument? Next, string? Fault) Remove(AccessDocument document, string[] names)
    {
        if (names.Contains(Passwords.DefaultUser)) return (null, DefaultUser.NotRemovable);
        ILookup<bool, string> found = names.Intersect(document.Users.Keys).ToLookup(name => document.Users[name].Scope == scope);

        // The reply 0 would tell an administrator that a login is gone which still works.
        if (!scope.IsApplication && found[false].FirstOrDefault() is { } other)
            return (null, ApplicationLogins.OfOtherScope(document, other));

        return (found[true].Aggregate(document, static (all, name) => all.With(name, null)), null);
    }

    /// <summary>Stores the change, and writes the reply. Returns its revision; 0 if it has none.</summary>
    private async Task<ulong> ChangeAsync(Grant grant, Permit permit, RespArgs args, string[] texts)
    {
        bool removes = args.Is(1, "DELUSER"u8), loads = args.Is(1, "LOAD"u8);
        (AccessDocument before, AccessDocument after) = (AccessDocument.Empty, AccessDocument.Empty);
        (ulong revision, Declined? why) = await Keeper.ChangeAsync(document =>
        {
            if (permit.Ended.IsCancellationRequested) return (null, EndedRights.Of(permit));
            if (!session.Deadline.MayStart())
                return (null, new Declined(ProblemTable.Overloaded, "the command took too long; nothing was changed"));
            (AccessDocument? next, string? fault) =
                removes ? Remove(document, texts) : loads ? Load(document) : Set(document, texts[0], texts[1..]);
            if (next is null) return (null, new Declined(ProblemTable.BodyMalformed, fault!));
            (before, after) = (document, next);
            return (next == document ? null : next, null);
        }, grant.Borrower ?? grant).ConfigureAwait(false);
        if (why is null) server.AccessLog?.Changed(grant.Borrower ?? grant, session.Details.Address, before, after);
        if (why is null && !removes && (loads || texts[0] == Passwords.DefaultUser)) why = ReplacePassword(after);
        if (why is null) KeepUser(grant, before, after);
        if (why is not null) reply.Error(RedisErrors.Of(why), why.IsUnknown);
        else if (removes) reply.Number(before.Users.Count - after.Users.Count);
        else reply.Ok();
        return revision;
    }

    /// <summary>Puts a change of <c>default</c> in force at a node whose password yields to rules. Returns why that failed.</summary>
    private Declined? ReplacePassword(AccessDocument after)
    {
        if (server.Logins.Required is not { YieldsToRules: true }) return null;

        // An earlier copy may have an open user 'default' from the time before the password.
        if (!(Keeper.Rules?.Document.Number >= after.Number))
            return new Declined(ProblemTable.Timeout, "the change is stored, but is not in effect yet: send the command again");

        server.Logins.UseStoredDefault();
        return null;
    }

    /// <summary>Lets the connection keep its user after it has turned that off, or has given <c>default</c> its first password.</summary>
    /// <remarks>Scripts for Redis lock the server in this way, and then send ACL SAVE.</remarks>
    private void KeepUser(Grant grant, AccessDocument before, AccessDocument after)
    {
        string name = grant.IsOpen ? Passwords.DefaultUser : grant.Name;
        if (!grant.HasEnded || grant.Ends is not null || after.Users.GetValueOrDefault(name) is not { } user) return;
        bool hadNoPassword = grant.IsOpen || grant.Token == Passwords.NoPassword;
        bool isLockedOut = user.IsOff || (hadNoPassword && !user.TakesAnyPassword);
        if (!isLockedOut || ReferenceEquals(user, before.Users.GetValueOrDefault(name))) return;

        // Another administrator may have changed the user since then.
        if (Keeper.Rules?.FindForConnection(name) is { } kept && kept.User.Generation == user.Generation) session.Login.LogInAs(kept);
    }

    private (AccessDocument? Next, string? Fault) Set(AccessDocument document, string name, string[] rules)
    {
        if (UserRules.FaultOfName(name) is { } wrong) return (null, wrong);
        bool isDefault = name == Passwords.DefaultUser;
        if (isDefault && scope.IsApplication) return (null, ApplicationLogins.NoDefaultUser);
        if (document.Users.GetValueOrDefault(name) is { } known && known.Scope != scope)
            return (null, ApplicationLogins.OfOtherScope(document, name));

        Passwords? passwords = server.Logins.Required?.Current;
        AccessUser newUser = configured?.NewUser ?? UserRules.New;
        AccessUser present = isDefault
            ? DefaultUser.Of(document, Keeper, passwords)
            : document.Users.GetValueOrDefault(name) ?? newUser with { Generation = document.Number, Scope = scope };
        (AccessUser? user, string? fault) = UserRules.Apply(present, rules, now, newUser);
        if (user is null) return (null, fault);
        if (isDefault && server.Logins.Required is { YieldsToRules: false } required)
        {
            // A file of users would lose the rules at the next start.
            bool takesRules = configured is null;
            string? why = DefaultUser.FaultBeside(required.Current, user);
            bool isAccepted = why is null || (takesRules && DefaultUser.OnlyLacksCommands(required.Current, user));
            return isAccepted ? (document.WithPasswordRules(user.Rules!), null) : (null, why);
        }

        if (isDefault) document = document.WithPasswordRules(AclRules.All); // the stored user takes the place of the password
        return isDefault && user.TakesAnyPassword && Keeper.HasKey ? (null, DefaultUser.NoPassWithKey) : (document.With(name, user), null);
    }

    private (AccessDocument? Next, string? Fault) Load(AccessDocument document)
    {
        if (configured?.FilePath is not { } path) return (null, $"{NoFile}: to load an ACL file, run gache import --users FILE");
        try
        {
            return (Replace(document, AclFile.Read(path)), null);
        }
        catch (FormatException wrong)
        {
            return (null, $"{wrong.Message}. No user was changed");
        }
    }

    private AccessDocument Replace(AccessDocument document, List<AclLine> lines) =>
        ConfiguredUsers.Replace(document, lines, configured!.NewUser, server.Settings.Passwords, now, configured.FirstDefault);

    /// <summary>Answers OK only if the next start has these users. Users that a shard keeps are on its disks already.</summary>
    private void Save()
    {
        string? error = Keeper is { Rules: null, IsDormant: false } ? RedisLogin.RightsUnknown
            : configured?.FilePath is { } path ? SaveTo(path)
            : configured is not null ? $"ERR {NoFile}: change the 'user' lines in its configuration"
            : server.Settings.Saves is not null
                ? $"ERR {NoFile}: set aclfile. Otherwise the users are lost when the server restarts from a dump"
            : server.Settings.IsTemporary ? $"ERR {NoFile}, and a temporary node loses its users when it stops"
            : null;
        reply.OkOr(error);
    }

    private string? SaveTo(string path)
    {
        const string Failed = "ERR There was an error trying to save the ACLs";
        if (AclCommands.UsersOf(server, scope).FirstOrDefault(static one => !UserRules.FitsLine(one.Value)).Key is { } name)
            return $"{Failed}: the permissions that gache access gave to '{name}' cannot be written to an ACL file. "
                + "Recreate that user with ACL SETUSER";

        try
        {
            string text = string.Join('\n', [.. AclCommands.LinesOf(server, scope), ""]);
            Replace(AccessDocument.Empty, AclFile.Parse(text, path)); // the next start must take the file
            UserFile.WriteText(path, text, isSecret: true);
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or FormatException)
        {
            return $"{Failed}: {failure.Message}";
        }
    }
}
