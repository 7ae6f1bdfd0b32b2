using Gache.Commands;

namespace Gache.Redis.Sessions;

/// <summary>The replies that a client wants (CLIENT REPLY).</summary>
internal enum ReplyMode
{
    /// <summary>All of them.</summary>
    On,

    /// <summary>None.</summary>
    Off,

    /// <summary>All but that of the next command.</summary>
    Skip,
}

/// <summary>Answers CLIENT REPLY, and runs commands without their replies. Messages and confirmed subscriptions are still sent.</summary>
internal static class SilentReplies
{
    /// <summary>Answers the command.</summary>
    public static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (session.Queue is not null)
            reply.Error(new(ErrorKind.Unsupported, "ERR CLIENT REPLY is not supported inside MULTI"));
        else if (args.Is(2, "OFF"u8)) session.ReplyMode = ReplyMode.Off;
        else if (args.Is(2, "SKIP"u8)) session.ReplyMode = session.ReplyMode == ReplyMode.Off ? ReplyMode.Off : ReplyMode.Skip;
        else if (args.Is(2, "ON"u8)) TurnOn(session, "OK"u8);
        else reply.Error(CommandErrors.Syntax);
    }

    /// <summary>Turns replies on, and writes a status as the first.</summary>
    public static void TurnOn(RedisSession session, ReadOnlySpan<byte> status)
    {
        (session.ReplyMode, session.Reply.IsMuted) = (ReplyMode.On, false);
        session.Reply.Status(status);
    }

    /// <summary>Begins and ends the next commands of a client that does not want the next reply.</summary>
    public static async ValueTask RunNextAsync(RedisSession session)
    {
        int next = session.Next;
        bool skips = session.ReplyMode == ReplyMode.Skip;
        bool isConfirmed = session.Queue is null && session.RowAt(next) is { IsSubscription: true } row
            && row.Takes(session.Arrived[next].Count);

        // A run writes the replies of all its commands in one way. So a skipped command runs alone.
        List<RespArgs> later = skips ? session.Arrived[(next + 1)..] : [];
        session.Arrived.RemoveRange(next + 1, later.Count);
        if (skips) session.ReplyMode = ReplyMode.On;
        session.Reply.IsMuted = !isConfirmed;
        await session.BeginNextAsync().ConfigureAwait(false);
        await session.EndNextAsync().ConfigureAwait(false);
        session.Reply.IsMuted = false;
        if (skips && session.Next == next) session.ReplyMode = ReplyMode.Skip; // the session has only flushed, or looked for a script
        session.Arrived.AddRange(later);
    }
}
