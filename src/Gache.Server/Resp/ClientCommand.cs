using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Sessions;

namespace Gache.Server.Resp;

/// <summary>Answers CLIENT, which names, describes and ends connections.</summary>
internal static class ClientCommand
{
    private const int LongestName = 256;
    private const int LongestLibrary = 64;
    private const string NotPrintable = "cannot contain spaces, newlines or special characters.";
    private const string NoTracking = "ERR unknown subcommand 'TRACKING': gache has no client tracking. Turn off the client's own cache";

    /// <summary>The row of the table.</summary>
    public static RedisCommand Row => new(
        "CLIENT", CommandGroup.Connection,
        "SETNAME name \\| GETNAME \\| SETINFO attribute value \\| ID \\| INFO \\| LIST [TYPE type] [ID id…] \\| KILL filter… "
            + "\\| UNBLOCK id [TIMEOUT \\| ERROR] \\| NO-EVICT (ON \\| OFF) \\| NO-TOUCH (ON \\| OFF) \\| STANDALONE",
        -2, "names the connection, or describes or ends connections of this node; LIST needs `--observe`, "
            + "KILL and UNBLOCK need `--operate`")
    {
        Answer = Answer, AdminSubcommands = ["LIST", "KILL", "UNBLOCK", "NO-EVICT"],
    };

    /// <summary>Returns the error if a connection cannot have a name, or null. CLIENT LIST shows all names, each in one line.</summary>
    public static string? ErrorOfName(ReadOnlySpan<byte> name) =>
        name.Length > LongestName ? $"ERR a connection's name has at most {LongestName} bytes"
        : !IsPrintable(name) ? $"ERR Client names {NotPrintable}"
        : null;

    private static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (args.Is(1, "SETNAME"u8) && args.Count == 3) OkOr(SetName(session, args), reply);
        else if (args.Is(1, "GETNAME"u8) && args.Count == 2) GetName(session, reply);
        else if (args.Is(1, "SETINFO"u8) && args.Count == 4) OkOr(SetInfo(session, args), reply);
        else if (args.Is(1, "ID"u8) && args.Count == 2) reply.Number(session.Id);
        else if (args.Is(1, "INFO"u8) && args.Count == 2) reply.Bulk(session.Details.Describe() + "\n");
        else if (args.Is(1, "LIST"u8)) List(session, args, reply);
        else if (args.Is(1, "KILL"u8) && args.Count > 2) Kill(session, args, reply);
        else if (args.Is(1, "UNBLOCK"u8) && args.Count is 3 or 4) Unblock(session, args, reply);
        else if ((args.Is(1, "NO-EVICT"u8) || args.Is(1, "NO-TOUCH"u8)) && args.Count == 3) OkOr(ErrorOfSwitch(args), reply);
        else if (args.Is(1, "STANDALONE"u8) && args.Count == 2) BecomeStandalone(session, reply);
        else if (args.Is(1, "TRACKING"u8)) reply.Error(NoTracking);
        else reply.Error(RedisCommands.UnknownSubcommand(args));
    }

    private static void OkOr(string? error, RespWriter reply)
    {
        if (error is null) reply.Ok();
        else reply.Error(error);
    }

    private static void BecomeStandalone(RedisSession session, RespWriter reply)
    {
        session.IsStandalone = true;
        reply.Ok();
    }

    private static bool IsPrintable(ReadOnlySpan<byte> text) => !text.ContainsAnyExceptInRange((byte)'!', (byte)'~');

    /// <summary>Checks a switch that changes nothing, because gache evicts nothing and keeps no time of a key's last use.</summary>
    private static string? ErrorOfSwitch(in RespArgs args) => args.Is(2, "ON"u8) || args.Is(2, "OFF"u8) ? null : CommandErrors.Syntax;

    private static string? SetName(RedisSession session, in RespArgs args)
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

    private static void List(RedisSession session, in RespArgs args, RespWriter reply)
    {
        var filter = new ClientFilter(session);
        if ((session.Login.ErrorOfRole(Rights.Observe) ?? filter.ReadList(args)) is { } error)
        {
            reply.Error(error);
            return;
        }

        var text = new StringBuilder();
        foreach (RedisSession one in filter.Find()) text.Append(one.Details.Describe()).Append('\n');
        reply.Bulk(text.ToString());
    }

    private static void Unblock(RedisSession session, in RespArgs args, RespWriter reply)
    {
        bool withError = args.Is(3, "ERROR"u8), isKnown = args.Count == 3 || withError || args.Is(3, "TIMEOUT"u8);
        bool isNumber = Numbers.TryParse(args.Span(2), out long id);
        string? error = session.Login.ErrorOfRole(Rights.Operate)
            ?? (!isKnown ? "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR" : !isNumber ? CommandErrors.NotANumber : null);
        if (error is not null)
        {
            reply.Error(error);
            return;
        }

        session.LogOperation("CLIENT", "UNBLOCK");
        reply.Number(session.Server.Sessions.GetValueOrDefault(id)?.Blocked?.TryUnblock(withError) is true ? 1 : 0);
    }

    private static void Kill(RedisSession session, in RespArgs args, RespWriter reply)
    {
        var filter = new ClientFilter(session);
        if ((session.Login.ErrorOfRole(Rights.Operate) ?? filter.ReadKill(args)) is { } error)
        {
            reply.Error(error);
            return;
        }

        session.LogOperation("CLIENT", "KILL");
        RedisSession[] found = filter.Find();
        foreach (RedisSession one in found)
        {
            if (one == session) one.IsEnding = true; // it still gets this reply
            else one.Client.Abort();
        }

        if (args.Count > 3) reply.Number(found.Length);
        else OkOr(found.Length > 0 ? null : "ERR No such client", reply);
    }
}
