using Gache.Primitives;
using Gache.Store;
using Gache.Store.Changes;
using Gache.Store.Items;
using Gache.Store.Scans;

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

    /// <summary>True if a read got nowhere, because the next entry changes a slot that cannot be read from the given places.</summary>
    public bool IsHeldBack => !IsAtEnd && Changes.IsEmpty
        && Pieces.All(static piece => (piece.EpochAfter, piece.RevisionAfter) == (piece.Epoch, piece.Revision));
}

/// <summary>One change on its way to a watcher.</summary>
public readonly ref struct WatchedChange
{
    /// <summary>In the first byte: <see cref="HasMore"/>.</summary>
    internal const byte MoreFlag = 0x80;

    private const int MaxValueBytes = CollectionSize.Bytes + StoreLimits.MaxValueBytes;

    /// <summary>True if the same log entry or group has a later change that the watcher's client will see.</summary>
    public bool HasMore { get; private init; }

    /// <summary>The kind of change.</summary>
    public KeyChangeKind Kind { get; private init; }

    /// <summary>The key's slot.</summary>
    public int Slot { get; private init; }

    /// <summary>The change's revision.</summary>
    public ulong Revision { get; private init; }

    /// <summary>The key.</summary>
    public ReadOnlySpan<byte> Key { get; private init; }

    /// <summary>The new value; empty if the key is gone, or has a <see cref="Collection"/> with items or a large document.</summary>
    public ReadOnlySpan<byte> Value { get; private init; }

    /// <summary>The size of the key's collection, if it has a head.</summary>
    public CollectionSize? Collection { get; private init; }

    /// <summary>Takes the first change off the bytes.</summary>
    /// <returns>False if the bytes are not a valid change.</returns>
    public static bool TryTake(scoped ref ReadOnlyMemory<byte> changes, out WatchedChange change)
    {
        var reader = new ByteReader(changes.Span);
        byte first = reader.ReadByte();
        var kind = (KeyChangeKind)(first & ~MoreFlag);
        int slot = reader.ReadUInt16();
        ulong revision = reader.ReadUInt64();
        int keyLength = reader.ReadUInt16();
        uint valueLength = reader.ReadUInt32();
        ReadOnlySpan<byte> key = reader.ReadBytes(keyLength);
        ReadOnlySpan<byte> value = valueLength <= MaxValueBytes ? reader.ReadBytes((int)valueLength) : default;
        var content = new ByteReader(value);
        CollectionSize? size = (byte)kind == HistoryChunk.CollectionPut ? CollectionSize.Read(ref content) : null;
        if (size is not null)
        {
            kind = KeyChangeKind.Put;
            value = value[CollectionSize.Bytes..];
        }

        change = new WatchedChange
        {
            Kind = kind, Slot = slot, Revision = revision, Key = key, Value = value, Collection = size, HasMore = (first & MoreFlag) != 0,
        };
        bool isOne = reader.IsValid && kind is >= KeyChangeKind.Put and <= KeyChangeKind.Message && slot < Store.Slots.Slot.Count
            && valueLength <= MaxValueBytes;
        if (isOne) changes = changes[^reader.Remaining..];
        return isOne;
    }

    /// <summary>Encodes a listed key as the put that has made it.</summary>
    public static void WritePut(ByteWriter writer, in ScannedKey key)
    {
        ArgumentNullException.ThrowIfNull(writer);
        ReadOnlySpan<byte> value = key.Value.GetValueOrDefault().Span;

        // A put without a size has the type that its bytes show.
        CollectionSize size = key.Collection ?? new(ValueKind.String, value.Length);
        bool isWhole = key.Collection is null ? !PackedValue.Is(value) : PackedValue.Is(value);
        bool hasText = size.IsString || size is { Kind: ValueKind.Json, Count: <= ChangeHistory.MaxDocumentBytes };
        if (!isWhole) value = (byte[])[.. size.Write(new byte[CollectionSize.Bytes]), .. hasText ? value : []];
        Write(writer, new HistoryRecord
        {
            Kind = isWhole ? (byte)KeyChangeKind.Put : HistoryChunk.CollectionPut,
            Slot = Store.Slots.Slot.Of(key.Key.Span),
            Revision = key.Revision,
            Key = key.Key.Span,
            Value = value,
        });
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
    /// <summary>The most bytes that one read searches, beside the rest of an entry. That takes a third of a millisecond.</summary>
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

            if (from >= look.Top || filter == WatchFilter.Nothing)
            {
                for (int i = 0; i < pieces.Count; i++) pieces[i] = Advance(pieces[i], look.Top);
                return Answer(look, pieces, default, look.End, isAtEnd: true);
            }

            var scan = new HistoryScan(filter, pieces, from, maxBytes);
            if (!scan.TryRun(look)) continue;
            for (int i = 0; i < pieces.Count; i++) pieces[i] = Advance(pieces[i], scan.Cut?.Revision ?? look.Top);
            return Answer(look, pieces, scan.Changes, scan.Cut?.Offset ?? look.End, isAtEnd: scan.Cut is null);
        }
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
