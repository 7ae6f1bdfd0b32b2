using Gache.Log;
using Gache.Log.Segments;
using Gache.Raft.Log;
using Gache.Store;
using Gache.Store.Overflow;

namespace Gache.Replication.Overflow;

/// <summary>Reads cold values from a segment of the log.</summary>
internal sealed class SegmentValues(BorrowedSegment segment) : ValueFile
{
    /// <inheritdoc/>
    public override string Path => segment.File.Path;

    private ulong Number => segment.Number;

    /// <summary>Applies a command that is durable in the log, and tells the store where its values are.</summary>
    public static ApplyResult Apply(KeyValueStore store, WriteAheadLog log, in Entry entry)
    {
        if (log.TakePlace(entry) is { } place && store.Cold.IsOn)
        {
            ValueFile? file = store.Cold.LastFile is SegmentValues last && last.Number == place.Segment ? last
                : log.Borrow(place.Segment) is { } borrowed ? new SegmentValues(borrowed)
                : null;
            if (file is not null) store.Cold.Locate(entry.Payload, file, place.Offset);
        }

        return store.Apply(entry.Index, entry.Payload.Span);
    }

    /// <inheritdoc/>
    public override bool TryRead(long offset, Span<byte> into) => segment.File.Read(offset, into) == into.Length;

    /// <inheritdoc/>
    protected override void Close() => segment.Dispose();
}
