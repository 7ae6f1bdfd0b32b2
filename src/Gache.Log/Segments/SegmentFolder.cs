using System.Globalization;
using Gache.Log.Files;
using Gache.Log.Past;
using Gache.Primitives;

namespace Gache.Log.Segments;

/// <summary>The folder of one log. Lists, opens, creates and deletes segments.</summary>
internal sealed class SegmentFolder(IFileSystem files, string folder, ShardId shard, NodeId node, LogOptions options)
{
    private const string Extension = ".log";
    private const string UnfinishedExtension = ".tmp";
    private const int WindowBytes = 1 << 20;
    private const int MostWrongBytes = 8; // of a head that is otherwise known
    private const int Digits = 20; // of the largest 64-bit number, so that names sort as numbers

    public LogOptions Options => options;

    public IFileSystem Files => files;

    public PastFolder Past { get; } = new(files, Path.Combine(Path.GetDirectoryName(folder) ?? "", PastFolder.Name));

    public string PathOf(ulong number) => Path.Combine(folder, number.ToString("D20", CultureInfo.InvariantCulture) + Extension);

    /// <summary>Creates the folder if it is missing. Deletes segments whose creation was not finished; they hold no records.</summary>
    public void Prepare()
    {
        DurableFolder.Create(files, folder);
        foreach (string name in files.List(folder))
        {
            if (name.EndsWith(Extension + UnfinishedExtension, StringComparison.Ordinal)) files.Delete(Path.Combine(folder, name));
        }
    }

    public void Sync() => files.SyncFolder(folder);

    public bool Exists(string path) => files.Exists(path);

    /// <summary>Returns the numbers of the segments, in ascending order.</summary>
    public List<ulong> Numbers()
    {
        var numbers = new List<ulong>();
        foreach (string name in files.List(folder))
        {
            if (name.Length == Digits + Extension.Length && name.EndsWith(Extension, StringComparison.Ordinal)
                && ulong.TryParse(name.AsSpan(0, Digits), NumberStyles.None, CultureInfo.InvariantCulture, out ulong number))
            {
                numbers.Add(number);
            }
        }

        return numbers;
    }

    /// <summary>Opens a segment and checks that it belongs to this log.</summary>
    /// <exception cref="LogForeignException">It belongs to another shard or node.</exception>
    public Segment Open(ulong number)
    {
        IFile file = files.Open(PathOf(number));
        try
        {
            SegmentHead head = ReadHead(file, number);
            if (head.Shard != shard || head.Node != node) throw new LogForeignException(file.Path, head.Shard, head.Node, shard, node);
            return new Segment(file, head, zeroedTo: SegmentHead.Size);
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    // Everything in a head is known from elsewhere, and each record's checksum begins with the head's. So a valid record proves what the head must be.
    private SegmentHead ReadHead(IFile file, ulong number)
    {
        try
        {
            return SegmentHead.Read(file, number);
        }
        catch (LogDamagedException) when (file.Length is > SegmentHead.Size and <= int.MaxValue)
        {
            var head = new SegmentHead(shard, node, number, (int)file.Length);
            var bytes = new ByteWriter(SegmentHead.Size);
            head.EncodeTo(bytes);
            using (var reader = new RecordReader(new Segment(file, head, SegmentHead.Size), SegmentHead.Size))
            {
                if (!reader.TryRead(SegmentHead.Size, out _) && !IsUnused(reader, bytes.Written, file.Length)) throw;
            }

            file.Write(0, bytes.Written);
            file.Sync();
            return head;
        }
    }

    // A segment is made before it is needed, so it may have no record yet. If more than a few bytes of the head are wrong, then records may be gone, too.
    private static bool IsUnused(RecordReader reader, ReadOnlySpan<byte> head, long length)
    {
        ReadOnlySpan<byte> there = reader.Bytes(0, SegmentHead.Size);
        int wrong = 0;
        for (int i = 0; i < SegmentHead.Size; i++) wrong += there[i] == head[i] ? 0 : 1;
        if (wrong > MostWrongBytes) return false;
        for (long offset = SegmentHead.Size; offset < length; offset += there.Length)
        {
            there = reader.Bytes(offset, WindowBytes);
            if (there.IsEmpty || there.ContainsAnyExcept((byte)0)) return false;
        }

        return true;
    }

    /// <summary>Opens the file of a segment a second time.</summary>
    public IFile OpenAnother(Segment segment) => files.Open(PathOf(segment.Number));

    /// <summary>
    /// Creates a segment that a batch may be written to at once. The file gets its name only after its content is synced, so a segment with that name
    /// is always whole, even if this method is interrupted.
    /// </summary>
    public Segment Create(ulong number, bool zeroesAhead = true)
    {
        string path = PathOf(number);
        var head = new SegmentHead(shard, node, number, options.SegmentSize);
        var bytes = new ByteWriter(SegmentHead.Size);
        head.EncodeTo(bytes);
        long zeroedTo = Math.Min(options.SegmentSize, SegmentHead.Size + (zeroesAhead ? options.ZeroAhead : 0L));
        using (IFile unfinished = files.Create(path + UnfinishedExtension, options.SegmentSize))
        {
            unfinished.Write(0, bytes.Written);
            ZeroFill.Write(unfinished, SegmentHead.Size, zeroedTo);
            unfinished.Sync();
        }

        files.Rename(path + UnfinishedExtension, path);
        files.SyncFolder(folder);
        return new Segment(files.Open(path), head, zeroedTo);
    }

    /// <summary>Deletes a segment. Syncs the folder each time, so that the numbers have no gap after a crash.</summary>
    public void Delete(ulong number)
    {
        files.Delete(PathOf(number));
        files.SyncFolder(folder);
    }

    /// <summary>Removes the oldest segment in the same way. It may stay in the past.</summary>
    public void Retire(KeptSegment oldest)
    {
        Past.Retire(oldest.Path, oldest.RetiredName);
        files.SyncFolder(folder);
    }
}
