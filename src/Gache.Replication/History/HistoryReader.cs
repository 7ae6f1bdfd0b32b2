using Gache.Primitives;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Items;

namespace Gache.Replication.History;

/// <summary>The result of one look into a history.</summary>
public sealed record HistoryAnswer
{
    /// <summary>The history that was read.</summary>
    public required HistoryId Id { get; init; }

    /// <summary>The place up to which the history was searched, in bytes since its beginning. It is before the history's end if <see cref="IsAtEnd"/>
    /// is false.</summary>
    public required long Offset { get; init; }

    /// <summary>The reader's places before the look, cut into pieces, with the result for each.</summary>
    public required IReadOnlyList<HistoryPiece> Pieces { get; init; }

    /// <summary>The changes, in order. <see cref="WatchedChange.TryTake"/> reads them.</summary>
    public required ReadOnlyMemory<byte> Changes { get; init; }

    /// <summary>True if everything was read that there is.</summary>
    public required bool IsAtEnd { get; init; }
}

/// <summary>One change on its way to a watcher.</summary>
public readonly ref struct WatchedChange
{
    /// <summary>The kind of change.</summary>
    public KeyChangeKind Kind { get; private init; }

    /// <summary>The key's slot.</summary>
    public int Slot { get; private init; }

    /// <summary>The change's revision.</summary>
    public ulong Revision { get; private init; }

    /// <summary>The key.</summary>
    public ReadOnlySpan<byte> Key { get; private init; }

    /// <summary>The new value; empty if the key is gone, or has a <see cref="Collection"/>.</summary>
    public ReadOnlySpan<byte> Value { get; private init; }

    /// <summary>The size of the key's collection, if it has a head.</summary>
    public CollectionSize? Collection { get; private init; }

    /// <summary>Takes the first change off the bytes.</summary>
    /// <returns>False if the bytes are not a valid change.</returns>
    public static bool TryTake(scoped ref ReadOnlyMemory<byte> changes, out WatchedChange change)
    {
        var reader = new ByteReader(changes.Span);
        var kind = (KeyChangeKind)reader.ReadByte();
        int slot = reader.ReadUInt16();
        ulong revision = reader.ReadUInt64();
        int keyLength = reader.ReadUInt16();
        uint valueLength = reader.ReadUInt32();
        ReadOnlySpan<byte> key = reader.ReadBytes(keyLength);
        ReadOnlySpan<byte> value = valueLength <= StoreLimits.MaxValueBytes ? reader.ReadBytes((int)valueLength) : default;
        var content = new ByteReader(value);
        CollectionSize? size = (byte)kind == HistoryChunk.CollectionPut ? CollectionSize.Read(ref content) : null;
        if (size is not null)
        {
            kind = KeyChangeKind.Put;
            value = default;
        }

        change = new WatchedChange { Kind = kind, Slot = slot, Revision = revision, Key = key, Value = value, Collection = size };
        bool isOne = reader.IsValid && kind is >= KeyChangeKind.Put and <= KeyChangeKind.Message && slot < Store.Slots.Slot.Count
            && valueLength <= StoreLimits.MaxValueBytes;
        if (isOne) changes = changes[^reader.Remaining..];
        return isOne;
    }

    /// <summary>Encodes this change as the put of an ordinary value.</summary>
    public ReadOnlyMemory<byte> EncodeWith(ReadOnlySpan<byte> value)
    {
        var record = new HistoryRecord { Kind = (byte)KeyChangeKind.Put, Slot = Slot, Revision = Revision, Key = Key, Value = value };
        var writer = new ByteWriter(record.Bytes);
        Write(writer, record);
        return writer.WrittenMemory;
    }

    internal static void Write(ByteWriter writer, in HistoryRecord record)
    {
        writer.WriteByte(record.Kind);
        writer.WriteUInt16((ushort)record.Slot);
        writer.WriteUInt64(record.Revision);
        writer.WriteUInt16((ushort)record.Key.Length);
        writer.WriteUInt32((uint)record.Value.Length);
        writer.WriteBytes(record.Key);
        writer.WriteBytes(record.Value);
    }
}

/// <summary>Reads the changes that a watcher has not seen.</summary>
public static class HistoryReader
{
    /// <summary>The most bytes that one read searches. That takes a third of a millisecond.</summary>
    public const int MaxLookedBytes = 1 << 20;

    /// <summary>Returns what the history can offer a reader, without reading changes.</summary>
    public static HistoryAnswer Probe(ChangeHistory history, IReadOnlyList<SlotPlace> places)
    {
        ArgumentNullException.ThrowIfNull(history);
        HistoryLook look = history.Look();
        return Answer(look, look.Coverage.Match(places, look.Chunks.Trimmed), default, look.End, isAtEnd: false);
    }

    /// <summary>Reads the changes that the reader has not seen.</summary>
    /// <param name="history">The history.</param>
    /// <param name="filter">The keys that are wanted.</param>
    /// <param name="places">How far the reader has come in the slots that can hold such keys; in order, without overlap.</param>
    /// <param name="maxBytes">The most bytes of changes to return. A single change may exceed it.</param>
    public static HistoryAnswer Read(ChangeHistory history, WatchFilter filter, IReadOnlyList<SlotPlace> places, int maxBytes)
    {
        ArgumentNullException.ThrowIfNull(history);
        ArgumentNullException.ThrowIfNull(filter);
        while (true)
        {
            HistoryLook look = history.Look();
            List<HistoryPiece> pieces = look.Coverage.Match(places, look.Chunks.Trimmed);
            ulong from = ulong.MaxValue;
            foreach (HistoryPiece piece in pieces)
            {
                if (piece.IsRead) from = Math.Min(from, piece.From);
            }

            ulong last = filter == WatchFilter.WithoutEvents ? history.LastRevisionWithoutEvents : ulong.MaxValue;
            if (from >= Math.Min(look.Top, last))
            {
                for (int i = 0; i < pieces.Count; i++) pieces[i] = Advance(pieces[i], look.Top);
                return Answer(look, pieces, default, look.End, isAtEnd: true);
            }

            if (TryScan(look, filter, pieces, from, last, maxBytes) is { } answer) return answer;
        }
    }

    /// <summary>Searches the chunks. Returns null if the first one was deleted before the search began.</summary>
    private static HistoryAnswer? TryScan(
        in HistoryLook look, WatchFilter filter, List<HistoryPiece> pieces, ulong from, ulong last, int maxBytes)
    {
        HistoryChunk[] list = look.Chunks.List;
        int first = 0;
        while (first + 1 < list.Length && list[first + 1].Before <= from) first++;
        ByteWriter? found = null, packedList = null;
        ulong reached = from;
        long offset = look.End;
        int looked = 0;
        bool isCut = false;
        for (int i = first; i < list.Length && !isCut; i++)
        {
            HistoryChunk chunk = list[i];
            if (!chunk.TryLease(out HistoryLease lease))
            {
                if (i == first) return null;
                (isCut, offset) = (true, chunk.Start);
                break;
            }

            using (lease)
            {
                int length = chunk.Length;
                for (int at = 0; at < length;)
                {
                    HistoryRecord record = lease.At(at);
                    if (chunk.Start + at >= look.End) break;
                    if (record.Revision > from && record.Kind is not (HistoryChunk.SlotMark or HistoryChunk.Touch))
                    {
                        bool isWanted = filter.Includes(record.Slot) && filter.Matches(record.Key) && IsNew(pieces, record)
                            && record.Revision <= last
                            && (record.Kind == (byte)KeyChangeKind.Message) == filter.IsForMessages;
                        HistoryRecord sent = isWanted && record.Kind == HistoryChunk.ListPut
                            ? record with { Kind = (byte)KeyChangeKind.Put, Value = ListCopy.Pack(record.Value, packedList ??= new()) }
                            : record;
                        bool isFull = looked > MaxLookedBytes || (isWanted && found is not null && found.Length + sent.Bytes > maxBytes);
                        if (isFull)
                        {
                            (isCut, offset) = (true, chunk.Start + at);
                            break;
                        }

                        if (isWanted) WatchedChange.Write(found ??= new ByteWriter(Math.Min(4_096, sent.Bytes + 256)), sent);
                        reached = record.Revision;
                        looked += sent.Bytes;
                    }

                    at += record.Bytes;
                }
            }
        }

        if (!isCut) reached = look.Top;
        for (int i = 0; i < pieces.Count; i++) pieces[i] = Advance(pieces[i], reached);
        return Answer(look, pieces, found?.WrittenMemory ?? default, offset, !isCut);
    }

    private static bool IsNew(List<HistoryPiece> pieces, in HistoryRecord record)
    {
        (int low, int high) = (0, pieces.Count - 1);
        while (low <= high)
        {
            int middle = (low + high) / 2;
            HistoryPiece piece = pieces[middle];
            if (record.Slot < piece.First) high = middle - 1;
            else if (record.Slot > piece.Last) low = middle + 1;
            else return piece.IsRead && record.Epoch == piece.Epoch && record.Revision > piece.From;
        }

        return false;
    }

    private static HistoryPiece Advance(in HistoryPiece piece, ulong reached) => piece.Fate switch
    {
        PieceFate.Over when Math.Max(piece.From, reached) >= piece.End => piece with { EpochAfter = piece.Next, RevisionAfter = 0 },
        PieceFate.Served or PieceFate.Over when reached >= piece.From => piece with { RevisionAfter = Math.Max(piece.Revision, reached) },
        _ => piece,
    };

    private static HistoryAnswer Answer(in HistoryLook look, List<HistoryPiece> pieces, ReadOnlyMemory<byte> changes, long offset, bool isAtEnd) => new()
    {
        Id = look.Id, Offset = offset, Pieces = pieces, Changes = changes, IsAtEnd = isAtEnd,
    };
}
