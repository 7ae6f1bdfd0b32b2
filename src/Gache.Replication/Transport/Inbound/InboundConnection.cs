using System.Buffers.Binary;
using System.Net.Sockets;
using Gache.Primitives.Keys;
using Gache.Replication.Transport.Outbound;
using Gache.Replication.Transport.Peers;
using Gache.Replication.Transport.Wire;
using Microsoft.Extensions.Logging;

namespace Gache.Replication.Transport.Inbound;

/// <summary>One accepted connection and its thread. Reads who dials, lets the replica decide, then receives until the connection ends.</summary>
internal sealed class InboundConnection(Socket socket, TransportEnvironment environment, PeerProcesses processes, ITransportEvents replica, PeerLinks links) : IDisposable
{
    private const string LeftDialler = "a peer that disconnected";

    /// <summary>A larger message gives work to two threads: this one applies earlier entries while the log's thread syncs.</summary>
    private const int MaxLoneBytes = 32 * 1024;

    private static readonly TimeSpan BetweenLooks = TimeSpan.FromMilliseconds(1);

    private readonly string remote = socket.RemoteEndPoint?.ToString() ?? "unknown";
    private readonly PeerWire wire = new(socket);
    private readonly Deadline deadline = Deadline.In(environment.Time, TransportTimes.Preamble); // for the dialler to identify itself

    /// <summary>Serves the connection until it ends, or until somebody else takes it over.</summary>
    public void Run()
    {
        if (!TryServe()) environment.TakeCaller!(socket);
    }

    /// <summary>Frees the memory of the connection. Does not close it, because somebody else may have taken it over.</summary>
    public void Dispose() => wire.Dispose();

    /// <summary>Serves a peer. Returns false if the connection is for <see cref="TransportEnvironment.TakeCaller"/>.</summary>
    private bool TryServe()
    {
        bool isCallers = false;
        using CancellationTokenRegistration stopping = environment.Stopped.Register(socket.Dispose);
        try
        {
            PeerSocket.Configure(socket);
            Span<byte> first = stackalloc byte[sizeof(uint)];
            bool hasSpoken = TryPeek(first);
            if (hasSpoken && HttpStranger.Is(first))
            {
                AnswerHttp();
                return true;
            }

            bool isSecure = hasSpoken && environment.Keys is not null && TlsGreeting.Is(first);
            isCallers = hasSpoken && environment.TakeCaller is not null
                && (isSecure ? IsCallersGreeting() : BinaryPrimitives.ReadUInt32LittleEndian(first) == PreambleEnvelope.CallerMagic);
            if (isCallers) return false;
            if (environment.Keys is { } keys && hasSpoken)
            {
                string? fault = isSecure ? wire.SecureAsAcceptor(keys.Current, deadline) : null;
                if (isSecure) keys.Handshakes.Count(SecurePort.Raft, fault is null);
                else keys.Handshakes.CountClear(SecurePort.Raft);
                if (fault is not null)
                {
                    SayStranger(fault);
                    return true;
                }
            }

            if (Welcome(isSecure) is not { } connection) return true;
            if (processes.TryAdd(connection, out string? refusal) is { } process) Carry(connection, process);
            else SayRefused(connection.Kind, connection.Peer, refusal!);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection ended before it was established, so nobody relied on it.
        }
        finally
        {
            if (!isCallers) socket.Dispose();
        }

        return true;
    }

    /// <summary>Looks at the first bytes, which tell who dials. Does not consume them.</summary>
    /// <returns>False if the bytes did not arrive.</returns>
    private bool TryPeek(Span<byte> first)
    {
        while (PeerSocket.Await(socket, SelectMode.SelectRead, deadline))
        {
            int count = socket.Receive(first, SocketFlags.Peek, out SocketError error);
            if (error == SocketError.Success && count == first.Length) return true;
            if (error is not (SocketError.Success or SocketError.WouldBlock) || count == 0) return false;
            environment.Stopped.WaitHandle.WaitOne(BetweenLooks); // the rest of the first bytes is on its way
        }

        return false;
    }

    /// <summary>Looks at the whole first message of a TLS client, which tells whether it wants to make calls. Does not consume it.</summary>
    private bool IsCallersGreeting()
    {
        byte[] greeting = new byte[TlsGreeting.MaxLength];
        while (PeerSocket.Await(socket, SelectMode.SelectRead, deadline))
        {
            int count = socket.Receive(greeting, SocketFlags.Peek, out SocketError error);
            if (error == SocketError.Success && TlsGreeting.IsWhole(greeting.AsSpan(0, count))) return TlsGreeting.IsCallers(greeting.AsSpan(0, count));
            if (error is not (SocketError.Success or SocketError.WouldBlock) || count == 0) return false;
            environment.Stopped.WaitHandle.WaitOne(BetweenLooks); // the rest is on its way
        }

        return false;
    }

    private void AnswerHttp()
    {
        // Read the request first. Closing a socket with unread bytes resets the connection, and the client would not see the answer.
        Span<byte> request = stackalloc byte[4_096];
        _ = socket.Receive(request, SocketFlags.None, out _);
        wire.TrySendAll(HttpStranger.Answer("raft port"));
        socket.Shutdown(SocketShutdown.Send);
        SayStranger(HttpStranger.Fault);
    }

    private PeerConnection? Welcome(bool isSecure)
    {
        byte[]? body = wire.ReceiveEnvelope(PreambleEnvelope.DiallerMagic, deadline, out string fault);
        if (body is not null && !isSecure && !environment.AllowsClearText)
        {
            const string NeedsKey = "this cluster requires its cluster key: "
                + "start the connecting node with --cluster-key and the same key file";
            wire.TrySendAll(new PreambleAnswer(null, NeedsKey).Encode());
            SayStranger("the peer has no cluster key. Start it with --cluster-key and the same key file");
            return null;
        }

        PeerIdentity own = environment.Identity;
        Preamble? preamble = body is null ? null : Preamble.TryDecode(body, out fault);
        if (preamble is null)
        {
            // Without a valid envelope, there is nobody to answer. A dialler of another version should read the reason.
            if (body is not null) wire.TrySendAll(new PreambleAnswer(null, fault).Encode());
            SayStranger(fault);
            return null;
        }

        if (preamble.Kind == ConnectionKind.Probe)
        {
            if (!preamble.ExpectedReceiver.IsNone) replica.Claimed(preamble.Sender, preamble.ExpectedReceiver);
            wire.TrySendAll(new PreambleAnswer(own, null).Encode());
            return null;
        }

        // A second process with the id of a live member is refused first. Otherwise the replica would take its address for the member's. The replica
        // checks all others before this node's own check, because a foreign dialler may tell it that it must not found a shard.
        string? refusal = processes.RefuseRival(preamble.Sender)
            ?? replica.Judge(preamble.Sender, preamble.ExpectedReceiver)
            ?? preamble.Sender.MismatchWith(own, preamble.ExpectedReceiver);
        wire.TrySendAll(new PreambleAnswer(own, refusal).Encode());
        if (refusal is not null)
        {
            SayRefused(preamble.Kind, preamble.Sender, refusal);
            return null;
        }

        // A dialler that got no answer in time is gone. Do not report its connection, only to report its loss at once.
        Span<byte> confirmation = stackalloc byte[1];
        if (!wire.TryReceiveAll(confirmation, deadline) || confirmation[0] != PreambleEnvelope.Confirmation) return null;
        environment.Said.Forget(Subject(preamble.Sender));
        environment.Said.Forget(LeftDialler);
        return new PeerConnection(wire, isDialled: false, preamble, own) { Since = environment.Time.GetTimestamp() };
    }

    private void Carry(PeerConnection connection, PeerProcess process)
    {
        bool isControl = connection.Kind == ConnectionKind.Control;
        if (isControl)
        {
            socket.ReceiveTimeout = (int)TransportTimes.Silence.TotalMilliseconds;
            if (!connection.IsDialBack) links.DialBack(connection.Peer);
        }

        using CancellationTokenRegistration dropping = environment.Keys is { } keys && wire.Pair is { } pair
            ? keys.WhenDropped(pair).Register(() => connection.Close("this node no longer trusts the peer's cluster key"))
            : default;
        try
        {
            connection.Close(Receive(connection, process));
        }
        finally
        {
            processes.Lost(connection);
            if (isControl) links.EndDialBack(connection.Peer.Node);
        }
    }

    // Returns why the connection ended.
    private string Receive(PeerConnection connection, PeerProcess process)
    {
        var buffer = new FrameBuffer();
        while (true)
        {
            int count;
            SocketError error;
            try
            {
                count = wire.Receive(buffer.Free(), out error);
            }
            catch (ObjectDisposedException)
            {
                return "this node closed the connection";
            }

            if (error == SocketError.TimedOut) return $"the peer sent nothing for {TransportTimes.Silence.TotalSeconds} s";
            if (error != SocketError.Success) return $"the connection broke: {error}";
            if (count == 0) return "the peer closed the connection";

            process.LastHeard = environment.Time.GetTimestamp();
            buffer.Filled(count);
            if (Deliver(connection, process, buffer, count) is { } fault)
            {
                environment.Counters.BadFrame();
                environment.Log.ClosedForBadFrame(connection.Kind, $"{connection.Peer.Node} ({remote})", fault);
                return fault;
            }
        }
    }

    private string? Deliver(PeerConnection connection, PeerProcess process, FrameBuffer buffer, int receivedBytes)
    {
        int frames = 0;
        string? fault;
        while (true)
        {
            PeerFrameRead read = PeerFrame.Read(
                buffer.Received, connection.Peer.Node, connection.ToldIdentity.Node, out int length, out PeerMessage? message, out fault);
            if (read is PeerFrameRead.Incomplete or PeerFrameRead.Bad) break;
            buffer.Consume(length);
            frames++;
            if (message is null) continue;

            // Messages that came together must share a sync, or a follower that is behind would never catch up.
            bool isLone = connection.Kind == ConnectionKind.Bulk && frames == 1 && buffer.Received.IsEmpty && length <= MaxLoneBytes;
            if (isLone) replica.LoneBulkMessageArrived(message, process.Node, process.Order);
            else replica.MessageArrived(message, process.Node, process.Order);
        }

        environment.Counters.Received(frames, receivedBytes);
        return fault;
    }

    private void SayStranger(string fault)
    {
        if (environment.Stopped.IsCancellationRequested) return; // this node has closed the socket itself

        // A member that stops while it dials leaves once. A node with another key leaves again and again.
        LogLevel level = fault is PreambleEnvelope.ClosedEarly or PeerHandshake.DiallerLeft ? environment.Said.LevelOf(LeftDialler, fault)
            : environment.Said.IsNew("unknown dialler", fault) ? LogLevel.Warning
            : LogLevel.None;
        if (level != LogLevel.None) environment.Log.RefusedStranger(level, remote, fault);
    }

    private static string Subject(PeerIdentity dialler) => $"from {dialler.Node} {dialler.RaftAddress}";

    private void SayRefused(ConnectionKind kind, PeerIdentity dialler, string refusal)
    {
        environment.Counters.Refused();
        LogLevel level = environment.Said.LevelOf(Subject(dialler), refusal);
        if (level != LogLevel.None && environment.Log.IsEnabled(level))
            environment.Log.RefusedDialler(level, kind, $"node {dialler.Node} at {dialler.RaftAddress} ({remote})", refusal);
    }
}
