using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication.Tests.Transport;

namespace Gache.Cluster.Tests.Calls;

/// <summary>The cluster port of one node in a test, on a free loopback port. It records the calls that arrive.</summary>
internal sealed class Port : IAsyncDisposable, ICallHandler
{
    public const long MemoryBytes = 512 << 20;

    public static readonly ClusterId Cluster = new(77);

    private readonly Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly ConcurrentDictionary<Socket, (CancellationTokenSource Closed, Task Serving)> accepted = [];
    private readonly Task accepting;
    private ClusterIdentity identity;
    private volatile Socket? newest;

    public Port(uint id, ClusterId? cluster = null, TimeProvider? time = null, int port = 0, IPAddress? ip = null,
        ClusterKey? key = null, bool allowsClearText = false, ClusterKeys? keys = null, long memoryBytes = MemoryBytes)
    {
        identity = new ClusterIdentity(new NodeId(id), cluster ?? Cluster, 1000 + id);
        Server = new CallServer(new CallServerOptions
        {
            Identity = () => Identity,
            Handler = this,
            Memory = new ByteBudget(memoryBytes),
            Logger = Log,
            Time = time ?? PatientTime.Instance,
            Keys = keys ?? (key is null ? null : new ClusterKeys(key)),
            AllowClearText = allowsClearText,
        });
        listener.Bind(new IPEndPoint(ip ?? IPAddress.Loopback, port));
        listener.Listen(1024);
        accepting = AcceptAsync();
    }

    public ClusterIdentity Identity
    {
        get
        {
            lock (accepted) return identity;
        }

        set
        {
            lock (accepted) identity = value;
        }
    }

    public RecordingLogger Log { get; } = new();

    public CallServer Server { get; }

    public string Address => listener.LocalEndPoint!.ToString()!;

    public NodeId Id => Identity.Node;

    /// <summary>The number of accepted connections.</summary>
    public int Accepted { get; private set; }

    public ConcurrentQueue<(Caller From, CallKind Kind, byte[] Body)> Arrived { get; } = [];

    /// <summary>Every caller that connected, refused or not.</summary>
    public ConcurrentQueue<Caller> Met { get; } = [];

    void ICallHandler.Met(Caller who) => Met.Enqueue(who);

    /// <summary>For each long-waiting call, in the order of arrival, a token that is cancelled when its caller gives up.</summary>
    public ConcurrentQueue<CancellationToken> Abandoned { get; } = [];

    /// <summary>Handles a request. By default it returns the request's body.</summary>
    public Action<Caller, CallKind, ReadOnlyMemory<byte>, Action<ReadOnlyMemory<byte>>> Behaviour { get; set; } = (_, _, body, answer) => answer(body);

    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        Action<Caller, CallKind, ReadOnlyMemory<byte>, Action<ReadOnlyMemory<byte>>> behaviour = Behaviour; // a test may change it as soon as the request has arrived
        if (abandoned.CanBeCanceled) Abandoned.Enqueue(abandoned);
        Arrived.Enqueue((from, kind, body.ToArray()));
        behaviour(from, kind, body, answer);
    }

    /// <summary>Closes every connection, as a crash would.</summary>
    public void Kill()
    {
        // A copy: the caller may dial again before the loop ends, and that connection must stay.
        foreach ((Socket socket, (CancellationTokenSource closed, _)) in accepted.ToArray())
        {
            socket.Close(0);
            closed.Cancel();
        }
    }

    /// <summary>Resets the connection that was accepted last.</summary>
    public void ResetNewest() => newest!.Close(0);

    public async ValueTask DisposeAsync()
    {
        listener.Dispose();
        await accepting;
        Kill();
        await Task.WhenAll(accepted.Values.Select(a => a.Serving));
        Server.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                Socket socket = newest = await listener.AcceptAsync();
                Accepted++;
                var closed = new CancellationTokenSource();

                // Serve only a listed connection. Otherwise a request could arrive on one that Kill does not find.
                var listed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                accepted[socket] = (closed, ServeAsync(socket, listed.Task, closed.Token));
                listed.SetResult();
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The test is over.
        }
    }

    private async Task ServeAsync(Socket socket, Task listed, CancellationToken closed)
    {
        using var stream = new NetworkStream(socket, ownsSocket: true);
        await listed;
        await Server.ServeAsync(new StreamPipe(stream), "127.0.0.1:1", () => socket.Close(0), closed);
    }

    private sealed class StreamPipe(Stream stream) : IDuplexPipe
    {
        public PipeReader Input { get; } = PipeReader.Create(stream, new StreamPipeReaderOptions(leaveOpen: true));

        public PipeWriter Output { get; } = PipeWriter.Create(stream, new StreamPipeWriterOptions(leaveOpen: true));
    }
}
