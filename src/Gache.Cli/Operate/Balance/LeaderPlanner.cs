using Gache.Cli.Operate.Api;
using Gache.Primitives;
using Gache.Replication.Transport;

namespace Gache.Cli.Operate.Balance;

/// <summary>A planned change of a shard's leader.</summary>
/// <param name="Shard">The shard.</param>
/// <param name="To">The member that will lead it.</param>
internal sealed record Handover(ShardJson Shard, MemberJson To);

/// <summary>Spreads the leaders over the hosts as evenly as the members allow. A second plan after it is empty.</summary>
internal static class LeaderPlanner
{
    /// <summary>Returns at most one handover for each shard. A shard without a leader is left out.</summary>
    public static IReadOnlyList<Handover> Plan(IEnumerable<ShardJson> shards)
    {
        Seat[] seats = [.. shards.Where(static shard => shard.Leader.Length > 0).Select(static shard => new Seat(shard))];
        while (FindChain(seats) is { } chain)
        {
            foreach ((Seat seat, string host) in chain) seat.Host = host;
        }

        return [.. seats.Where(static seat => seat.Host != HostOf(seat.Shard.Leader))
            .Select(static seat => new Handover(seat.Shard, seat.Members[seat.Host].First()))];
    }

    /// <summary>Returns the host of an API address, in lower case.</summary>
    public static string HostOf(string address) =>
        (HostPort.TryParse(address, out HostPort known) ? known.Host : address).ToLowerInvariant();

    /// <summary>Returns handovers that take one leader from a host, and give one to a host with at least two fewer; or null.</summary>
    /// <remarks>The hosts between them pass a leader on. If no such chain is left, no other choice of leaders is more even.</remarks>
    private static List<(Seat Seat, string Host)>? FindChain(Seat[] seats)
    {
        ILookup<string, Seat> led = seats.ToLookup(static seat => seat.Host);
        foreach (IGrouping<string, Seat> busy in led.OrderByDescending(static host => host.Count()))
        {
            // A search by breadth finds the shortest chain. Each host notes the seat that would come to it.
            var arrivals = new Dictionary<string, Seat?> { [busy.Key] = null };
            for (var open = new Queue<string>([busy.Key]); open.TryDequeue(out string? host);)
            {
                if (led[host].Count() <= busy.Count() - 2) return ChainTo(host, arrivals);
                var steps = led[host].SelectMany(static seat => seat.Members.Select(members => (Seat: seat, Host: members.Key)));
                foreach ((Seat seat, string next) in steps.OrderBy(step => led[step.Host].Count()))
                {
                    if (arrivals.TryAdd(next, seat)) open.Enqueue(next);
                }
            }
        }

        return null;
    }

    private static List<(Seat Seat, string Host)> ChainTo(string host, Dictionary<string, Seat?> arrivals)
    {
        List<(Seat, string)> chain = [];
        for (; arrivals[host] is { } seat; host = seat.Host) chain.Add((seat, host));
        return chain;
    }

    /// <summary>The leadership of one shard.</summary>
    private sealed class Seat(ShardJson shard)
    {
        public ShardJson Shard => shard;

        /// <summary>The host that has it in the plan so far.</summary>
        public string Host { get; set; } = HostOf(shard.Leader);

        /// <summary>The members that can lead, by their hosts. One of a lower priority would hand the lead back.</summary>
        public ILookup<string, MemberJson> Members { get; } = shard.Members
            .Where(member => member.Api == shard.Leader || (CanLead(member) && !IsOutranked(member, shard)))
            .ToLookup(static member => HostOf(member.Api!));

        private static bool IsOutranked(MemberJson member, ShardJson shard) =>
            shard.Members.Any(other => (other.Api == shard.Leader || CanLead(other)) && PriorityOf(other) > PriorityOf(member));

        private static int PriorityOf(MemberJson member) => member.Priority ?? PeerIdentity.DefaultPriority;

        private static bool CanLead(MemberJson member) =>
            member is { Role: "voter", Api.Length: > 0, Missing: false, Reachable: not false, Late: not true };
    }
}
