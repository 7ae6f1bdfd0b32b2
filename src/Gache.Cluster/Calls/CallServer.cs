using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Security.Authentication;
using Gache.Cluster.Calls.Inbound;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Primitives.Pipes;
using Gache.Replication.Transport.Wire;

namespace Gache.Cluster.Calls;

/// <summary>The receiving side of a cluster port. Takes connections from any listener, and passes their requests to a handler.</summary>
/// <remarks>
/// The memory that slow, silent or faulty peers can hold is bounded. A connection with too many requests or bytes is not read further. If all
/// connections together hold too many bytes, requests are refused. A preamble, a frame, and the taking of an answer each have a time limit.
/// </remarks>
public sealed class CallServer : IDisposable
{
    private readonly CallServerOptions options;
    private readonly ByteBudget budget;
    private readonly Complaints complaints;
    private readonly ConcurrentDictionary<ServedConnection, byte> connections = [];
    private readonly ITimer watch;
    private volatile bool isStopping;

    /// <summary>Creates the server. It does not listen by itself.</summary>
    public CallServer(CallServerOptions options)
    {
        this.options = options;
        budget = options.Memory.Part(MemoryBudgets.ReceivedCalls);
        complaints = new Complaints(options.Time);
        watch = options.Time.CreateTimer(_ => Watch(), null, CallTimes.Watch, CallTimes.Watch);
    }

    /// <summary>The counters of this server.</summary>
    public CallCounters Counters => options.Counters;

    /// <summary>The bytes of requests and answers that are held now.</summary>
    public long HeldBytes => budget.Taken;

    /// <summary>Serves one accepted connection until it ends.</summary>
    /// <param name="connection">Both directions of the connection. They are completed at the end.</param>
    /// <param name="remote">Where the connection comes from, for the log, <c>address:port</c>.</param>
    /// <param name="abort">Ends the connection at once, even if something is not sent yet. May be called when the connection has already gone.</param>
    /// <param name="closed">Cancelled when the connection has gone, or was ended by somebody else.</param>
    public Task ServeAsync(IDuplexPipe connection, string remote, Action abort, CancellationToken closed) =>
        ServeAsync(connection, remote, abort, commandsBegan: null, closed);

    /// <summary>Serves a connection that a socket loop reads.</summary>
    /// <param name="connection">Both directions of the connection. They are completed at the end.</param>
    /// <param name="remote">Where the connection comes from, for the log, <c>address:port</c>.</param>
    /// <param name="abort">Ends the connection at once.</param>
    /// <param name="commandsBegan">
    /// Called when the first Redis command or wait arrives. Later ones run on the loop, so move the connection to a loop of the clients.
    /// </param>
    /// <param name="closed">Cancelled when the connection has gone, or was ended by somebody else.</param>
    public async Task ServeAsync(IDuplexPipe connection, string remote, Action abort, Action? commandsBegan, CancellationToken closed)
    {
        if (options.Keys is not { } keys)
        {
            await ServeAsync(Create(connection, mayCall: true), closed).ConfigureAwait(false);
            return;
        }

        using var deadline = new CancellationTokenSource(CallTimes.Preamble, options.Time);
        var handshake = new PeerHandshake(keys.Current);
        (TlsPipe? secure, string? fault) = await SecureAsync(connection, handshake, keys, deadline.Token).ConfigureAwait(false);
        if (secure is not null || fault is not null) keys.Handshakes.Count(SecurePort.Cluster, fault is null);
        using CancellationTokenRegistration dropping = secure is null ? default : keys.WhenDropped(handshake.Pair!).Register(abort);
        using (secure)
        {
            bool mayCall = secure is not null || options.AllowClearText;
            if (fault is null) await ServeAsync(Create(secure ?? connection, mayCall), closed).ConfigureAwait(false);
            else Refuse(remote, fault);
            if (secure is null && fault is null) return; // the connection was completed
            if (fault is not null) abort();
            await connection.Input.CompleteAsync().ConfigureAwait(false);
            await connection.Output.CompleteAsync().ConfigureAwait(false);
        }

        ServedConnection Create(IDuplexPipe transport, bool mayCall) =>
            new(transport, mayCall, remote, abort, options, budget, complaints) { CommandsBegan = commandsBegan };
    }

    /// <summary>Returns the connection with TLS, or why there is none. Both are null for clear text; nothing was consumed then.</summary>
    private static async Task<(TlsPipe? Pipe, string? Fault)> SecureAsync(
        IDuplexPipe connection, PeerHandshake handshake, ClusterKeys keys, CancellationToken deadline)
    {
        bool isTls = false;
        try
        {
            ReadResult first = await connection.Input.ReadAsync(deadline).ConfigureAwait(false);
            isTls = TlsGreeting.Is(first.Buffer.FirstSpan);
            if (!isTls && !first.Buffer.IsEmpty) keys.Handshakes.CountClear(SecurePort.Cluster); // a probe of the port sends nothing
            connection.Input.AdvanceTo(first.Buffer.Start);
            if (!isTls) return (null, null);
            return (await TlsPipe.AcceptAsync(connection, handshake.ForAcceptor, PipeScheduler.ThreadPool, deadline)
                .ConfigureAwait(false), null);
        }
        catch (Exception e) when (e is AuthenticationException or IOException or OperationCanceledException or ObjectDisposedException)
        {
            return (null, isTls ? handshake.Explain(e) : "the peer did not identify itself in time");
        }
    }

    private void Refuse(string remote, string fault)
    {
        options.Counters.ConnectionRefused();
        string host = remote[..Math.Max(remote.LastIndexOf(':'), 0)];
        if (complaints.IsNews(host, fault)) options.Logger.RefusedDialler(host, fault);
    }

    private async Task ServeAsync(ServedConnection served, CancellationToken closed)
    {
        connections.TryAdd(served, 0);
        try
        {
            if (isStopping) served.BeginStop();
            await served.RunAsync(closed).ConfigureAwait(false);
        }
        finally
        {
            connections.TryRemove(served, out _);
        }
    }

    /// <summary>Takes no more requests, and refuses those that still come. Asks callers to close their connections once they have their answers.</summary>
    public void BeginStop()
    {
        isStopping = true;
        foreach (ServedConnection connection in connections.Keys) connection.BeginStop();
    }

    /// <summary>Stops watching the connections. The listener that accepted them must end them.</summary>
    public void Dispose() => watch.Dispose();

    private void Watch()
    {
        foreach (ServedConnection connection in connections.Keys) connection.Watch();
    }
}
