using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Simulation.Checker;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Simulation.Invariants;

/// <summary>
/// Records which shard owned which slot at which epoch, as told by the applied entries of all replicas. Checks that each epoch has one
/// owner, and that no move loses data (P9).
/// </summary>
internal sealed class SlotLedger
{
    private readonly Dictionary<(int Slot, ulong Epoch), ShardId> owners = [];
    private readonly Dictionary<(int Slot, ulong Epoch), (UInt128 Checksum, long Keys)> handed = [];

    // The folder from which a shard was recovered may lack the end of such an import.
    private readonly HashSet<(int Slot, ulong Epoch)> ofLost = [];

    /// <summary>The number of slots that changed their owner.</summary>
    public int Moves { get; private set; }

    /// <summary>The number of moves that were cancelled.</summary>
    public int Kept { get; private set; }

    /// <summary>Checks that a complete stream has brought its slot. A node would only begin again, and so hide a wrong import.</summary>
    /// <param name="store">The state of a leader. Its shard was not recovered from a folder that lacks some chunks.</param>
    /// <param name="entry">The entry that it has proposed.</param>
    public static Violation? SeeProposal(KeyValueStore store, in Entry entry)
    {
        if (entry.Kind != EntryKind.Command || entry.Index != store.AppliedIndex + 1) return null;
        return BundleCommand.CommandsOf(entry.Payload).Select(command => SeeCommand(store, command.Span))
            .FirstOrDefault(static seen => seen is not null);
    }

    private static Violation? SeeCommand(KeyValueStore store, ReadOnlySpan<byte> command)
    {
        if (!SlotCommand.TryParse(command, out SlotCommand end) || end.Kind != CommandKind.TakeOver) return null;
        SlotState now = store.SlotAt(end.Slot);
        bool isOfStream = now is { Phase: SlotPhase.Importing, Transfer.NextChunk: not SlotTransfer.NoMoreChunks }
            && (now.Epoch, now.Transfer.Peer, now.Transfer.Stream) == (end.Epoch, end.Peer, end.Stream);
        return isOfStream && store.SlotChecksum(end.Slot) != end.Checksum
            ? new("a complete stream differs from its slot", $"slot {end.Slot} is {now} at {store.AppliedIndex}")
            : null;
    }

    /// <summary>Records that a shard was made from the rest of a lost one, and takes its place.</summary>
    public void SeeRecovered(ShardId lost, ShardId now)
    {
        foreach ((int Slot, ulong Epoch) owned in owners.Where(one => one.Value == lost).Select(one => one.Key).ToArray())
        {
            owners[owned] = now;
            ofLost.Add(owned);
        }
    }

    /// <summary>Checks an entry that changes a slot's state in one replica. The slot's records have already changed.</summary>
    public Violation? See(ShardId shard, KeyValueStore store, string who, int slot, SlotState before, SlotState after)
    {
        string Words() => $"{who} at {store.AppliedIndex}: slot {slot} goes from {before} to {after}";
        bool isFounding = before == new SlotState(SlotPhase.Owned, 1, default) && after == default;
        if (!isFounding && !IsTransition(before, after)) return new("a slot changes as it cannot", Words());
        if (!isFounding && after.Epoch < before.Epoch) return new("an epoch went back", Words());
        if (after.IsServed && !owners.TryAdd((slot, after.Epoch), shard) && owners[(slot, after.Epoch)] != shard)
            return new(
                "two owners in one epoch", $"{Words()}; shard {owners[(slot, after.Epoch)]} owned it at that epoch, and so does {shard}");

        switch (before.Phase, after.Phase)
        {
            case (SlotPhase.Leaving, SlotPhase.Keeping):
                if (after.Epoch <= before.Epoch + 1) return new("a slot was kept at an epoch that its target was offered", Words());
                Kept++;
                break;
            case (_, SlotPhase.Handed):
                handed[(slot, after.Epoch)] = (store.SlotChecksum(slot), store.KeyCountOf(slot));
                break;
            // A recovered shard may keep an old copy for the present owner, at an epoch that the owner has passed.
            case (SlotPhase.Handed,
                SlotPhase.Cleaning or SlotPhase.None) when !owners.Keys.Any(owned => owned.Slot == slot && owned.Epoch >= before.Epoch):
                return new("a source deletes what its target does not own", Words());
            case (SlotPhase.Importing, SlotPhase.Owned):
                if (!handed.TryGetValue((slot, after.Epoch), out (UInt128 Checksum, long Keys) expected))
                    return new("a slot was taken that nobody handed over", Words());
                if (expected != (store.SlotChecksum(slot), store.KeyCountOf(slot)) && !ofLost.Contains((slot, after.Epoch)))
                    return new(
                        "an import is not what was handed over", $"{Words()}; {store.KeyCountOf(slot)} keys came of {expected.Keys}");
                Moves++;
                break;
        }

        return null;
    }

    // These are the transitions that SlotPhase lists, and None to Dropped for a move that was given up before its import began. A step to
    // the same phase is a stream that continues or starts again, or a founding.
    private static bool IsTransition(in SlotState before, in SlotState after) => (before.Phase, after.Phase) switch
    {
        (SlotPhase.Owned, SlotPhase.Owned or SlotPhase.Leaving) => true,
        (SlotPhase.Leaving, SlotPhase.Handed or SlotPhase.Keeping) => true,
        (SlotPhase.Keeping, SlotPhase.Owned) => true,
        (SlotPhase.Handed, SlotPhase.Cleaning or SlotPhase.None) => true,
        // The other shard was lost.
        (SlotPhase.Handed or SlotPhase.None or SlotPhase.Dropped, SlotPhase.Owned) => after.Epoch >= before.Epoch
            + RecoveryRaise.LeastEpochs,
        (SlotPhase.Cleaning, SlotPhase.Cleaning or SlotPhase.None or SlotPhase.Dropped) => true,
        (SlotPhase.None or SlotPhase.Dropped, SlotPhase.Dropped or SlotPhase.Importing) => true,
        (SlotPhase.None, SlotPhase.None) => true,
        (SlotPhase.Importing, SlotPhase.Importing or SlotPhase.Owned or SlotPhase.Cleaning) => true,
        _ => false,
    };
}
