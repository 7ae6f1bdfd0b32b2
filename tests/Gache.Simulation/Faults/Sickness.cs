using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Messages;
using Gache.Simulation.Network;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Faults;

/// <summary>Makes one machine or a whole shard lastingly worse, without cutting it off. One sickness is in the world at a time.</summary>
/// <param name="world">The world.</param>
/// <param name="random">The source of the sicknesses.</param>
/// <param name="isJudged">True if the world has no other faults. It is then known who must lead.</param>
internal sealed class Sickness(World world, SeededRandom random, bool isJudged)
{
    private const int MostRepeats = 3; // of entries that were on their way when the sickness began

    private static readonly TimeSpan Settled = TimeSpan.FromSeconds(60); // machines of an earlier version are upgraded before
    private static readonly TimeSpan HandsOverWithin = TimeSpan.FromSeconds(8);
    private static readonly TimeSpan Lasts = 2 * HandsOverWithin;
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(10);

    private readonly Dictionary<(NodeId To, ulong Term), (ulong Highest, int Repeats)> sent = [];
    private TimeSpan nextFrom = isJudged ? Settled : TimeSpan.Zero;

    /// <summary>The faults that are sicknesses.</summary>
    public static IReadOnlyList<FaultKind> Kinds { get; } = [FaultKind.LargeLoss, FaultKind.SlowLink, FaultKind.SlowSyncs];

    /// <summary>Begins a sickness at a machine, or at all machines of its shard. Returns false if the last one is not over yet.</summary>
    public bool TryBegin(FaultKind kind, Machine victim)
    {
        if (world.Scheduler.Now < nextFrom) return false;
        nextFrom = world.Scheduler.Now + Lasts + Recovery;
        bool areAllSick = random.Chance(0.25);
        TimeSpan syncDelay = random.Between(TimeSpan.FromMilliseconds(60), TimeSpan.FromMilliseconds(1_500));
        Link link = DrawLink(kind);
        foreach (Machine machine in areAllSick ? victim.Shard.Machines : [victim])
        {
            if (kind == FaultKind.SlowSyncs) machine.Speed.SyncDelay = syncDelay;
            else world.Network.Links[machine.RaftAddress] = link;
        }

        if (isJudged && victim.Shard.Leader is { } leader) Judge(kind, leader, mustHandOver: leader == victim && !areAllSick);
        world.Scheduler.After(isJudged ? Lasts : random.Between(TimeSpan.Zero, Lasts), Heal);
        return true;
    }

    /// <summary>Ends the sickness.</summary>
    public void Heal()
    {
        sent.Clear();
        world.Network.Links.Clear();
        foreach (Machine machine in world.Machines) machine.Speed.SyncDelay = TimeSpan.Zero;
    }

    /// <summary>Checks that a leader does not send the same entries over a slow link again and again.</summary>
    public void Sent(Machine sender, Message message)
    {
        if (!isJudged || message.Entries.IsEmpty) return;
        Machine? receiver = world.Machines.Find(machine => machine.Folder?.Node == message.To);
        if (!HasSlowLink(sender) && !HasSlowLink(receiver)) return;
        (ulong highest, int repeats) = sent.GetValueOrDefault((message.To, message.Term));
        if (message.LogIndex < highest && ++repeats > MostRepeats)
            world.Fail(new("a slow link is flooded", $"{sender.Name} sent entries to {receiver?.Name} again {repeats} times"));
        sent[(message.To, message.Term)] = (Math.Max(highest, message.Entries.Span[^1].Index), repeats);
    }

    private bool HasSlowLink(Machine? machine) =>
        machine is not null && world.Network.Links.GetValueOrDefault(machine.RaftAddress) is { BytesPerSecond: > 0 };

    private Link DrawLink(FaultKind kind)
    {
        if (kind == FaultKind.SlowLink)
        {
            TimeSpan delay = random.Between(TimeSpan.FromMilliseconds(30), TimeSpan.FromMilliseconds(80));
            return new Link { BytesPerSecond = random.Next(8_000, 100_000), Delay = delay };
        }

        int mostBytes = random.Next(300, 600);
        return new Link { MostSentBytes = mostBytes, MostReceivedBytes = random.Chance(0.5) ? mostBytes : int.MaxValue };
    }

    private void Judge(FaultKind kind, Machine leader, bool mustHandOver)
    {
        RaftCore core = leader.Run!.Core!;
        ulong term = core.Term;
        ulong halfWay = 0;
        world.Scheduler.After(Lasts - HandsOverWithin, () => halfWay = core.LastIndex);
        world.Scheduler.After(Lasts, () =>
        {
            if (world.IsHealed) return;
            bool leadsOn = core.Role == Role.Leader && core.Term == term;
            bool isHurt = kind != FaultKind.LargeLoss || core.CommitIndex < halfWay; // all entries may have been small
            if (mustHandOver && leadsOn && isHurt) world.Fail(new("a sick leader leads on", $"{leader.Name} has {kind}"));
            if (!mustHandOver && !leadsOn) world.Fail(new("a leader hands over to no better one", $"{leader.Name} did, during {kind}"));
        });
    }
}
