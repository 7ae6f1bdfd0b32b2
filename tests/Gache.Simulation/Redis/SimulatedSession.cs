using System.Buffers;
using System.IO.Pipelines;
using Gache.Commands;
using Gache.Node.Sessions;

namespace Gache.Simulation.Redis;

/// <summary>The node's end of a connection: a real session, whose client reads all replies at once and never leaves.</summary>
#pragma warning disable CA1001 // An idle session must hold no memory, and the world checks that.
internal sealed class SimulatedSession : IClientConnection
#pragma warning restore CA1001
{
    private readonly ArrayBufferWriter<byte> written = new();
    private readonly RedisSession session;
    private bool isWoken;

    /// <summary>Opens the session.</summary>
    public SimulatedSession(RedisPart node, bool isVersion3 = false) =>
        session = new RedisSession(node, this, new RespWriter(written) { IsVersion3 = isVersion3 }, node.LogIn());

    /// <summary>How the commands of the running pipeline have ended.</summary>
    public List<CommandOutcomeKind> Outcomes { get; } = [];

    string IClientConnection.Address => "simulated";

    int IClientConnection.Waits => 0;

    bool IClientConnection.IsGone => false;

    bool IClientConnection.DropsReplies => false;

    CancellationToken IClientConnection.RequestAborted => default;

    CancellationToken IClientConnection.Stopping => default;

    /// <summary>Executes a pipeline. It returns the replies only when all commands have ended, so that one that hangs is found.</summary>
    public async Task<RedisReply[]> RunAsync(IEnumerable<RespArgs> pipeline)
    {
        session.Host.Sessions[session.Id] = session;
        session.Arrived.AddRange(pipeline);
        for (session.Next = 0; session.Next < session.Arrived.Count;) await session.RunNextAsync().ConfigureAwait(false);
        session.Host.Sessions.TryRemove(session.Id, out _);
        session.Reply.Flushed();

        List<RedisReply> all = [];
        for (ReadOnlySpan<byte> rest = written.WrittenSpan; !rest.IsEmpty;) all.Add(RedisReply.Of(Replies.Take(ref rest)));
        List<RedisReply> replies = all.FindAll(static one => !one.IsPush);
        if (replies.Count != session.Arrived.Count || Outcomes.Count != replies.Count
            || replies.Where((reply, i) => reply.IsUnknown && Outcomes[i] != CommandOutcomeKind.Unknown).Any())
            throw new InvalidOperationException($"the replies {string.Join("; ", replies)} have ended as {string.Join("; ", Outcomes)}");

        session.Arrived.Clear();
        Outcomes.Clear();
        written.Clear();
        return [.. all];
    }

    /// <summary>Returns the invalidations for an idle client, if the node has woken its connection.</summary>
    public async Task<RedisReply[]> ReceiveAsync()
    {
        if (!isWoken) return [];
        isWoken = false;
        await session.Tracking!.SendAsync().ConfigureAwait(false);
        return await RunAsync([]).ConfigureAwait(false);
    }

    /// <summary>Chooses the database of the next commands.</summary>
    public void Select(int database) => session.Database = database;

    /// <summary>Does what <c>CLIENT STANDALONE</c> does.</summary>
    public void BecomeStandalone() => session.IsStandalone = true;

    /// <summary>Does what <c>READONLY</c> does.</summary>
    public void BecomeReadOnly() => session.IsReadOnly = true;

    /// <summary>Forgets the watched keys.</summary>
    public void Unwatch() => session.Watch.Clear();

    void IClientConnection.Wake() => isWoken = true;

    bool IClientConnection.IsAway() => false;

    ValueTask IClientConnection.FlushAsync()
    {
        session.Reply.Flushed();
        return default;
    }

    ValueTask<FlushResult> IClientConnection.BeginFlushAsync()
    {
        session.Reply.Flushed();
        return default;
    }

    ValueTask IClientConnection.EndFlushAsync(ValueTask<FlushResult> flush) => default;

    Task IClientConnection.ReceiveUntilAsync(Task blocked) => blocked;

    bool IClientConnection.Poll(long lateIfStartedBy, long stalledIfWaitingSince) => session.Deadline.Poll(session, lateIfStartedBy);
}
