using Gache.Raft.Log;
using Gache.Simulation.Checker;
using Gache.Simulation.Workload;
using Gache.Store.Commands;

namespace Gache.Simulation.Invariants;

/// <summary>
/// Checks when a proposed write is called "not applied". That is true only if a committed entry of another term is at its index, or if
/// apply refused it (P11). It proves nothing that one log dropped it. A write that waits may have been proposed and declined several times.
/// </summary>
internal sealed class RefusedProposals(CommittedLog committed)
{
    private readonly Dictionary<long, List<(ulong Index, ulong Term)>> places = [];
    private readonly HashSet<(long Value, ulong Index)> declined = [];
    private readonly HashSet<long> refusedByApply = [];

    /// <summary>Records the entries that a leader's log has, and so the places of each value.</summary>
    public void See(in Entry entry)
    {
        foreach (Entry write in Entries.Split(entry)) SeeWrite(write);
    }

    private void SeeWrite(in Entry entry)
    {
        if (entry.Kind != EntryKind.Command || !Command.TryParse(entry.Payload.Span, out CommandView view) || view.Value.IsEmpty) return;
        long value = ValueCodec.Decode(view.Value);
        if (value == ClientOperation.ForeignValue) return;
        if (!places.TryGetValue(value, out List<(ulong Index, ulong Term)>? at)) places.Add(value, at = []);
        if (!at.Contains((entry.Index, entry.Term))) at.Add((entry.Index, entry.Term));
    }

    /// <summary>
    /// Records that apply refused the write of this value, because its slot was not served. The check of the history shows whether anybody
    /// reads the value.
    /// </summary>
    public void RefusedByApply(long value) => refusedByApply.Add(value);

    /// <summary>
    /// Records that apply declined the write of this value at this index. Its condition did not hold, and it keeps waiting.
    /// </summary>
    public void DeclinedByApply(in Entry entry)
    {
        if (Command.TryParse(entry.Payload.Span, out CommandView view) && !view.Value.IsEmpty)
            declined.Add((ValueCodec.Decode(view.Value), entry.Index));
    }

    /// <summary>Checks a write that was refused as surely not applied.</summary>
    public Violation? Refused(long value)
    {
        // Or the write was never proposed.
        if (refusedByApply.Contains(value) || !places.TryGetValue(value, out List<(ulong Index, ulong Term)>? at)) return null;
        foreach ((ulong index, ulong term) in at)
        {
            ulong? there = committed.TermAt(index);
            if ((there is not null && there != term) || declined.Contains((value, index))) continue;
            return new(
                "refused too early",
                $"the write of v{value} stands at {index} of term {term} and was called not applied; committed there: "
                + $"{(there is ulong other ? $"term {other}" : "nothing")}");
        }

        return null;
    }
}
