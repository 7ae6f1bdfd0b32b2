using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Saves;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Admin;

/// <summary>The commands that only <c>gache redis-server</c> has. <c>gache --temporary</c> has SHUTDOWN, too.</summary>
internal static class StandInCommands
{
    /// <summary>The rows. SHUTDOWN is the first.</summary>
    public static RedisCommand[] All =>
    [
        Row("SHUTDOWN", "[NOSAVE \\| SAVE] [NOW] [FORCE]", -1, "stops the process", ShutDownAsync),
        Row("SAVE", "", 1, "writes the dump", SaveAsync),
        Row("BGSAVE", "[SCHEDULE]", -1, "starts writing the dump in the background", BeginSaveAsync),
    ];

    /// <summary>Returns the commands of a node's API port.</summary>
    public static CommandIndex<RedisCommand> CommandsOf(ApiSettings settings) =>
        settings.Shutdown is null ? RedisCommands.ByName : new([.. RedisCommands.All, .. settings.Saves is null ? All[..1] : All]);

    private static RedisCommand Row(string name, string syntax, int arity, string summary, AnswerLater answer) =>
        new(name, CommandGroup.Connection, syntax, arity, summary)
        {
            Applications = NotForApplications,
            Traits = CommandTraits.Admin,
            Needs = Rights.Admin,
            Index = RedisCommands.All.Count,
            Later = async (session, args, reply) =>
            {
                if (!await session.Deadline.DisarmAsync().ConfigureAwait(false)) return; // a save may take any time
                if (session.Reply.Unflushed > 0) await session.Connection.FlushAsync().ConfigureAwait(false);
                await answer(session, args, reply).ConfigureAwait(false);
            },
        };

    /// <summary>Waits for a running save where Redis gives an error. Jobs overlook that error, and would copy the old dump.</summary>
    private static async Task SaveAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        string? failure = await session.Host.Settings.Saves!.SaveAsync(new(SaveKind.WhileServing)).ConfigureAwait(false);
        if (failure is null) reply.Ok();
        else reply.Error($"ERR {failure}");
    }

    private static async Task BeginSaveAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        SaveSchedule saves = session.Host.Settings.Saves!;
        if (args.Count > (args.Is(1, "SCHEDULE"u8) ? 2 : 1)) reply.Error(CommandErrors.Syntax);
        else if (saves.IsSaving) reply.Error("ERR Background save already in progress");
        else
        {
            // The reply waits for the dump's moment, so that the client's next write is not in it.
            var begun = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
            Task<string?> saving = saves.SaveAsync(new(SaveKind.WhileServing, OnBegun: () => begun.TrySetResult(null)));
            if (await Task.WhenAny(begun.Task, saving).Unwrap().ConfigureAwait(false) is { } failure) reply.Error($"ERR {failure}");
            else reply.Status("Background saving started"u8);
        }
    }

    private static async Task ShutDownAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        ApiSettings settings = session.Host.Settings;
        if (ReadOptions(args, out bool? wantsDump, out bool isForced) is { } error)
        {
            reply.Error(error);
            return;
        }

        string? failure = settings.Saves is { } saves
            ? await saves.SaveAsync(new(SaveKind.BeforeExit, wantsDump ?? saves.Points.Length > 0)).ConfigureAwait(false)
            : wantsDump is true ? "a temporary node cannot SAVE: copy its keys with gache export, and then send SHUTDOWN NOSAVE"
            : null;
        if (failure is not null && !isForced)
        {
            reply.Error($"ERR Errors trying to SHUTDOWN: {failure}");
            return;
        }

        // Success has no reply. Clients take the end of their connection as the sign that the port and the folder are free.
        settings.Shutdown!();
        await Task.Delay(Timeout.Infinite).ConfigureAwait(false);
    }

    private static RespError? ReadOptions(in RespArgs args, out bool? wantsDump, out bool isForced)
    {
        (wantsDump, isForced) = (null, false);
        if (args.Count == 2 && args.Is(1, "ABORT"u8)) return "ERR No shutdown in progress.";
        for (int i = 1; i < args.Count; i++)
        {
            if (args.Is(i, "SAVE"u8) && wantsDump is not false) wantsDump = true;
            else if (args.Is(i, "NOSAVE"u8) && wantsDump is not true) wantsDump = false;
            else if (args.Is(i, "FORCE"u8)) isForced = true;
            else if (!args.Is(i, "NOW"u8)) return CommandErrors.Syntax;
        }

        return null;
    }
}
