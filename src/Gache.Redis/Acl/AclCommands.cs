using System.Security.Cryptography;
using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Primitives.Keys;
using Gache.Store;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Acl;

/// <summary>The command ACL. It shows this node's copy of the users; <see cref="AclChange"/> changes them.</summary>
internal static class AclCommands
{
    private const int DefaultPasswordBits = 256;
    private const int MaxPasswordBits = 4_096;

    private static readonly string[] OnOwnUsers = ["ACL|SETUSER", "ACL|GETUSER", "ACL|DELUSER", "ACL|LIST", "ACL|USERS", "ACL|DRYRUN"];

    /// <summary>The row of the table.</summary>
    public static RedisCommand Row => new(
        "ACL", CommandGroup.Connection,
        "SETUSER name [rule…] \\| GETUSER name \\| DELUSER name… \\| LIST \\| USERS \\| DRYRUN name command… \\| LOG [count \\| RESET] "
            + "\\| SAVE \\| LOAD \\| CAT [category] \\| GENPASS [bits] \\| WHOAMI",
        -2, "shows and changes [users](users.md); all subcommands except CAT, GENPASS and WHOAMI need `--admin`")
    {
        Applications = Only("CAT", "GENPASS", "WHOAMI"),
        AdminSubcommands = ["SETUSER", "GETUSER", "DELUSER", "LIST", "USERS", "DRYRUN", "LOG", "SAVE", "LOAD"],

        // So a late change has an unknown outcome, and a client that takes its own rights away still gets the reply.
        Access = KeyAccess.Write,
        AccessOf = static args => IsChange(args) ? KeyAccess.Write : KeyAccess.None,
        Answer = Answer,
        WaitsIf = static args => IsChange(args) || (args.Is(1, "LOG"u8) && args.Count <= 3) || (args.Is(1, "SAVE"u8) && args.Count == 2),
        Later = static (session, args, reply) => !IsAllowed(session, reply) ? Task.CompletedTask
            : args.Is(1, "LOG"u8) ? AclLog.AnswerAsync(session, args, reply)
            : new AclChange(session, reply).AnswerAsync(args),
    };

    /// <summary>Returns true if an administrator who acts as an application shows or changes the users of that application.</summary>
    public static bool IsOnOwnUsers(Grant grant, RedisCommand command, in RespArgs args) =>
        grant.Borrower is not null && command.Name == "ACL" && OnOwnUsers.Contains(command.NameWith(args));

    /// <summary>Returns the error if a client may not show or change the users of its scope; else null.</summary>
    public static string? ErrorOfRole(RedisLogin login) =>
        login.Identify(out Grant grant) ?? (grant.Borrower is null ? login.ErrorOfRole(Rights.Admin) : null);

    /// <summary>Returns the users of a scope as Redis would have them.</summary>
    /// <remarks>The ordinary users always include <c>default</c>, or Redis would make an open one.</remarks>
    public static IReadOnlyDictionary<string, AccessUser> UsersOf(RedisHost server, Scope scope)
    {
        AccessKeeper keeper = server.Logins.Keeper;
        AccessDocument document = keeper.Rules?.Document ?? AccessDocument.Empty;
        document = document.With(Passwords.DefaultUser, DefaultUser.Of(document, keeper, server.Logins.Required?.Current));
        var users = document.Users.Where(one => one.Value.Scope == scope).ToDictionary();
        return new SortedDictionary<string, AccessUser>(users, StringComparer.Ordinal);
    }

    /// <summary>Returns the lines of ACL LIST.</summary>
    public static string[] LinesOf(RedisHost server, Scope scope) =>
        [.. UsersOf(server, scope).Select(static one => UserRules.LineOf(one.Key, one.Value))];

    private static bool IsChange(RespArgs args) =>
        args.Count > 2 ? args.Is(1, "SETUSER"u8) || args.Is(1, "DELUSER"u8) : args.Is(1, "LOAD"u8);

    private static bool IsAllowed(RedisSession session, RespWriter reply)
    {
        string? error = ErrorOfRole(session.Login);
        if (error is not null) reply.Error(error);
        return error is null;
    }

    private static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (args.Is(1, "WHOAMI"u8) && args.Count == 2) reply.Bulk(session.Login.User);
        else if (args.Is(1, "CAT"u8) && args.Count <= 3) ListCategories(args, reply);
        else if (args.Is(1, "CAT"u8)) reply.Error("ERR unknown subcommand or wrong number of arguments for 'CAT'. Try ACL HELP.");
        else if (args.Is(1, "GENPASS"u8) && args.Count <= 3) MakePassword(args, reply);
        else if (IsAllowed(session, reply)) AnswerAdministrator(session.Host, session.Login.Scope, args, reply);
    }

    private static void AnswerAdministrator(RedisHost server, Scope scope, in RespArgs args, RespWriter reply)
    {
        if (server.Access is { Rules: null }) reply.Error(RedisLogin.RightsUnknown);
        else if (args.Is(1, "LIST"u8) && args.Count == 2) Write(reply, LinesOf(server, scope));
        else if (args.Is(1, "USERS"u8) && args.Count == 2) Write(reply, [.. UsersOf(server, scope).Keys]);
        else if (args.Is(1, "GETUSER"u8) && args.Count == 3) Describe(UsersOf(server, scope).GetValueOrDefault(args.Text(2)), reply);
        else if (args.Is(1, "DRYRUN"u8) && args.Count > 3) TryCommand(server, scope, args.Text(2), args.From(3), reply);
        else if (AclCommand.Find($"acl|{args.Text(1)}") is { } known) reply.Error(CommandErrors.WrongCount(known.Name));
        else reply.Error(RedisCommands.UnknownSubcommand(args));
    }

    private static void ListCategories(in RespArgs args, RespWriter reply)
    {
        string? category = args.Count == 3 ? args.Text(2).ToLowerInvariant() : null;
        IEnumerable<AclCommand> all = RedisCommands.All.Select(static row => row.Acl).OfType<AclCommand>()
            .SelectMany(static one => one.Subcommands.Prepend(one));
        if (category is null) Write(reply, [.. AclCommand.AllCategories]);
        else if (!AclCommand.AllCategories.Contains(category)) reply.Error($"ERR Unknown category '{args.Text(2)}'");
        else Write(reply, [.. all.Where(one => one.Categories.Contains(category)).Select(static one => one.Name)]);
    }

    private static void MakePassword(in RespArgs args, RespWriter reply)
    {
        long bits = DefaultPasswordBits;
        if (args.Count == 3 && !Numbers.TryParse(args.Span(2), out bits)) reply.Error(CommandErrors.NotANumber);
        else if (bits is > 0 and <= MaxPasswordBits) reply.Bulk(RandomNumberGenerator.GetHexString((int)(bits + 3) / 4, lowercase: true));
        else reply.Error("ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to 4096");
    }

    private static void Describe(AccessUser? user, RespWriter reply)
    {
        if (user is null)
        {
            reply.Null();
            return;
        }

        (AclRules rules, string[] flags) = (UserRules.RulesOf(user), UserRules.FlagsOf(user));
        reply.Map(6);
        reply.Bulk("flags");
        reply.Set(flags.Length);
        foreach (string flag in flags) reply.Bulk(flag);
        reply.Bulk("passwords");
        Write(reply, UserRules.HashesOf(user));
        string[] rest = ["commands", rules.Commands.Text, "keys", rules.KeysText, "channels", rules.ChannelsText, "selectors"];
        foreach (string text in rest) reply.Bulk(text);
        reply.Array(0);
    }

    private static void TryCommand(RedisHost server, Scope scope, string name, in RespArgs args, RespWriter reply)
    {
        Application? owner = server.Access?.Rules?.Document.FindApplication(scope.Application);
        if (UsersOf(server, scope).GetValueOrDefault(name) is not { } user) reply.Error($"ERR User '{name}' not found");
        else if (user.Rules is null && owner is null)
            reply.Error($"ERR User '{name}' has key prefixes and roles instead of ACL rules: see gache access list");
        else if (server.Rows.Find(args.Span(0)) is not { } row) reply.Error($"ERR Command '{args.Text(0)}' not found");
        else if (!row.Takes(args.Count)) reply.Error(row.WrongCount);
        else if (row.IsForAll) reply.Ok();
        else if (owner is not null && row.Applications.ErrorOf(row, args, name) is not null)
            reply.Bulk(AclDenial.OfCommand(row.NameWith(args)).Describe(name));
        else if ((owner is null ? user : ApplicationLogins.RightsOf(owner, user)).Rules?.Check(row, args) is { } denial)
            reply.Bulk(denial.Describe(name));
        else reply.Ok();
    }

    private static void Write(RespWriter reply, string[] texts)
    {
        reply.Array(texts.Length);
        foreach (string text in texts) reply.Bulk(text);
    }
}
