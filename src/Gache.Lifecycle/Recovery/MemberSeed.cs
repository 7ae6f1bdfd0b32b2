using Gache.Log;
using Gache.Log.Files;
using Gache.Log.Snapshots;
using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Store;
using Gache.Store.Snapshots;

namespace Gache.Lifecycle.Recovery;

/// <summary>
/// Writes the data with which the only member of a new shard begins: a snapshot of a state, and an empty log that continues from there.
/// </summary>
internal static class MemberSeed
{
    /// <summary>Writes snapshot and log. The caller writes the identity afterwards, so that a crash leaves no half member.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="folder">The data folder. The folders of the member must exist and be empty.</param>
    /// <param name="who">The new identity.</param>
    /// <param name="own">The new member.</param>
    /// <param name="term">The term in which the log begins.</param>
    /// <param name="store">The state.</param>
    /// <param name="logOptions">The sizes of the log.</param>
    /// <param name="dropped">Former members that the new shard counts as dropped.</param>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    /// <exception cref="LogFailedException">The same.</exception>
    public static void Write(
        IFileSystem files, DataFolder folder, FolderIdentity who, Member own, ulong term, KeyValueStore store, LogOptions logOptions,
        params IEnumerable<NodeId> dropped)
    {
        Configuration members = dropped.Aggregate(new Configuration([own], [own.Id]), static (all, node) => all.WithDropped(node));
        var meta = new SnapshotMeta(store.AppliedIndex, term, members);
        var snapshots = new SnapshotFolder(files, folder.SnapshotsOf(who.Node), who.Shard);
        WriteSnapshot(who.Shard, meta, store, snapshots.Write, static writer => writer.Finish());
        WriteLog(files, folder, who, meta, logOptions);
    }

    /// <summary>Writes only the snapshot, into a file that is sent to the member's node.</summary>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    public static void WriteSnapshot(IFile file, ShardId shard, SnapshotMeta meta, KeyValueStore store) =>
        WriteSnapshot(shard, meta, store, head => new SnapshotWriter(file, head), static writer => writer.End());

    private static void WriteSnapshot(
        ShardId shard, SnapshotMeta meta, KeyValueStore store, Func<SnapshotFileHead, SnapshotWriter> begin, Action<SnapshotWriter> end)
    {
        store.ForgetCalendar();
        SnapshotCapture capture = store.BeginSnapshot();
        try
        {
            using SnapshotWriter writer = begin(new SnapshotFileHead(
                shard, meta, capture.Head.FeatureLevel, capture.Head.Checksum, capture.Head.StoreTimeMilliseconds));
            writer.IsUrgent = true;
            var head = new ByteWriter();
            capture.Head.WriteTo(head);
            writer.AppendAll(head.Written);

            byte[] chunk = new byte[SnapshotCapture.ChunkBytes];
            while (!capture.IsComplete)
            {
                int length = capture.Fill(chunk);
                if (length > 0) writer.Append(chunk.AsSpan(0, length));
                store.Trim(waits: true);
            }

            end(writer);
        }
        finally
        {
            if (!capture.IsComplete) capture.Abandon();
        }
    }

    /// <summary>Writes the empty log that continues from a snapshot.</summary>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    /// <exception cref="LogFailedException">The same.</exception>
    public static void WriteLog(IFileSystem files, DataFolder folder, FolderIdentity who, SnapshotMeta meta, LogOptions logOptions)
    {
        using WriteAheadLog log = WriteAheadLog.Open(files, folder.LogOf(who.Node), who.Shard, who.Node, logOptions, out _);
        log.Submit(new LogWrite { Number = 1, HardState = new HardState(meta.Term, default), Snapshot = meta });
        while (log.TryTake(out LogBatch batch))
        {
            log.Write(batch);
            log.Sync(batch);
        }

        log.CloseCleanly();
    }
}
