using Gache.Raft.Log;
using Gache.Replication;
using Gache.Store.Commands;

namespace Gache.Simulation.Shards;

/// <summary>
/// Proposes slot commands from a shard's log again, long after the first time. That can happen when a move by an earlier leader was delayed
/// and then continues. Each command names the epoch, state or stream that it changes. So apply must refuse it, or it must still be right.
/// </summary>
internal sealed class SlotEchoes(World world, SeededRandom random)
{
    private const int MostKept = 32;
    private static readonly TimeSpan MostGap = TimeSpan.FromSeconds(4);

    private readonly Dictionary<SimulatedShard, Queue<byte[]>> heard = [];
    private bool isStopped;

    /// <summary>Starts to propose.</summary>
    public void Begin() => world.Scheduler.After(random.Between(TimeSpan.Zero, MostGap), () =>
    {
        if (isStopped) return;
        Repeat();
        Begin();
    });

    /// <summary>Stops proposing.</summary>
    public void Stop() => isStopped = true;

    /// <summary>Called when a leader has appended an entry to its log.</summary>
    public void See(SimulatedShard shard, in Entry entry)
    {
        // Skip the operator's commands, because an operator may request the same move twice.
        if (entry.Kind != EntryKind.Command) return;
        var kind = (CommandKind)BundleCommand.CommandsOf(entry.Payload)[0].Span[0];
        if (kind is < CommandKind.BeginImport or > CommandKind.Release or CommandKind.Keep) return;
        if (!heard.TryGetValue(shard, out Queue<byte[]>? kept)) heard.Add(shard, kept = new Queue<byte[]>());
        kept.Enqueue(entry.Payload.ToArray());
        if (kept.Count > MostKept) kept.Dequeue();

        // The end of an earlier stream does harm only while a later one runs. The network seldom delays it for just that time.
        if (kind == CommandKind.BeginImport && !isStopped && SlotCommand.TryParse(entry.Payload.Span, out SlotCommand begin))
            Propose(shard, (begin with { Kind = CommandKind.TakeOver, Stream = begin.Stream - 1 }).Encode());
    }

    private void Repeat()
    {
        SimulatedShard shard = random.Pick(world.Shards);
        if (heard.TryGetValue(shard, out Queue<byte[]>? kept)) Propose(shard, [.. random.Pick(kept.ToArray())]);
    }

    private void Propose(SimulatedShard shard, byte[] command)
    {
        if (shard.Leader is not { Run.Replica: Replica replica } leader) return;
        world.Trace?.Add("echo", $"{(CommandKind)command[0]} again at {leader.Name}");
        leader.Process!.After(TimeSpan.Zero, () => _ = replica.WriteAsync(command).AsTask());
    }
}
