using Gache.Primitives;
using Gache.Raft.Log;

namespace Gache.Log.Segments;

/// <summary>Reads entries from disk. Any number of threads may read at once, while the writer continues.</summary>
internal sealed class EntryReader(EntryIndex index, SegmentChain chain)
{
    // Twice this size would be a large object. The first one then costs a new node a full collection, which is a fifth of its start.
    private const int WindowBytes = 64 << 10;

    public bool TryRead(ulong first, ulong last, int maxBytes, List<Entry> into)
    {
        ulong next = first;
        long room = maxBytes;
        bool isFull = false;
        while (next <= last && !isFull && index.TryFind(next, out IndexRun run, out ulong nextFirst))
        {
            Segment? segment = chain.BeginReading(run.Position.Segment);
            if (segment is null) break;
            try
            {
                next = ReadRun(segment, run, next, Math.Min(last, nextFirst - 1), maxBytes, ref room, ref isFull, into);
            }
            finally
            {
                segment.EndReading();
            }
        }

        return next > first;
    }

    // Returns the index after the last entry that was read.
    private static ulong ReadRun(
        Segment segment, IndexRun run, ulong next, ulong last, int maxBytes, ref long room, ref bool isFull, List<Entry> into)
    {
        using var records = new RecordReader(segment, WindowBytes);
        for (long offset = run.Position.Offset; next <= last && !isFull;)
        {
            if (!records.TryRead(offset, out ReadOnlySpan<byte> record))
                throw new LogDamagedException(segment.File.Path, offset, $"entry {next} was written at this offset, but cannot be read");
            offset += record.Length;
            if (RecordBody.TypeOf(record) != RecordType.Entry) continue;
            Invariant.Holds(
                RecordBody.TryReadEntry(record, out ulong at, out ulong term, out EntryKind kind, out ReadOnlySpan<byte> payload) && at <= next,
                $"the entry in {segment.File.Path} before offset {offset} is not where the index has it");
            if (at < next) continue;
            var entry = new Entry(at, term, kind, payload.ToArray());
            isFull = room < maxBytes && entry.Weight > room; // the first entry is returned even if it is too large
            if (isFull) break;
            room -= entry.Weight;
            into.Add(entry);
            next++;
        }

        return next;
    }
}
