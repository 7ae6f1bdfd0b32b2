using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Gache.Server.Hosting.Sockets;

namespace Gache.Bench.Bare.Limit;

/// <summary>The least that a follower does for the writes of its clients. Those of one poll go to the leader in one packet.</summary>
/// <remarks>It parses nothing. Commands must arrive whole, and have only their first asterisk. The leader answers each with OK.</remarks>
/// <param name="leader">A connection to the leader's port for clients. It does not block.</param>
/// <param name="loop">Serves all sockets.</param>
internal sealed class Forwarder(Socket leader, SocketLoop loop) : ILoopSocket
{
    private readonly ArrayBufferWriter<byte> unsent = new();
    private readonly Queue<Socket> waiting = new();
    private readonly byte[] received = new byte[64 * 1024];
    private int replyBytes; // received, and not passed on yet

    private static ReadOnlySpan<byte> Ok => "+OK\r\n"u8;

    /// <summary>Accepts clients until the process is ended.</summary>
    public static void Run(int port, int leaderPort)
    {
        using var loop = new SocketLoop();
        using Socket leader = PeerStream.Connect(new IPEndPoint(IPAddress.Loopback, leaderPort));
        var forwarder = new Forwarder(leader, loop);
        Add(leader, forwarder);
        using Socket listener = PeerStream.Listen(new IPEndPoint(IPAddress.Loopback, port));
        while (true)
        {
            Socket client = listener.Accept();
            Add(client, new Client(client, forwarder));
        }

        void Add(Socket socket, ILoopSocket handler)
        {
            (socket.NoDelay, socket.Blocking) = (true, false);
            loop.Add((int)socket.Handle, handler);
        }
    }

    /// <summary>Passes the leader's replies on.</summary>
    public void Handle(SocketEvents events)
    {
        replyBytes += leader.Receive(received, SocketFlags.None, out _);
        for (; replyBytes >= Ok.Length; replyBytes -= Ok.Length)
            if (waiting.Dequeue() is { SafeHandle.IsClosed: false } client) client.Send(Ok, SocketFlags.None, out _);
    }

    private void Receive(Socket client)
    {
        Span<byte> commands = received.AsSpan(0, client.Receive(received, SocketFlags.None, out SocketError error));
        if (error == SocketError.WouldBlock) return;
        if (commands.IsEmpty)
        {
            loop.Remove((int)client.Handle);
            client.Dispose();
            return;
        }

        if (unsent.WrittenCount == 0) loop.Defer(Flush);
        unsent.Write(commands);
        for (int left = commands.Count((byte)'*'); left > 0; left--) waiting.Enqueue(client);
    }

    private void Flush()
    {
        if (leader.Send(unsent.WrittenSpan) < unsent.WrittenCount) throw new IOException("the leader does not read");
        unsent.ResetWrittenCount();
    }

    private sealed class Client(Socket socket, Forwarder forwarder) : ILoopSocket
    {
        public void Handle(SocketEvents events) => forwarder.Receive(socket);
    }
}
