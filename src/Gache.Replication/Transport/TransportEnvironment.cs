using System.Net.Sockets;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Microsoft.Extensions.Logging;

namespace Gache.Replication.Transport;

/// <summary>The objects that all parts of one transport share.</summary>
internal sealed class TransportEnvironment(TcpTransportOptions options) : IDisposable
{
    private readonly CancellationTokenSource stop = new();
    private volatile PeerIdentity identity = options.Identity;

    /// <summary>This node's present identity.</summary>
    public PeerIdentity Identity
    {
        get => identity;
        set => identity = value;
    }

    public TimeProvider Time { get; } = options.Time;

    public NameResolver Names { get; } = options.Names;

    public ILogger Log { get; } = options.Logger;

    /// <summary>The cluster's key; null for clear text.</summary>
    public ClusterKeys? Keys { get; } = options.Keys;

    /// <summary>True if peers may speak clear text.</summary>
    public bool AllowsClearText { get; } = options.Keys is null || options.AllowClearText;

    /// <summary>Takes over connections on which calls are made; null if nobody handles them.</summary>
    public Action<Socket>? TakeCaller { get; } = options.TakeCaller;

    public OncePerReason Said { get; } = new(options.Time);

    public TransportCounters Counters { get; } = new();

    public ConnectionThreads Threads { get; } = new();

    /// <summary>Cancelled when the transport is disposed.</summary>
    public CancellationToken Stopped => stop.Token;

    public void Stop() => stop.Cancel();

    public void Dispose() => stop.Dispose();

    /// <summary>The peers of <see cref="ITransport.SetOptionalPeers"/>. The collection is replaced, and never changed.</summary>
    public IReadOnlyCollection<NodeId> OptionalPeers { get; set; } = [];
}
