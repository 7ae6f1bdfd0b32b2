using System.Runtime.CompilerServices;
using Gache.Archive.Objects;
using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Past;

namespace Gache.Archive.Reading;

/// <summary>Reads a snapshot of an archive and the log after it, as one run of frames in which each entry comes once.</summary>
internal sealed class ChainReader(ClusterArchive archive, ShardId shard, ObjectName snapshot)
{
    /// <summary>The end of the log, after the frame that was returned last.</summary>
    public LogEnd End { get; private set; } = LogEnd.OfStart([]);

    /// <summary>The object that is being read.</summary>
    public ObjectName Current { get; private set; } = snapshot;

    /// <summary>Returns frames up to the object that has an entry, or up to a gap. An empty piece of entries ends each object.</summary>
    /// <exception cref="ArchiveException">The store failed, or an object is lost.</exception>
    public async IAsyncEnumerable<Frame> ReadAsync(ulong last, [EnumeratorCancellation] CancellationToken stop)
    {
        using (ObjectReader reader = await archive.OpenAsync(Current, stop).ConfigureAwait(false))
        {
            while (await reader.ReadAsync(stop).ConfigureAwait(false) is { } frame)
            {
                if (frame.Kind == PastPieceKind.Start) End = LogEnd.OfStart(frame.Body.Span);
                if (frame.Kind == PastPieceKind.Entries) End = End.After(frame.Body.Span);
                if (frame.Kind != PastPieceKind.Entries || !frame.Body.IsEmpty) yield return frame;
            }
        }

        yield return EndObject();
        await foreach (Frame frame in ReadLogAsync(End, last, stop).ConfigureAwait(false)) yield return frame;
    }

    /// <summary>Returns the frames after an end of the log, in the same way. It does not read the snapshot.</summary>
    /// <exception cref="ArchiveException">The store failed, or an object is lost.</exception>
    public async IAsyncEnumerable<Frame> ReadLogAsync(LogEnd after, ulong last, [EnumeratorCancellation] CancellationToken stop)
    {
        End = after;
        IAsyncEnumerable<ObjectName> chain = archive.ListChain(shard, End.Index, last, stop);
        await foreach ((ObjectName name, Task<List<Frame>> frames) in archive.ReadMany(chain, stop).ConfigureAwait(false))
        {
            Current = name;
            ulong known = End.Index - name.After;
            foreach (Frame frame in await frames.ConfigureAwait(false))
            {
                ReadOnlyMemory<byte> entries = Skip(frame.Body, ref known);
                End = End.After(entries.Span);
                if (!entries.IsEmpty) yield return frame with { Body = entries };
            }

            yield return EndObject();
        }
    }

    private static ReadOnlyMemory<byte> Skip(ReadOnlyMemory<byte> entries, ref ulong count)
    {
        var reader = new ByteReader(entries.Span);
        for (; count > 0 && reader.Remaining > 0; count--)
        {
            reader.ReadUInt64();
            reader.ReadBlob();
        }

        return entries[^reader.Remaining..];
    }

    private Frame EndObject() => End.Index == Current.Last
        ? new Frame(PastPieceKind.Entries, default)
        : throw new ArchiveException(ArchiveFault.Damaged, $"{archive.AddressOf(Current.Path)} ends with entry {End.Index}")
        {
            Lost = Current,
        };
}
