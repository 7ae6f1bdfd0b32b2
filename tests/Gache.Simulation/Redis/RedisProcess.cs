using Gache.Commands;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Redis;
using Gache.Redis.Acl;
using Gache.Simulation.Access;
using Gache.Simulation.Clock;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Redis;

/// <summary>A process as its Redis clients and the checks see it.</summary>
internal sealed class RedisProcess(SimulatedNode node, NodeParts parts)
{
    /// <summary>The options of all commands. Two of the largest values fit into an entry of the simulated log.</summary>
    public static readonly CallOptions Options =
        new(IsVersion3: false, MaxValueBytes: 3_000, MaxReplyBytes: 1 << 20) { Rights = KeyRights.All };

    /// <summary>The real host. It has a source of randomness of its own, so that it leaves that of the node as it is.</summary>
    public RedisHost Host { get; } = new(parts.Settings, parts, new SeededRandom(node.Process.Nonce));

    /// <summary>The process.</summary>
    public SimulatedProcess Process => node.Process;

    /// <summary>The machine on which it runs.</summary>
    public Machine Machine => node.Machine;

    /// <summary>The bytes that commands have reserved and not given back.</summary>
    public long ReservedBytes =>
        Host.Queued.Taken + Host.Running.Taken + Host.Answers.Taken + Host.Tracking.QueueBudget.Taken + node.Forwarded!.Taken;

    /// <summary>True if a client holds a turn at any shard.</summary>
    public bool HoldsTurns => parts.Gates.All.Any(static gate => gate.Lanes.Any(static lane => !lane.IsIdle));

    /// <summary>Returns true if another process is this one, or if this one includes it when it asks all nodes.</summary>
    public bool Knows(RedisProcess other) =>
        other == this || Host.AllNodes.Others().Any(peer => peer.Node == other.Host.Shard?.Status.Node);

    /// <summary>Logs a client in: as a user if the node knows that one, else with the password or the cluster's key.</summary>
    /// <param name="isAdmin">True if the user would have too few permissions.</param>
    public RedisLogin LogIn(bool isAdmin)
    {
        bool isUser = !isAdmin && parts.Access?.Rules?.Find(RightsWorld.AppToken) is not null;
        string? secret = isUser ? RightsWorld.AppToken : Host.Settings.Passwords?.All[0];
        var login = new RedisLogin(parts.Logins, hasClusterKey: secret is null);
        bool isIn = secret is null || login.LogInAsync(name: null, secret).AsTask() is { IsCompletedSuccessfully: true, Result: null };
        Invariant.Holds(isIn, "a right login was refused or delayed");
        return login;
    }
}
