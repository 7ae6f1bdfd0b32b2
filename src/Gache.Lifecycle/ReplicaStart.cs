using System.Globalization;
using Gache.Lifecycle.Recovery;
using Gache.Log;
using Gache.Log.Files;
using Gache.Log.Snapshots;
using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Replication;
using Gache.Replication.Paging;
using Gache.Replication.Snapshots;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Gache.Store.Snapshots;

namespace Gache.Lifecycle;

/// <summary>Everything that a replica starts from, loaded from the member's folder.</summary>
/// <param name="Core">The consensus core, as a follower.</param>
/// <param name="Log">The open log.</param>
/// <param name="Store">The store, loaded from the snapshot.</param>
/// <param name="Snapshots">The folder of snapshots.</param>
/// <param name="SnapshotBytes">The length of the snapshot that the store was loaded from, in bytes; 0 if there is none.</param>
/// <param name="Recovered">The content of the log.</param>
public sealed record ReplicaStart(
    RaftCore Core, WriteAheadLog Log, KeyValueStore Store, SnapshotFolder Snapshots, long SnapshotBytes, Recovered Recovered)
{
    /// <summary>Opens and recovers a member's data. Nothing may be sent or answered before this returns.</summary>
    /// <exception cref="LogDamagedException">Data that had been synced is missing, and nothing else in the folder has it.</exception>
    /// <exception cref="LogFormatException">
    /// A newer version wrote the data, in a format or with commands that this one does not know. Nothing was changed.
    /// </exception>
    /// <exception cref="LogForeignException">The log belongs to another shard or node.</exception>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public static ReplicaStart Open(
        IFileSystem files, DataFolder folder, FolderIdentity identity, LogOptions logOptions, RaftOptions raftOptions, Random random,
        ReplicaOptions? replica = null, TimeProvider? time = null, ScratchSpace? ofTool = null)
    {
        folder.CreateNodeFolders(identity.Node);
        var snapshots = new SnapshotFolder(files, folder.SnapshotsOf(identity.Node), identity.Shard);
        _ = LevelOfSnapshots(snapshots); // refuses an unknown level before anything in the folder is changed
        snapshots.DeleteLeftovers();
        List<LogDamage> damages = [];
        WriteAheadLog log = OpenLog(files, folder, identity, logOptions, snapshots, damages, out Recovered recovered);
        var store = new KeyValueStore();
        try
        {
            var core = new RaftCore(identity.Node, StartOf(recovered), raftOptions, random);

            // Without its last vote, it could vote twice in one term.
            if (recovered.MayLackHardState && !IsAlone(core)) throw recovered.Passed!;
            if (replica is not null) PagerWatch.Prepare(store, folder.ScratchOf(identity.Node, time), replica);
            else ofTool?.Attach(store);
            long snapshotBytes = LoadSnapshot(store, snapshots, recovered, folder.SnapshotsOf(identity.Node), damages);
            snapshots.DeleteLater(recovered.Snapshot?.Index ?? 0);
            return new ReplicaStart(core, log, store, snapshots, snapshotBytes, recovered) { Damages = damages };
        }
        catch
        {
            store.Dispose();
            log.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Opens a member's data. If the data cannot be read and other members vote, starts the member without data. It then neither votes nor
    /// serves, tells the others that it lost data, and is replaced by them (P7).
    /// </summary>
    /// <exception cref="LogDamagedException">
    /// Data that had been synced is missing, and no other member is known that could have it.
    /// </exception>
    /// <exception cref="FileFailedException">The disk failed.</exception>
    public static ReplicaStart OpenOrStaySilent(
        IFileSystem files, DataFolder folder, FolderIdentity identity, LogOptions logOptions, RaftOptions raftOptions, Random random,
        ReplicaOptions? replica = null, TimeProvider? time = null)
    {
        try
        {
            if (!folder.HasLog(identity.Node))
                throw new LogDamagedException(
                    folder.LogOf(identity.Node), 0,
                    $"{folder.Location} says that this is node {identity.Node} of shard {identity.Shard}, but its log is missing");
            return Open(files, folder, identity, logOptions, raftOptions, random, replica, time);
        }
        catch (LogDamagedException damage) when (MembersFile.Read(folder, identity.Node) is { } known
            && known.HasOtherVoters(identity.Node))
        {
            ReplicaStart silent = Silent(
                files, folder, identity, logOptions, new SnapshotMeta(1, 0, known.Configuration), known.Term, raftOptions, random);
            if (replica is not null) PagerWatch.Prepare(silent.Store, folder.ScratchOf(identity.Node, time), replica);
            return silent with
            {
                SilentBecause = string.Create(CultureInfo.InvariantCulture, $"{damage.File} cannot be read at offset {damage.Offset}"),
            };
        }
    }

    /// <summary>Why the member started without its data; null if it has its data.</summary>
    public string? SilentBecause { get; private init; }

    // The damaged files stay untouched. The silent replica keeps its own files in a separate folder.
    private static ReplicaStart Silent(
        IFileSystem files, DataFolder folder, FolderIdentity identity, LogOptions logOptions, SnapshotMeta nothing, ulong term,
        RaftOptions raftOptions, Random random)
    {
        string place = Path.Combine(folder.Location, identity.Node.ToString(), "silent");
        var snapshots = new SnapshotFolder(files, Path.Combine(place, "snapshots"), identity.Shard);
        string logPlace = Path.Combine(place, "log");
        if (files.Exists(logPlace))
        {
            foreach (string name in files.List(logPlace)) files.Delete(Path.Combine(logPlace, name));
        }

        WriteAheadLog log = WriteAheadLog.Open(files, logPlace, identity.Shard, identity.Node, logOptions, out Recovered recovered);
        var store = new KeyValueStore();
        store.ApplyNothing(nothing.Index);
        var start = new CoreStart
        {
            HardState = new HardState(term, default), Snapshot = nothing, BaseIndex = nothing.Index, LastIndex = nothing.Index,
        };
        return new ReplicaStart(new RaftCore(identity.Node, start, raftOptions, random), log, store, snapshots, 0, recovered);
    }

    /// <summary>Damage in files that this start did not need. The next snapshot repairs it.</summary>
    public IReadOnlyList<LogDamage> Damages { get; private init; } = [];

    /// <summary>Returns the last entry in a stopped member's log that is known to be committed, and whether it votes alone.</summary>
    /// <remarks>The only voter commits all that it writes. Any other log may end with entries that a later leader has replaced.</remarks>
    public static (ulong Index, bool IsAlone) FindCommitted(DataFolder folder, NodeId node, Recovered recovered)
    {
        var core = new RaftCore(node, StartOf(recovered), new RaftOptions(), new Random(0)); // it never runs
        if (IsAlone(core)) return (core.LastIndex, true);
        (ulong index, ulong term) = new RecoveryFiles(folder).ReadCommitted(node);
        return (Math.Max(core.SnapshotIndex, core.TermAt(index) == term ? index : 0), false);
    }

    private static bool IsAlone(RaftCore core) => core.Configuration is { IsJoint: false, Voters: [var only] } && only == core.Id;

    /// <summary>Opens the log. If it is damaged, skips damaged entries that an intact snapshot covers.</summary>
    private static WriteAheadLog OpenLog(
        IFileSystem files, DataFolder folder, FolderIdentity identity, LogOptions options, SnapshotFolder snapshots,
        List<LogDamage> damages, out Recovered recovered)
    {
        WriteAheadLog log;
        options = options with { LevelOf = FeatureLevels.SwitchedTo, KnownLevel = FeatureLevels.Latest };
        try
        {
            log = WriteAheadLog.Open(files, folder.LogOf(identity.Node), identity.Shard, identity.Node, options, out recovered);
        }
        catch (LogDamagedException) when (MetaOfNewestWhole(snapshots) is { } whole)
        {
            log = WriteAheadLog.Open(files, folder.LogOf(identity.Node), identity.Shard, identity.Node, options, out recovered, whole);
        }

        if (recovered.Passed is { } passed) damages.Add(new LogDamage(passed.File, passed.Offset, recovered.LastIndex));
        return log;
    }

    /// <summary>Returns the highest feature level of any snapshot that can be read; 0 if there is none. It changes nothing.</summary>
    /// <exception cref="LogFormatException">This version does not know that level.</exception>
    internal static uint LevelOfSnapshots(SnapshotFolder snapshots)
    {
        uint level = 0;
        foreach (SnapshotFile file in snapshots.List())
        {
            try
            {
                using SnapshotReader reader = snapshots.Read(file);
                level = Math.Max(level, reader.Head.FeatureLevel);
                if (level > FeatureLevels.Latest) throw LogFormatException.OfLevel(file.Path, level, FeatureLevels.Latest);
            }
            catch (Exception e) when (e is SnapshotFileDamagedException or FileFailedException { Operation: FileOperation.Read })
            {
                // It is checked when it is needed.
            }
        }

        return level;
    }

    private static SnapshotMeta? MetaOfNewestWhole(SnapshotFolder snapshots)
    {
        if (snapshots.NewestValid() is not { } newest) return null;
        using SnapshotReader reader = snapshots.Read(newest);
        return reader.Head.Meta;
    }

    /// <summary>
    /// Creates the empty log of a joining member, before the folder says that it is a member. A member without a log has therefore lost it
    /// (P7).
    /// </summary>
    public static void CreateLog(IFileSystem files, DataFolder folder, FolderIdentity identity, LogOptions logOptions)
    {
        folder.CreateNodeFolders(identity.Node);
        WriteAheadLog.Open(files, folder.LogOf(identity.Node), identity.Shard, identity.Node, logOptions, out _).CloseCleanly();
    }

    /// <summary>
    /// Founds a shard in an empty log. Writes and syncs the first entry, which is the configuration of this node alone, and the first
    /// commands. One of them raises the feature level: a new shard has no earlier version that it could go back to.
    /// </summary>
    /// <remarks>
    /// Call this before the folder says who the node is. A node that could serve earlier would forget what it acknowledged.
    /// </remarks>
    public static void Found(
        IFileSystem files, DataFolder folder, FolderIdentity identity, Configuration alone, byte[]? firstCommand, LogOptions logOptions,
        Random random, uint level = FeatureLevels.Latest, ClusterSettings? settings = null)
    {
        folder.CreateNodeFolders(identity.Node);
        using WriteAheadLog log =
            WriteAheadLog.Open(files, folder.LogOf(identity.Node), identity.Shard, identity.Node, logOptions, out Recovered recovered);
        var core = new RaftCore(identity.Node, StartOf(recovered), new RaftOptions(), random);
        var outputs = new Outputs();
        byte[][] commands = [FeatureLevels.Encode(level)];
        if (settings is { Ids.Count: > 0 }) commands = [.. commands, (ShardSettings.None with { Cluster = settings }).EncodeCommand()];
        core.Bootstrap(alone, firstCommand is null ? commands : [firstCommand, .. commands]);
        core.Drain(outputs);
        log.Submit(new LogWrite { Number = outputs.WriteNumber, HardState = outputs.HardState, Entries = outputs.Entries });
        while (log.TryTake(out LogBatch batch))
        {
            log.Write(batch);
            log.Sync(batch);
        }

        log.CloseCleanly();
    }

    private static CoreStart StartOf(Recovered recovered)
    {
        // The entry before the first one in the log is known if the snapshot ends there, or if the log starts at index 1. Otherwise the
        // first entry in the log becomes the base.
        (ulong baseIndex, ulong baseTerm) = (recovered.FirstIndex - 1, 0ul);
        if (recovered.Snapshot is { } meta && meta.Index == baseIndex) baseTerm = meta.Term;
        else if (baseIndex != 0) (baseIndex, baseTerm) = (recovered.FirstIndex, recovered.Terms[0].Term);
        HardState hardState = recovered.HardState;
        if (recovered.MayLackHardState)
            hardState = new HardState(Math.Max(hardState.Term, recovered.Terms.Count > 0 ? recovered.Terms[^1].Term : 0), default);
        return new CoreStart
        {
            HardState = hardState, Snapshot = recovered.Snapshot, BaseIndex = baseIndex, BaseTerm = baseTerm,
            LastIndex = recovered.LastIndex,
            Terms = [.. recovered.Terms.Select(run => (run.FirstIndex, run.Term))], Configurations = recovered.Configurations,
            LastWrite = recovered.LastWrite,
        };
    }

    /// <summary>
    /// Loads the snapshot that the log continues from. If it cannot be read, loads an earlier one, provided the log still has all entries
    /// after it.
    /// </summary>
    /// <returns>Its length in bytes; 0 if there is none.</returns>
    private static long LoadSnapshot(
        KeyValueStore store, SnapshotFolder snapshots, Recovered recovered, string path, List<LogDamage> damages)
    {
        if (recovered.Snapshot is not { } meta) return 0;
        string why = "that snapshot is missing";
        List<(SnapshotFile File, FileFailedException Failure)> unreadable = [];
        foreach (SnapshotFile file in snapshots.List())
        {
            // A snapshot that the log does not know was still being installed when the node stopped. The leader sends it again.
            if (file.Index > meta.Index || file.Index + 1 < recovered.FirstIndex) continue;
            try
            {
                using SnapshotReader reader = snapshots.Read(file);
                SnapshotLoading.Into(store, reader);
                return SetAsideUnreadable(reader.Length);
            }
            catch (FileFailedException failure) when (failure.Operation == FileOperation.Read)
            {
                store.Clear();
                unreadable.Add((file, failure));
            }
            catch (Exception e) when (e is SnapshotFileDamagedException or SnapshotDamagedException)
            {
                why = e.Message;
                store.Clear();
                snapshots.SetAside(file);
                damages.Add(new LogDamage(file.Path, (e as SnapshotFileDamagedException)?.Offset ?? 0, file.Index + 1));
            }
        }

        if (recovered.FirstIndex == 1) return SetAsideUnreadable(0); // the log has everything since the shard was founded
        if (unreadable is [var newest, ..]) throw newest.Failure;
        throw new LogDamagedException(path, 0, $"the log continues from the snapshot at index {meta.Index}, but {why}");

        // A read error may pass. So such a file keeps its name until other files are known to have its data.
        long SetAsideUnreadable(long loadedBytes)
        {
            foreach ((SnapshotFile file, _) in unreadable)
            {
                snapshots.SetAside(file);
                damages.Add(new LogDamage(file.Path, 0, file.Index + 1));
            }

            return loadedBytes;
        }
    }
}
