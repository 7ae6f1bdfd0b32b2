using Gache.Cluster;
using Gache.Node.Problems;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Node;
using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Node.Operate;

/// <summary>Starts, cancels and lists moves of slots of the shard that this node leads. The decisions are in the shard's log.</summary>
/// <remarks>
/// Each method first looks at a state that a quorum confirms. A new leader may not have applied yet what the previous one acknowledged, and
/// a deposed leader does not know of later entries. "Nothing to do" could be untrue from either.
/// </remarks>
internal static class ShardMoves
{
    /// <summary>The most moves that one answer lists.</summary>
    public const int MaxListed = 1_000;

    private const int WrittenAtOnce = 256;
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Starts to move slots to another shard. If one of them may not leave, none does. Else all do, except those that another move takes at
    /// the same moment.
    /// </summary>
    /// <returns>The number of slots that are moving there, including those that already were.</returns>
    public static async Task<(int Moving, Declined? Declined)> BeginAsync(Permit permit, IShard shard, SlotSet slots, ShardId to)
    {
        ((Declined? Wrong, int Owned) now, Refusal? unseen) =
            await shard.InspectLatestAsync(permit, store => (MayLeave(store, slots, to), CountOwned(store, slots))).ConfigureAwait(false);
        if (unseen is not null) return (0, Declined.Of(unseen));
        if (now.Wrong is not null) return (0, now.Wrong);
        int moving = slots.Count - now.Owned;
        if (now.Owned > 0)
        {
            WriteAnswer answer =
                await shard.WriteAsync(permit, new SlotsCommand(CommandKind.Leave, to, false, slots).Encode()).ConfigureAwait(false);
            if (answer.Refusal is { } refusal) return (0, Of(refusal));
            moving += (int)answer.Number;
        }

        return (moving, null);
    }

    /// <summary>Keeps the slots that have not been handed over yet.</summary>
    /// <returns>The number of slots that are kept. The reason concerns the others.</returns>
    public static async Task<(int Kept, Declined? Declined)> KeepAsync(Permit permit, IShard shard, SlotSet slots)
    {
        (List<(int Slot, ulong Epoch)>? leaving, Refusal? unseen) =
            await shard.InspectLatestAsync(permit, store => Leaving(store, slots)).ConfigureAwait(false);
        if (unseen is not null) return (0, Declined.Of(unseen));
        // Late: it was handed over meanwhile.
        (int kept, Refusal? refusal) = await WriteAllAsync(
            permit, shard, leaving!.Select(one => new SlotCommand(CommandKind.Keep, one.Slot, one.Epoch))).ConfigureAwait(false);
        return (kept, refusal is null ? null : Of(refusal));
    }

    /// <summary>
    /// Begins to delete copies that are kept only because the slots' new owner was recovered (<see cref="ClusterNode.KeptCopies"/>).
    /// </summary>
    /// <returns>The number of slots whose copy is being deleted. The reason concerns the others.</returns>
    public static async Task<(int Dropped, Declined? Declined)> DropCopiesAsync(
        Permit permit, IShard shard, IEnumerable<(int Slot, ulong Epoch)> copies)
    {
        // The first slice is enough: from then on the source deletes the rest by itself, as after any move.
        (int dropped, Refusal? refusal) = await WriteAllAsync(
            permit, shard,
            copies.Select(copy => new SlotCommand(CommandKind.Release, copy.Slot, copy.Epoch, Number: 1))).ConfigureAwait(false);
        return (dropped, refusal is null ? null : Of(refusal));
    }

    /// <summary>Lists the moves in this shard's log.</summary>
    public static async Task<(MoveList? List, Declined? Declined)> ListAsync(Permit permit, IShard shard)
    {
        ShardId own = shard.Status.Shard;
        (MoveList? list, Refusal? unseen) = await shard.InspectLatestAsync(permit, store => List(store, own)).ConfigureAwait(false);
        return unseen is null ? (list! with { CommandsAcrossSlots = shard.Counters.CommandsAcrossSlots }, null)
            : (null, Declined.Of(unseen));
    }

    /// <summary>Returns the facts about this shard's slots that a plan of moves needs.</summary>
    public static async Task<(SlotReport? Report, Declined? Declined)> ReportAsync(Permit permit, IShard shard)
    {
        long limitBytes = shard.Status.MaxStoreBytes;
        (SlotReport? report, Refusal? unseen) = await shard
            .InspectLatestAsync(permit, (store, now) => SlotReport.Of(store, now.StoreTime, limitBytes), ReadLevel.Linearizable)
            .ConfigureAwait(false);
        return unseen is null ? (report, null) : (null, Declined.Of(unseen));
    }

    /// <summary>
    /// Proposes commands on single slots, many at once. A command that comes too late changes nothing and does not count.
    /// </summary>
    /// <returns>The number of applied commands, and the first other refusal. It begins no more commands after that.</returns>
    public static async Task<(int Applied, Refusal? Refusal)> WriteAllAsync(Permit permit, IShard shard, IEnumerable<SlotCommand> commands)
    {
        int applied = 0;
        Refusal? refusal = null;
        foreach (SlotCommand[] some in commands.Chunk(WrittenAtOnce))
        {
            ValueTask<WriteAnswer>[] writes = [.. some.Select(command => shard.WriteAsync(permit, command.Encode()))];
            foreach (ValueTask<WriteAnswer> write in writes)
            {
                WriteAnswer answer = await write.ConfigureAwait(false);
                if (answer.Refusal is null) applied++;
                else if (answer.Refusal.Code != RefusalCode.Outdated) refusal ??= answer.Refusal;
            }

            if (refusal is not null) break;
        }

        return (applied, refusal);
    }

    private static Declined? MayLeave(KeyValueStore store, SlotSet slots, ShardId to)
    {
        foreach (int slot in slots.Slots)
        {
            SlotState now = store.SlotAt(slot);
            bool isOnItsWay = now.Phase is SlotPhase.Leaving or SlotPhase.Handed or SlotPhase.Cleaning;
            if (now.Phase == SlotPhase.Owned || (isOnItsWay && now.Transfer.Peer == to)) continue;
            return now.Phase == SlotPhase.Leaving
                ? new Declined(
                    ProblemTable.SlotsBusy,
                    $"slot {slot} is moving to shard {now.Transfer.Peer}. To move it elsewhere, "
                    + $"first stop that move with gache cluster move {slot} --abort (DELETE /cluster/move)")
                : new Declined(ProblemTable.SlotMoving, $"slot {slot} is moving to another shard, or has just moved. Try again", Soon);
        }

        return null;
    }

    private static int CountOwned(KeyValueStore store, SlotSet slots) => slots.Slots.Count(slot => store.PhaseOf(slot) == SlotPhase.Owned);

    private static List<(int Slot, ulong Epoch)> Leaving(KeyValueStore store, SlotSet slots)
    {
        var leaving = new List<(int, ulong)>();
        foreach (int slot in store.MovingSlots.Where(slots.Contains))
        {
            if (store.SlotAt(slot) is { Phase: SlotPhase.Leaving } state) leaving.Add((slot, state.Epoch));
        }

        return leaving;
    }

    private static MoveList List(KeyValueStore store, ShardId own)
    {
        var leaving = new List<SlotMove>();
        var importing = new List<SlotMove>();
        int left = 0;
        foreach (int slot in store.MovingSlots)
        {
            SlotState state = store.SlotAt(slot);
            if (state.Phase == SlotPhase.Importing)
            {
                importing.Add(new SlotMove(slot, state.Transfer.Peer, own, MoveState.Importing)); // limited by KeyValueStore.MaxImports
                continue;
            }

            left++;
            if (leaving.Count < MaxListed) leaving.Add(new SlotMove(slot, own, state.Transfer.Peer, StateOf(state.Phase)));
        }

        return new MoveList(leaving, importing, left);
    }

    private static MoveState StateOf(SlotPhase phase) => phase switch
    {
        SlotPhase.Leaving => MoveState.Leaving,
        SlotPhase.Handed => MoveState.Handed,
        SlotPhase.Keeping => MoveState.Keeping,
        _ => MoveState.Cleaning,
    };

    private static Declined Of(Refusal refusal) => refusal.Code == RefusalCode.Outdated
        ? new Declined(ProblemTable.SlotMoving, "the owner of the slots changed during the request. Try again", Soon)
        : Declined.Of(refusal);
}

/// <summary>How far the move of a slot is.</summary>
internal enum MoveState
{
    /// <summary>The slot is moving, and its source still serves it.</summary>
    Leaving,

    /// <summary>The slot was handed over and not confirmed yet. No shard serves it.</summary>
    Handed,

    /// <summary>The target owns the slot, and the source deletes its copy.</summary>
    Cleaning,

    /// <summary>The source kept the slot, and still has to tell the target.</summary>
    Keeping,

    /// <summary>The target has a part of the slot, and the source does not report the move.</summary>
    Importing,
}

/// <summary>A slot between two shards.</summary>
internal readonly record struct SlotMove(int Slot, ShardId From, ShardId To, MoveState State);

/// <summary>The moves of one shard.</summary>
/// <param name="Leaving">The slots that it gives away, at most <see cref="ShardMoves.MaxListed"/>.</param>
/// <param name="Importing">The slots that it receives.</param>
/// <param name="Left">The number of slots that it gives away.</param>
internal sealed record MoveList(IReadOnlyList<SlotMove> Leaving, IReadOnlyList<SlotMove> Importing, int Left)
{
    /// <summary>The commands on several slots that its leader has carried out. A move may part their keys.</summary>
    public long CommandsAcrossSlots { get; init; }
}
