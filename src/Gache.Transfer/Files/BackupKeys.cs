using Gache.Commands.Indexes;
using Gache.Commands.Scripts.Functions;
using Gache.Node.Access;
using Gache.Rdb;
using Gache.Replication.Paging;
using Gache.Search;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Effects;
using Gache.Store.Slots;
using Gache.Store.Time;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>Reads the keys of a backup. It loads one slot at a time into a store, as a restore would.</summary>
/// <param name="open">Returns the backup from its start. It is read several times, because a later part may withdraw a slot.</param>
/// <param name="clock">The clock.</param>
/// <param name="countsDowntime">See <see cref="BackupAge.CountsDowntime"/>.</param>
/// <param name="checkAge">Gets the chosen keys whose time is over, before the first key is returned. It may throw.</param>
internal sealed class BackupKeys(Func<Stream> open, TimeProvider clock, bool? countsDowntime, Action<OverdueKeys> checkAge)
{
    /// <summary>Small slots leave the store together, after this much of the backup. Each removal passes all slots.</summary>
    private const int BytesBetweenRemovals = 1 << 20;

    private static readonly int FunctionsSlot = Slot.Of(ReservedKeys.Functions);
    private static readonly int IndexesSlot = Slot.Of(ReservedKeys.IndexCatalog);
    private static readonly int AccessSlot = Slot.Of(ReservedKeys.Access);

    /// <summary>The code of the backup's libraries of functions. It is known after the last key.</summary>
    public List<byte[]> Libraries { get; } = [];

    /// <summary>The backup's search indexes and aliases. They are known after the last key.</summary>
    public Catalog Indexes { get; private set; } = Catalog.Empty;

    /// <summary>Loads one slot after the other, and returns the store while it has that slot.</summary>
    /// <param name="backup">The backup, at its start.</param>
    /// <param name="copiesLeft">How often the backup has each wanted slot. Only the last copy counts.</param>
    /// <param name="scratch">The place for large values.</param>
    /// <param name="age">The time that has passed for TTLs; null for none.</param>
    public static IEnumerable<(KeyValueStore Store, int Slot)> LoadSlots(
        BackupReader backup, int[] copiesLeft, ScratchSpace scratch, BackupAge? age = null)
    {
        using var store = new KeyValueStore();
        scratch.Attach(store);
        var loader = new BackupLoader(store, SlotSet.All, backup.Begun) { Age = age };
        (SlotSet loaded, long removedAt) = (new SlotSet(), 0);
        for (BackupFrameKind kind; (kind = Next(backup)) != BackupFrameKind.End;)
        {
            if (kind == BackupFrameKind.Records && copiesLeft[backup.Slot] == 1) loader.Take(kind, backup);
            if (kind != BackupFrameKind.Slots) continue;
            CopiedSlots copied = backup.Slots;
            for (int slot = copied.First; slot <= copied.Last; slot++) copiesLeft[slot]--;
            if (copied.Checksum == 0 || copiesLeft[copied.First] != 0) continue; // only empty slots share a frame
            loader.Take(kind, backup);
            yield return (store, copied.First);
            loaded.Add(copied.First);
            if (backup.Length - removedAt < BytesBetweenRemovals) continue;
            loader.Withdraw(loaded);
            (loaded, removedAt) = (new SlotSet(), backup.Length);
        }
    }

    /// <summary>Returns the chosen keys. Users, scripts and functions are no keys.</summary>
    /// <param name="selection">The keys.</param>
    /// <param name="onLeftOut">Gets an application whose keys the user may expect, too. It is called before the first key.</param>
    /// <exception cref="TransferException">The backup is damaged or incomplete.</exception>
    public IEnumerable<SourceKey> Read(KeySelection selection, Action<string> onLeftOut)
    {
        using IEnumerator<SourceKey> keys = ReadSlots(selection, onLeftOut).GetEnumerator();
        while (MoveNext(keys)) yield return keys.Current;
    }

    private static bool MoveNext(IEnumerator<SourceKey> keys)
    {
        try
        {
            return keys.MoveNext();
        }
        catch (Exception failure) when (failure is BackupDamagedException or IOException or InvalidDataException)
        {
            throw new TransferException($"the backup cannot be read: {FileStart.ReasonOf(failure)}");
        }
    }

    private static IReadOnlyCollection<Application> ApplicationsIn(SlotKeys keys) =>
        AccessDocument.ApplicationsIn(keys.Context.Stored.Find(ReservedKeys.Access.ToArray()).Value.ToArray());

    private static BackupFrameKind Next(BackupReader backup) => backup.ReadAsync(CancellationToken.None).AsTask().GetAwaiter().GetResult();

    private BackupReader Open() => BackupReader.OpenAsync(open(), CancellationToken.None).GetAwaiter().GetResult();

    /// <summary>Checks the whole backup, and returns how often it has each slot with chosen keys. Only the last copy counts.</summary>
    /// <returns>The counts for the selection, and those for the slots in which any application may have such keys.</returns>
    private (int[] Chosen, int[] OfApplications) CountCopies(KeySelection selection)
    {
        var wanted = SlotSet.Of(FunctionsSlot, FunctionsSlot);
        wanted.Add(IndexesSlot);
        wanted.Add(AccessSlot);
        var ofApplications = new SlotSet();
        Func<ReadOnlySpan<byte>, bool> isOfApplication =
            key => Databases.ApplicationOf(key) > 0 && Databases.NameOf(key).StartsWith(selection.Prefix);
        Func<ReadOnlySpan<byte>, bool> isChosen = selection.Application is not null ? isOfApplication
            : key => Databases.NameOf(key).StartsWith(selection.Prefix) && (selection.Database ?? Databases.Of(key)) == Databases.Of(key);
        int[] copies = new int[Slot.Count];
        BackupReader backup = Open();
        for (BackupFrameKind kind; (kind = Next(backup)) != BackupFrameKind.End;)
        {
            if (kind == BackupFrameKind.Records && !wanted.Contains(backup.Slot) && backup.MayHaveKey(isChosen)) wanted.Add(backup.Slot);
            if (kind == BackupFrameKind.Records && backup.MayHaveKey(isOfApplication)) ofApplications.Add(backup.Slot);
            for (int slot = backup.Slots.First; kind == BackupFrameKind.Slots && slot <= backup.Slots.Last; slot++) copies[slot]++;
        }

        backup.CheckThatAllIsThere();
        return (Of(wanted), Of(ofApplications));

        int[] Of(SlotSet slots) => [.. copies.Select((count, slot) => slots.Contains(slot) ? count : 0)];
    }

    private OverdueKeys CountOverdue(KeySelection selection, int application)
    {
        BackupReader backup = Open();
        var overdue = new OverdueKeys(new BackupAge(backup.Begun, clock.GetUtcNow(), countsDowntime))
        {
            IsChosen = key => Databases.Of(key) is var database && Databases.ApplicationOf(database) == application
                && (selection.Database ?? Databases.NumberOf(database)) == Databases.NumberOf(database)
                && Databases.NameOf(key).StartsWith(selection.Prefix),
        };
        for (BackupFrameKind kind; (kind = Next(backup)) != BackupFrameKind.End;) overdue.Take(kind, backup);
        return overdue;
    }

    private IEnumerable<Application> ReadApplications(int[] copies)
    {
        int[] ofAccess = new int[Slot.Count];
        ofAccess[AccessSlot] = copies[AccessSlot];
        return LoadSlots(Open(), ofAccess, ScratchSpace.Temporary)
            .SelectMany(static one => ApplicationsIn(new SlotKeys(one.Store, one.Slot, default)));
    }

    /// <summary>Returns the id that an application had. One that was removed and added again has another id now.</summary>
    private int FindApplication(string name, int[] copies) => ReadApplications(copies).FirstOrDefault(one => one.Name == name)?.Id
        ?? throw new TransferException(
            $"the backup has no application {name}. To move other keys into it, use gache export --no-apps | gache import - --app {name}");

    /// <summary>Returns an application with selected keys, or null. The records alone do not tell, because a flush leaves them.</summary>
    private string? FindApplicationWithKeys(KeySelection selection, int[] copies, int[] ofApplications)
    {
        if (!ofApplications.AsSpan().ContainsAnyExcept(0)) return null;
        Application[] all = [.. ReadApplications(copies).Where(static one => !one.IsRemoved)];
        BackupReader backup = Open();
        var begun = new Moment(0, (ulong)backup.Begun.ToUnixTimeMilliseconds());
        foreach ((KeyValueStore store, int slot) in LoadSlots(backup, ofApplications, ScratchSpace.Temporary))
        {
            var keys = new SlotKeys(store, slot, begun);
            if (Array.Find(all, one => keys.Read(selection, one.Id).Any()) is { } found) return found.Name;
        }

        return null;
    }

    private IEnumerable<SourceKey> ReadSlots(KeySelection selection, Action<string> onLeftOut)
    {
        (int[] copies, int[] ofApplications) = CountCopies(selection);
        bool isUndecided = selection is { Application: null, OmitsApplications: false };
        if (isUndecided && FindApplicationWithKeys(selection, copies, ofApplications) is { } leftOut) onLeftOut(leftOut);
        int application = selection.Application is { } name ? FindApplication(name, copies) : 0;
        checkAge(CountOverdue(selection, application));
        BackupReader backup = Open();
        var age = new BackupAge(backup.Begun, clock.GetUtcNow(), countsDowntime);
        var now = new Moment(0, (ulong)age.Now.ToUnixTimeMilliseconds());
        foreach ((KeyValueStore store, int slot) in LoadSlots(backup, copies, ScratchSpace.Temporary, age))
        {
            var keys = new SlotKeys(store, slot, now);
            if (slot == FunctionsSlot && application == 0) Libraries.AddRange(StoredLibraries.TextsIn(keys.Context));
            if (slot == IndexesSlot)
                Indexes = StoredCatalog.Empty.UpdatedTo(keys.Context.Stored.Find(ReservedKeys.IndexCatalog.ToArray()).Value).Catalog;
            foreach ((RdbKey key, ExpiryKind expiry) in keys.Read(selection, application))
                yield return RdbItems.ToKey(key) with { IsExpiryAssumed = countsDowntime is not true && expiry != ExpiryKind.AtDate };
        }
    }
}
