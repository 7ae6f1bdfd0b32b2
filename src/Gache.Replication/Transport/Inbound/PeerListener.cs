using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Replication.Transport.Outbound;
using Gache.Replication.Transport.Peers;

namespace Gache.Replication.Transport.Inbound;

/// <summary>Accepts connections at the raft port, and gives each its own thread.</summary>
internal sealed class PeerListener : IDisposable
{
    /// <summary>The most accepted connections at a time: control and bulk for the largest configuration, and as many that are being set up.</summary>
    public const int MaxConnections = 4 * Configuration.MaxMembers;

    private const int Backlog = 128;
    private static readonly TimeSpan AfterFailure = TimeSpan.FromMilliseconds(100);

    private readonly Socket socket;
    private readonly TransportEnvironment environment;
    private int connections;

    /// <summary>Opens the port. Connections wait in the kernel until <see cref="Start"/>.</summary>
    /// <exception cref="TransportListenException">The port cannot be opened.</exception>
    public PeerListener(TcpTransportOptions options, TransportEnvironment environment)
    {
        this.environment = environment;
        if (!HostPort.TryParse(options.ListenAddress, out HostPort address))
            throw new TransportListenException(ListenFailure.BadAddress, $"the raft address '{options.ListenAddress}' is not host:port");
        IPAddress ip = ListenAddress.ResolveAsync(address, "raft", environment.Names).GetAwaiter().GetResult();
        if (!options.AllowNonLoopback && !IPAddress.IsLoopback(ip))
        {
            throw new TransportListenException(ListenFailure.NotLoopback,
                $"other machines can reach the raft address {address}, and the raft port trusts everyone who connects. Use a loopback "
                + "address, or start with --cluster-key. If nobody else uses your network, you can start with --insecure-cluster instead");
        }

        socket = new Socket(ip.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (ip.Equals(IPAddress.IPv6Any)) socket.DualMode = true; // :: means all addresses, as at the other ports
            socket.Bind(new IPEndPoint(ip, address.Port));
            socket.Listen(Backlog);
        }
        catch (SocketException e)
        {
            socket.Dispose();
            throw e.SocketErrorCode == SocketError.AddressAlreadyInUse
                ? new TransportListenException(
                    ListenFailure.AddressInUse, $"the raft address {address} is in use by another process: change --raft-addr", e)
                : new TransportListenException(ListenFailure.AddressUnavailable, $"cannot listen on the raft address {address}: {e.Message}", e);
        }

        EndPoint = (IPEndPoint)socket.LocalEndPoint!;
    }

    /// <summary>The end point at which the port listens.</summary>
    public IPEndPoint EndPoint { get; }

    /// <summary>Starts to accept.</summary>
    public void Start(PeerProcesses processes, ITransportEvents replica, PeerLinks links)
    {
        environment.Log.Listening(EndPoint);
        environment.Threads.Start("gache raft port", () => Accept(processes, replica, links));
    }

    /// <summary>Closes the port. Accepted connections stay open.</summary>
    public void Dispose() => socket.Dispose();

    private void Accept(PeerProcesses processes, ITransportEvents replica, PeerLinks links)
    {
        while (!environment.Stopped.IsCancellationRequested)
        {
            Socket accepted;
            try
            {
                accepted = socket.Accept();
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                if (environment.Stopped.IsCancellationRequested) return;
                if (environment.Said.IsNew("accept", e.Message)) environment.Log.AcceptFailed(e.Message);
                environment.Stopped.WaitHandle.WaitOne(AfterFailure); // most likely there are no free file descriptors; this passes
                continue;
            }

            if (Interlocked.Increment(ref connections) > MaxConnections)
            {
                Interlocked.Decrement(ref connections);
                accepted.Dispose();
                if (environment.Said.IsNew("accept", "too many")) environment.Log.TooManyConnections(MaxConnections);
                continue;
            }

            environment.Threads.Start("gache peer", () =>
            {
                try
                {
                    using var connection = new InboundConnection(accepted, environment, processes, replica, links);
                    connection.Run();
                }
                finally
                {
                    Interlocked.Decrement(ref connections);
                }
            });
        }
    }
}
