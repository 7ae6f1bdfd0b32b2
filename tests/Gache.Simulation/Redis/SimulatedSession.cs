using System.Buffers;
using System.IO.Pipelines;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Commands.Blocked;
using Gache.Redis;
using Gache.Redis.PubSub;

namespace Gache.Simulation.Redis;

/// <summary>The ways in which a client is interrupted while its commands run.</summary>
internal enum Interruption
{
    /// <summary>Its process dies, and the connection is reset.</summary>
    Reset,

    /// <summary>It closes its sending side, and still reads.</summary>
    HalfClose,

    /// <summary>Its machine stops answering. The connection ends some seconds later.</summary>
    Vanish,

    /// <summary>Another client sends <c>CLIENT UNBLOCK</c>.</summary>
    Unblock,
}

/// <summary>The node's end of a connection: a real session, whose client may read slowly or leave.</summary>
/// <remarks>The checks also get the replies that a client which has left cannot read. So they know which jobs were taken for it.</remarks>
#pragma warning disable CA1001 // An idle session must hold no memory, and the world checks that.
internal sealed class SimulatedSession : IClientConnection
#pragma warning restore CA1001
{
    private static readonly TimeSpan KeepaliveTime = TimeSpan.FromSeconds(8);

    private readonly ArrayBufferWriter<byte> written = new();
    private readonly CancellationTokenSource inputEnded = new();
    private readonly RedisProcess node;
    private readonly RedisSession session;
    private bool isWoken;
    private bool isAway;

    /// <summary>Opens the session.</summary>
    public SimulatedSession(RedisProcess node, bool isVersion3 = false, bool isAdmin = false)
    {
        var reply = new RespWriter(written) { IsVersion3 = isVersion3 };
        (this.node, session) = (node, new RedisSession(node.Host, this, reply, node.LogIn(isAdmin), null, null) { Ended = Outcomes.Add });
    }

    /// <summary>The name of the login. It depends on whether the node knew the users when the session was opened.</summary>
    public string User
    {
        get
        {
            session.Login.Identify(out Grant grant);
            return grant.Name;
        }
    }

    /// <summary>Returns how long the client takes to read the next replies; null if it reads at once.</summary>
    public Func<TimeSpan>? NextReadPause { get; set; }

    /// <summary>Takes the messages that come with the replies of a pipeline; null if none may come.</summary>
    public Action<RedisReply>? Receive { get; set; }

    /// <summary>The most bytes of replies that the session has written without a wait for the client.</summary>
    public long MostUnflushedBytes { get; private set; }

    /// <summary>True if the client sends nothing any more.</summary>
    public bool HasLeft => isAway || inputEnded.IsCancellationRequested;

    /// <summary>True if the client was interrupted between two tries of its blocking command. No further try may begin then.</summary>
    public bool MustTakeNothing { get; private set; }

    /// <summary>How the commands of the running pipeline have ended.</summary>
    public List<CommandOutcomeKind> Outcomes { get; } = [];

    (int Used, int Free) IClientConnection.Arriving => default;

    bool IClientConnection.HasLeft => IsGone || inputEnded.IsCancellationRequested;

    bool IClientConnection.WaitsForMemory => false;

    bool IClientConnection.WaitsForClient => false;

    /// <inheritdoc/>
    public int Waits { get; private set; }

    /// <inheritdoc/>
    public bool IsGone { get; private set; }

    /// <inheritdoc/>
    public bool DropsReplies { get; private set; }

    CancellationToken IClientConnection.RequestAborted => inputEnded.Token;

    CancellationToken IClientConnection.Stopping => default;

    /// <summary>Executes a pipeline. It returns the replies only when all commands have ended, so that one that hangs is found.</summary>
    public async Task<RedisReply[]> RunAsync(IEnumerable<RespArgs> pipeline)
    {
        session.Host.Sessions[session.Id] = session;
        session.Arrived.AddRange(pipeline);
        for (session.Next = 0; session.Next < session.Arrived.Count && !(HasLeft && session.IsEnding);)
        {
            await session.BeginNextAsync().ConfigureAwait(false);
            await session.EndNextAsync().ConfigureAwait(false);
            if (session.Reply.Unflushed >= node.Host.FlushAt) await FlushAsync().ConfigureAwait(false);
            if (session is { IsEnding: true, Subscriber: not null }) Abort(); // it cannot know its subscriptions
        }

        session.Host.Sessions.TryRemove(session.Id, out _);
        session.Reply.Flushed();

        List<RedisReply> all = [];
        for (ReadOnlySpan<byte> rest = written.WrittenSpan; !rest.IsEmpty;) all.Add(RedisReply.Of(Replies.Take(ref rest)));
        if (Receive is { } receive) all.FindAll(IsMessage).ForEach(receive);
        if (Receive is not null) all.RemoveAll(IsMessage);
        List<RedisReply> replies = all.FindAll(static one => !one.IsPush);
        if (HasLeft)
        {
            all.AddRange(Enumerable.Repeat(MustTakeNothing ? RedisSocket.NotConnected : RedisSocket.Broken, Missing(replies)));
            session.Dispose();
        }
        else if (Missing(replies) != 0 || Outcomes.Count != replies.Count
            || replies.Where((reply, i) => reply.IsUnknown && Outcomes[i] != CommandOutcomeKind.Unknown).Any())
        {
            throw new InvalidOperationException($"the replies {string.Join("; ", replies)} have ended as {string.Join("; ", Outcomes)}");
        }

        session.Arrived.Clear();
        Outcomes.Clear();
        written.Clear();
        return [.. all];
    }

    /// <summary>Interrupts the client, if its commands are running. Call it in the process.</summary>
    public void Interrupt(Interruption how)
    {
        if (session.Arrived.Count == 0) return;
        MustTakeNothing |= session.Blocked?.Command?.State == BlockedState.Waiting;
        IsGone |= how == Interruption.Reset;
        isAway |= how == Interruption.Vanish;
        if (how == Interruption.Unblock) session.Blocked?.TryUnblock(withError: false);
        else if (how == Interruption.Vanish) node.Process.After(KeepaliveTime, () => Interrupt(Interruption.Reset));
        else inputEnded.Cancel();
    }

    /// <summary>Returns the invalidations for an idle client, if the node has woken its connection.</summary>
    public async Task<RedisReply[]> ReceiveAsync()
    {
        if (!isWoken) return [];
        isWoken = false;
        await session.Tracking!.SendAsync().ConfigureAwait(false);
        return await RunAsync([]).ConfigureAwait(false);
    }

    /// <summary>Sends a subscriber its messages until the connection ends, and then ends the session. Call it in the process.</summary>
    public async Task ListenAsync(Action<RedisReply> receive)
    {
        var ended = new TaskCompletionSource<bool>();
        inputEnded.Token.Register(() => ended.SetResult(true));
        session.Host.Sessions[session.Id] = session;
        if (session.Subscriber is not null)
            await new MessageSender(session, session.Reply, DeliverAsync).SendUntilAsync(ended.Task).ConfigureAwait(false);

        session.Host.Sessions.TryRemove(session.Id, out _);
        session.Dispose();

        ValueTask DeliverAsync()
        {
            ValueTask<FlushResult> flush = BeginFlushAsync();
            for (ReadOnlySpan<byte> rest = written.WrittenSpan; !rest.IsEmpty;) receive(RedisReply.Of(Replies.Take(ref rest)));
            written.Clear();
            return EndFlushAsync(flush);
        }
    }

    void IClientConnection.Wake() => isWoken = true;

    /// <inheritdoc/>
    public void Abort()
    {
        (session.IsEnding, IsGone) = (true, true);
        inputEnded.Cancel();
    }

    void IClientConnection.Close() => Abort();

    void IClientConnection.CutOff(SlowReason reason) => Abort();

    void IClientConnection.CloseIfIdleSince(long milliseconds)
    {
    }

    bool IClientConnection.IsAway() => isAway;

    /// <inheritdoc/>
    public async ValueTask FlushAsync() => await EndFlushAsync(BeginFlushAsync()).ConfigureAwait(false);

    /// <inheritdoc/>
    public ValueTask<FlushResult> BeginFlushAsync()
    {
        MostUnflushedBytes = Math.Max(MostUnflushedBytes, session.Reply.Unflushed);
        session.Reply.Flushed();
        DropsReplies = IsGone;
        if (IsGone || NextReadPause?.Invoke() is not { } pause) return default;
        var read = new TaskCompletionSource<FlushResult>();
        node.Process.After(pause, () => read.SetResult(default));
        return new(read.Task);
    }

    /// <inheritdoc/>
    public async ValueTask EndFlushAsync(ValueTask<FlushResult> flush)
    {
        if (!flush.IsCompleted) Waits++;
        await flush.ConfigureAwait(false);
    }

    Task IClientConnection.ReceiveUntilAsync(Task blocked) => blocked;

    bool IClientConnection.Poll(long lateIfStartedBy, long stalledIfWaitingSince) => session.Deadline.Poll(lateIfStartedBy);

    private static bool IsMessage(RedisReply reply) =>
        reply.Wire[0] == '*' && reply.Items() is [{ Text: "message" or "pmessage" or "smessage" }, ..];

    private int Missing(List<RedisReply> replies) => session.Arrived.Count - replies.Count;
}
