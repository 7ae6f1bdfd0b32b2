using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Replication.Transport;
using Gache.Replication.Transport.Wire;
using Gache.Tests;

namespace Gache.Replication.Tests.Transport;

/// <summary>Connects to a raft port and sends any bytes, valid or not.</summary>
internal sealed class RawPeer : IDisposable
{
    private readonly int port;
    private Socket? socket;

    public RawPeer(Peer target) => port = target.Port;

    /// <summary>The connection. It begins with its first use, because the other end allows only a second for the preamble.</summary>
    private Socket Socket => socket ??= Connect();

    public void Send(ReadOnlySpan<byte> bytes) => Socket.Send(bytes);

    /// <summary>Sends a preamble, reads the answer, and confirms it if it was accepted.</summary>
    public PreambleAnswer Introduce(PeerIdentity identity, NodeId expected, ConnectionKind kind = ConnectionKind.Control)
    {
        PreambleAnswer? answer = null;
        StallMeter.ExchangeAsync(TransportTimes.Preamble, () =>
        {
            socket?.Dispose(); // of a round that a stall has spoiled
            socket = Connect();
            answer = IntroduceOnce(identity, expected, kind);
            return Task.CompletedTask;
        }).GetAwaiter().GetResult(); // it has ended already
        return answer!;
    }

    /// <summary>Returns whether the other end has closed the connection.</summary>
    public bool IsClosed()
    {
        if (!Socket.Poll(0, SelectMode.SelectRead)) return false;
        int count = Socket.Receive(new byte[256], 0, 256, SocketFlags.None, out SocketError error);
        return count == 0 || error == SocketError.ConnectionReset;
    }

    public void Dispose() => socket?.Dispose();

    private Socket Connect()
    {
        var connected = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 10_000 };
        connected.Connect(IPAddress.Loopback, port);
        return connected;
    }

    private PreambleAnswer IntroduceOnce(PeerIdentity identity, NodeId expected, ConnectionKind kind)
    {
        Send(new Preamble(kind, identity, expected).Encode());
        byte[] header = Receive(PreambleEnvelope.HeaderLength);
        PreambleEnvelope.TryReadHeader(header, PreambleEnvelope.AcceptorMagic, out int length, out _);
        PreambleAnswer answer = PreambleAnswer.TryDecode(Receive(length), out _)!;
        if (answer.Refusal is null) Send([PreambleEnvelope.Confirmation]);
        return answer;
    }

    private byte[] Receive(int count)
    {
        byte[] bytes = new byte[count];
        for (int received = 0; received < count;)
        {
            int now = Socket.Receive(bytes.AsSpan(received));
            if (now == 0) throw new EndOfStreamException();
            received += now;
        }

        return bytes;
    }
}
