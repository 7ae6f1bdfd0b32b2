using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Items;

namespace Gache.Replication.History;

/// <summary>One pass over the records of a history. It collects a reader's next changes, and marks those that end no entry.</summary>
/// <param name="filter">The keys that are wanted.</param>
/// <param name="pieces">The reader's places.</param>
/// <param name="from">The earliest revision among the places that are read.</param>
/// <param name="maxBytes">The most bytes of changes. A single change may exceed it.</param>
internal sealed class HistoryScan(WatchFilter filter, List<HistoryPiece> pieces, ulong from, int maxBytes)
{
    private readonly int database = Databases.Of(filter.Bytes.Span);
    private ByteWriter? found;
    private ByteWriter? packedList;
    private FlushSpan[] flushes = [];
    private int nextFlush; // earlier ones are of other databases, or have ended
    private int lookedBytes;
    private Point? entryStart; // null while the scan is in an entry that an earlier read has begun
    private int? unmarkedAt; // where the latest shown change of this entry is among the found bytes

    private enum Need
    {
        /// <summary>The reader does not watch the change, or has seen it.</summary>
        None,

        /// <summary>The change is the next one of its slot.</summary>
        Now,

        /// <summary>The reader must first get earlier changes of the slot from another history, or has not named its place.</summary>
        Later,
    }

    /// <summary>Where the answer ends; null at the end of the history.</summary>
    public Point? Cut { get; private set; }

    /// <summary>The changes up to there.</summary>
    public ReadOnlyMemory<byte> Changes => found is null ? default : found.WrittenMemory[..(Cut?.FoundBytes ?? found.Length)];

    /// <summary>Searches the chunks. Returns false if one was deleted meanwhile.</summary>
    public bool TryRun(in HistoryLook look)
    {
        flushes = look.Flushes;
        HistoryChunk[] list = look.Chunks.List;
        int first = 0;
        while (first + 1 < list.Length && list[first + 1].Before <= from) first++;
        foreach (HistoryChunk chunk in list.AsSpan(first))
        {
            if (!chunk.TryLease(out HistoryLease lease)) return false;
            using (lease)
            {
                long length = Math.Min(chunk.Length, look.End - chunk.Start);
                for (int at = 0; at < length;)
                {
                    HistoryRecord record = lease.At(at);
                    bool isChange = record.Kind is not (HistoryChunk.SlotMark or HistoryChunk.Touch);
                    if (isChange && record.Revision > from && !Visit(record, chunk.Start + at)) return true;
                    at += record.Bytes;
                }
            }
        }

        return true;
    }

    /// <summary>Returns false if no later record can change the answer.</summary>
    private bool Visit(in HistoryRecord record, long offset)
    {
        // The previous change may be older: a slot that arrives skips revisions, and another slot's epoch can end among them.
        var here = new Point(record.Revision - 1, offset, found?.Length ?? 0);
        FlushSpan? flush = FlushAt(record.Revision);
        bool continues = record.ContinuesEntry || (flush is { IsOpen: false } ended && record.Revision > ended.After + 1);
        if (!continues)
        {
            if (Cut is not null) return false;
            (entryStart, unmarkedAt) = (here, null);
        }

        Need need = NeedOf(record);
        bool isShown = need != Need.None && filter.Shows(record.Key);
        if (isShown && flush is { IsOpen: true })
        {
            Cut ??= here; // only the end of the sweep shows which change is the client's last one
            return false;
        }

        if (isShown && unmarkedAt is { } before)
        {
            MemoryMarshal.AsMemory(found!.WrittenMemory).Span[before] |= WatchedChange.MoreFlag;
            unmarkedAt = null;
        }

        if (isShown && need == Need.Later)
        {
            Cut = entryStart ?? Cut ?? here;
            return false;
        }

        if (Cut is null && TryPass(record, isWanted: need == Need.Now))
        {
            if (isShown) unmarkedAt = here.FoundBytes;
            return true;
        }

        // The answer is full. The rest of the entry still decides about the last mark, and whether the entry may begin at all.
        Cut ??= here;
        return continues && (unmarkedAt is not null || entryStart is not null);
    }

    /// <summary>Returns the flush of the watched database that has a revision, or null. The revisions must not fall.</summary>
    private FlushSpan? FlushAt(ulong revision)
    {
        for (; nextFlush < flushes.Length; nextFlush++)
        {
            FlushSpan next = flushes[nextFlush];
            if (next.Database == database && revision <= next.Last) return revision > next.After ? next : null;
        }

        return null;
    }

    /// <summary>Moves past a record, and collects it if it is wanted. Returns false if the answer is full.</summary>
    private bool TryPass(in HistoryRecord record, bool isWanted)
    {
        HistoryRecord sent = isWanted && record.Kind == HistoryChunk.ListPut
            ? record with { Kind = (byte)KeyChangeKind.Put, Value = ListCopy.Pack(record.Value, packedList ??= new()) }
            : record;
        if (lookedBytes > HistoryReader.MaxLookedBytes || (isWanted && found?.Length + sent.Bytes > maxBytes)) return false;
        if (isWanted) WatchedChange.Write(found ??= new ByteWriter(Math.Min(4_096, sent.Bytes + 256)), sent);
        lookedBytes += sent.Bytes;
        return true;
    }

    private Need NeedOf(in HistoryRecord record)
    {
        bool isWatched = filter.Includes(record.Slot) && filter.Matches(record.Key)
            && (record.Kind == (byte)KeyChangeKind.Message) == filter.IsForMessages;
        if (!isWatched) return Need.None;
        if (PieceOf(record.Slot) is not { } piece || piece.Epoch < record.Epoch) return Need.Later;
        if (piece.Epoch > record.Epoch || record.Revision <= Math.Max(piece.Revision, piece.From)) return Need.None;
        return piece.IsRead ? Need.Now : Need.Later;
    }

    private HistoryPiece? PieceOf(int slot)
    {
        (int low, int high) = (0, pieces.Count - 1);
        while (low <= high)
        {
            int middle = (low + high) / 2;
            HistoryPiece piece = pieces[middle];
            if (slot < piece.First) high = middle - 1;
            else if (slot > piece.Last) low = middle + 1;
            else return piece;
        }

        return null;
    }

    /// <summary>A place between two records.</summary>
    /// <param name="Revision">The revision before it.</param>
    /// <param name="Offset">The place, in bytes since the history's beginning.</param>
    /// <param name="FoundBytes">The length of the changes that were collected before it.</param>
    internal readonly record struct Point(ulong Revision, long Offset, int FoundBytes);
}
