using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Redis.Acl;
using Gache.Redis.PubSub;
using Gache.Replication.Node;

namespace Gache.Redis.Sessions;

/// <summary>Runs a command that the client's node answers itself, or queues for a transaction. All earlier commands have ended.</summary>
internal static class NodeAnswer
{
    /// <summary>The memory that a subscription needs for each channel until it is confirmed.</summary>
    private const int BytesOfChannel = 128;

    /// <summary>How long a login waits for a starting node to learn the rights.</summary>
    private static readonly TimeSpan LongestLogin = TimeSpan.FromMinutes(1);

    /// <summary>Checks the rights for a session's next command, answers it, and ends it.</summary>
    public static async ValueTask RunAsync(RedisSession session, RedisCommand command, RespArgs args)
    {
        (string? Name, string Secret)? sent = command.LoginOf?.Invoke(args);
        if (session.Login.PendingRights(sent) is { } rights && command.IsAnsweredAtStart && !command.Has(CommandTraits.EndsConnection))
        {
            await AwaitRightsAsync(session, rights).ConfigureAwait(false);
            if (session.IsEnding) return; // the client connects again, and repeats the command
        }

        if (SubscribeCommands.MustCatchUp(session, command))
        {
            await SubscribeCommands.CatchUpAsync(session, command).ConfigureAwait(false);
            if (session.IsEnding) return;
        }

        RespWriter reply = session.Reply;
        (long began, int errors) = (session.Host.Timer.Now, reply.Errors);
        Invocation invocation = session.InvocationOf(command, args);
        RespError? error = session.Login.Identify(out Grant grant);
        Permit? permit = error is null || command.IsForAll
            ? RedisLogin.Authorize(grant, invocation, out error)
            : null;
        error ??= command.Applications.ErrorOfLevel(session, command);
        bool isMoved = error is null && (error = session.MovedTo(invocation)) is not null; // the client then watches elsewhere
        if (error is null && session.Queue is null && sent is { } login)
        {
            error = await session.Login.LogInAsync(login.Name, login.Secret).ConfigureAwait(false);
            session.FollowLogin();
            error ??= RefuseIfTooMany(session);
        }

        int? watchedBefore = command.Has(CommandTraits.Watches) && session.Queue is null && !isMoved ? session.Watch.Count : null;
        if (command.IsSubscription && args.Count > RedisLogin.MaxUnmeteredArguments)
            error ??= await ReserveChannelsAsync(session, args.Count).ConfigureAwait(false);

        bool isUnknown = false, isQueued = session.Queue is not null && !command.IsNeverQueued;
        if (error is null && isQueued) error = await session.Queue!.AddAsync(invocation, session).ConfigureAwait(false);
        else if (error is null && command.Blocks is { } block) await block(session, args, reply).ConfigureAwait(false);
        else if (error is null && command.AnswersAtOnce(args)) AnswerNow(session, command, args);
        else if (error is null) isUnknown = await AnswerLaterAsync(session, command, args, permit).ConfigureAwait(false);

        if (error is not null)
        {
            session.Queue?.IsBroken = true;
            if (command.Has(CommandTraits.EndsTransaction)) session.EndTransaction(); // a new login is possible only outside of it
            reply.Error(error);
        }

        CommandOutcome outcome = reply.Errors > errors ? CommandOutcome.OfError(reply.LastError!, isUnknown) : new(CommandOutcomeKind.Done);
        if (watchedBefore is { } kept && outcome.Error is not null) session.Watch.Lose(kept, outcome.Error);

        // A command that has failed may be a mistake with a password in it.
        if (!isQueued && (outcome.Error is null || command.LoginOf is not null)) session.ShowToMonitors(command, args, session.Database);
        session.End(command, args, outcome, command.Blocks is null ? session.Host.Timer.Now - began : 0); // a wait is not slow
        if (session.Joined > 0) EndJoined(session, outcome);
        session.IsEnding |= session.HasKilledItself;
        if (reply.Unflushed >= session.Host.FlushAt) await session.Connection.FlushAsync().ConfigureAwait(false);
        if (session.ReplyMemory.Bytes > 0) session.ReplyMemory.Become(0);
    }

    /// <summary>Ends a connection that has logged in beyond the limit of its application. Returns the error, or null.</summary>
    private static RespError? RefuseIfTooMany(RedisSession session)
    {
        if (session.Usage is not { } usage || usage.Connections <= session.Host.MaxConnectionsOf(session.Application)) return null;
        usage.CountRejection();
        session.IsEnding = true;
        return $"ERR max number of clients reached: {RedisHost.TooManyConnections}";
    }

    /// <summary>Ends the commands that ran with the last one. That one has the time of all.</summary>
    private static void EndJoined(RedisSession session, in CommandOutcome outcome)
    {
        for (; session.Joined > 0; session.Joined--)
        {
            (RedisCommand command, RespArgs args) = (session.RowAt(session.Next)!, session.Arrived[session.Next]);
            session.ShowToMonitors(command, args, session.Database);
            session.End(command, args, outcome, microseconds: 0);
        }
    }

    private static void AnswerNow(RedisSession session, RedisCommand command, in RespArgs args)
    {
        long began = session.Host.Timer.ExactClock();
        command.Answer!(session, args, session.Reply);
        session.RunMicroseconds = session.Host.Timer.ExactClock() - began;
    }

    /// <summary>Reserves memory for a subscription with very many channels (P10). Returns the error, or null.</summary>
    private static async ValueTask<RespError?> ReserveChannelsAsync(RedisSession session, int count)
    {
        int most = session.Host.Settings.MaxReplyBytes / BytesOfChannel;
        if (count > most)
            return new(ErrorKind.CommandTooLarge, $"ERR too many channels in one command: the limit is {most} {RedisErrors.ByMemory}");

        session.Deadline.Start();
        return await session.ReserveReplyAsync((long)count * BytesOfChannel).ConfigureAwait(false) ? null : RedisErrors.TooManyReplies;
    }

    /// <summary>Waits until a starting node knows the rights. Libraries give up if their login or their first commands fail.</summary>
    private static async Task AwaitRightsAsync(RedisSession session, Task rights)
    {
        IClientConnection connection = session.Connection;
        if (session.Reply.Unflushed > 0) await connection.FlushAsync().ConfigureAwait(false);
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(connection.RequestAborted, connection.Stopping);
        await rights.WaitAsync(LongestLogin, session.Host.Router.Time, ends.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        session.IsEnding |= connection.Stopping.IsCancellationRequested;
    }

    private static (ByteWriter, RespWriter) NewReply(RespWriter like)
    {
        var written = new ByteWriter();
        return (written, new RespWriter(written) { IsVersion3 = like.IsVersion3 });
    }

    /// <summary>Reserves the memory of a reply. Returns true if there is none, or if the command has found none before.</summary>
    private static bool LacksMemory(RedisSession session, ByteWriter written, RespWriter apart) =>
        written.Written is [(byte)'-', ..]
            ? apart.LastError!.Kind == ErrorKind.NoReplyMemory
            : session.ReserveReply(written.Length) is not null;

    /// <summary>Runs a command again until its reply finds memory. It holds none meanwhile, so it cannot wait for one that waits.</summary>
    private static async Task<(ByteWriter, RespWriter)> RetryForMemoryAsync(RedisSession session, RedisCommand command, RespArgs args)
    {
        (ByteWriter written, RespWriter apart) = Forget();
        if (!await session.RetryForMemoryAsync(TryAsync).ConfigureAwait(false)) apart.Error(RedisErrors.TooManyReplies);
        return (written, apart);

        async ValueTask<bool> TryAsync()
        {
            await command.Later!(session, args, apart).ConfigureAwait(false);
            if (!LacksMemory(session, written, apart)) return true;
            (written, apart) = Forget();
            return false;
        }

        (ByteWriter, RespWriter) Forget()
        {
            session.BeforeReply = null;
            session.ReplyMemory.Become(0);
            return NewReply(session.Reply);
        }
    }

    /// <summary>Answers a command that may wait. Its reply goes to a separate buffer, because the deadline may answer first.</summary>
    /// <returns>True if the client was told that the outcome is unknown.</returns>
    private static async ValueTask<bool> AnswerLaterAsync(RedisSession session, RedisCommand command, RespArgs args, Permit? permit)
    {
        RespWriter reply = session.Reply;
        (ByteWriter written, RespWriter apart) = NewReply(reply);
        bool isTransaction = command.Has(CommandTraits.RunsTransaction), isSubscription = command.IsSubscription;
        Rights needs = !isTransaction ? command.NeedsWith(args)
            : (session.Queue?.Needs ?? Rights.None) | (session.Watch.Count > 0 ? Rights.Read : Rights.None);
        session.Deadline.Start();
        session.Deadline.Arm(commands: 1);
        long began = session.Host.Timer.ExactClock();
        await command.Later!(session, args, apart).ConfigureAwait(false);
        if (!command.MayChange && !isSubscription && LacksMemory(session, written, apart))
        {
            written.ClearAndTrim(0); // it must not stay in memory during the wait (P10)
            (written, apart) = await RetryForMemoryAsync(session, command, args).ConfigureAwait(false);
        }

        Func<Task>? beforeReply = session.BeforeReply;
        session.BeforeReply = null;
        if (command.RunsInParts) session.RunMicroseconds = session.Host.Timer.ExactClock() - began;
        if (!await session.Deadline.DisarmAsync().ConfigureAwait(false))
        {
            session.IsEnding |= isSubscription; // the client does not know its subscriptions
            return command.MayChange;
        }

        if (written.Written is [(byte)'-', ..]) return Fail(apart.LastError!, apart.IsOutcomeUnknown);

        // The right may have ended since the values were read (P13). The client may still learn of mere writes.
        // Each message of a subscription is checked on its own.
        bool showsValues = needs != Rights.Write && !isSubscription && !RedisLogin.BeginsLoan(command, args);
        if (permit is not null && showsValues && !await permit.HoldsAsync().ConfigureAwait(false))
        {
            return (needs & Rights.Write) == 0
                ? Fail(RedisErrors.Of(EndedRights.Of(permit)), isUnknown: false)
                : Fail(RedisErrors.UnknownBecause("your permissions changed before the reply was sent"), isUnknown: true);
        }

        // A command that has changed keys or subscriptions cannot be refused any more.
        if (written.Length > Math.Max(session.Host.FlushAt, session.ReplyMemory.Bytes)) session.ReplyMemory.Become(written.Length);
        if (beforeReply is not null) await beforeReply().ConfigureAwait(false);
        await session.SendAsync(written.WrittenMemory).ConfigureAwait(false);
        return false;

        bool Fail(RespError error, bool isUnknown)
        {
            reply.Error(isUnknown ? RedisErrors.OfUnknown(command, args, error) : error);
            return isUnknown;
        }
    }
}
