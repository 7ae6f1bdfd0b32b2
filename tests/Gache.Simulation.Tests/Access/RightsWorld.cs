using System.Text;
using Gache.Cluster.Calls;
using Gache.Node.Access;
using Gache.Primitives.Keys;
using Gache.Replication.Node;
using Gache.Simulation.Network;
using Gache.Simulation.Nodes;
using Gache.Simulation.Shards;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Slots;

namespace Gache.Simulation.Tests.Access;

/// <summary>
/// Administrators who change rights, and visitors who use them at all nodes of a world. Each decision of a node is compared with a naive model of the
/// committed documents (P13).
/// </summary>
internal sealed class RightsWorld : IServerPart
{
    /// <summary>The key of the document.</summary>
    public const string Key = "\0gache/access";

    private const int Users = 4;
    private const double OldTokens = 0.5;
    private const double Watches = 0.1;
    private const double Waits = 0.1;
    private static readonly int Slot = Store.Slots.Slot.Of(ReservedKeys.Access);
    private static readonly TimeSpan Promised = TimeSpan.FromSeconds(1.12); // one second on the slowest clock
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(3); // until a node knows a new leader
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Way = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MostUntilChange = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MostWait = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MostUntilVisit = TimeSpan.FromMilliseconds(100);
    private static readonly ClusterKey ClusterKey = ClusterKey.Create();

    private readonly World world;
    private readonly SeededRandom random;
    private readonly string[] keys;
    private readonly Dictionary<Machine, RightsNode> nodes = [];
    private readonly List<(TimeSpan At, AccessDocument Document)> documents = [(TimeSpan.Zero, AccessDocument.Empty)]; // as the first replica applied them
    private readonly List<AccessDocument> committed = [AccessDocument.Empty]; // after a recovery, two may have the same number
    private readonly List<(string User, string Token)> tokens = [];
    private readonly AccessOptions options = new(() => ClusterKey);
    private bool isStopped;

    /// <summary>Creates the part for a world.</summary>
    public RightsWorld(World world, SeededRandom random, IEnumerable<string> keys) => (this.world, this.random, this.keys) = (world, random, [.. keys]);

    /// <inheritdoc/>
    public IReadOnlyList<string> Keys { get; } = [Key];

    /// <inheritdoc/>
    public int Judged { get; private set; }

    /// <inheritdoc/>
    public ICallHandler Enter(SimulatedNode node) => nodes[node.Machine] = new RightsNode(world, node, node.Time, node.Calls!, options);

    /// <inheritdoc/>
    public void Start(SimulatedNode node) => nodes[node.Machine].Start();

    /// <inheritdoc/>
    public void Open(SimulatedNode node, KeyValueStore store) => store.Observe(new Observer(this));

    /// <inheritdoc/>
    public void Begin()
    {
        Look();
        ChangeSoon();
        VisitSoon();
    }

    /// <inheritdoc/>
    public void Stop() => isStopped = true;

    private void Look() => world.Scheduler.After(LookEvery, () =>
    {
        Machine? owner = FindOwner();
        foreach (RightsNode node in nodes.Values.Where(node => node.Run.Process.IsAlive && node.Run.Replica is not null))
        {
            TimeSpan now = world.Scheduler.Now;
            if (owner is null || !CanReach(node.Run.Machine, owner) || AsksOwnShard(node, owner)) node.ReachableSince = TimeSpan.MaxValue;
            else if (node.ReachableSince > now) node.ReachableSince = now;
            if (!node.Run.Process.IsRunning) node.RunningSince = TimeSpan.MaxValue;
            else if (node.RunningSince > now) node.RunningSince = now;
            LookAt(node, now);
        }

        Look();
    });

    /// <summary>Checks that a copy never goes back, and that it is fresh while its shard can be reached.</summary>
    private void LookAt(RightsNode node, TimeSpan now)
    {
        ulong number = node.Keeper.Rules?.Document.Number ?? 0;
        if (number < node.Number) world.Fail(new("a copy of the rights went back", $"{node.Run.Process.Name} has {number}, and had {node.Number}"));
        node.Number = number;
        if (IsSettled(node.ReachableSince, now) && IsSettled(node.RunningSince, now) && number < LeastAt(now))
            world.Fail(new("a copy of the rights is old", $"{node.Run.Process.Name} has {number}, and {LeastAt(now)} was in force a second ago; it was confirmed {node.Keeper.Age} ago"));
    }

    private static bool IsSettled(TimeSpan since, TimeSpan now) => since < now && now - since > Settling;

    /// <summary>Returns the number of the document that was in force a second ago.</summary>
    private ulong LeastAt(TimeSpan now) => documents.FindLast(one => one.At <= now - Promised || one.At == TimeSpan.Zero).Document.Number;

    /// <summary>Returns the leader that serves the rights, if all members of its shard can reach it; else null. With a slow disk it answers late.</summary>
    private Machine? FindOwner()
    {
        if (world.Network.Conditions != NetworkConditions.Calm && world.Network.Conditions != NetworkConditions.Healed) return null;
        SimulatedShard? shard = world.Shards.Find(one => one.Leader?.Run?.Store?.PhaseOf(Slot) == SlotPhase.Owned);
        return shard?.Leader is { Process.IsRunning: true } leader && leader.Speed.Slowness == TimeSpan.Zero && shard.Machines.TrueForAll(member => member.Process is { IsRunning: true } && CanReach(member, leader)) ? leader : null;
    }

    /// <summary>
    /// Returns true if the node's shard owned the slot, and lost its majority before the node could apply that the slot moved. The node then asks its own
    /// shard in vain.
    /// </summary>
    private static bool AsksOwnShard(RightsNode node, Machine owner) => node.Run.Machine.Shard != owner.Shard && node.Run.Store?.PhaseOf(Slot) == SlotPhase.Owned;

    private bool CanReach(Machine one, Machine other) =>
        world.Network.Lines.IsOpen(one.RaftAddress, other.RaftAddress) && world.Network.Lines.IsOpen(other.RaftAddress, one.RaftAddress);

    private void ChangeSoon() => world.Scheduler.After(random.Between(TimeSpan.Zero, MostUntilChange), () =>
    {
        if (isStopped) return;
        ChangeSoon();
        Func<AccessDocument, AccessDocument> change = DrawChange();
        if (PickNode() is { } node) node.Run.Process.After(Way, () => _ = ChangeAsync(node, change));
    });

    private static async Task ChangeAsync(RightsNode node, Func<AccessDocument, AccessDocument> change)
    {
        try
        {
            await node.Keeper.ChangeAsync(document => (change(document), null)).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // whatever it is, it is the node's failure and goes to the world
        catch (Exception exception)
#pragma warning restore CA1031
        {
            node.Run.Machine.Failed(exception);
        }
    }

    private Func<AccessDocument, AccessDocument> DrawChange()
    {
        string name = random.Chance(0.1) ? AccessDocument.Anyone : $"u{random.Next(Users)}";
        byte[][] read = [.. keys.Where(_ => random.Chance(0.4)).Select(Encoding.UTF8.GetBytes)];
        switch (random.Next(4))
        {
            case 0: return document => document.With(name, null);
            case 1: return document => document.With(name, (document.Users.GetValueOrDefault(name) ?? AccessUser.Nobody) with { Tokens = new Dictionary<string, AccessToken>() });
            case 2: return document => document.With(name, (document.Users.GetValueOrDefault(name) ?? AccessUser.Nobody) with { Read = read });
            default:
                string token = $"gache_{tokens.Count}";
                tokens.Add((name, token));
                return document => document.With(name, new AccessUser { Read = read, Tokens = new Dictionary<string, AccessToken> { ["1"] = new(AccessRules.HashOf(token), null) } });
        }
    }

    private void VisitSoon() => world.Scheduler.After(random.Between(TimeSpan.Zero, MostUntilVisit), () =>
    {
        if (isStopped) return;
        VisitSoon();
        if (tokens.Count == 0 || PickNode() is not { } node) return;
        string token = (random.Chance(OldTokens) ? random.Pick(tokens) : tokens[^1]).Token;
        string key = random.Pick(keys);
        bool isWatch = random.Chance(Watches);
        TimeSpan wait = random.Chance(Waits) ? random.Between(TimeSpan.Zero, MostWait) : TimeSpan.Zero;
        node.Run.Process.After(Way, () => _ = VisitAsync(node, token, key, isWatch, wait));
    });

    /// <summary>
    /// Asks a node for a permit as the HTTP server does for each request, and judges the decision. May then watch the key, or wait for a change of it.
    /// </summary>
    private async Task VisitAsync(RightsNode node, string token, string key, bool isWatch, TimeSpan wait)
    {
        if (node.Keeper.IsBehind) await node.Keeper.CatchUpAsync().ConfigureAwait(false);
        if (node.Keeper.Rules is not { } rules) return;
        Permit? permit = rules.Find(token)?.For(Rights.Read, Encoding.UTF8.GetBytes(key));
        Judge(node, token, key, permit is not null);
        if (permit is not null && wait > TimeSpan.Zero && await node.AwaitChangeAsync(key, wait).ConfigureAwait(false) && await permit.HoldsAsync().ConfigureAwait(false))
            Judge(node, token, key, isAllowed: true);
        if (permit is not null && isWatch) await new RightsWatch(node, permit, () => Judge(node, token, key, isAllowed: true)).RunAsync(key).ConfigureAwait(false);
    }

    /// <summary>Checks a decision. It is right if one of the documents that were in force in the last second says the same.</summary>
    private void Judge(RightsNode node, string token, string key, bool isAllowed)
    {
        TimeSpan now = world.Scheduler.Now;
        bool isStrict = IsSettled(node.ReachableSince, now);
        ulong least = isStrict ? LeastAt(now) : node.Number;
        if (isStrict) Judged++;
        if (committed.Exists(one => one.Number >= least && May(one, token, key) == isAllowed)) return;
        world.Fail(new("a wrong decision about a right",
            $"{node.Run.Process.Name} {(isAllowed ? "allows" : "refuses")} {token} to read {key} by document {node.Keeper.Rules?.Document.Number}; in force is {documents[^1].Document.Number}"));
    }

    private static bool May(AccessDocument document, string token, string key) =>
        document.Users.Values.Any(user => user.Tokens.Values.Any(one => one.Hash == AccessRules.HashOf(token)) && user.Read.Any(prefix => key.StartsWith(Encoding.UTF8.GetString(prefix), StringComparison.Ordinal)));

    private RightsNode? PickNode()
    {
        RightsNode[] ready = [.. nodes.Values.Where(node => node.Run.Process.IsAlive && node.Run.Replica is not null)];
        return ready.Length == 0 ? null : random.Pick(ready);
    }

    private void See(in KeyChange change)
    {
        if (!change.Key.SequenceEqual(ReservedKeys.Access)) return;
        if (AccessDocument.Read(change.Value.ToArray(), ClusterKey, out _) is not { } document)
        {
            world.Fail(new("the rights are gone", $"revision {change.Revision} of slot {change.Slot} is no valid document: {change.Kind}"));
            return;
        }

        committed.Add(document);
        if (document.Number > documents[^1].Document.Number) documents.Add((world.Scheduler.Now, document));
    }

    private sealed class Observer(RightsWorld owner) : IChangeObserver
    {
        public void KeyChanged(in KeyChange change) => owner.See(change);
    }
}
