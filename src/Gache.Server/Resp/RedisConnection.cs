using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Node.Steps;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Server.Hosting;
using Gache.Server.Hosting.Clients;
using Gache.Server.Hosting.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Gache.Server.Resp;

/// <summary>Reads commands from a connection, carries them out, and writes their replies in order.</summary>
/// <remarks>
/// Commands that arrived together run together if that keeps their order (P14). A command that is not on keys waits for all
/// commands before it.
/// </remarks>
internal sealed class RedisConnection : IHttpRequestLifetimeFeature, IDisposable
{
    /// <summary>The most words of a command on one key. So it can add 100,000 fields with their values.</summary>
    public const int MaxWordsForOneKey = 1 << 18;

    /// <summary>The most words of any other command. Its keys and the watched ones must fit into one call of joined reads.</summary>
    public const int MaxWords = ManyLimits.MaxJoinedReads - Store.Transactions.TxnCommand.MaxOperations;

    /// <summary>An incomplete command that is larger than this takes its memory from the node's budget.</summary>
    private const int SmallBytes = 16 * 1024;

    /// <summary>Commands with more bytes than this may be only the first packet of their pipeline.</summary>
    private const int PacketBytes = 1_024;

    /// <summary>The memory that a running command needs for each of its first <see cref="MaxWords"/>, beside their bytes.</summary>
    private const int WordBytes = 256;

    /// <summary>Commands that run together need no budget for this many words.</summary>
    private const int FewWords = SmallBytes / WordBytes;

    /// <summary>How long a login waits for a starting node to learn the rights.</summary>
    private static readonly TimeSpan LongestLogin = TimeSpan.FromMinutes(1);

    [ThreadStatic]
    private static int begun;

    private readonly RedisServer server;
    private readonly RedisSession session;
    private readonly PipeReader input;
    private readonly CommandInput received;
    private readonly PipeWriter output;
    private readonly ConnectionContext connection;
    private readonly Socket? socket;
    private readonly RespReader reader;
    private readonly RespWriter reply;
    private readonly LateReplies late;
    private readonly List<RespArgs> calls = [];
    private readonly Pipeline pipeline;
    private readonly BudgetShare share;
    private readonly BudgetShare answers; // for a large reply, until the client has read it
    private readonly BudgetShare running;
    private ReadOnlyMemory<byte> bytes; // from BeginBytes to EndBytes
    private int at; // the first of these bytes that is not read yet
    private int refusedBytes; // of the command after the calls, if it finds no memory to run
    private SlowClients.Sender? sender; // while a large command arrives
    private byte[] kept = []; // the beginning of a command that is not complete
    private int keptBytes;
    private bool isSkipping;
    private string? errorAfterSkip;
    private bool mayMoreFollow; // the pipeline may have more commands than those in `calls`
    private int next; // the first of the calls that has not begun
    private MessageSender? messages; // once the client has subscribed
    private bool isReading; // a read of the pipe is under way while messages are sent
    private long flushingSince; // 0 while no reply waits for the client
    private ArrayBufferWriter<byte>? dropped; // takes the replies once the client has gone

    /// <summary>Creates the connection.</summary>
    public RedisConnection(ConnectionContext connection, RedisSession session)
    {
        (this.connection, this.session, server) = (connection, session, session.Server);
        (input, output) = (connection.Transport.Input, connection.Transport.Output);
        socket = connection.Features.Get<IConnectionSocketFeature>()?.Socket;
        received = new CommandInput(input, server.Unread, server.Settings.BufferBytes);
        reply = new RespWriter(output) { MayLaterCommandsChange = MayLaterCommandsChange };
        reader = new RespReader(server.Settings.MaxRequestBytes, MaxWordsForOneKey);
        late = new LateReplies(reply, output, WaitAsync);
        pipeline = new Pipeline(session, reply, late, FlushAsync);
        share = new BudgetShare(server.Arriving);
        answers = new BudgetShare(server.Answers);
        running = new BudgetShare(server.Running);
    }

    /// <summary>The bytes of the command that is arriving, and the free bytes of its buffer.</summary>
    public (int Used, int Free) Arriving => (keptBytes, Math.Max(0, kept.Length - keptBytes));

    /// <summary>How often the connection has waited for the client to read replies.</summary>
    public int Waits { get; private set; }

    /// <summary>True while replies wait for the client to read earlier ones. Any thread may read it.</summary>
    public bool WaitsForClient => Volatile.Read(ref flushingSince) != 0;

    /// <summary>True if no reply can reach the client any more. The commands that have arrived still run.</summary>
    /// <remarks>TLS hides a failed send from its writer, so this also asks the socket.</remarks>
    public bool IsGone => dropped is not null || socket is { Connected: false };

    /// <inheritdoc/>
    public CancellationToken RequestAborted
    {
        get => connection.ConnectionClosed;
        set => throw new NotSupportedException();
    }

    /// <summary>Cancelled when the node stops.</summary>
    public CancellationToken Stopping { get; private set; }

    /// <summary>Disconnects the client. No further command of it begins. Any thread may call it.</summary>
    public void Abort()
    {
        session.IsEnding = true;
        Volatile.Write(ref flushingSince, 0);
        connection.Abort();
    }

    /// <summary>Returns true while the client's machine does not answer.</summary>
    public bool IsAway() => socket is not null && Keepalive.IsUnanswered(socket);

    /// <summary>Answers commands until the client leaves, or until the node stops.</summary>
    /// <remarks>The loops are in one method, because each further method that waits costs every command an allocation.</remarks>
    public async Task RunAsync()
    {
        CancellationToken stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? default;
        Stopping = stopping;
        using CancellationTokenRegistration stop = stopping.Register(static reader => ((PipeReader)reader!).CancelPendingRead(), input);
        try
        {
            while (!session.IsEnding && !stopping.IsCancellationRequested)
            {
                ReadResult read = session.Subscriber is { Count: > 0 }
                    ? await SendMessagesUntilAsync(ReadAsync().AsTask()).ConfigureAwait(false)
                    : await ReadAsync().ConfigureAwait(false);
                if (stopping.IsCancellationRequested || (read.Buffer.IsEmpty && read.IsCompleted)) break;
                ReadOnlySequence<byte> arrived = BeginBytes(read);
                for (RespFound found = RespFound.Command; found != RespFound.Incomplete && !session.IsEnding; EndCalls(found))
                {
                    found = BeginCalls();
                    if ((begun += calls.Count) >= Replica.MostRequestsInARow)
                    {
                        begun = 0;
                        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding); // other clients need this thread
                    }

                    for (next = 0; next < calls.Count && !session.IsEnding;)
                    {
                        if (server.Access is { IsBehind: true } behind) await behind.CatchUpAsync().ConfigureAwait(false);
                        await RunNextAsync().ConfigureAwait(false);
                        if (reply.Unflushed >= server.FlushAt) await FlushAsync().ConfigureAwait(false);
                        if (answers.Bytes > 0) answers.Become(0);
                    }
                }

                if (reply.Unflushed > 0) await FlushAsync().ConfigureAwait(false);
                if (session.IsEnding) break;
                EndBytes();
                if (reply.Unflushed > 0) await FlushAsync().ConfigureAwait(false);
                received.End(arrived);
            }
        }
        catch (Exception gone) when (gone is IOException or OperationCanceledException or ConnectionAbortedException)
        {
            // The client has gone. Its commands continue.
        }
    }

    /// <summary>Waits until the last replies have left, or until the client is disconnected because it reads nothing.</summary>
    public Task FinishSendingAsync()
    {
        Task sending = LoopConnection.FinishSendingAsync(connection);
        if (!sending.IsCompleted) BeginWaitForClient();
        return sending;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        sender?.Dispose();
        received.Dispose();
        share.Dispose();
        answers.Dispose();
        running.Dispose();
        pipeline.Dispose();
    }

    /// <summary>Sends errors to a client whose commands take too long, and disconnects a client that reads nothing.</summary>
    /// <param name="latest">Commands that began before this time are late.</param>
    /// <param name="latestFlush">A client that has read nothing since this time is disconnected.</param>
    /// <returns>True if something is still waiting.</returns>
    public bool Look(long latest, long latestFlush)
    {
        long flushing = Volatile.Read(ref flushingSince);
        if (flushing != 0 && flushing < latestFlush) Abort();
        return late.Look(latest) | (flushing != 0);
    }

    /// <summary>Waits for a blocking command, and goes on receiving. Unread commands would hide that the client has gone.</summary>
    public async Task ReceiveUntilAsync(Task blocked)
    {
        try
        {
            if (blocked.IsCompleted) return;
            Task<bool> receiving = received.ReceiveUntilAsync(blocked);
            if (session.Subscriber is { Count: > 0 }) await SendMessagesUntilAsync(receiving).ConfigureAwait(false);
            if (!await receiving.ConfigureAwait(false)) Abort();
        }
        finally
        {
            await blocked.ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="LateReplies.Renew"/>
    public void NoteProgress() => late.Renew();

    /// <summary>Reserves memory for a reply that is in memory as a whole, until the client has read it (P10).</summary>
    /// <param name="bytes">The size of the reply.</param>
    /// <returns>The error if the budget is full; else null.</returns>
    public string? TakeRoom(long bytes)
    {
        if (bytes <= server.FlushAt || bytes <= answers.Bytes || answers.TryGrow((int)bytes - answers.Bytes)) return null;
        server.Clients.MakeRoom(server.Answers);
        return "TRYAGAIN this node is sending too many large replies at once; nothing was changed";
    }

    /// <summary>Sends a reply, or a part of one, in pieces. So a client that reads a large one slowly is not taken for one that reads nothing.</summary>
    public async ValueTask SendAsync(ReadOnlyMemory<byte> written)
    {
        for (ReadOnlyMemory<byte> rest = written; !rest.IsEmpty && !session.IsEnding && dropped is null;)
        {
            int count = Math.Min(rest.Length, server.FlushAt);
            reply.Raw(rest.Span[..count]);
            rest = rest[count..];
            if (reply.Unflushed >= server.FlushAt) await FlushAsync().ConfigureAwait(false);
        }
    }

    private ValueTask<ReadResult> ReadAsync() => sender is null ? input.ReadAsync() : sender.WaitAsync(input.ReadAsync(), keptBytes);

    private async ValueTask<T> SendMessagesUntilAsync<T>(Task<T> reading)
    {
        (isReading, messages) = (true, messages ?? new MessageSender(session, reply, FlushAsync));
        T read = await messages.SendUntilAsync(reading).ConfigureAwait(false);
        isReading = false;
        return read;
    }

    /// <summary>Takes the bytes of a read. Returns those that the pipe still holds.</summary>
    private ReadOnlySequence<byte> BeginBytes(in ReadResult read)
    {
        int keptBefore = keptBytes;
        ReadOnlySequence<byte> arrived = ReceiveMore(received.Begin(read));
        server.Counters.CountIn(keptBytes - keptBefore + arrived.Length);
        reply.BeginPipeline();
        (bytes, at) = (Join(arrived), 0);
        return arrived;
    }

    /// <summary>Keeps only the beginning of a command that is not complete. An idle connection holds no buffer.</summary>
    private void EndBytes()
    {
        keptBytes = 0;
        if (at == bytes.Length) kept = [];
        else Keep(bytes.Span[at..]);
        bytes = default;
        MakeRoom();
    }

    /// <summary>Reads the next commands into <see cref="calls"/>. Returns what follows them.</summary>
    private RespFound BeginCalls()
    {
        RespFound found = Gather();
        mayMoreFollow = at < bytes.Length || (calls.Count > 1 && at > PacketBytes);
        if (calls is not [.., var last]) return found;

        // The client has sent a whole command and waits for its reply, so it is not slow. The memory stays reserved.
        if (sender?.TryEnd() is false) session.IsEnding = true;
        sender = null;
        session.LastAt = Environment.TickCount64;
        if (last.Count <= FewWords || running.Bytes >= (long)Math.Min(last.Count, MaxWords) * WordBytes) return found;
        refusedBytes = last.Length;
        calls.RemoveAt(calls.Count - 1);
        return found;
    }

    /// <summary>Forgets the calls, and refuses what follows them if that cannot run.</summary>
    private void EndCalls(RespFound found)
    {
        if (refusedBytes > 0)
        {
            BreakTransaction(bytes.Span[(at - refusedBytes)..], RedisErrors.TooManyRunning);
            RefuseUnread(RedisErrors.TooManyRunning);
        }

        if (running.Bytes > 0) running.Become(0);
        if (calls.Count + refusedBytes > 0) reader.Release();
        refusedBytes = 0;
        calls.Clear();
        if (found == RespFound.TooLarge)
        {
            string error = $"ERR a command has at most {server.Settings.MaxRequestBytes} bytes and {MaxWordsForOneKey} words";
            BeginSkip(bytes.Span[at..], error);
            RefuseUnread(error);
        }
        else if (found == RespFound.Malformed)
        {
            reply.Error(reader.Error);
            session.IsEnding = true;
        }
    }

    /// <summary>Refuses a command that never becomes a call.</summary>
    private void RefuseUnread(string error)
    {
        reply.Error(error);
        server.Refusals.Count(error, command: null);
    }

    /// <summary>Reads the next commands, up to as many as run at once.</summary>
    private RespFound Gather()
    {
        int first = at, words = 0;
        while (true)
        {
            if (isSkipping)
            {
                RespFound end = reader.Skip(bytes.Span[at..], out int passed);
                at += passed;
                if (end != RespFound.Command) return end;
                if (errorAfterSkip is not null)
                {
                    mayMoreFollow = at < bytes.Length;
                    RefuseUnread(errorAfterSkip);
                }

                (isSkipping, errorAfterSkip) = (false, null);
            }

            at += reader.CountIgnored(bytes.Span[at..]);
            RespFound found = reader.Next(bytes[at..], out RespArgs args);
            if (found != RespFound.Command) return found;
            at += args.Length;
            calls.Add(args);
            words += Math.Min(args.Count, MaxWords);
            if (words > FewWords && !TryReserve(words)) return RespFound.Command;
            if (calls.Count == ManyLimits.LinesAtOnce || at - first >= ManyLimits.BytesAtOnce) return RespFound.Command;
        }
    }

    /// <summary>
    /// Reserves the memory for commands with this many words, in steps that spare most commands the shared counter (P10).
    /// </summary>
    private bool TryReserve(int words)
    {
        long missing = ((long)words * WordBytes) - running.Bytes;
        return missing <= 0 || running.TryGrow(missing + (2 * SmallBytes));
    }

    /// <summary>Returns the kept bytes and the new ones in one piece. Most commands arrive in one, and need no copy.</summary>
    private ReadOnlyMemory<byte> Join(in ReadOnlySequence<byte> arrived)
    {
        if (keptBytes == 0 && arrived.IsSingleSegment) return arrived.First;
        foreach (ReadOnlyMemory<byte> piece in arrived) Keep(piece.Span);
        return kept.AsMemory(0, keptBytes);
    }

    /// <summary>Takes more of a pipeline while its bytes fill the connection's buffer and there is memory.</summary>
    /// <returns>The last bytes that have arrived. Those before them are kept.</returns>
    private ReadOnlySequence<byte> ReceiveMore(ReadOnlySequence<byte> arrived)
    {
        while (arrived.Length >= server.Settings.BufferBytes && keptBytes + arrived.Length < ManyLimits.BytesAtOnce)
        {
            long missing = (2 * (keptBytes + arrived.Length + server.Settings.BufferBytes)) - share.Bytes; // the array grows by doubling
            if (missing > 0 && !share.TryGrow(missing)) break;
            foreach (ReadOnlyMemory<byte> piece in arrived) Keep(piece.Span);
            arrived = received.Next(arrived);
        }

        return arrived;
    }

    private void Keep(ReadOnlySpan<byte> more)
    {
        int length = keptBytes + more.Length;
        if (kept.Length < length) Array.Resize(ref kept, Math.Max(length, Math.Min(2 * kept.Length, server.Settings.MaxRequestBytes)));
        more.CopyTo(kept.AsSpan(keptBytes));
        keptBytes = length;
    }

    /// <summary>
    /// Reserves memory for the command that is arriving, before more of it is read (P10). If the budget is full, the command is refused
    /// and its bytes are skipped.
    /// </summary>
    private void MakeRoom()
    {
        int needed = Math.Max(reader.Needed, keptBytes);
        bool isLarge = !isSkipping && needed > SmallBytes;
        if (isLarge && needed > share.Bytes && !share.TryGrow(needed - share.Bytes))
        {
            Refuse();
            isLarge = false;
        }

        if (isLarge)
        {
            sender ??= server.Clients.Receive(this, server.Arriving);
            if (kept.Length < needed) Array.Resize(ref kept, needed);
            return;
        }

        if (kept.Length > 2 * SmallBytes) Array.Resize(ref kept, keptBytes); // a small command must not keep the buffer of a large one
        sender?.Dispose();
        sender = null;
        if (share.Bytes > 0) share.Become(0);
    }

    /// <summary>Refuses the command that is arriving, because there is no memory for it.</summary>
    private void Refuse()
    {
        server.Clients.MakeRoom(server.Arriving);
        reader.Abandon();
        errorAfterSkip = "TRYAGAIN this node is receiving too many large values at once"; // its first word depends on what follows
        BeginSkip(kept.AsSpan(0, keptBytes), errorAfterSkip);
        int passed = Skip(kept.AsSpan(0, keptBytes));
        kept.AsSpan(passed, keptBytes - passed).CopyTo(kept);
        keptBytes -= passed;
    }

    /// <summary>Begins to skip the rest of a refused command. The transaction that it belongs to will do nothing.</summary>
    private void BeginSkip(ReadOnlySpan<byte> beginning, string error)
    {
        isSkipping = true;
        BreakTransaction(beginning, error);
    }

    private void BreakTransaction(ReadOnlySpan<byte> beginning, string error)
    {
        if (session.Queue is not null) session.IsQueueBroken = true;
        else if (RespReader.IsWatch(beginning)) session.Watch.Lose([], error);
    }

    private int Skip(ReadOnlySpan<byte> refused)
    {
        isSkipping = reader.Skip(refused, out int passed) != RespFound.Command;
        return passed;
    }

    /// <summary>Returns true if a command after the first one may change keys, so that the client must not repeat all of them.</summary>
    private bool MayLaterCommandsChange()
    {
        for (int i = 1; i < calls.Count; i++)
            if (RedisCommands.Find(calls[i].Span(0)) is { } row && (row.IsWrite || row.Has(CommandTraits.RunsTransaction))
                && !pipeline.IsRefused(i)) return true;

        return mayMoreFollow;
    }

    /// <summary>Begins the next commands that can run together, or else the next one alone.</summary>
    private ValueTask RunNextAsync()
    {
        if (dropped is not null && IsOnlyForReply(calls[next]))
        {
            next++;
            return default;
        }

        next += pipeline.Plan(calls, next);
        if (pipeline.IsPlanned) return pipeline.RunAsync();
        return RedisCommands.Find(calls[next].Span(0)) is { IsOnKeys: true } ofScript && session.Queue is null
            ? pipeline.FindScriptAsync(ofScript, calls[next])
            : AnswerAsync(calls[next++]);
    }

    /// <summary>Returns true for a read that changes nothing for the commands after it.</summary>
    private bool IsOnlyForReply(in RespArgs args) => session is { Queue: null, Watch.Count: 0 }
        && RedisCommands.Find(args.Span(0)) is { IsOnKeys: true, IsWrite: false, Blocking: null, Script: ScriptArgument.None };

    /// <summary>Waits until a starting node knows the rights. Libraries give up if their login or their first commands fail.</summary>
    private async Task AwaitRightsAsync()
    {
        if (reply.Unflushed > 0) await FlushAsync().ConfigureAwait(false);
        using var ends = CancellationTokenSource.CreateLinkedTokenSource(RequestAborted, Stopping);
        await server.Access!.FirstRules.WaitAsync(LongestLogin, ends.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        session.IsEnding |= Stopping.IsCancellationRequested;
    }

    /// <summary>Answers a command that is not on keys.</summary>
    private async ValueTask AnswerAsync(RespArgs args)
    {
        RedisCommand command = RedisCommands.Find(args.Span(0))!; // unknown commands were refused when they were planned
        if (session.AwaitsRights && command.IsAnsweredAtStart && !command.Has(CommandTraits.EndsConnection))
        {
            await AwaitRightsAsync().ConfigureAwait(false);
            if (session.IsEnding) return; // the client connects again, and repeats the command
        }

        long began = server.Requests.Begin();
        int errors = reply.Errors;
        string? error = session.Identify(out Grant grant);
        Permit? permit = null;
        Invocation invocation = session.InvocationOf(command, args);
        if (error is null || command.IsForAll) permit = RedisSession.Judge(grant, invocation, out error);
        if (!session.IsStandalone) error ??= server.MovedTo(invocation);
        bool isWatch = command.Has(CommandTraits.Watches) && session.Queue is null && error?.StartsWith("MOVED", StringComparison.Ordinal) != true; // a client that is sent elsewhere watches there
        ReadOnlyMemory<byte>[] added =
            isWatch ? [.. Enumerable.Range(1, args.Count - 1).Select(invocation.KeyAt).Where(key => !session.Watch.Contains(key))] : [];
        if (error is null && session.Queue is not null && !command.IsNeverQueued) error = Queue(invocation);
        else if (error is null && command.Answer is { } answer) answer(session, args, reply);
        else if (error is null) await AnswerLaterAsync(command, args, permit).ConfigureAwait(false);

        if (error is not null)
        {
            session.IsQueueBroken |= session.Queue is not null;
            if (command.Has(CommandTraits.EndsTransaction)) session.EndTransaction(); // the client may log in again only outside a transaction
            reply.Error(error);
        }

        if (isWatch && reply.Errors > errors) session.Watch.Lose(added, reply.LastError!);
        session.Ended(command, args, reply.Errors > errors ? reply.LastError : null, server.Requests.Since(began));
    }

    /// <summary>
    /// Answers a command that needs other parts of the node. Its reply goes to a separate buffer, because the client may get a timeout error first.
    /// </summary>
    private async ValueTask AnswerLaterAsync(RedisCommand command, RespArgs args, Permit? permit)
    {
        var written = new ByteWriter();
        var apart = new RespWriter(written) { IsVersion3 = reply.IsVersion3 };
        Rights needs = command.Has(CommandTraits.RunsTransaction) ? session.QueueNeeds : command.NeedsWith(args);
        late.Add(command, args, mayChange: command.IsWrite || command.Has(CommandTraits.RunsTransaction));
        late.Begin();
        server.Watch();
        await command.Later!(session, args, apart).ConfigureAwait(false);
        if (!await late.EndAsync().ConfigureAwait(false))
        {
            session.IsEnding |= command.Group == CommandGroup.Channels; // the client does not know its subscriptions
            reply.NoteErrors(apart);
            return;
        }

        if (written.Written is [(byte)'-', .. var failure, _, _])
        {
            reply.Error(RedisErrors.For(command, args, Encoding.UTF8.GetString(failure)));
            return;
        }

        // The right may have ended since the values were read: the command has waited for its write, or the client has read earlier replies slowly (P13).
        // If only writes were carried out, the client may hear of it. It may also have lost another right.
        bool isSubscription = command.Group == CommandGroup.Channels; // each of its messages is checked
        if (permit is not null && needs != Rights.Write && !isSubscription && !await permit.HoldsAsync().ConfigureAwait(false))
        {
            reply.Error((needs & Rights.Write) == 0 ? RedisErrors.Of(Refused.OfEnded(permit))
                : RedisErrors.For(command, args, $"{RedisErrors.Unknown} (your rights changed before the reply was sent)"));
            return;
        }

        // A transaction that has changed keys cannot be refused any more.
        if ((command.Has(CommandTraits.RunsTransaction) || isSubscription) && written.Length > server.FlushAt) answers.Become(written.Length);
        if (TakeRoom(written.Length) is { } error)
        {
            reply.Error(error);
            return;
        }

        await SendAsync(written.WrittenMemory).ConfigureAwait(false);
        reply.NoteErrors(apart);
    }

    /// <summary>Adds a command to the transaction. Returns the error, or null.</summary>
    private string? Queue(in Invocation invocation)
    {
        var command = (RedisCommand)invocation.Row;
        if (command.IsForAll || (command.Run is null && command.Answer is null))
            return $"ERR {command.Name} can be no part of a transaction here";

        if (session.Queue!.Add(invocation) is { } error) return error;
        reply.Status("QUEUED"u8);
        return null;
    }

    /// <summary>Sends the written replies, and waits while the client reads slowly.</summary>
    private ValueTask FlushAsync()
    {
        server.Counters.CountOut(reply.Unflushed);
        reply.Flushed();
        ValueTask<FlushResult> flush = output.FlushAsync();
        if (!flush.IsCompletedSuccessfully) return WaitAsync(flush);
        if (flush.Result.IsCompleted || IsGone) DropReplies();
        return default;
    }

    /// <summary>Keeps further replies out of the pipe. Nobody would take them from it (P10).</summary>
    private void DropReplies()
    {
        reply.Redirect(dropped ??= new ArrayBufferWriter<byte>());
        dropped.ResetWrittenCount();
    }

    private void BeginWaitForClient()
    {
        Volatile.Write(ref flushingSince, Environment.TickCount64);
        server.Watch();
    }

    private async ValueTask WaitAsync(ValueTask<FlushResult> flush)
    {
        Waits++;
        BeginWaitForClient();
        object? arriving = share.Bytes > 0 ? server.Arriving : running.Bytes > 0 ? server.Running : null;
        object? held = pipeline.HoldsAnswers || answers.Bytes > 0 ? server.Answers : arriving;
        Task<FlushResult> flushing = held is null ? flush.AsTask() : server.Clients.WaitAsync(this, flush.AsTask(), held, arriving);
        if (!flushing.IsCompleted && !isReading && !await received.ReceiveUntilAsync(flushing).ConfigureAwait(false)) Abort();
        FlushResult flushed = await flushing.ConfigureAwait(false);
        Volatile.Write(ref flushingSince, 0);
        if (flushed.IsCanceled) session.IsEnding = true;
        if (flushed.IsCompleted || IsGone) DropReplies();
    }
}
