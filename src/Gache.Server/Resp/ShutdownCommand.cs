using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Sessions;

namespace Gache.Server.Resp;

/// <summary>Answers SHUTDOWN. Only a temporary node has it, and one that runs as <c>redis-server</c>.</summary>
internal static class ShutdownCommand
{
    private static RedisCommand Row => new("SHUTDOWN", CommandGroup.Connection, "[NOSAVE \\| SAVE] [NOW] [FORCE]", -1, "ends the process")
    {
        Traits = CommandTraits.Admin,
        Needs = Rights.Admin,
        Later = AnswerAsync,
        Index = RedisCommands.All.Count,
    };

    /// <summary>Returns the commands of a node's API port.</summary>
    public static CommandIndex<RedisCommand> CommandsOf(ApiSettings settings) =>
        settings.Shutdown is null ? RedisCommands.ByName : new([.. RedisCommands.All, Row]);

    private static Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        ApiSettings settings = session.Server.Settings;
        if (ErrorOf(args, settings.IsTemporary) is { } error)
        {
            reply.Error(error);
            return Task.CompletedTask;
        }

        // Success has no reply. Clients take the end of their connection as the sign that the port and the folder are free.
        settings.Shutdown!();
        return Task.Delay(Timeout.Infinite);
    }

    private static RespError? ErrorOf(in RespArgs args, bool isTemporary)
    {
        if (args.Count == 2 && args.Is(1, "ABORT"u8)) return "ERR No shutdown in progress.";
        bool saves = false, discards = false, isForced = false;
        for (int i = 1; i < args.Count; i++)
        {
            if (args.Is(i, "SAVE"u8)) saves = true;
            else if (args.Is(i, "NOSAVE"u8)) discards = true;
            else if (args.Is(i, "FORCE"u8)) isForced = true;
            else if (!args.Is(i, "NOW"u8)) return CommandErrors.Syntax;
        }

        if (saves && discards) return CommandErrors.Syntax;
        if (!saves || !isTemporary || isForced) return null;
        return "ERR a temporary node cannot SAVE: copy its keys with gache export, and then send SHUTDOWN NOSAVE";
    }
}
