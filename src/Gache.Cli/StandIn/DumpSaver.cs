using Gache.Log.Files;
using Gache.Node.Access;
using Gache.Node.Saves;
using Gache.Replication.Node;
using Gache.Replication.Paging;
using Gache.Replication.Reads;
using Gache.Server.Hosting;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Paging;
using Gache.Store.Slots;
using Gache.Store.Snapshots;
using Gache.Store.Time;

namespace Gache.Cli.StandIn;

/// <summary>Takes the state of one moment from a running node, and gives it to Redis's files. See DESIGN.md.</summary>
/// <param name="folder">The place of the files.</param>
/// <param name="handover">Replaces the files; null for a temporary node, which has no data of its own beside them.</param>
/// <param name="clock">Gives the date from which times to live count.</param>
/// <param name="warn">Gets a sentence for the log.</param>
internal sealed class DumpSaver(RedisFolder folder, FolderHandover? handover, TimeProvider clock, Action<string> warn)
{
    /// <summary>A dump leaves this much of the disk, for the next segment of the log.</summary>
    private const long ReservedDiskBytes = 64 << 20;

    private readonly long memoryBytes = MemoryBound.OfProcess(); // before the node lowers the limit of its heap

    /// <summary>The node; null until it has taken the folder over.</summary>
    public IShard? Shard { get; set; }

    private string SpoolFolder => handover is null ? folder.Dir : folder.Home;

    /// <summary>Writes the files, and returns the revision that they have.</summary>
    /// <exception cref="IOException">The disk has failed, or the node cannot read its keys.</exception>
    public async Task<ulong> SaveAsync(SaveRequest request, CancellationToken cancel)
    {
        if (!request.WritesDump && !folder.IsAppendOnly) return 0;
        IShard shard = Shard ?? throw new IOException("the node is still starting");

        // A node that has just started may not have applied its whole log yet.
        Seen(await shard.InspectLatestAsync(Grant.Open.Present, static store => store.AppliedIndex).ConfigureAwait(false));
        var dump = new StoreDump(shard.Status.Shard, OpenSpool, cancel);
        if (request.Kind == SaveKind.WhileServing)
        {
            long storeBytes = shard.Status.DataBytes;
            long freeBytes = new DriveInfo(folder.Dir).AvailableFreeSpace - ReservedDiskBytes;
            if (handover is not null && freeBytes < storeBytes)
                throw new IOException($"the disk of {folder.Dir} has too little free space");
            using FileStream spool = OpenSpool();
            bool hasSpace = freeBytes > (3 * storeBytes) + shard.Status.Paging.ColdBytes;
            if (hasSpace && await CopyAsync(shard, spool, request, cancel).ConfigureAwait(false) is { } revision)
            {
                var scratch = new ScratchSpace(RealFileSystem.Instance, SpoolFolder)
                {
                    MemoryBytes = SpareBytesOf(shard),
                    ResultBytes = 2 * storeBytes,
                };
                Publish(file => dump.Write(file, spool, revision, scratch), request);
                return revision;
            }

            warn("this save blocks clients, because there is too little memory or disk space for a background save");
        }

        var saved = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<ulong> inStep = Task.Run(() => InspectAsync(shard, SaveInStep), CancellationToken.None);
        await Task.WhenAny(saved.Task, inStep).ConfigureAwait(false);
        return await (saved.Task.IsCompleted ? saved.Task : inStep).ConfigureAwait(false);

        ulong SaveInStep(KeyValueStore store, ulong storeTime)
        {
            try
            {
                request.OnBegun?.Invoke();
                var now = new Moment(storeTime, (ulong)clock.GetUtcNow().ToUnixTimeMilliseconds());
                Publish(file => dump.Write(file, store, now), request);
                saved.SetResult(store.Revision);

                // The process ends next. Until then no write may be acknowledged, because the files would lack it.
                if (request.Kind == SaveKind.BeforeExit) Thread.Sleep(Timeout.Infinite);
            }
            catch (Exception failure) when (SaveSchedule.IsFailure(failure))
            {
                if (request.Kind == SaveKind.BeforeExit) handover?.Resume(); // if this fails too, the node must end
                saved.SetException(failure);
            }

            return store.Revision;
        }
    }

    /// <summary>Returns the memory that a save may take for old records, and later for the slot that it converts.</summary>
    private static long SpareBytesOf(IShard shard) => Math.Min(shard.Status.MaxMemoryBytes / 16, SnapshotCapture.DefaultPreimageBytesMax);

    private static T Seen<T>(Inspected<T> result) => result.Refusal is { } refusal ? throw new IOException(refusal.Detail) : result.Seen!;

    /// <summary>Runs code in the step, and continues on another thread, which may wait for files.</summary>
    private static async Task<T> InspectAsync<T>(IShard shard, Func<KeyValueStore, ulong, T> look)
    {
        Inspected<T> result = await shard.InspectOwnAsync(Grant.Open.Present, look).ConfigureAwait(false);
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return Seen(result);
    }

    /// <summary>Copies the store page by page, while it is in use. Returns its revision, or null if the memory is too small.</summary>
    private async Task<ulong?> CopyAsync(IShard shard, FileStream spool, SaveRequest request, CancellationToken cancel)
    {
        var copier = new SlotCopier(SlotSet.All, shard.Status.Shard, SpareBytesOf(shard)) { NeedsOneIndex = true };
        var backup = new BackupWriter(shard.Status.Cluster, clock.GetUtcNow());
        ulong? revision = null;
        (int? Slot, long Start) present = default;
        try
        {
            for (CopyState state = CopyState.More; state != CopyState.Complete; backup.Clear())
            {
                state = await InspectAsync(shard, (store, now) =>
                {
                    ColdDataException.ThrowIfAwaited(copier.Load(store));
                    revision ??= store.Revision;
                    return copier.CopyNext(store, now, backup);
                }).ConfigureAwait(false);
                request.OnBegun?.Invoke();

                // Each slot will be loaded once more, and a single key may be most of the store. Only a part of it stays in memory.
                long slotBytes = backup.Length - present.Start;
                slotBytes = Math.Min(slotBytes, SpareBytesOf(shard)) + (slotBytes / 16);
                if (copier.NextSlot != present.Slot) present = (copier.NextSlot, backup.Length);
                else if (2 * slotBytes > memoryBytes - Environment.WorkingSet) return null;
                if (state == CopyState.Failed) return null;
                if (state == CopyState.Complete) backup.WriteEnd();
                await spool.WriteAsync(backup.Pending, cancel).ConfigureAwait(false);
            }

            return revision;
        }
        finally
        {
            await InspectAsync(shard, (_, now) =>
            {
                copier.Abandon();
                return now;
            }).ConfigureAwait(false);
        }
    }

    private void Publish(Action<Stream> write, SaveRequest request)
    {
        if (handover is not null)
        {
            handover.Save(write, request.WritesDump, isLast: request.Kind != SaveKind.WhileServing);
            return;
        }

        using var draft = new DraftFile(folder.Dump, write);
        draft.Publish();
    }

    /// <summary>Returns a file without a name beside the data. <c>TMPDIR</c> may be small, in memory or read-only.</summary>
    private FileStream OpenSpool()
    {
        FileStream spool = DraftFile.Create(Path.Combine(SpoolFolder, $"temp-gache-{Guid.NewGuid():N}"));
        File.Delete(spool.Name);
        return spool;
    }
}
