using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Redis;
using Gache.Server.Hosting.Clients;
using Gache.Server.Resp;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Xunit;

namespace Gache.Server.Tests.Redis;

/// <summary>A Redis server without sockets, for tests that decide when a client sends and how much it reads.</summary>
internal sealed class PipedServer : IDisposable
{
    public PipedServer(TestNode node) => Listener = new RedisListener(node.Host.Settings, node.Host.Parts);

    private PipedServer(RedisListener listener) => Listener = listener;

    public RedisListener Listener { get; }

    public RedisHost Server => Listener.Host;

    /// <summary>Returns a server that disconnects no idle client for its transaction, however long the test takes.</summary>
    public static PipedServer WithoutCutOffs(TestNode node) =>
        new(new RedisListener(new RedisHost(node.Host.Settings, node.Host.Parts, new Random(1)), new SlowClients(new HandClock())));

    /// <summary>Connects a client.</summary>
    /// <param name="unread">The number of bytes from which on the server waits for the client to read.</param>
    public PipedClient Connect(int unread = 64 * 1024) => new(Listener, unread);

    /// <summary>Connects a client whose reads and blocking commands end when it is cut off, as those of a socket do.</summary>
    public PipedClient ConnectClosable() => new(Listener, 64 * 1024, isClosable: true);

    /// <summary>True while a command waits for the memory of its reply.</summary>
    public bool IsAReplyWaiting => !Server.Node.Gates.Own.Retries.IsIdle;

    public Task UntilAReplyWaitsAsync() => Polling.UntilAsync(() => IsAReplyWaiting);

    public void Dispose() => Listener.Dispose();
}

/// <summary>A client of a <see cref="PipedServer"/>. When <see cref="SendAsync"/> or <see cref="ReadAsync"/> returns, the server has gone on as far as it can without a wait.</summary>
internal sealed class PipedClient : IAsyncDisposable
{
    private readonly Pipe toNode = new(new PipeOptions(readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));
    private readonly Pipe toClient;
    private readonly Stream replies;
    private readonly Link connection;
    private readonly Task serving;
    private readonly CancellationTokenSource closed = new();

    public PipedClient(RedisListener server, int unread, bool isClosable = false)
    {
        toClient = new Pipe(new PipeOptions(
            writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: unread, resumeWriterThreshold: Math.Max(1, unread / 2),
            useSynchronizationContext: false));
        replies = toClient.Reader.AsStream();
        connection = new Link(new Transport(toNode.Reader, toClient.Writer));
        if (isClosable)
        {
            (connection.ConnectionClosed, connection.Closed) = (closed.Token, closed);
            closed.Token.Register(() => toNode.Writer.Complete());
        }

        serving = server.ServeAsync(connection);
        Connection = (RedisConnection)server.Host.Sessions[server.Host.Sessions.Keys.Max()].Connection;
    }

    /// <summary>The server's side of the connection.</summary>
    public RedisConnection Connection { get; }

    /// <summary>True if the server has disconnected the client.</summary>
    public bool IsCutOff => connection.IsAborted;

    /// <summary>Completes when the server has ended the connection.</summary>
    public Task Served => serving;

    public async Task SendAsync(ReadOnlyMemory<byte> bytes) => await toNode.Writer.WriteAsync(bytes, TestContext.Current.CancellationToken);

    /// <summary>Closes the sending side of a closable client.</summary>
    public Task EndSendingAsync() => closed.CancelAsync();

    /// <summary>Sends a command, and does <see cref="ReadAsync"/>.</summary>
    public async Task<string> AskAsync(params string[] words)
    {
        await SendAsync(RespClient.Encode(words));
        return await ReadAsync();
    }

    /// <summary>Reads one reply that is no array. Returns its first line.</summary>
    public async Task<string> ReadAsync()
    {
        string first = await ReadLineAsync();
        if (first[0] != '$' || first == "$-1") return first;
        byte[] value = new byte[int.Parse(first[1..], CultureInfo.InvariantCulture) + 2];
        await replies.ReadExactlyAsync(value, TestContext.Current.CancellationToken);
        return first;
    }

    /// <summary>Reads only the next line.</summary>
    public async Task<string> ReadLineAsync()
    {
        var line = new List<byte>();
        byte[] one = new byte[1];
        while (line is not [.., (byte)'\r', (byte)'\n'])
        {
            await replies.ReadExactlyAsync(one, TestContext.Current.CancellationToken);
            line.Add(one[0]);
        }

        return Encoding.UTF8.GetString([.. line[..^2]]);
    }

    public async ValueTask DisposeAsync()
    {
        await toClient.Reader.CompleteAsync();
        await toNode.Writer.CompleteAsync();
        await serving;
        closed.Dispose();
    }

    private sealed class Link(IDuplexPipe transport) : ConnectionContext
    {
        private volatile bool isAborted;

        public bool IsAborted => isAborted;

        public CancellationTokenSource? Closed { get; set; }

        public override string ConnectionId { get; set; } = "1";

        public override EndPoint? LocalEndPoint { get; set; } = new IPEndPoint(IPAddress.Loopback, 1); // where no TLS is needed

        public override IFeatureCollection Features { get; } = new FeatureCollection();

        public override IDictionary<object, object?> Items { get; set; } = new Dictionary<object, object?>();

        public override IDuplexPipe Transport { get; set; } = transport;

        public override void Abort(ConnectionAbortedException abortReason)
        {
            isAborted = true;
            _ = Closed?.CancelAsync();
        }
    }

    private sealed class Transport(PipeReader input, PipeWriter output) : IDuplexPipe
    {
        public PipeReader Input => input;

        public PipeWriter Output => output;
    }
}
