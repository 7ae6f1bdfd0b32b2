using System.Text;
using System.Text.RegularExpressions;
using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Primitives.Keys;
using Gache.Replication.Node;
using Gache.Replication.Reads;
using Gache.Simulation.Network;
using Gache.Simulation.Nodes;
using Gache.Simulation.Shards;
using Gache.Simulation.Workload;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Slots;

namespace Gache.Simulation.Access;

/// <summary>
/// Administrators who change rights, and visitors who use them at all nodes of a world. Each decision of a node is compared with a
/// naive model of the committed documents (P13).
/// </summary>
internal sealed class RightsWorld(World world, SeededRandom random, WorkloadOptions workload) : IWorldPart
{
    /// <summary>The token of the Redis clients. Each document has it, with rights that never change.</summary>
    public const string AppToken = "gache_app";

    /// <summary>The key of all nodes.</summary>
    public static readonly ClusterKey ClusterKey = ClusterKey.Create();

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
    private static readonly AccessUser App = WithToken(AppToken) with { Read = [[]], Write = [[]] };

    private readonly string[] keys = [.. Enumerable.Range(0, workload.Keys).Select(workload.KeyOf)];
    private readonly Dictionary<SimulatedNode, RightsNode> nodes = [];
    private readonly List<(TimeSpan At, AccessDocument Document)> documents = [(TimeSpan.Zero, AccessDocument.Empty)]; // first applied
    private readonly List<AccessDocument> committed = [AccessDocument.Empty]; // after a recovery, two may have the same number
    private readonly List<(string User, string Token)> tokens = [];
    private bool isStopped;

    /// <inheritdoc/>
    public IReadOnlyList<string> Keys { get; } = [Encoding.UTF8.GetString(ReservedKeys.Access)];

    /// <inheritdoc/>
    public int Judged { get; private set; }

    /// <inheritdoc/>
    public void Open(KeyValueStore store) => store.Observe(new Observer(this));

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
        foreach (RightsNode node in Members())
        {
            TimeSpan now = world.Scheduler.Now;
            bool reaches = owner is not null && CanReach(node.Run.Machine, owner) && !AsksOwnShard(node, owner) && !IsReplaced(node.Run);
            if (!reaches || AwaitsFirstSnapshot(node)) node.ReachableSince = TimeSpan.MaxValue;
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
        if (number < node.Number)
            world.Fail(new("a copy of the rights went back", $"{node.Run.Process.Name} has {number}, and had {node.Number}"));
        node.Number = number;
        if (IsSettled(node.ReachableSince, now) && IsSettled(node.RunningSince, now) && number < LeastAt(now))
            world.Fail(new("a copy of the rights is old", $"{node.Run.Process.Name} has {number}, not {LeastAt(now)}: {node.Keeper.Age}"));
    }

    private static bool IsSettled(TimeSpan since, TimeSpan now) => since < now && now - since > Settling;

    /// <summary>Returns the number of the document that was in force a second ago.</summary>
    private ulong LeastAt(TimeSpan now) => documents.FindLast(one => one.At <= now - Promised || one.At == TimeSpan.Zero).Document.Number;

    /// <summary>Returns the leader that serves the rights, if its disk is fast and all its members can reach it; else null.</summary>
    private Machine? FindOwner()
    {
        if (world.Network.Conditions != NetworkConditions.Calm && world.Network.Conditions != NetworkConditions.Healed) return null;
        SimulatedShard? shard = world.Shards.Find(one => one.Leader?.Run?.Store?.PhaseOf(Slot) == SlotPhase.Owned);

        // A new leader answers no read before its first commit, which the loss of large messages can prevent.
        if (shard?.Leader?.Run?.Core is not { HasCommittedInTerm: true }) return null;
        return shard.Leader is { Process.IsRunning: true } leader && leader.Speed.Slowness == TimeSpan.Zero
            && shard.Machines.TrueForAll(member => member.Process is { IsRunning: true } && CanReach(member, leader)) ? leader : null;
    }

    /// <summary>
    /// Returns true if the node's shard owned the slot, and lost its majority before the node could apply that the slot moved.
    /// The node then asks its own shard in vain.
    /// </summary>
    private static bool AsksOwnShard(RightsNode node, Machine owner) =>
        node.Run.Machine.Shard != owner.Shard && node.Run.Store?.PhaseOf(Slot) == SlotPhase.Owned;

    /// <summary>Returns true for a machine that came back after its shard had replaced it. No leader talks to it until it joins.</summary>
    private static bool IsReplaced(SimulatedNode node) =>
        node.Machine.Shard.Leader?.Run?.Core is { } leader && leader.Configuration.Find(node.Core!.Id) is null;

    /// <summary>
    /// Returns true for a new member that has no configuration yet, and so no address of its leader. It has no copy, and allows nothing.
    /// </summary>
    private static bool AwaitsFirstSnapshot(RightsNode node) =>
        node.Keeper.Rules is null && node.Run.Replica!.Status is { AppliedIndex: 0, LeaderApi: null };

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
            await node.Keeper.ChangeAsync(document => (change(document).With("app", App), null)).ConfigureAwait(false);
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
            case 1: return document => document.With(name, UserIn(document) with { Tokens = AccessUser.Nobody.Tokens });
            case 2: return document => document.With(name, Reading(UserIn(document)));
            default:
                string token = $"gache_{tokens.Count}";
                tokens.Add((name, token));
                return document => document.With(name, Reading(WithToken(token)));
        }

        // One user has ACL rules with whole names and globs.
        AccessUser Reading(AccessUser user) => name == "u0"
            ? user.WithRules(AclRules.Read(string.Concat(read.Select((key, i) => $"%R~{PatternOf(key, i + read.Length)} ")) + "+get"))
            : user with { Read = read };

        AccessUser UserIn(AccessDocument document) => document.Users.GetValueOrDefault(name) ?? AccessUser.Nobody;
    }

    /// <summary>Returns a pattern that matches a key, and some of the others.</summary>
    private static string PatternOf(byte[] bytes, int form)
    {
        string key = Encoding.UTF8.GetString(bytes);
        return (form % 4) switch { 0 => key, 1 => $"*{key[^1]}", 2 => $"?{key[1..]}", _ => $"{key[..^1]}[0-2{key[^1]}]" };
    }

    /// <summary>The model's own matcher, for the forms of <see cref="PatternOf"/>.</summary>
    private static bool Matches(string rule, string key) => rule.StartsWith("%R~", StringComparison.Ordinal)
        && Regex.IsMatch(key, $"^{string.Concat(rule[3..].Select(static c => c switch
        {
            '*' => ".*",
            '?' => ".",
            '[' or ']' or '-' => $"{c}",
            _ => Regex.Escape($"{c}"),
        }))}$");

    private static AccessUser WithToken(string token) =>
        new() { Tokens = new Dictionary<string, AccessToken> { ["1"] = new(AccessRules.HashOf(token), null) } };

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

    /// <summary>Asks for a permit as the HTTP server does, and judges the decision. May then watch the key, or wait for it.</summary>
    private async Task VisitAsync(RightsNode node, string token, string key, bool isWatch, TimeSpan wait)
    {
        if (node.Keeper.IsBehind) await node.Keeper.CatchUpAsync().ConfigureAwait(false);
        if (node.Keeper.Rules is not { } rules) return;
        Permit? permit = rules.Find(token)?.For(Rights.Read, Encoding.UTF8.GetBytes(key));
        Judge(node, token, key, permit is not null);
        if (permit is null) return;
        bool hasWaited = wait > TimeSpan.Zero && await AwaitChangeAsync(node.Run.Machine, key, wait).ConfigureAwait(false);
        if (hasWaited && await permit.HoldsAsync().ConfigureAwait(false)) JudgeUse();
        if (isWatch) await new RightsWatch(node.Run, permit, JudgeUse).RunAsync(key).ConfigureAwait(false);

        void JudgeUse() => Judge(node, token, key, isAllowed: true);
    }

    /// <summary>Reads a key after its next change, as <c>?wait=</c> does. Returns false if the machine cannot read the key.</summary>
    private static async Task<bool> AwaitChangeAsync(Machine machine, string key, TimeSpan wait)
    {
        using ReadAnswer first = await machine.ReadAsync(key, ReadLevel.Linearizable).ConfigureAwait(false);
        ClientOperation next = new() { Client = 0, Invoked = 0, Kind = OperationKind.Read, Key = key, Known = first.Revision, Wait = wait };
        using ReadAnswer changed = await machine.ReadAsync(next, CancellationToken.None).ConfigureAwait(false);
        return changed.Refusal is null;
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
            $"{node.Run.Process.Name} {(isAllowed ? "allows" : "refuses")} {token} to read {key} "
            + $"by document {node.Keeper.Rules?.Document.Number}; in force is {documents[^1].Document.Number}"));
    }

    private static bool May(AccessDocument document, string token, string key) =>
        document.Users.Values.Any(user => user.Tokens.Values.Any(one => one.Hash == AccessRules.HashOf(token))
            && (user.Rules?.Text.Split(' ').Any(rule => Matches(rule, key))
                ?? user.Read.Any(prefix => key.StartsWith(Encoding.UTF8.GetString(prefix), StringComparison.Ordinal))));

    private RightsNode[] Members() =>
    [
        .. world.Machines.Where(static machine => machine is { IsUp: true, Run.Replica: not null })
            .Select(machine => nodes.GetValueOrDefault(machine.Run!) ?? (nodes[machine.Run!] = new RightsNode(machine.Run!))),
    ];

    private RightsNode? PickNode() => Members() is [_, ..] ready ? random.Pick(ready) : null;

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

    /// <summary>A process, with the times since which it reaches the rights and runs, and the number of its last document.</summary>
    private sealed record RightsNode(SimulatedNode Run)
    {
        public AccessKeeper Keeper => Run.Parts!.Access!;

        public TimeSpan ReachableSince { get; set; } = TimeSpan.MaxValue;

        public TimeSpan RunningSince { get; set; } = TimeSpan.MaxValue;

        public ulong Number { get; set; }
    }

    private sealed class Observer(RightsWorld owner) : IChangeObserver
    {
        public void KeyChanged(in KeyChange change) => owner.See(change);
    }
}
