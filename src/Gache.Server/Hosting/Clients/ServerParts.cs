using Gache.Lifecycle;
using Gache.Node.Clients;
using Gache.Node.Wiring;
using Gache.Replication;

namespace Gache.Server.Hosting.Clients;

/// <summary>The parts of a node in a real process, with those that need sockets.</summary>
internal sealed class ServerParts(ApiSettings settings, RequestTimer timer, ILogger log)
    : NodeParts(settings, timer, log, RuntimeOf(settings))
{
    /// <summary>Limits the connections of clients.</summary>
    public required ClientConnections Connections { get; init; }

    /// <summary>The slow clients that hold a limited resource.</summary>
    public SlowClients Clients { get; } = new(TimeProvider.System, settings.BufferBytes, new SlowClientLog(log, settings.Time));

    /// <inheritdoc/>
    protected override IEnumerable<Alarm> OtherAlarms() => base.OtherAlarms().Concat(Connections.Alarm is { } alarm ? [alarm] : []);

    private static NodeRuntime RuntimeOf(ApiSettings settings) => new(
        SystemThreads.Instance, Random.Shared, GC.GetAllocatedBytesForCurrentThread,
        new FreeHeap(settings.LargeCommandMemory.HeapBytes).Has, static () => Environment.TickCount64, Environment.ProcessorCount);
}
