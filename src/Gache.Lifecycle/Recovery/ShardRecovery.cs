using Gache.Lifecycle.Bootstrap;
using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Replication;
using Gache.Replication.Paging;
using Gache.Replication.Apply;
using Gache.Replication.Node.Recovery;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Lifecycle.Recovery;

/// <summary>The content of a member's folder: the state from which a new shard would continue.</summary>
/// <param name="Who">The identity in the folder.</param>
/// <param name="Term">The latest term that the member has seen.</param>
/// <param name="LastTerm">The term of the last entry of its log.</param>
/// <param name="LastIndex">The last entry of its log.</param>
/// <param name="Configuration">The members, as far as this member knows.</param>
/// <param name="Slots">The slots that the shard serves in the state at the last entry.</param>
/// <param name="Moving">The slots that were moving to or from another shard at that entry, each with its state.</param>
/// <param name="KeyCount">The number of keys in that state.</param>
/// <param name="Revision">The revision counter in that state.</param>
/// <param name="HasLostData">True if the member was told that it lost data that it had acknowledged.</param>
/// <param name="GrantsSlots">True if this is the shard that grants slots to new shards.</param>
public sealed record RecoveryView(
    FolderIdentity Who, ulong Term, ulong LastTerm, ulong LastIndex, Configuration Configuration, SlotSet Slots,
    IReadOnlyList<(int Slot, SlotState State)> Moving, long KeyCount,
    ulong Revision, bool HasLostData, bool GrantsSlots);

/// <summary>Makes a new shard from the data of one member of an old shard. The node serves nobody meanwhile.</summary>
/// <remarks>
/// The new shard has one member, in a new folder beside the old one: a snapshot of the state at the old log's last entry, and an empty log
/// that continues from there. The identity file is replaced last, in one step. A crash before that leaves the old member as it was, and a
/// second try starts again.
/// </remarks>
public sealed class ShardRecovery : IDisposable
{
    private const int ReadBytes = 1 << 20;

    private readonly IFileSystem files;
    private readonly DataFolder folder;
    private readonly LogOptions logOptions;
    private readonly Random random;
    private readonly ReplicaStart start;

    private ShardRecovery(
        IFileSystem files, DataFolder folder, LogOptions logOptions, Random random, ReplicaStart start, FolderIdentity who)
    {
        (this.files, this.folder, this.logOptions, this.random, this.start) = (files, folder, logOptions, random, start);
        ApplyAll();
        KeyValueStore store = start.Store;
        View = new RecoveryView(
            who, start.Core.Term, start.Core.LastTerm, start.Core.LastIndex, start.Core.Configuration, store.ServedSlots(),
            [.. store.MovingSlots.Order().Select(slot => (slot, store.SlotAt(slot)))],
            store.UserKeyCount, store.Revision, folder.ReadMute(who.Node) != 0, store.IsFounding);
    }

    /// <summary>The content of the old member's folder.</summary>
    public RecoveryView View { get; }

    /// <summary>Reads a folder and loads its state, as a start does. The caller must hold the folder's lock.</summary>
    /// <remarks>Like a start, this repairs what it reads. Pass an <see cref="OverlayFileSystem"/> if the folder must not change.</remarks>
    /// <exception cref="ForeignFolderException">The folder has no data that a shard could continue with. The message says why.</exception>
    /// <exception cref="LogDamagedException">
    /// Data that had been synced is missing. <see cref="ReplicaStart.Open"/> lists the other exceptions.
    /// </exception>
    public static ShardRecovery Open(
        IFileSystem files, DataFolder folder, LogOptions logOptions, Random random, ReplicaOptions? replica = null,
        ScratchSpace? ofTool = null)
    {
        ArgumentNullException.ThrowIfNull(folder);
        if (folder.ReadIdentity() is not { } who)
            throw new ForeignFolderException($"the data directory {folder.Location} belongs to no shard, so there is nothing to recover");
        // A recovery or a join had finished, but had not removed its file yet. With that file, the new identity would not count between two
        // writes.
        if (folder.ReadRecovering()?.Node == who.Node || folder.ReadJoining() is not null) folder.WriteIdentity(who);
        return Open(files, folder, who, logOptions, random, replica, ofTool);
    }

    /// <summary>
    /// Returns the identity behind the data that is stored under this node id. The node may be the present member or one that was set
    /// aside. Returns null if there is no data.
    /// </summary>
    /// <exception cref="LogDamagedException">
    /// The data cannot be read. <see cref="ReplicaStart.Open"/> lists the other exceptions.
    /// </exception>
    public static FolderIdentity? Identify(IFileSystem files, DataFolder folder, NodeId node, LogOptions logOptions)
    {
        ArgumentNullException.ThrowIfNull(folder);
        if (!folder.HasLog(node)) return null;
        try
        {
            using WriteAheadLog log = WriteAheadLog.Open(files, folder.LogOf(node), default, node, logOptions, out _);
            return null; // cannot happen: every log belongs to a shard
        }
        catch (LogForeignException owner)
        {
            return new FolderIdentity(node, owner.Shard, default); // the log throws this before it changes anything
        }
    }

    /// <summary>Reads the data of a member, also of one that was set aside. Nobody may write to it meanwhile.</summary>
    /// <exception cref="ForeignFolderException">There is no data. The message says why.</exception>
    /// <exception cref="LogDamagedException">
    /// Data that had been synced is missing. <see cref="ReplicaStart.Open"/> lists the other exceptions.
    /// </exception>
    public static ShardRecovery Open(
        IFileSystem files, DataFolder folder, FolderIdentity who, LogOptions logOptions, Random random, ReplicaOptions? replica = null,
        ScratchSpace? ofTool = null)
    {
        ArgumentNullException.ThrowIfNull(folder);
        ArgumentNullException.ThrowIfNull(who);
        if (!folder.HasLog(who.Node)) throw new LogDamagedException(folder.LogOf(who.Node), 0, "the log is missing");
        ReplicaStart start = ReplicaStart.Open(files, folder, who, logOptions, new RaftOptions(), random, replica, ofTool: ofTool);
        try
        {
            if (start.Core.Configuration.Find(who.Node) is null)
            {
                throw new ForeignFolderException(
                    $"the data directory {folder.Location} has no data of shard {who.Shard} yet, so there is nothing to recover");
            }

            return new ShardRecovery(files, folder, logOptions, random, start, who);
        }
        catch
        {
            Close(start);
            throw;
        }
    }

    /// <summary>Makes the new shard. From then on the folder belongs to its only member.</summary>
    /// <param name="clock">
    /// Returns the time by the wall clock. It is read again at the end, because writing a large state takes minutes.
    /// </param>
    /// <param name="sight">The knowledge of the rest of the cluster about the shard.</param>
    /// <returns>
    /// The node's new identity; the slots that it gave up because another shard owns them; and the slots that the old shard had received
    /// after this state, which are empty.
    /// </returns>
    /// <exception cref="FileFailedException">The disk failed or is full. The folder is as it was.</exception>
    /// <exception cref="LogFailedException">The same.</exception>
    public (FolderIdentity Who, SlotSet GivenUp, SlotSet Gained) Execute(Func<DateTimeOffset> clock, RecoverySight sight)
    {
        ArgumentNullException.ThrowIfNull(clock);

        // Each try has ids of its own. The folder may have been copied after an unfinished one, and two copies must not make two shards
        // with one id.
        if (folder.ReadRecovering() is { Shard.IsNone: false } begun && begun.Node != View.Who.Node)
        {
            folder.CreateNodeFolders(begun.Node);
            Empty(folder.LogOf(begun.Node));
            Empty(folder.SnapshotsOf(begun.Node));
        }

        (NodeId node, ShardId shard) = (NodeId.New(random), ShardId.New(random));
        folder.WriteRecovering(node, shard);
        FolderIdentity who = View.Who with { Node = node, Shard = shard };
        folder.CreateNodeFolders(who.Node);
        Empty(folder.LogOf(who.Node));
        Empty(folder.SnapshotsOf(who.Node));
        var settlement = new SlotSettlement(start.Store, View.Who.Shard, sight);
        settlement.Apply();
        RecoveryRaise raise = RecoveryRaise.At(clock(), start.Store.Revision, sight.Revision);
        start.Store.Apply(start.Store.AppliedIndex + 1, RecoverCommand.Encode(raise));

        // The lost machines may be rebuilt with their old options. The new shard guards their addresses, as those of dropped members.
        IEnumerable<NodeId> lost = FounderGuard.GuardedMembers(start.Store.Settings.Cluster, View.Configuration).Except([View.Who.Node]);
        MemberSeed.Write(
            files, folder, who, View.Configuration.Find(View.Who.Node)! with { Id = who.Node }, start.Core.Term + raise.Terms,
            start.Store, logOptions, lost);
        var recoveries = new RecoveryFiles(folder);
        var old = new SucceededShard(
            View.Who.Shard, clock(),
            [.. View.Configuration.Members.Select(member => member.ApiAddress).Where(address => address.Length > 0)]);
        recoveries.WriteSucceeded(shard, [old, .. recoveries.ReadSucceeded(View.Who.Shard).Take(SucceededShard.Most - 1)]);
        KeepClock(folder, who.Node, start.Core.Term + raise.Terms);
        folder.WriteIdentity(who);
        recoveries.EndWish();
        return (who, settlement.GivenUp, settlement.Gained);
    }

    /// <summary>
    /// Copies this state to another folder as an independent database, for a look at the data. It has no connection to the shard.
    /// </summary>
    /// <param name="disk">The file system of the target.</param>
    /// <param name="target">An empty data folder.</param>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    /// <exception cref="LogFailedException">The same.</exception>
    public void CopyApart(IFileSystem disk, DataFolder target)
    {
        ArgumentNullException.ThrowIfNull(target);
        new SlotSettlement(start.Store, View.Who.Shard, RecoverySight.Nothing).ClaimAll();
        var who = new FolderIdentity(NodeId.New(random), ShardId.New(random), ClusterId.New(random));
        target.CreateNodeFolders(who.Node);
        MemberSeed.Write(disk, target, who, new Member(who.Node, "", ""), start.Core.Term, start.Store, logOptions);
        KeepClock(target, who.Node, start.Core.Term);
        target.WriteIdentity(who);
    }

    /// <inheritdoc/>
    public void Dispose() => Close(start);

    private static void Close(ReplicaStart start)
    {
        start.Log.Dispose();
        start.Store.Dispose();
    }

    /// <summary>Gives the saved store time to the new member, in the term of its log. So TTLs can count the outage.</summary>
    private void KeepClock(DataFolder target, NodeId node, ulong term)
    {
        if (ClockFile.Read(folder, View.Who.Node) is { } note && note.Term >= View.LastTerm)
            ClockFile.Write(target, node, note with { Term = term });
    }

    /// <summary>Applies the whole log. Nobody can tell any more which of its last entries were committed.</summary>
    private void ApplyAll()
    {
        var read = new List<Entry>();
        while (start.Store.AppliedIndex < start.Core.LastIndex)
        {
            read.Clear();
            bool isThere = start.Log.TryRead(start.Store.AppliedIndex + 1, start.Core.LastIndex, ReadBytes, read);
            Invariant.Holds(isThere && read.Count > 0, $"the log has no entry {start.Store.AppliedIndex + 1}");
            foreach (Entry entry in read)
            {
                bool isWhole = EntryGroups.FateOf(entry, start.Core, start.Core.LastIndex) == GroupFate.Whole;
                if (entry.Kind == EntryKind.Command && isWhole) start.Store.Apply(entry.Index, entry.Payload.Span);
                else start.Store.ApplyNothing(entry.Index);
            }
        }
    }

    private void Empty(string path)
    {
        IReadOnlyList<string> left = files.List(path);
        foreach (string name in left) files.Delete(Path.Combine(path, name));
        if (left.Count > 0) files.SyncFolder(path);
    }
}
