using Gache.Primitives;
using Gache.Store;

namespace Gache.Replication.History;

/// <summary>How far a reader of <see cref="ChangedKeys"/> has come in a shard. The default stands for "begin now".</summary>
/// <param name="Id">The history that it has read last.</param>
/// <param name="Offset">The place in that history, in bytes since its beginning.</param>
/// <param name="Revision">The shard's revision at that place. The history of another member continues from there.</param>
public readonly record struct HistoryPlace(HistoryId Id, long Offset, ulong Revision);

/// <summary>The clients' keys whose value or expiry has changed after a place. It has no values, and may repeat a change.</summary>
/// <param name="Place">Where the next read continues.</param>
/// <param name="HasGap">True if the history does not reach back to the reader's place. Any key may have changed.</param>
/// <param name="IsAtEnd">True if the history has no later change.</param>
/// <param name="Keys">For each change a revision (varint) and the key (blob). A read at that revision or later has seen the change.</param>
public sealed record ChangedKeys(HistoryPlace Place, bool HasGap, bool IsAtEnd, ReadOnlyMemory<byte> Keys)
{
    private const int EnoughBytes = 48 * 1024;
    private const int EnoughRecords = 8 * 1024;

    /// <summary>Returns the next changes after a place, which may be one in another member's history.</summary>
    public static ChangedKeys After(ChangeHistory history, HistoryPlace place)
    {
        ArgumentNullException.ThrowIfNull(history);
        HistoryLook look = history.Look();
        var end = new HistoryPlace(look.Id, look.End, look.Top);
        return (place.Id, place.Offset) == (end.Id, end.Offset) ? new(end, HasGap: false, IsAtEnd: true, default)
            : TryCollect(look, place) ?? new(end, HasGap: true, IsAtEnd: true, default);
    }

    private static ChangedKeys? TryCollect(in HistoryLook look, HistoryPlace place)
    {
        HistoryChunk[] list = look.Chunks.List;
        bool isSame = place.Id == look.Id;

        // A change of the expiry takes no revision. So another history must have all records of the place's own revision, too.
        int first = Array.FindLastIndex(list, chunk => isSame ? chunk.Start <= place.Offset : chunk.Before < place.Revision);
        if (first < 0) return null;
        var keys = new ByteWriter();
        (long offset, ulong revision, int records) = (isSame ? place.Offset : list[first].Start, place.Revision, 0);
        foreach (HistoryChunk chunk in list.AsSpan(first))
        {
            if (chunk.Start > offset || !chunk.TryLease(out HistoryLease lease)) return null;
            using (lease)
            {
                while (offset < Math.Min(look.End, chunk.Start + chunk.Length))
                {
                    if (keys.Length >= EnoughBytes || records >= EnoughRecords)
                        return new(new(look.Id, offset, revision), HasGap: false, IsAtEnd: false, keys.WrittenMemory);

                    HistoryRecord record = lease.At((int)(offset - chunk.Start));
                    (offset, revision) = (offset + record.Bytes, record.Revision);
                    ulong seenAt = record.Kind == HistoryChunk.Touch ? revision + 1 : revision;
                    if (!isSame && seenAt <= place.Revision) continue;
                    records++;
                    if (record.Kind == HistoryChunk.SlotMark || Databases.Of(record.Key) == Databases.None) continue;
                    keys.WriteVarUInt64(seenAt);
                    keys.WriteBlob(record.Key);
                }
            }
        }

        return offset == look.End ? new(new(look.Id, offset, look.Top), HasGap: false, IsAtEnd: true, keys.WrittenMemory) : null;
    }
}
