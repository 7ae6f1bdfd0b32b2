using Gache.Commands.Scripts.Functions;
using Gache.Primitives;
using Gache.Rdb;
using Gache.Replication.Paging;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Eviction;
using Gache.Store.Slots;
using Gache.Store.Time;
using Gache.Transfer.Files;

namespace Gache.Cli.StandIn;

/// <summary>Writes all keys and functions as an RDB file.</summary>
/// <param name="shard">The shard whose keys they are.</param>
/// <param name="openSpool">Returns an empty file for a large key.</param>
/// <param name="cancel">Ends the work early.</param>
internal sealed class StoreDump(ShardId shard, Func<Stream> openSpool, CancellationToken cancel)
{
    /// <summary>Writes a store that this thread owns.</summary>
    public void Write(Stream file, KeyValueStore store, Moment now)
    {
        RecentReads? reads = store.Reads;
        store.Reads = null; // a dump is no use of a key, so it must not change what is evicted
        try
        {
            Write(file, store.Revision, Enumerable.Range(0, Slot.Count).SelectMany(slot => RecordsOf(store, slot, now)));
        }
        finally
        {
            store.Reads = reads;
        }
    }

    /// <summary>Writes a backup that has each slot once. It loads one slot at a time.</summary>
    public void Write(Stream file, Stream backup, ulong revision, ScratchSpace scratch) =>
        Write(file, revision, RecordsOf(backup, scratch));

    private void Write(Stream file, ulong revision, IEnumerable<RdbRecord> records) =>
        RdbWriter.WriteWhole(file, records.Prepend(CopiedNode.OriginOf(shard, revision)), openSpool);

    private IEnumerable<RdbRecord> RecordsOf(Stream file, ScratchSpace scratch)
    {
        file.Position = 0;
        BackupReader backup = BackupReader.OpenAsync(file, cancel).GetAwaiter().GetResult();
        var begun = new Moment(0, (ulong)backup.Begun.ToUnixTimeMilliseconds());
        foreach ((KeyValueStore store, int slot) in BackupKeys.LoadSlots(backup, [.. Enumerable.Repeat(1, Slot.Count)], scratch))
            foreach (RdbRecord record in RecordsOf(store, slot, begun)) yield return record;

        backup.CheckThatAllIsThere();
    }

    private IEnumerable<RdbRecord> RecordsOf(KeyValueStore store, int slot, Moment now)
    {
        cancel.ThrowIfCancellationRequested();
        if (!store.IsServed(slot)) throw new IOException($"this node does not serve slot {slot}");
        if (store.RecordCountOf(slot) == 0) yield break;
        var keys = new SlotKeys(store, slot, now);
        if (slot == Slot.Of(ReservedKeys.Functions))
            foreach (byte[] code in StoredLibraries.TextsIn(keys.Context, Scope.Ordinary)) yield return new RdbLibrary(code);

        foreach ((RdbKey key, _) in keys.Read(new([], null), Scope.Ordinary)) yield return key;
    }
}
