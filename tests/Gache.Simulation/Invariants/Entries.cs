using Gache.Raft.Log;
using Gache.Store.Commands;

namespace Gache.Simulation.Invariants;

/// <summary>Lets checks look at each write of the log by itself.</summary>
internal static class Entries
{
    /// <summary>Returns an entry for each of the <see cref="JoinedWrites"/> of an entry, with its index. Any other stays whole.</summary>
    public static IReadOnlyList<Entry> Split(in Entry entry)
    {
        if (entry.Kind != EntryKind.Command || JoinedWrites.Of(entry.Payload.Span).Count == 0) return [entry];
        List<Entry> writes = [];
        foreach (ReadOnlySpan<byte> write in JoinedWrites.Of(entry.Payload.Span)) writes.Add(entry with { Payload = write.ToArray() });
        return writes;
    }
}
