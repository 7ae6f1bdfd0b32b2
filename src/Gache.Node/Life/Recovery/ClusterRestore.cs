using Gache.Log;
using Gache.Log.Files;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Raft.Membership;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Node.Life.Recovery;

/// <summary>One shard of a cluster that is made from a backup.</summary>
/// <param name="Who">The identity of its only member.</param>
/// <param name="Slots">The slots that it owns.</param>
public sealed record RestoredShard(FolderIdentity Who, SlotSet Slots);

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
    {
        Invariant.Holds(shards is > 0 and <= MaxShards, $"a cluster of {shards} shards");
        this.now = now;
        ClusterId cluster = ClusterId.New(random);
        Shards =
        [
            .. Enumerable.Range(0, shards).Select(number => new RestoredShard(
                new FolderIdentity(NodeId.New(random), ShardId.New(random), cluster),
                SlotSet.Of(number * Slot.Count / shards, ((number + 1) * Slot.Count / shards) - 1))),
        ];
    }

    /// <summary>The shards, in the order of their slots. The first one founds the cluster.</summary>
    public IReadOnlyList<RestoredShard> Shards { get; }

    /// <summary>Returns the value of <see cref="ReservedKeys.Access"/> for the new cluster. It is called if the backup has one.</summary>
    public Func<byte[], byte[]> CarryAccess { get; init; } = static access => access;

    /// <summary>True if the time since the backup began counts against each time to live.</summary>
    public bool CountsDowntime { get; init; }

    /// <summary>Reads a whole backup, and then writes the folders of some shards. Their data is in memory meanwhile.</summary>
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
        ArgumentNullException.ThrowIfNull(backup);
        ArgumentNullException.ThrowIfNull(targets);
        ArgumentNullException.ThrowIfNull(read);
        KeyValueStore[] stores = [.. targets.Select(_ => new KeyValueStore())];
        try
        {
            BackupLoader[] loaders = [.. targets.Select((target, i) => Prepare(stores[i], target.Shard, backup.Begun))];
            BackupFrameKind kind;
            while ((kind = await backup.ReadAsync(cancel).ConfigureAwait(false)) != BackupFrameKind.End)
            {
                foreach (BackupLoader loader in loaders) loader.Take(kind, backup);
                read(backup.Length);
            }

            backup.CheckThatAllIsThere();
            byte[]? users = Array.Find(loaders, static one => one.Access is not null)?.Access is { } found ? CarryAccess(found) : null;
            byte[]? copy = users is not null && AccessDocument.Closes(users) ? users : null;
            for (int i = 0; i < stores.Length; i++)
            {
                if (loaders[i].Access is not null) Do(stores[i], Command.EncodeSet(ReservedKeys.Access, users));
                Write(files, targets[i].Folder, targets[i].Shard.Who, stores[i], copy);
            }

            return [.. stores.Select(store => store.KeyCount)];
        }
        finally
        {
            foreach (KeyValueStore store in stores) store.Dispose();
        }
    }

    private BackupLoader Prepare(KeyValueStore store, RestoredShard shard, DateTimeOffset begun)
    {
        // A lone shard owns all slots from the start. With several shards, the first one knows the owners, as if it had granted the slots.
        if (Shards.Count > 1) Do(store, new SlotsCommand(CommandKind.Found, default, shard == Shards[0], shard.Slots));
        if (Shards.Count > 1 && shard == Shards[0])
        {
            foreach (RestoredShard other in Shards.Skip(1))
                Do(store, new SlotsCommand(CommandKind.Grant, other.Who.Shard, false, other.Slots));
        }

        ulong downtime = CountsDowntime && now > begun ? (ulong)(now - begun).TotalMilliseconds : 0;
        return new BackupLoader(store, shard.Slots, now) { DowntimeMilliseconds = downtime };
    }

    private static void Write(IFileSystem files, DataFolder folder, FolderIdentity who, KeyValueStore store, byte[]? users)
    {
        folder.CreateNodeFolders(who.Node);
        MemberSeed.Write(files, folder, who, new Member(who.Node, "", ""), FirstTerm, store, new LogOptions());
        if (users is not null) folder.Replace(SavedAccess.Name, users); // without it, a node that has no password would start open
        folder.WriteIdentity(who);
    }

    private static void Do(KeyValueStore store, SlotsCommand command) => Do(store, command.Encode());

    private static void Do(KeyValueStore store, byte[] command) =>
        Invariant.Holds(store.Apply(store.AppliedIndex + 1, command).Status == ApplyStatus.Done, $"command {command[0]} was refused");
}
