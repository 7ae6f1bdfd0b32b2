using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Redis.Sessions;
using Gache.Redis.Tracking;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Connections;

/// <summary>Answers CLIENT, which names, describes and ends connections.</summary>
internal static class ClientCommand
{
    private const int LongestName = 256;
    private const int LongestLibrary = 64;
    private const string NotPrintable = "cannot contain spaces, newlines or special characters.";

    /// <summary>The row of the table.</summary>
    public static RedisCommand Row => new(
        "CLIENT", CommandGroup.Connection,
        "SETNAME name \\| GETNAME \\| SETINFO attribute value \\| ID \\| INFO \\| LIST [TYPE type] [ID id…] \\| KILL filter… "
            + "\\| REPLY (ON \\| OFF \\| SKIP) \\| TRACKING (ON \\| OFF) [REDIRECT id] [BCAST] [PREFIX prefix…] [OPTIN] [OPTOUT] "
            + "[NOLOOP] \\| CACHING (YES \\| NO) \\| GETREDIR \\| TRACKINGINFO \\| STANDALONE "
            + "\\| UNBLOCK id [TIMEOUT \\| ERROR] \\| NO-EVICT (ON \\| OFF) \\| NO-TOUCH (ON \\| OFF)",
        -2, "sets the connection's name, or lists or closes connections. LIST needs `--observe`; KILL and UNBLOCK need `--operate`")
    {
        Applications = Only(
            "SETNAME", "GETNAME", "SETINFO", "ID", "INFO", "LIST", "KILL", "REPLY", "TRACKING", "CACHING", "GETREDIR", "TRACKINGINFO",
            "STANDALONE", "UNBLOCK", "NO-EVICT", "NO-TOUCH"),
        Answer = Answer,
        AdminSubcommands = ["LIST", "KILL", "UNBLOCK", "NO-EVICT"],
        WaitsIf = static args =>
            args.Is(1, "LIST"u8) || (args.Is(1, "KILL"u8) && args.Count > 2) || (args.Is(1, "UNBLOCK"u8) && args.Count is 3 or 4)
            || args.Is(1, "TRACKING"u8) || (args.Is(1, "APPLICATION"u8) && args.Count == 3),
        Later = static (session, args, reply) => args.Is(1, "LIST"u8) ? ListAsync(session, args, reply)
            : args.Is(1, "KILL"u8) ? KillAsync(session, args, reply)
            : args.Is(1, "UNBLOCK"u8) ? UnblockAsync(session, args, reply)
            : args.Is(1, "APPLICATION"u8) ? BorrowAsync(session, args, reply)
            : TrackingCommands.SwitchAsync(session, args, reply),
    };

    /// <summary>Returns the error if a connection cannot have a name, or null. CLIENT LIST shows all names, each in one line.</summary>
    public static RespError? ErrorOfName(ReadOnlySpan<byte> name) =>
        name.Length > LongestName ? new RespError(ErrorKind.NameLength, $"ERR a connection name can have at most {LongestName} bytes")
        : !IsPrintable(name) ? $"ERR Client names {NotPrintable}"
        : null;

    private static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (args.Is(1, "SETNAME"u8) && args.Count == 3) reply.OkOr(SetName(session, args));
        else if (args.Is(1, "GETNAME"u8) && args.Count == 2) GetName(session, reply);
        else if (args.Is(1, "SETINFO"u8) && args.Count == 4) reply.OkOr(SetInfo(session, args));
        else if (args.Is(1, "REPLY"u8) && args.Count == 3) SilentReplies.Answer(session, args, reply);
        else if (args.Is(1, "ID"u8) && args.Count == 2) reply.Number(session.Id);
        else if (args.Is(1, "INFO"u8) && args.Count == 2) Describe(session, reply);
        else if ((args.Is(1, "NO-EVICT"u8) || args.Is(1, "NO-TOUCH"u8)) && args.Count == 3) reply.OkOr(ErrorOfSwitch(session, args));
        else if (args.Is(1, "STANDALONE"u8) && args.Count == 2) BecomeStandalone(session, reply);
        else if (args.Is(1, "CACHING"u8) && args.Count == 3) reply.OkOr(TrackingCommands.ChooseCaching(session, args));
        else if (args.Is(1, "GETREDIR"u8) && args.Count == 2) reply.Number(session.Tracking?.RedirectId ?? -1);
        else if (args.Is(1, "TRACKINGINFO"u8) && args.Count == 2) TrackingCommands.Describe(session.Tracking, reply);
        else reply.Error(RedisCommands.UnknownSubcommand(args));
    }

    private static void BecomeStandalone(RedisSession session, RespWriter reply)
    {
        session.IsStandalone = true;
        reply.Ok();
    }

    private static bool IsPrintable(ReadOnlySpan<byte> text) => !text.ContainsAnyExceptInRange((byte)'!', (byte)'~');

    /// <summary>Checks a switch that needs no state: gache evicts no clients, and without --evict a read leaves no trace.</summary>
    private static string? ErrorOfSwitch(RedisSession session, in RespArgs args) =>
        args.Is(2, "OFF"u8) ? null
        : !args.Is(2, "ON"u8) ? CommandErrors.Syntax
        : args.Is(1, "NO-TOUCH"u8) && HasCache(session)
            ? "ERR NO-TOUCH is not supported with --evict: every read updates the key's LRU time"
        : null;

    private static bool HasCache(RedisSession session) => !session.Scope.IsApplication
        ? session.Host.Settings.Evict is not null
        : session.Host.FindApplication(session.Application)?.Options.Evict is not null;

    private static RespError? SetName(RedisSession session, in RespArgs args)
    {
        if (ErrorOfName(args.Span(2)) is { } wrong) return wrong;
        session.Details.Name = args.Text(2);
        return null;
    }

    private static void GetName(RedisSession session, RespWriter reply)
    {
        if (session.Details.Name.Length > 0) reply.Bulk(session.Details.Name);
        else reply.Null();
    }

    private static string? SetInfo(RedisSession session, in RespArgs args)
    {
        bool isName = args.Is(2, "LIB-NAME"u8);
        if (!isName && !args.Is(2, "LIB-VER"u8)) return $"ERR Unrecognized option '{args.Text(2)}'";
        if (args.Span(3).Length > LongestLibrary || !IsPrintable(args.Span(3)))
            return $"ERR {args.Text(2).ToLowerInvariant()} {NotPrintable}";

        if (isName) session.Details.Library = args.Text(3);
        else session.Details.LibraryVersion = args.Text(3);
        return null;
    }

    private static void Describe(RedisSession session, RespWriter reply)
    {
        session.Details.LastCommand = "CLIENT|INFO";
        reply.Bulk(session.Details.Describe() + "\n");
    }

    /// <summary>Only for the tool's <c>--app</c>. As with <c>AUTH</c>, no login changes inside a transaction.</summary>
    private static Task BorrowAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        session.Login.Identify(out Grant administrator);
        string? error = session.Queue is null ? session.Login.Borrow(args.Text(2)) : "ERR CLIENT APPLICATION is not supported inside MULTI";
        if (error is null) session.LogOperation("CLIENT", $"APPLICATION {args.Text(2)}", administrator.Borrower ?? administrator);
        session.FollowLogin();
        reply.OkOr(error);
        return Task.CompletedTask;
    }

    private static async Task ListAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        var filter = new ClientFilter(session.Scope.Observed);
        if ((session.Login.ErrorOfRoleUnlessApplication(Rights.Observe) ?? filter.ReadList(args)) is { } error)
        {
            reply.Error(error);
            return;
        }

        session.Details.LastCommand = "CLIENT|LIST";
        NodeReply[] lists = await session.Host.AllNodes
            .AskAsync(NodeQuestion.ListClients, filter.Encode(), session.TimeForOtherNodes()).ConfigureAwait(false);
        long bytes = lists.Sum(static list => (long)list.Body.Length);
        if (session.ReserveReply(bytes) is { } full)
        {
            reply.Error(full);
            return;
        }

        reply.BeginBulk((int)bytes);
        foreach (NodeReply list in lists) reply.Raw(list.Body.Span);
        reply.Raw("\r\n"u8);
    }

    private static async Task UnblockAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        bool withError = args.Is(3, "ERROR"u8), isKnown = args.Count == 3 || withError || args.Is(3, "TIMEOUT"u8);
        bool isNumber = Numbers.TryParse(args.Span(2), out long id);
        string? error = session.Login.ErrorOfRoleUnlessApplication(Rights.Operate)
            ?? (!isKnown ? "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR" : !isNumber ? CommandErrors.NotANumber : null);
        if (error is not null)
        {
            reply.Error(error);
            return;
        }

        session.LogOperation("CLIENT", "UNBLOCK");
        reply.Number(await ConnectedClients.UnblockAsync(session, id, withError).ConfigureAwait(false));
    }

    private static async Task KillAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        var filter = new ClientFilter(session.Scope.Observed, session.Id);
        if ((session.Login.ErrorOfRoleUnlessApplication(Rights.Operate) ?? filter.ReadKill(args)) is { } error)
        {
            reply.Error(error);
            return;
        }

        session.LogOperation("CLIENT", "KILL");
        long killed = await ConnectedClients.KillAsync(session, filter).ConfigureAwait(false);
        if (args.Count > 3) reply.Number(killed);
        else reply.OkOr(killed > 0 ? null : "ERR No such client");
    }
}
