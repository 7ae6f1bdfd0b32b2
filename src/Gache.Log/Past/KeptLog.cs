using Gache.Log.Files;
using Gache.Log.Segments;
using Gache.Raft.Log;

namespace Gache.Log.Past;

/// <summary>The segments of a log as they were at one moment, with the retired ones that lead up to them without a gap.</summary>
public sealed class KeptLog
{
    private readonly SegmentFolder folder;
    private readonly LogPosition synced;

    internal KeptLog(SegmentFolder folder, List<KeptSegment> segments, LogPosition synced)
    {
        (this.folder, this.synced, Segments, RetiredFiles) = (folder, synced, segments, folder.Past.List());
        foreach (KeptSegment earlier in KeptSegment.Among(RetiredFiles).Reverse())
            if (earlier.Number + 1 == segments[0].Number && earlier.NextIndex == segments[0].FirstIndex) segments.Insert(0, earlier);
    }

    /// <summary>The segments, the oldest first. There is at least one.</summary>
    public IReadOnlyList<KeptSegment> Segments { get; }

    /// <summary>The paths of all files that the <see cref="PastFolder"/> had.</summary>
    public IReadOnlyList<string> RetiredFiles { get; }

    /// <summary>Returns the size of the retired segments that have entries after an index, in bytes.</summary>
    public long RetiredBytesAfter(ulong index) =>
        (long)folder.Options.SegmentSize * SegmentsAfter(index).Count(static segment => segment.IsRetired);

    /// <summary>Returns the segments that a reader of the entries after an index needs.</summary>
    public IEnumerable<KeptSegment> SegmentsAfter(ulong index) => Segments.Where(segment => segment.NextIndex > index + 1);

    /// <summary>Reads the retired segments from the disk itself, in pieces. Returns null for each good piece.</summary>
    /// <exception cref="FileFailedException">A segment was deleted meanwhile, or cannot be opened.</exception>
    public IEnumerable<LogDamage?> CheckRetired()
    {
        // The oldest come last: they may go meanwhile, and are useless if a later one is damaged.
        foreach (KeptSegment segment in Segments.Where(static segment => segment.IsRetired).Reverse())
        {
            using (IFile file = folder.Files.Open(segment.Path)) file.ForgetCached();
            using IEnumerator<IReadOnlyList<Entry>> pieces = Read(segment.FirstIndex - 1, segment.NextIndex - 1).GetEnumerator();
            LogDamage? damage;
            while (TryMoveNext(pieces, segment, out damage)) yield return null;
            yield return damage;
        }
    }

    /// <summary>Reads committed entries. Each piece takes about one MiB of reading, and may be empty. No file stays open between.</summary>
    /// <param name="after">The index before the first entry.</param>
    /// <param name="last">The last entry. It must have been synced when this object was made.</param>
    /// <exception cref="LogDamagedException">An entry cannot be read.</exception>
    /// <exception cref="FileFailedException">The disk failed, or a segment was deleted meanwhile.</exception>
    public IEnumerable<IReadOnlyList<Entry>> Read(ulong after, ulong last)
    {
        foreach (KeptSegment segment in SegmentsAfter(after))
        {
            if (after >= last) break;
            ulong upTo = Math.Min(last, segment.NextIndex - 1);
            long end = segment.Number == synced.Segment ? synced.Offset : long.MaxValue;
            foreach (IReadOnlyList<Entry> piece in new KeptSegmentReader(folder, segment, end).Read(after, upTo)) yield return piece;
            after = upTo;
        }

        if (after < last) throw new LogDamagedException(Segments[^1].Path, 0, $"entry {after + 1} is missing");
    }

    private static bool TryMoveNext(IEnumerator<IReadOnlyList<Entry>> pieces, KeptSegment segment, out LogDamage? damage)
    {
        damage = null;
        try
        {
            return pieces.MoveNext();
        }
        catch (Exception e) when (e is LogDamagedException or LogFormatException or FileFailedException { Operation: FileOperation.Read })
        {
            damage = new LogDamage(segment.Path, (e as LogDamagedException)?.Offset ?? 0, segment.NextIndex - 1);
            return false;
        }
    }
}
