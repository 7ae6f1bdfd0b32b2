using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Replication.Transport.Wire;

namespace Gache.Replication.Transport.Outbound;

/// <summary>The result of one attempt to dial.</summary>
/// <param name="Wire">The connection, non-blocking and not confirmed yet; null if there is none.</param>
/// <param name="Met">The node that answered, even if it refused; null if none did.</param>
/// <param name="Fault">Why there is no connection; null if there is one.</param>
internal readonly record struct Dialled(PeerWire? Wire, PeerIdentity? Met, string? Fault);

/// <summary>Connects to an address, states this node's identity, and reads who is there.</summary>
internal sealed class Dialler(TransportEnvironment environment)
{
    /// <summary>Tries each address of the name once, until one answers.</summary>
    /// <param name="address">The address, <c>host:port</c>.</param>
    /// <param name="preamble">The preamble to send.</param>
    /// <param name="answerWithin">How long the other end may take to answer after the connection was made.</param>
    /// <param name="cancel">Cancels the attempt at once.</param>
    public Dialled Dial(string address, Preamble preamble, TimeSpan answerWithin, CancellationToken cancel)
    {
        environment.Counters.Dialled();
        var failed = new Dialled(null, null, "the address is not host:port");
        if (!HostPort.TryParse(address, out HostPort target)) return failed;

        NameFallback fallback = preamble.Kind == ConnectionKind.Probe ? NameFallback.WhileNameExists : NameFallback.Always;
        (IPAddress[] Addresses, bool IsFresh) found;
        try
        {
            found = environment.Names.ResolveAsync(target.Host, fallback, TransportTimes.Resolve, cancel).GetAwaiter().GetResult();
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return failed with { Fault = $"{target.Host} has no IP address: {e.Message}" };
        }

        foreach (IPEndPoint endPoint in found.Addresses.OrderBy(ip => ip.AddressFamily).Select(ip => new IPEndPoint(ip, target.Port)))
        {
            string? doubt = found.IsFresh ? null : CheckOldAddress(endPoint, address, preamble, answerWithin, cancel);
            Dialled tried = doubt is null ? DialOne(endPoint, preamble, answerWithin, cancel) : new Dialled(null, null, doubt);
            if (tried.Fault is null || tried.Met is not null || cancel.IsCancellationRequested) return tried;
            failed = tried;
        }

        return failed;
    }

    /// <summary>Returns why an earlier address of a name must not get the preamble; null if it may.</summary>
    /// <remarks>
    /// The address may belong to a node of another shard by now. That node would take the preamble as a claim on its own address, and
    /// join this shard or stop serving. A plain probe claims nothing.
    /// </remarks>
    private string? CheckOldAddress(IPEndPoint endPoint, string address, Preamble preamble, TimeSpan answerWithin, CancellationToken cancel)
    {
        if (preamble.ExpectedReceiver.IsNone) return null;
        Dialled probed = DialOne(endPoint, new Preamble(ConnectionKind.Probe, preamble.Sender, default), answerWithin, cancel);
        probed.Wire?.Socket.Dispose();
        probed.Wire?.Dispose();
        if (probed.Met is not { } met) return probed.Fault ?? "the peer did not identify itself";
        bool isMeant = met.Node == preamble.ExpectedReceiver || met.RaftAddress.Equals(address, StringComparison.OrdinalIgnoreCase);
        return isMeant ? null : "DNS returns no address for the peer, "
            + $"and its last known IP address ({endPoint.Address}) now belongs to {met.RaftAddress}";
    }

    private Dialled DialOne(IPEndPoint endPoint, Preamble preamble, TimeSpan answerWithin, CancellationToken cancel)
    {
        if (environment.Keys?.Current is not { } key) return DialOne(endPoint, null, preamble, answerWithin, cancel);
        Dialled secure = DialOne(endPoint, key, preamble, answerWithin, cancel);
        if (secure.Wire is not null || secure.Met is not null || !environment.AllowsClearText || cancel.IsCancellationRequested) return secure;
        Dialled clear = DialOne(endPoint, null, preamble, answerWithin, cancel);
        return clear.Wire is not null || clear.Met is not null ? clear : secure;
    }

    private Dialled DialOne(IPEndPoint endPoint, ClusterKey? key, Preamble preamble, TimeSpan answerWithin, CancellationToken cancel)
    {
        PeerWire? wire = null;
        bool isKept = false;
        try
        {
            if (Connector.Connect(endPoint, environment.Time, out string? fault, cancel) is not { } socket) return new(null, null, fault);
            wire = new PeerWire(socket);
            using CancellationTokenRegistration giveUp = cancel.Register(socket.Dispose);
            PeerIdentity? met = null;
            fault = (key is null ? null : wire.SecureAsDialler(key, Deadline.In(environment.Time, answerWithin)))
                ?? Exchange(wire, preamble, answerWithin, out met);
            isKept = fault is null;
            return new Dialled(isKept ? wire : null, met, fault);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return new Dialled(null, null, e.Message);
        }
        finally
        {
            if (!isKept)
            {
                wire?.Socket.Dispose();
                wire?.Dispose();
            }
        }
    }

    private string? Exchange(PeerWire wire, Preamble preamble, TimeSpan answerWithin, out PeerIdentity? met)
    {
        met = null;
        if (!wire.TrySendAll(preamble.Encode())) return "the peer closed the connection at once";
        byte[]? body = wire.ReceiveEnvelope(PreambleEnvelope.AcceptorMagic, Deadline.In(environment.Time, answerWithin), out string fault);
        PreambleAnswer? answer = body is null ? null : PreambleAnswer.TryDecode(body, out fault);
        if (answer is null) return fault;

        met = answer.Acceptor;
        if (preamble.Kind == ConnectionKind.Probe) return null;
        string? reason = met is null ? answer.Refusal : preamble.Sender.MismatchWith(met, preamble.ExpectedReceiver) ?? answer.Refusal;
        if (reason is not null) environment.Counters.Refused();
        return reason;
    }
}
