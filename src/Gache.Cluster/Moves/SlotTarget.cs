using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Replication;
using Gache.Store.Commands;
using Gache.Store.Slots;
using Microsoft.Extensions.Logging;

namespace Gache.Cluster.Moves;

/// <summary>The target's side of slot moves. Runs at the leader of the target shard. Everything that it decides is in its shard's log.</summary>
/// <remarks>Any member may be asked. Only a leader's proposals are committed, and "owned" is answered only for what is committed.</remarks>
/// <param name="replica">Returns the replica of this node.</param>
/// <param name="recoveredFrom">Returns the lost shards from which this shard was recovered. Slots that were moving to them come here.</param>
/// <param name="isLost">Returns true if another shard stands for a shard. That one may serve again what the lost source had begun to send.</param>
/// <param name="logger">Where to log faults.</param>
internal sealed class SlotTarget(Func<Replica?> replica, Func<IReadOnlyList<ShardId>> recoveredFrom, Func<ShardId, bool> isLost, ILogger logger)
{
    private const int RecordsASlice = 512;
    private const int MaxSlices = 65_536; // 32 M records; the next attempt deletes the rest

    /// <inheritdoc cref="MoveOptions.BundleBytes"/>
    public int BundleBytes { get; init; } = new MoveOptions().BundleBytes;

    /// <summary>Handles a call of a source.</summary>
    public void Handle(CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer) =>
        _ = HandleAsync(kind == CallKind.ImportBundle ? MoveWire.ParseBundle(body) : [new MoveCall(kind, body)], answer);

    private async Task HandleAsync(IReadOnlyList<MoveCall> calls, Action<ReadOnlyMemory<byte>> answer)
    {
        Convoy? convoy = replica() is { } own ? new Convoy(own, calls.Count, BundleBytes) : null;
        MoveAnswer[] said = await Task.WhenAll(calls.Select(call => HandleAsync(convoy, call))).ConfigureAwait(false);
        answer(Array.ConvertAll(said, static one => (byte)one));
    }

    private async Task<MoveAnswer> HandleAsync(Convoy? convoy, MoveCall call)
    {
        try
        {
            SlotCommand command = default;
            bool hasLinks = call.Kind == CallKind.ImportLinks;
            bool isValid = hasLinks
                ? MoveWire.TryParseLinks(call.Body.Span, out ShardId target)
                : MoveWire.TryParse(call.Kind, call.Body.Span, out target, out command);
            if (!isValid) return MoveAnswer.BeginAnew;
            if (WhyLate(command) is not null) return MoveAnswer.Later;
            if (convoy is null || (convoy.Replica.Status.Shard != target && !recoveredFrom().Contains(target))) return MoveAnswer.Later;
            if (!hasLinks) return await CarryOutAsync(convoy, command, call.Body).ConfigureAwait(false);
            Refusal? refusal = await convoy.WriteAsync(call.Body[ShardId.Size..].ToArray()).ConfigureAwait(false);
            return refusal is null ? MoveAnswer.Done : MoveAnswer.Later;
        }
        catch (OperationCanceledException)
        {
            return MoveAnswer.Later; // the replica is loading a snapshot or has stopped
        }
        catch (Exception fault) when (fault is not InvariantBrokenException)
        {
            logger.MoveFault(fault);
            return MoveAnswer.Later;
        }
        finally
        {
            convoy?.Leave();
        }
    }

    /// <summary>Returns a reason for a command of a lost source, whose last leader may call late; otherwise null.</summary>
    private string? WhyLate(SlotCommand command) =>
        command.Kind is CommandKind.BeginImport or CommandKind.TakeOver && isLost(command.Peer)
            ? "the source shard was declared lost"
            : null;

    /// <summary>A backlog takes disk space in the log, a snapshot and scratch files. The next snapshot and a drain must fit, too.</summary>
    private static bool HasDiskFor(ReplicaStatus status, long backlogBytes) =>
        backlogBytes == 0
        || status.FreeDiskBytes + status.PastBytes > (5 * backlogBytes) + (2 * status.DataBytes);

    private Task<MoveAnswer> CarryOutAsync(Convoy convoy, SlotCommand command, ReadOnlyMemory<byte> body) => command.Kind switch
    {
        CommandKind.BeginImport or CommandKind.Import
            when !convoy.Replica.Status.HasRoomForSlots && command.Checksum != SlotCommand.Handed => Task.FromResult(MoveAnswer.Later),
        CommandKind.BeginImport when command.Checksum != SlotCommand.Handed && !HasDiskFor(convoy.Replica.Status, (long)command.Number) =>
            Task.FromResult(MoveAnswer.Later),
        CommandKind.BeginImport => BeginAsync(convoy, command),
        CommandKind.Import => ProposeAsync(convoy, command, body[ShardId.Size..].ToArray(), otherwise: MoveAnswer.BeginAnew),
        CommandKind.TakeOver => ProposeAsync(convoy, command, command.Encode(), otherwise: MoveAnswer.BeginAnew),
        _ => ProposeAsync(convoy, command, command.Encode(), otherwise: MoveAnswer.Done), // answered only after the commit: from then on a late stream is refused
    };

    private async Task<MoveAnswer> BeginAsync(Convoy convoy, SlotCommand command)
    {
        for (int slice = 0; slice < MaxSlices; slice++)
        {
            (SlotState now, long records) =
                await convoy.Replica.InspectAsync(store => (store.SlotAt(command.Slot), store.RecordCountOf(command.Slot))).ConfigureAwait(false);
            if (OwnedAnswer(now, command) is { } owned) return owned;
            if (IsOfLostSource(now, command))
            {
                // Only its own source could end that import. From the commit of the drop on, a late call of that source is refused.
                if (!isLost(now.Transfer.Peer)) return MoveAnswer.Later;
                var drop = new SlotCommand(CommandKind.DropImport, command.Slot, now.Epoch + RecoveryRaise.LeastEpochs, now.Transfer.Peer);
                if (await convoy.WriteAsync(drop.Encode()).ConfigureAwait(false) is { } refusal && refusal.Code != RefusalCode.Outdated) return MoveAnswer.Later;
                continue;
            }

            if (now.Phase == SlotPhase.Importing && records > 0)
            {
                // Delete what an earlier stream left, slice by slice. The first slice shuts out a source that still sends that stream.
                if (now.Epoch > command.Epoch || (now.Epoch == command.Epoch && now.Transfer.Stream >= command.Stream)) return MoveAnswer.BeginAnew;
                var release = new SlotCommand(CommandKind.Release, command.Slot, now.Epoch, default, now.Transfer.Stream, RecordsASlice);
                if (await convoy.WriteAsync(release.Encode()).ConfigureAwait(false) is not null) return MoveAnswer.Later;
                continue;
            }

            if (now.Phase == SlotPhase.Handed) return MoveAnswer.HasCopy;
            if (records > 0) return MoveAnswer.Later; // the records of an earlier time are still being deleted
            return await ProposeAsync(convoy, command, command.Encode(), otherwise: MoveAnswer.BeginAnew).ConfigureAwait(false);
        }

        return MoveAnswer.Later;
    }

    /// <summary>Returns true if a slot was handed over by a shard that was recovered since, and the import here is still that of the lost shard.</summary>
    private static bool IsOfLostSource(in SlotState now, in SlotCommand asked) => asked.Checksum == SlotCommand.Handed && now.Phase == SlotPhase.Importing && now.Epoch == asked.Epoch && now.Transfer.Peer != asked.Peer;

    private async Task<MoveAnswer> ProposeAsync(Convoy convoy, SlotCommand command, byte[] encoded, MoveAnswer otherwise)
    {
        Refusal? refusal = await convoy.WriteAsync(encoded, () => WhyLate(command)).ConfigureAwait(false);
        if (refusal is null) return command.Kind == CommandKind.TakeOver ? MoveAnswer.Owned : MoveAnswer.Done;
        if (refusal.Code != RefusalCode.Outdated) return MoveAnswer.Later;
        SlotState now = await convoy.Replica.InspectAsync(store => store.SlotAt(command.Slot)).ConfigureAwait(false);
        return command.Kind == CommandKind.DropImport ? otherwise : OwnedAnswer(now, command) ?? otherwise;
    }

    /// <summary>Returns the answer for a slot that is or was owned here at the requested epoch or a later one. Returns null for any other slot.</summary>
    /// <remarks>
    /// A slot reaches an epoch here because this shard owns it or imports it, or because the source kept it. The last two have phases of their own.
    /// Only a recovery raises an epoch by a large step. A slot that was handed over can continue only from here. So any later epoch shows that the slot
    /// was owned here, even the epoch of an import that came back. The exceptions are the epochs of an import that was dropped: by a source that kept the slot, or for a recovered source
    /// (<see cref="IsOfLostSource"/>).
    /// </remarks>
    private static MoveAnswer? OwnedAnswer(in SlotState now, in SlotCommand asked)
    {
        bool isHanded = asked.Kind == CommandKind.TakeOver || asked.Checksum == SlotCommand.Handed;
        bool isImport = now.Phase is SlotPhase.Importing or SlotPhase.Dropped || (now.Phase == SlotPhase.Cleaning && now.Transfer.IsDropped);
        if (isImport && isHanded && now.Phase != SlotPhase.Importing && now.Epoch - asked.Epoch is 1 or RecoveryRaise.LeastEpochs) return MoveAnswer.Dropped;
        if (isImport ? !isHanded || now.Epoch <= asked.Epoch : now.Epoch < asked.Epoch) return null;
        return now.Epoch - asked.Epoch >= RecoveryRaise.LeastEpochs ? MoveAnswer.OwnedByRecovery : MoveAnswer.Owned;
    }
}
