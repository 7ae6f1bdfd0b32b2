using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Node.Requests;
using Gache.Node.Sessions;
using Gache.Primitives;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Gache.Replication.Node;

namespace Gache.Server.Resp.Acl;

/// <summary>Answers one ACL SETUSER, DELUSER, LOAD or SAVE. A change is in force at all nodes that answer before its reply.</summary>
internal sealed class AclChange(RedisSession session, RespWriter reply)
{
    private const string NoFile = "This Redis instance is not configured to use an ACL file";

    private readonly RedisServer server = session.Server;
    private readonly ConfiguredUsers? configured = session.Server.Settings.ConfiguredUsers;
    private readonly DateTimeOffset now = session.Server.Router.Time.GetUtcNow();

    private AccessKeeper Keeper => server.Logins.Keeper;

    /// <summary>Answers the command.</summary>
    public async Task AnswerAsync(RespArgs args)
    {
        string[] texts = [.. Enumerable.Range(2, args.Count - 2).Select(args.Text)];
        session.Login.Identify(out Grant grant);
        Invocation command = session.InvocationOf(server.Rows.Find("ACL"u8)!, args);
        Permit? permit = RedisLogin.Authorize(grant, command, server.Settings.Levels, out RespError? error);
        error ??= session.Login.ErrorOfRole(Rights.Admin); // again, because only now is there a permit that ends with the right
        if (error is not null || !await server.UserChanges.WaitAsync(session.Deadline.LeftToStart).ConfigureAwait(false))
        {
            reply.Error(error ?? RedisErrors.Late);
            return;
        }

        ulong revision = 0;
        try
        {
            await server.Router.Yield(); // files must not hold the socket's thread
            if (args.Is(1, "SAVE"u8)) Save();
            else revision = await ChangeAsync(grant, permit!, args, texts).ConfigureAwait(false);
        }
        finally
        {
            server.UserChanges.Release();
        }

        if (revision == 0) return;
        var body = new ByteWriter();
        body.WriteUInt64(revision);
        var timeout = TimeSpan.FromTicks(Math.Min(AllNodes.Timeout.Ticks, session.Deadline.LeftToStart.Ticks));
        await server.AllNodes.AskAsync(NodeQuestion.AwaitUsers, body.WrittenMemory, timeout).ConfigureAwait(false);
    }

    private static (AccessDocument? Next, string? Fault) Remove(AccessDocument document, string[] names) =>
        names.Contains(Passwords.DefaultUser)
            ? (null, DefaultUser.NotRemovable)
            : (names.Intersect(document.Users.Keys).Aggregate(document, static (all, name) => all.With(name, null)), null);

    /// <summary>Stores the change, and writes the reply. Returns its revision; 0 if it has none.</summary>
    private async Task<ulong> ChangeAsync(Grant grant, Permit permit, RespArgs args, string[] texts)
    {
        bool removes = args.Is(1, "DELUSER"u8), loads = args.Is(1, "LOAD"u8);
        (AccessDocument before, AccessDocument after) = (AccessDocument.Empty, AccessDocument.Empty);
        (ulong revision, Declined? why) = await Keeper.ChangeAsync(document =>
        {
            if (permit.Ended.IsCancellationRequested) return (null, Refused.OfEnded(permit));
            if (!session.Deadline.MayStart()) return (null, new Declined(ProblemTable.Overloaded, "it took too long; nothing was changed"));
            (AccessDocument? next, string? fault) =
                removes ? Remove(document, texts) : loads ? Load(document) : Set(document, texts[0], texts[1..]);
            if (next is null) return (null, new Declined(ProblemTable.BodyMalformed, fault!));
            (before, after) = (document, next);
            return (next == document ? null : next, null);
        }).ConfigureAwait(false);
        if (why is null) server.AccessLog?.Changed(grant, session.Details.Address, before, after);
        if (why is not null) reply.Error(RedisErrors.Of(why), why.IsUnknown);
        else if (removes) reply.Number(before.Users.Count - after.Users.Count);
        else reply.Ok();
        return revision;
    }

    private (AccessDocument? Next, string? Fault) Set(AccessDocument document, string name, string[] rules)
    {
        if (UserRules.FaultOfName(name) is { } wrong) return (null, wrong);
        bool isDefault = name == Passwords.DefaultUser;
        Passwords? passwords = server.Settings.Passwords;
        AccessUser present = isDefault
            ? DefaultUser.Of(document, Keeper, passwords)
            : document.Users.GetValueOrDefault(name) ?? (configured?.NewUser ?? UserRules.New) with { Generation = document.Number };
        (AccessUser? user, string? fault) = UserRules.Apply(present, rules, now);
        if (user is null) return (null, fault);
        if (isDefault && passwords is not null) return DefaultUser.FaultBeside(passwords, user) is { } why ? (null, why) : (document, null);
        return isDefault && user.TakesAnyPassword && Keeper.HasKey ? (null, DefaultUser.NoPassWithKey) : (document.With(name, user), null);
    }

    private (AccessDocument? Next, string? Fault) Load(AccessDocument document)
    {
        if (configured?.FilePath is not { } path) return (null, $"{NoFile}: gache import --users FILE reads one");
        try
        {
            return (ConfiguredUsers.Replace(document, AclFile.Read(path), configured.NewUser, server.Settings.Passwords, now), null);
        }
        catch (FormatException wrong)
        {
            return (null, $"{wrong.Message}. No user was changed");
        }
    }

    /// <summary>Writes the file of <c>aclfile</c>. Users that a shard keeps are on its disks already.</summary>
    private void Save()
    {
        try
        {
            if (Keeper is { Rules: null, IsDormant: false }) reply.Error(RedisLogin.RightsUnknown);
            else if (configured is { FilePath: null }) reply.Error($"ERR {NoFile}: change the user lines in its settings");
            else
            {
                if (configured is not null)
                    UserFile.WriteText(configured.FilePath, string.Join('\n', [.. AclCommands.LinesOf(server), ""]), isSecret: true);

                reply.Ok();
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            reply.Error($"ERR There was an error trying to save the ACLs: {failure.Message}");
        }
    }
}
