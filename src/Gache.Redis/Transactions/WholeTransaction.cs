using Gache.Commands;
using Gache.Node.Requests;

namespace Gache.Redis.Transactions;

/// <summary>A transaction that has arrived from its MULTI to its EXEC, and has only commands on keys. It needs no queue.</summary>
/// <remarks>It is one call among the other commands of its pipeline. So many transactions of one connection share a sync.</remarks>
internal static class WholeTransaction
{
    /// <summary>The reply to a command inside any transaction.</summary>
    public static ReadOnlySpan<byte> QueuedReply => "+QUEUED\r\n"u8;

    /// <summary>Returns the index of the EXEC if such a transaction begins with an arrived command; else null.</summary>
    /// <param name="session">The session.</param>
    /// <param name="at">The index of the command.</param>
    /// <param name="row">Its row; null if there is none.</param>
    public static int? EndOf(RedisSession session, int at, RedisCommand? row)
    {
        if (row is not { Group: CommandGroup.Transactions, Name: "MULTI" } || session.Host.Monitor.IsOn) return null;
        if (session is not { Queue: null, Tracking: null, IsReadOnly: false, Watch: { Count: 0, State: WatchState.Intact } }) return null;
        for (int next = at + 1, freeBytes = session.Host.FlushAt; next < session.Arrived.Count; next++)
        {
            RedisCommand? queued = session.RowAt(next);
            if (queued is not { IsOnKeys: true, Group: not CommandGroup.Search, Script: not ScriptArgument.Function })
                return next > at + 1 && queued?.Has(CommandTraits.RunsTransaction) is true ? next : null;

            if ((freeBytes -= session.ArgsAt(next).Length) < 0) break;
        }

        return null;
    }

    /// <summary>Writes the reply to an arrived command before the EXEC.</summary>
    public static void WriteConfirmation(RedisSession session, int index) =>
        session.Reply.Raw(session.RowAt(index)!.Group == CommandGroup.Transactions ? "+OK\r\n"u8 : QueuedReply);

    /// <summary>Answers and ends the next command, which is one before the EXEC.</summary>
    public static void Confirm(RedisSession session)
    {
        WriteConfirmation(session, session.Next);
        session.End(session.RowAt(session.Next), session.ArgsAt(session.Next), CommandOutcome.Queued, microseconds: 0);
    }

    /// <summary>Counts each command of a transaction that has run, with its part of the reply.</summary>
    public static void EndCommands(RedisSession session, CommandCall call, in ShardResult result)
    {
        ReadOnlySpan<byte> rest = result.Value.Span;
        Replies.TakeHead(ref rest);
        for (int place = 0; place < call.Commands.Length; place++)
        {
            int from = result.Value.Length - rest.Length;
            ReadOnlyMemory<byte> reply = result.Value.Slice(from, Replies.Take(ref rest).Length);
            session.Host.EndedInTransaction(session, call.Commands[place], result.ErrorAt(place, reply.Span), reply);
        }
    }
}
