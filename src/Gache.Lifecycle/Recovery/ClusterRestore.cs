using Gache.Log;
using Gache.Log.Files;
using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Replication.Clocks;
using Gache.Replication.Paging;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Lifecycle.Recovery;

/// <summary>One shard of a cluster that is made from a backup.</summary>
/// <param name="Who">The identity of its only member.</param>
/// <param name="Slots">The slots that it owns.</param>
public sealed record RestoredShard(FolderIdentity Who, SlotSet Slots);

/// <summary>The snapshot of a restored shard, in a file that is sent to a waiting node.</summary>
/// <param name="Index">The log index at which the shard begins.</param>
/// <param name="Keys">The number of keys.</param>
/// <param name="StoreBytes">The size that counts against the limit of the data, in bytes.</param>
/// <param name="PinnedBytes">The memory that cannot go to disk, in bytes.</param>
public sealed record RestoredSnapshot(ulong Index, long Keys, long StoreBytes, long PinnedBytes);

/// <summary>Makes a new cluster from a backup: a data folder for each shard, whose node is the shard's only member.</summary>
/// <remarks>
/// All ids are new. So the nodes of the old and the new cluster never take each other for their own, whatever their addresses are.
/// </remarks>
public sealed class ClusterRestore
{
    /// <summary>The maximum number of shards.</summary>
    public const int MaxShards = 1_024;

    private const ulong FirstTerm = 1;

    private readonly DateTimeOffset now;

    /// <summary>Makes the ids, and divides the slots evenly.</summary>
    /// <param name="shards">The number of shards, 1 to <see cref="MaxShards"/>.</param>
    /// <param name="now">The wall clock. The later it is, the more the revisions are raised.</param>
    /// <param name="random">The source of ids.</param>
    public ClusterRestore(int shards, DateTimeOffset now, Random random)
        : this(SplitEvenly(shards), now, random)
    {
    }

    /// <summary>Makes the ids.</summary>
    /// <param name="slots">The slots of each shard. Together they must have each slot once.</param>
    /// <param name="now">The wall clock. The later it is, the more the revisions are raised.</param>
    /// <param name="random">The source of ids.</param>
    public ClusterRestore(IReadOnlyList<SlotSet> slots, DateTimeOffset now, Random random)
    {
        ArgumentNullException.ThrowIfNull(slots);
        Invariant.Holds(slots.Sum(static one => one.Count) == Slot.Count, "the shards of a restore lack slots, or share some");
        this.now = now;
        ClusterId cluster = ClusterId.New(random);
        Shards = [.. slots.Select(own => new RestoredShard(new FolderIdentity(NodeId.New(random), ShardId.New(random), cluster), own))];
    }

    /// <summary>The shards, in the given order. The first one founds the cluster.</summary>
    public IReadOnlyList<RestoredShard> Shards { get; }

    /// <summary>Returns the value of <see cref="ReservedKeys.Access"/> for the new cluster. It is called if the backup has one.</summary>
    public Func<byte[], byte[]> CarryAccess { get; init; } = static access => access;

    /// <summary>Returns true if a node that cannot use this value must admit nobody. Each folder then gets a copy of it.</summary>
    public Func<ReadOnlyMemory<byte>, bool> AccessCloses { get; init; } = static _ => true;

    /// <inheritdoc cref="BackupAge.CountsDowntime"/>
    public bool? CountsDowntime { get; init; }

    /// <summary>The place for large values; null to hold them in memory.</summary>
    public ScratchSpace? Scratch { get; init; }

    /// <summary>True if the backup has <c>--overflow</c>. That is known once a shard is loaded.</summary>
    public bool HadOverflow { get; private set; }

    /// <summary>The keys of the whole backup whose time is over. They are known once a shard is loaded.</summary>
    public OverdueKeys? Overdue { get; private set; }

    /// <summary>Divides all slots into ranges of the same size, one for each of 1 to <see cref="MaxShards"/> shards.</summary>
    public static IReadOnlyList<SlotSet> SplitEvenly(int shards)
    {
        Invariant.Holds(shards is > 0 and <= MaxShards, $"a cluster of {shards} shards");
        return [.. Enumerable.Range(0, shards).Select(i => SlotSet.Of(i * Slot.Count / shards, ((i + 1) * Slot.Count / shards) - 1))];
    }

    /// <summary>Reads a whole backup, and then writes the folders of some shards.</summary>
    /// <param name="backup">The backup, of which only the head was read.</param>
    /// <param name="targets">The shards, each with its empty folder.</param>
    /// <param name="files">The file system.</param>
    /// <param name="read">Called after each part with the number of bytes that were read.</param>
    /// <param name="cancel">Stops while nothing is written yet.</param>
    /// <returns>The number of keys of each shard.</returns>
    /// <exception cref="BackupDamagedException">The backup is damaged, cut off, or lacks slots. Nothing was written.</exception>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    /// <exception cref="LogFailedException">The same.</exception>
    public async Task<IReadOnlyList<long>> WriteAsync(
        BackupReader backup, IReadOnlyList<(RestoredShard Shard, DataFolder Folder)> targets, IFileSystem files, Action<long> read,
        CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(targets);
        KeyValueStore[] stores = [.. targets.Select(_ => new KeyValueStore())];
        try
        {
            byte[]? users = await LoadAsync(backup, [.. targets.Select(static one => one.Shard)], stores, read, cancel)
                .ConfigureAwait(false);
            byte[]? copy = users is not null && AccessCloses(users) ? users : null;
            for (int i = 0; i < stores.Length; i++) Write(files, targets[i].Folder, targets[i].Shard.Who, stores[i], copy);
            return [.. stores.Select(store => store.UserKeyCount)];
        }
        finally
        {
            foreach (KeyValueStore store in stores) store.Dispose();
        }
    }

    /// <summary>Reads a whole backup, and then writes the snapshot of one shard for <see cref="RestoreTarget"/>.</summary>
    /// <param name="backup">The backup, of which only the head was read.</param>
    /// <param name="shard">The shard.</param>
    /// <param name="file">An empty file. It stays open.</param>
    /// <param name="read">Called after each part with the number of bytes that were read.</param>
    /// <param name="cancel">Stops while nothing is written yet.</param>
    /// <exception cref="BackupDamagedException">The backup is damaged, cut off, or lacks slots.</exception>
    /// <exception cref="FileFailedException">The disk failed or is full.</exception>
    public async Task<RestoredSnapshot> WriteSnapshotAsync(
        BackupReader backup, RestoredShard shard, IFile file, Action<long> read, CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(shard);
        using var store = new KeyValueStore();
        await LoadAsync(backup, [shard], [store], read, cancel).ConfigureAwait(false);
        MemberSeed.WriteSnapshot(file, shard.Who.Shard, MetaOf(shard.Who.Node, store.AppliedIndex), store);
        return new RestoredSnapshot(store.AppliedIndex, store.UserKeyCount, store.UsedBytes, store.PinnedBytes);
    }

    /// <summary>Returns the metadata of a restored shard's snapshot. Its only member announces its addresses when it runs.</summary>
    internal static SnapshotMeta MetaOf(NodeId node, ulong index) =>
        new(index, FirstTerm, new Configuration([new Member(node, "", "")], [node]));

    /// <summary>Loads each shard into its store. Returns the users, if one of these shards keeps them.</summary>
    private async Task<byte[]?> LoadAsync(
        BackupReader backup, RestoredShard[] shards, KeyValueStore[] stores, Action<long> read,
        CancellationToken cancel)
    {
        ArgumentNullException.ThrowIfNull(backup);
        ArgumentNullException.ThrowIfNull(read);
        Array.ForEach(stores, store => Scratch?.Attach(store, stores.Length));
        var age = new BackupAge(backup.Begun, now, CountsDowntime);
        BackupLoader[] loaders = [.. shards.Select((shard, i) => Prepare(stores[i], shard, age))];
        OverdueKeys? overdue = Overdue is null ? new(age) : null;
        BackupFrameKind kind;
        while ((kind = await backup.ReadAsync(cancel).ConfigureAwait(false)) != BackupFrameKind.End)
        {
            foreach (BackupLoader loader in loaders) loader.Take(kind, backup);
            overdue?.Take(kind, backup);
            read(backup.Length);
        }

        backup.CheckThatAllIsThere();
        byte[] defaults = (ShardSettings.None with { Cluster = ClusterSettings.OfDefaults(KeptDefaults.None) }).EncodeCommand();
        foreach (KeyValueStore store in stores) Do(store, defaults);
        HadOverflow = stores[0].Overflow is not null;
        Overdue ??= overdue;
        int keeper = Array.FindIndex(loaders, static loader => loader.Access is not null);
        if (keeper < 0) return null;
        byte[] users = CarryAccess(loaders[keeper].Access!);
        Do(stores[keeper], Command.EncodeSet(ReservedKeys.Access, users));
        return users;
    }

    private BackupLoader Prepare(KeyValueStore store, RestoredShard shard, BackupAge age)
    {
        // A lone shard owns all slots from the start. With several shards, the first one knows the owners, as if it had granted the slots.
        if (Shards.Count > 1) Do(store, new SlotsCommand(CommandKind.Found, default, shard == Shards[0], shard.Slots));
        if (Shards.Count > 1 && shard == Shards[0])
        {
            foreach (RestoredShard other in Shards.Skip(1))
                Do(store, new SlotsCommand(CommandKind.Grant, other.Who.Shard, false, other.Slots));
        }

        return new BackupLoader(store, shard.Slots, now) { Age = age };
    }

    private void Write(IFileSystem files, DataFolder folder, FolderIdentity who, KeyValueStore store, byte[]? users)
    {
        folder.CreateNodeFolders(who.Node);
        MemberSeed.Write(files, folder, who, new Member(who.Node, "", ""), FirstTerm, store, new LogOptions());
        if (users is not null) folder.Replace(DataFolder.AccessName, users); // without it, a node that has no password would start open
        OptionsFile.WriteOfNewCluster(folder);

        // The time until the first start is downtime, too.
        ClockFile.Write(folder, who.Node, new ClockNote(FirstTerm, store.StoreTimeMilliseconds, (ulong)now.ToUnixTimeMilliseconds()));
        folder.WriteIdentity(who);
    }

    private static void Do(KeyValueStore store, SlotsCommand command) => Do(store, command.Encode());

    private static void Do(KeyValueStore store, byte[] command) =>
        Invariant.Holds(store.Apply(store.AppliedIndex + 1, command).Status == ApplyStatus.Done, $"command {command[0]} was refused");
}
