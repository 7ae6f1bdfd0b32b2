using Gache.Cluster.Calls;
using Gache.Cluster.Slots;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Moves;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Cluster.Moves;

/// <summary>Carries out the steps of a slot's move at its source: streams it to the target, hands it over, and deletes it here.</summary>
/// <param name="replica">Returns the replica of this node.</param>
/// <param name="shards">Finds leaders and owners.</param>
/// <param name="partners">Finds the target's leader, also after a recovery.</param>
/// <param name="copies">Takes the copies that only an operator can delete.</param>
/// <param name="clock">The clock of moves.</param>
/// <param name="options">The bounds of moves.</param>
/// <param name="confirmed">Called with a slot, its new owner and its epoch.</param>
/// <param name="logger">Where to log moves.</param>
internal sealed class SlotSender(
    Func<Replica?> replica, IShardFinder shards, MovePartners partners, KeptCopies copies, TickClock clock, MoveOptions options, Action<int, ShardId, ulong> confirmed, ILogger logger)
{
    private const int AttemptBits = 24;
    private const int MaxSliceDoublings = 3;
    private long moved;
    private int era; // no move of an earlier one may delete a copy
    private long heldUntilTick;

    /// <summary>True while no slot may be handed over, because a backup is being taken.</summary>
    public bool IsHeld => clock.Now < Interlocked.Read(ref heldUntilTick);

    /// <summary>The number of slots that were moved since this object was created.</summary>
    public long Moved => Interlocked.Read(ref moved);

    /// <summary>
    /// Makes the moves that are under way ask once more before they delete a copy. Called while another node recovers a lost shard: that shard's last answer,
    /// "owned", may still arrive, and the recovered shard may need the copy.
    /// </summary>
    public void ForgetAnswers() => Interlocked.Increment(ref era);

    /// <summary>Hands no slot over for some time from now. Zero ends an earlier hold.</summary>
    public void Hold(TimeSpan time) => Interlocked.Exchange(ref heldUntilTick, clock.Now + (long)(time / ClusterTimes.Tick));

    /// <summary>Returns the number of a stream. A later one is higher, also after a change of leader.</summary>
    /// <param name="term">The term in which this node leads.</param>
    /// <param name="attempt">The number of the attempt in this term.</param>
    public static ulong StreamOf(ulong term, ulong attempt) => (term << AttemptBits) | (attempt & ((1ul << AttemptBits) - 1));

    /// <summary>Returns true if this node still leads in the term of a stream.</summary>
    public bool Leads(Replica own, ulong stream) =>
        replica() == own && own.Status is { Role: ReplicaRole.Leader } status && StreamOf(status.Term, 0) >> AttemptBits == stream >> AttemptBits;

    /// <summary>Streams a slot, hands it over, and waits until the target owns it.</summary>
    /// <returns>Null if the move succeeded, else why it did not.</returns>
    public async Task<string?> MoveAsync(Convoy convoy, int slot, SlotState state, ulong stream)
    {
        Replica own = convoy.Replica;
        int begun = Volatile.Read(ref era);
        ShardId target = state.Transfer.Peer;
        bool isHanded = state.Phase == SlotPhase.Handed;
        ulong epoch = isHanded ? state.Epoch : state.Epoch + 1;
        if (partners.LeaderOf(target) is not { } peer) return "the target shard has no known live leader";

        // A slot that was handed over before this shard rose has no new records. But a recovered target may have an earlier level.
        bool isChecked = !isHanded || shards.LeaderOf(target) is null;
        (uint level, long backlogBytes) =
            await own.InspectAsync(store => (store.FeatureLevel, store.Pager.IsInUse ? store.RecordBytesOf(slot) : 0)).ConfigureAwait(false);
        if (isChecked && !FeatureLevels.AllowsMove(level, peer.FeatureLevel))
        {
            return $"the target shard's feature level is lower than this shard's ({level}). "
                + "Upgrade the target shard's nodes, then run gache cluster upgrade";
        }

        var begin = new SlotCommand(CommandKind.BeginImport, slot, epoch, own.Status.Shard, stream, Checksum: isHanded ? SlotCommand.Handed : 0);
        begin = begin with { Number = (ulong)backlogBytes };
        MoveAnswer answer = await AskAsync(convoy, peer, CallKind.ImportBegin, target, begin.Encode(), options.LongCall).ConfigureAwait(false);
        if (isHanded && copies.Take(own.Status.Shard, slot, epoch, target, answer)) return CopyWords(own);
        if (answer == MoveAnswer.Owned)
        {
            // The target can own only what was handed over. (A recovered target may have a later epoch. Then the slot has two owners, and an operator decides.)
            if (!isHanded) return "the target shard says that it already owns the slot";

            // It may have owned the slot once and given it back to this shard, which was recovered from an older state. Then the copy here is the last one.
            (ShardId owner, ulong since) = shards.OwnerOf(slot);
            if (MayBeOfBeforeRecovery(own, state) && (owner.IsNone || owner == own.Status.Shard || since < epoch))
                return "the target shard took the slot over, but the slot's current owner is unknown";
            return await ConfirmAsync(convoy, slot, target, epoch, begun).ConfigureAwait(false);
        }

        if (answer == MoveAnswer.Dropped && isHanded && Leads(own, stream)) return await TakeBackAsync(own, slot, state).ConfigureAwait(false);
        if (answer != MoveAnswer.Done) return Words(answer);

        // The target must not part these slots later, and this shard may be retired by then.
        byte[]? links = await own.InspectAsync(store => store.Links.CommandFor(slot, store.StoreTimeMilliseconds, peer.FeatureLevel))
            .ConfigureAwait(false);
        if (links is not null) answer = await InsistAsync(convoy, stream, CallKind.ImportLinks, target, links).ConfigureAwait(false);
        if (answer != MoveAnswer.Done) return Words(answer);

        SlotExport export = await own.InspectAsync(store => store.BeginExport(slot)).ConfigureAwait(false);
        try
        {
            var chunks = new ChunkWindow(
                begin, options.ChunksAtOnce,
                chunk => AskLeaderAsync(convoy, CallKind.ImportChunk, target, chunk),
                chunk => InsistAsync(convoy, stream, CallKind.ImportChunk, target, chunk));
            string? why = isHanded ? null : await HandOverAsync(convoy, export, chunks, state).ConfigureAwait(false);
            if (why is null && (isHanded || !Planted.Is(PlantedFault.TakenWithoutChecksum)))
                why = await SendAsync(own, export, chunks, leaving: null).ConfigureAwait(false);

            if (why is not null) return why;
            SlotCommand takeOver = await own.InspectAsync(store => begin with
            {
                Kind = CommandKind.TakeOver,
                Number = store.Revision,
                Checksum = store.SlotChecksum(slot),
                SlotTime = store.SlotTime(slot),
                RunningTime = store.RunningTime(slot, own.StoreTimeMilliseconds),
            }).ConfigureAwait(false);
            answer = await InsistAsync(convoy, stream, CallKind.ImportOwn, target, takeOver.Encode()).ConfigureAwait(false);
            if (answer != MoveAnswer.Owned) return Words(answer);
        }
        finally
        {
            await EndAsync(own, export).ConfigureAwait(false);
        }

        return await ConfirmAsync(convoy, slot, target, epoch, begun).ConfigureAwait(false);
    }

    /// <summary>Streams a slot until little is left, and hands it over. The rest must be sent while nobody serves the slot.</summary>
    private async Task<string?> HandOverAsync(Convoy convoy, SlotExport export, ChunkWindow chunks, SlotState state)
    {
        (Replica own, int slot) = (convoy.Replica, export.SlotNumber);
        byte[] hand = new SlotCommand(CommandKind.Hand, slot, state.Epoch, state.Transfer.Peer).Encode();
        while (true)
        {
            if (await SendAsync(own, export, chunks, state).ConfigureAwait(false) is { } why) return why;

            // Below this level a hand-over deletes all keys whose date has passed, however many they are. So time entries go first.
            bool mustWait = own.Status.FeatureLevel < FeatureGates.BoundedHandOver
                && await own.InspectAsync(store => store.HasPassedDates(slot)).ConfigureAwait(false);
            if (mustWait)
            {
                if (!Leads(own, chunks.Stream)) return "this node does not lead its shard any more";
                await clock.NextAsync().ConfigureAwait(false);
                continue;
            }

            // Apply refuses the hand-over if many such keys are left. If the slot's state has changed instead, the next read ends the loop.
            Refusal? refusal = await convoy.WriteAsync(hand, WhyHeld).ConfigureAwait(false);
            if (refusal?.Code != RefusalCode.Outdated) return refusal?.Detail; // the applied state shows the outcome
        }
    }

    /// <summary>Sends records, and waits until the target has committed them.</summary>
    /// <param name="own">The replica of this node.</param>
    /// <param name="export">Reads the records.</param>
    /// <param name="chunks">Sends them.</param>
    /// <param name="leaving">The state of a slot that is still served; then a few records may be left. Null if it is handed over.</param>
    private async Task<string?> SendAsync(Replica own, SlotExport export, ChunkWindow chunks, SlotState? leaving)
    {
        for (bool isDone = false; !isDone;)
        {
            (byte[] records, isDone, string? why) = await own.InspectAsync(store => Read(store, export, leaving)).ConfigureAwait(false);
            if (why is not null) return why;
            MoveAnswer answer = await chunks.SendAsync(records, isHanded: leaving is null, isLast: isDone).ConfigureAwait(false);
            if (answer != MoveAnswer.Done) return Words(answer);
        }

        return null;
    }

    private (byte[] Records, bool IsDone, string? WhyNot) Read(KeyValueStore store, SlotExport export, SlotState? leaving)
    {
        if (leaving is { } state && store.SlotAt(export.SlotNumber) != state) return ([], false, Convoy.Outdated.Detail);
        if (export.HasFailed) return ([], false, "the target shard has fallen too far behind, or this node's data was replaced");
        ColdDataException.ThrowIfAwaited(export.Load(options.ChunkBytes));
        return (export.Next(options.ChunkBytes), leaving is null ? export.IsCaughtUp : export.IsNearlyCaughtUp, null);
    }

    private string? WhyHeld() => IsHeld ? "a backup is being taken; the move continues after it" : null;

    private static string CopyWords(Replica own) =>
        "the slot's current owner may lack the slot's last writes, because a lost shard received them. This shard keeps its own "
        + $"copy of the slot, but does not serve it. To delete the copy, run gache cluster move 0-16383 --drop-copy {own.Status.Shard}";

    /// <summary>
    /// Serves a slot here again that was handed over, after this shard was recovered. The target never owned the slot, and dropped the import of the lost
    /// source.
    /// </summary>
    private static async Task<string?> TakeBackAsync(Replica own, int slot, SlotState state)
    {
        byte[] adopt = new AdoptCommand(state.Transfer.Peer, state.Epoch + RecoveryRaise.LeastEpochs, 0, SlotSet.Of(slot, slot), IsSuccessor: false).Encode();
        return (await own.WriteAsync(adopt).ConfigureAwait(false)).Refusal?.Detail;
    }

    /// <summary>Returns true if a slot may have been handed over before this shard was recovered. A recovery raises the epochs of the slots that the shard serves, by a
    /// large step, and leaves the others as they are.</summary>
    private static bool MayBeOfBeforeRecovery(Replica own, in SlotState handed) =>
        own.Status.SlotEpoch == 0 || own.Status.SlotEpoch >= handed.Epoch + RecoveryRaise.LeastEpochs;

    private static async Task EndAsync(Replica own, SlotExport export)
    {
        try
        {
            await own.InspectAsync(_ =>
            {
                export.Dispose();
                return true;
            }).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The state was replaced, and the export with it.
        }
    }

    private async Task<string?> ConfirmAsync(Convoy convoy, int slot, ShardId target, ulong epoch, int begun)
    {
        if (WhyForgotten() is { } why) return why;
        confirmed(slot, target, epoch);
        logger.SlotMoved(slot, target, epoch);
        Interlocked.Increment(ref moved);
        return await CleanAsync(convoy, slot, epoch, WhyForgotten).ConfigureAwait(false);

        string? WhyForgotten() =>
            begun == Volatile.Read(ref era) ? null : "a shard is being recovered, so the slot's new owner must confirm the move again";
    }

    /// <summary>Deletes the records of a slot that this shard no longer owns. Each entry deletes only some, so that other writes can go between them.</summary>
    public async Task<string?> CleanAsync(Convoy convoy, int slot, ulong epoch, Func<string?>? whyNot = null)
    {
        for (int doublings = 0; ; doublings = Math.Min(doublings + 1, MaxSliceDoublings))
        {
            var release = new SlotCommand(CommandKind.Release, slot, epoch, Number: (ulong)options.RecordsASlice << doublings);
            if (await convoy.WriteAsync(release.Encode(), whyNot).ConfigureAwait(false) is { } refusal)
                return refusal.Code == RefusalCode.Outdated ? null : refusal.Detail;
            if (convoy.Replica.SlotPhaseOf(slot) != SlotPhase.Cleaning) return null;
        }
    }

    /// <summary>Tells the target of a move that was given up to drop its import.</summary>
    public async Task<string?> TellKeptAsync(Convoy convoy, int slot, SlotState state, ulong stream)
    {
        ShardId target = partners.Of(state);
        if (shards.LeaderOf(target) is not null)
        {
            var drop = new SlotCommand(CommandKind.DropImport, slot, state.Epoch, convoy.Replica.Status.Shard);
            MoveAnswer answer = await InsistAsync(convoy, stream, CallKind.ImportDrop, target, drop.Encode()).ConfigureAwait(false);
            if (answer != MoveAnswer.Done) return Words(answer);
        }
        else if (!partners.IsGivenUp(target))
        {
            return "the target shard has no known live leader"; // it is told when it has a leader again
        }

        return await WriteAsync(convoy, new SlotCommand(CommandKind.EndKeep, slot, state.Epoch)).ConfigureAwait(false);
    }

    /// <summary>Proposes a command on a slot. Returns null if it was applied, else why not.</summary>
    public static async Task<string?> WriteAsync(Convoy convoy, SlotCommand command) =>
        (await convoy.WriteAsync(command.Encode()).ConfigureAwait(false))?.Detail;

    /// <summary>Asks the target's current leader. Repeats the call for a while if the target cannot answer now. Every step may be sent twice, and a new
    /// stream would send the whole slot again.</summary>
    private async Task<MoveAnswer> InsistAsync(Convoy convoy, ulong stream, CallKind kind, ShardId target, byte[] command)
    {
        long until = clock.Now + options.InsistTicks;
        while (true)
        {
            MoveAnswer answer = await AskLeaderAsync(convoy, kind, target, command).ConfigureAwait(false);
            if (answer is not (MoveAnswer.None or MoveAnswer.Later) || clock.Now >= until || !Leads(convoy.Replica, stream)) return answer;
            await clock.NextAsync().ConfigureAwait(false);
        }
    }

    private Task<MoveAnswer> AskLeaderAsync(Convoy convoy, CallKind kind, ShardId target, byte[] command) =>
        partners.LeaderOf(target) is { } peer
            ? AskAsync(convoy, peer, kind, target, command, options.Call)
            : Task.FromResult(MoveAnswer.None);

    private static Task<MoveAnswer> AskAsync(
        Convoy convoy, ClusterPeer peer, CallKind kind, ShardId target, byte[] command, TimeSpan timeout) =>
        convoy.AskAsync(peer, new MoveCall(kind, MoveWire.Encode(target, command)), timeout);

    private static string Words(MoveAnswer answer) => answer switch
    {
        MoveAnswer.Later => "the target shard cannot accept the slot now. Its leader is changing, "
            + "its memory or disk is too full for the slot, or it still has an old copy of the slot. See /readyz on that shard",
        MoveAnswer.BeginAnew => "the target shard asks to restart the slot's transfer",
        MoveAnswer.None => "the leader of the target shard does not answer",
        MoveAnswer.HasCopy => "the target shard still has an earlier copy of the slot. If this persists, see /readyz on that shard",
        _ => $"the target shard answered {answer}",
    };
}
