using System.Net;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Simulation.Clock;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Network;

/// <summary>The DNS of a world whose machines are like pods: a name exists only while its node runs, and its address may change.</summary>
/// <remarks>Look-ups are quick, slow or unanswered in turn. In the end they stay slow, and the cluster must still heal.</remarks>
internal sealed class NameServer(World world, SeededRandom random)
{
    private static readonly TimeSpan Quick = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan Slow = TimeSpan.FromSeconds(5); // the first of two name servers is down
    private static readonly TimeSpan Unanswered = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MostSpell = TimeSpan.FromSeconds(15);

    private readonly List<string?> hosts = []; // the index is the IP address
    private TimeSpan delay = Quick;

    /// <summary>Starts the faults.</summary>
    public void Begin()
    {
        delay = world.IsHealed ? Slow : random.Pick([Quick, Slow, Unanswered]);
        if (!world.IsHealed) world.Scheduler.After(random.Between(TimeSpan.Zero, MostSpell), Begin);
    }

    /// <summary>Gives a starting machine an address: its old one, a new one, or that of a machine that is down.</summary>
    /// <returns>The real resolver of its process.</returns>
    public NameResolver Register(Machine machine, SimulatedProcess process, TimeProvider time)
    {
        int own = hosts.IndexOf(machine.Name);
        if (own < 0 || random.Chance(0.5))
        {
            int free = hosts.FindLastIndex(host => host is null || !IsUp(host));
            if (own >= 0) hosts[own] = null;
            if (free >= 0 && random.Chance(0.7)) hosts[free] = machine.Name;
            else hosts.Add(machine.Name);
        }

        return new NameResolver(host => LookUpAsync(process, host), time);
    }

    /// <summary>Resolves an address, and returns the one of the machine that a connection would reach; null if it reaches none.</summary>
    public async Task<string?> FindAsync(NameResolver names, string address, NameFallback fallback, TimeSpan limit)
    {
        if (!HostPort.TryParse(address, out HostPort target)) return null;
        try
        {
            (IPAddress[] found, bool isFresh) = await names.ResolveAsync(target.Host, fallback, limit, default).ConfigureAwait(false);
            if (!isFresh) world.Count("earlier answers of DNS");
            return hosts[BitConverter.ToInt32(found[0].GetAddressBytes())] is { } host ? (target with { Host = host }).ToString() : null;
        }
        catch (SocketException)
        {
            return null;
        }
    }

    private bool IsUp(string host) => world.Machines.Exists(machine => machine.Name == host && machine.IsUp);

    private Task<IPAddress[]> LookUpAsync(SimulatedProcess process, string host)
    {
        var answer = new TaskCompletionSource<IPAddress[]>();
        bool isAnswered = delay != Unanswered;
        process.After(delay, () =>
        {
            if (isAnswered && IsUp(host)) answer.SetResult([new IPAddress(hosts.IndexOf(host))]);
            else answer.SetException(new SocketException((int)(isAnswered ? SocketError.HostNotFound : SocketError.TryAgain)));
        });
        return answer.Task;
    }
}
