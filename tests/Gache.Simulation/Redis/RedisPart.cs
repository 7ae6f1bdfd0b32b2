using Gache.Commands;
using Gache.Node.Channels;
using Gache.Node.Indexes;
using Gache.Node.Requests;
using Gache.Node.Sessions;
using Gache.Node.Tracking;
using Gache.Node.Wiring;
using Gache.Primitives;
using Gache.Replication.Node;
using Gache.Simulation.Access;
using Gache.Simulation.Clock;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Redis;

/// <summary>Hosts the sessions of one process.</summary>
internal sealed class RedisPart(SimulatedNode node, NodeParts parts)
    : SessionHost(parts.Settings, parts, AllRows, parts.AllNodes)
{
    /// <summary>The options of all commands. Two of the largest values fit into an entry of the simulated log.</summary>
    public static readonly CallOptions Options =
        new(IsVersion3: false, MaxValueBytes: 3_000, MaxReplyBytes: 1 << 20) { Rights = KeyRights.All };

    private static readonly CommandIndex<RedisCommand> AllRows = new(
    [
        .. CommandTable.All.Select(static row => new RedisCommand(row)), .. TransactionCommands.All, .. WaitCommands.All,
        .. FlushCommands.All, FunctionCommand.Row, SessionCommands.Select, SessionCommands.ReadOnly, SessionCommands.Client,
        .. SearchCommands.All,
    ]);

    private readonly NodeParts parts = parts;

    /// <summary>The process.</summary>
    public SimulatedProcess Process => node.Process;

    /// <inheritdoc/>
    public override ChannelHub Channels => parts.Channels;

    /// <inheritdoc/>
    public override Redirects Redirects => throw new NotSupportedException("simulated clients do not redirect");

    /// <inheritdoc/>
    public override ReplicaWaits ReplicaWaits => parts.ReplicaWaits;

    /// <summary>The machine on which it runs.</summary>
    public Machine Machine => node.Machine;

    /// <summary>The bytes that commands have reserved and not given back.</summary>
    public long ReservedBytes => Queued.Taken + Running.Taken + Answers.Taken + Tracking.QueueBudget.Taken + node.Forwarded!.Taken;

    /// <inheritdoc/>
    public override IShard? Shard => parts.Shard;

    /// <inheritdoc/>
    public override long NowMilliseconds => (long)node.Time.GetElapsedTime(0).TotalMilliseconds;

    /// <summary>Logs a client in: as a user if the node knows that one, else with the password or the cluster's key.</summary>
    public RedisLogin LogIn()
    {
        string? secret = parts.Access?.Rules?.Find(RightsWorld.AppToken) is null ? Settings.Passwords?.All[0] : RightsWorld.AppToken;
        var login = new RedisLogin(parts.Logins, hasClusterKey: secret is null);
        bool isIn = secret is null || login.LogInAsync(name: null, secret).AsTask() is { IsCompletedSuccessfully: true, Result: null };
        Invariant.Holds(isIn, "a right login was refused or delayed");
        return login;
    }

    /// <inheritdoc/>
    public override void Ended(
        RedisSession session, RedisCommand? command, in RespArgs args, in CommandOutcome outcome, long microseconds) =>
        ((SimulatedSession)session.Connection).Outcomes.Add(outcome.Kind);

    /// <inheritdoc/>
    public override void EndedInTransaction(in Invocation command, in CommandOutcome outcome)
    {
    }

    /// <inheritdoc/>
    public override void FreeReplyMemory()
    {
    }
}
