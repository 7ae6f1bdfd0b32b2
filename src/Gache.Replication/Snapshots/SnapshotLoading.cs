using Gache.Log.Snapshots;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Snapshots;

namespace Gache.Replication.Snapshots;

/// <summary>Replaces a store's content by that of a snapshot. The first chunks of the file are the head of the state, and the others are the store's own.</summary>
internal static class SnapshotLoading
{
    private const long LeastToReadAhead = 8 << 20; // a smaller one is loaded in a few milliseconds

    /// <summary>Loads the whole snapshot, and verifies every checksum on the way.</summary>
    public static void Into(KeyValueStore store, SnapshotReader reader)
    {
        store.Clear();
        store.BeginRestore(ReadHead(reader));
        ReadChunks(store, reader);
        store.FinishRestore(reader.Head.Checksum);
    }

    /// <summary>Reads the first chunks, which describe the state.</summary>
    public static SnapshotHead ReadHead(SnapshotReader reader)
    {
        Invariant.Holds(reader.TryReadChunk(out ReadOnlyMemory<byte> first), $"{reader.Path} holds no state");
        byte[] wholeHead = first.ToArray();
        int headLength = SnapshotHead.LengthOf(wholeHead);
        while (wholeHead.Length < headLength && reader.TryReadChunk(out ReadOnlyMemory<byte> next))
            wholeHead = [.. wholeHead, .. next.Span];

        var headReader = new ByteReader(wholeHead);
        SnapshotHead head = SnapshotHead.ReadFrom(ref headReader);
        Invariant.Holds(headReader.IsValid, $"the state's head in {reader.Path} cannot be read");
        Invariant.Holds(head.AppliedIndex == reader.Head.Meta.Index, $"{reader.Path} holds the state at {head.AppliedIndex}");
        return head;
    }

    private static void ReadChunks(KeyValueStore store, SnapshotReader reader)
    {
        if (reader.Length < LeastToReadAhead)
        {
            while (reader.TryReadChunk(out ReadOnlyMemory<byte> chunk)) store.RestoreChunk(chunk.Span);
        }
        else
        {
            using var ahead = new ChunksAhead(reader);
            while (ahead.TryTake(out ReadOnlySpan<byte> chunk)) store.RestoreChunk(chunk);
        }
    }
}
