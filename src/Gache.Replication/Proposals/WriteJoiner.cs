using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Commands;

namespace Gache.Replication.Proposals;

/// <summary>Appends the admitted writes of a batch to the log, in their order. Small ones share an entry. Owned by the step.</summary>
internal sealed class WriteJoiner(StepState state, PendingProposals proposed)
{
    /// <summary>A larger entry saves nothing more, and the runtime would free it only with a full collection.</summary>
    private const int EnoughBytes = 64 * 1024;

    private readonly long maxBytes = Math.Min(EnoughBytes, state.Log.MaxEntryBytes);
    private readonly List<WriteOperation> joined = [];
    private readonly List<byte[]> commands = []; // of these writes
    private int bytes = JoinedWrites.EmptyBytes;

    /// <summary>Adds a write. The core must take proposals. Call <see cref="End"/> before anything else is proposed.</summary>
    /// <param name="write">The write.</param>
    /// <param name="time">The store time of the batch.</param>
    public void Add(WriteOperation write, ulong time)
    {
        // The wait of a write with a condition goes on from the index of its own entry.
        if (write.Waiting is not null || state.Store.FeatureLevel < FeatureGates.JoinedWrites || !JoinedWrites.MayHold(write.Command))
        {
            Propose(write, time);
            return;
        }

        joined.Add(write);
        commands.Add(write.Command);
        bytes += JoinedWrites.BytesOfWrite + write.Command.Length;
        if (joined.Count == JoinedWrites.MaxCount || bytes + JoinedWrites.BytesOfWrite + JoinedWrites.MaxWriteBytes > maxBytes) End(time);
    }

    /// <summary>Proposes the writes that wait for others to join them.</summary>
    public void End(ulong time)
    {
        if (joined.Count > 0) Propose(last: null, time);
    }

    /// <summary>Proposes both entries in one call, because the core may take no proposal after the first.</summary>
    private void Propose(WriteOperation? last, ulong time)
    {
        byte[]? first = joined.Count > 1 ? JoinedWrites.Encode(CollectionsMarshal.AsSpan(commands)) : commands.FirstOrDefault();
        ReadOnlySpan<byte[]> both = [first!, last?.Command!];
        ReadOnlySpan<byte[]> entries = both[(first is null ? 1 : 0)..(last is null ? 1 : 2)];
        foreach (byte[] entry in entries) Command.StampTime(entry, time);
        ulong index = state.Core.ProposeAll(entries);
        Invariant.Holds(index != 0, "the core has not taken admitted writes");
        for (int i = 0; i < joined.Count; i++) Note(joined[i], last is null ? index : index - 1, joined.Count > 1 ? i : null);
        if (last is not null) Note(last, index, place: null);
        joined.Clear();
        commands.Clear();
        bytes = JoinedWrites.EmptyBytes;
    }

    private void Note(WriteOperation write, ulong index, int? place)
    {
        (write.Index, write.Term, write.Place) = (index, state.Core.Term, place);
        proposed.Add(write);
    }
}
