using Gache.Primitives;
using Gache.Replication.Transport;
using Gache.Simulation.Calls;
using Gache.Simulation.Clock;

namespace Gache.Simulation.Network;

/// <summary>
/// The network between the machines of a world. It delivers messages late, twice, out of order or not at all, as its conditions and lines
/// say. All of that is drawn from its own random source.
/// </summary>
public sealed class SimulatedNetwork
{
    /// <summary>The time from one attempt to dial a peer to the next.</summary>
    public static readonly TimeSpan Redial = TimeSpan.FromMilliseconds(250);

    /// <summary>The time after which an unanswered dial or probe has failed.</summary>
    public static readonly TimeSpan ConnectTimeout = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<string, SimulatedTransport> listeners = [];
    private readonly Dictionary<string, SimulatedCalls> clusterPorts = [];

    /// <summary>Creates a calm network with all lines open.</summary>
    public SimulatedNetwork(EventScheduler scheduler, SeededRandom random)
    {
        Scheduler = scheduler;
        Random = random;
    }

    /// <summary>How badly the network behaves.</summary>
    public NetworkConditions Conditions { get; set; } = NetworkConditions.Calm;

    /// <summary>Which machines can reach each other.</summary>
    public Lines Lines { get; } = new();

    /// <summary>The links that have limits, by the address of their machine.</summary>
    public Dictionary<string, Link> Links { get; } = [];

    /// <summary>The number of messages that were sent.</summary>
    public long SentCount { get; internal set; }

    /// <summary>The number of calls between cluster ports.</summary>
    public long CallCount { get; internal set; }

    /// <summary>The number of single connections for calls that were reset or dropped.</summary>
    public int BrokenConnections { get; internal set; }

    /// <summary>Called with everything that a trace should show; null without a trace.</summary>
    public Action<string>? Trace { get; set; }

    /// <summary>Called for every message that a process sends, before any fault can affect it.</summary>
    public Action<SimulatedProcess, PeerMessage>? Sent { get; set; }

    internal EventScheduler Scheduler { get; }

    internal SeededRandom Random { get; }

    /// <summary>Listens at an address for a process. A process that listened there before must have ended or been disposed.</summary>
    public SimulatedTransport Listen(string address, SimulatedProcess process)
    {
        Invariant.Holds(Listener(address) is null, $"two processes would listen at {address}");
        var transport = new SimulatedTransport(this, address, process);
        listeners[address] = transport;
        return transport;
    }

    /// <summary>Opens the cluster port of a process.</summary>
    /// <param name="address">The cluster address.</param>
    /// <param name="line">The machine's address in <see cref="Lines"/>, which is its raft address.</param>
    /// <param name="process">The process.</param>
    internal SimulatedCalls OpenClusterPort(string address, string line, SimulatedProcess process) =>
        clusterPorts[address] = clusterPorts[line] = new SimulatedCalls(this, line, process);

    /// <summary>Returns the cluster port of the live process at an address; null if connections there are refused.</summary>
    internal SimulatedCalls? CallsAt(string address) =>
        clusterPorts.TryGetValue(address, out SimulatedCalls? found) && found.IsOpen ? found : null;

    /// <summary>Resets every connection of an address, as a restarting router does. Both ends notice.</summary>
    public void ResetConnections(string address) => Listener(address)?.CloseConnections();

    /// <summary>Returns the transport of the live process at an address; null if connections there are refused.</summary>
    internal SimulatedTransport? Listener(string address) =>
        listeners.TryGetValue(address, out SimulatedTransport? found) && found.IsOpen ? found : null;

    internal void Forget(SimulatedTransport transport)
    {
        if (listeners.TryGetValue(transport.Address, out SimulatedTransport? found) && found == transport)
            listeners.Remove(transport.Address);
    }
}
