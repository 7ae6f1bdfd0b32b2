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

    private const int MaxNamedApplications = 10;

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

    /// <summary>Returns the counts of some slots, and 0 for the others.</summary>
    private static int[] Only(int[] copies, Func<int, bool> isWanted) => [.. copies.Select((count, slot) => isWanted(slot) ? count : 0)];

    private static bool IsSelected(ReadOnlySpan<byte> key, KeySelection selection) =>
        Databases.Of(key) is var database and not Databases.None
        && (selection.Database ?? Databases.NumberOf(database)) == Databases.NumberOf(database)
        && Databases.NameOf(key).StartsWith(selection.Prefix);

    /// <summary>Checks the whole backup, and finds the selected keys of all owners. So no other owner's large slot is loaded.</summary>
    /// <returns>How often the backup has each slot, of which only the last copy counts; and the slots of each owner's keys.</returns>
    private (int[] Copies, Dictionary<Scope, SlotSet> Slots) Survey(KeySelection selection)
    {
        (int[] copies, Dictionary<Scope, SlotSet> slots) = (new int[Slot.Count], []);
        BackupReader backup = Open();
        Func<ReadOnlySpan<byte>, bool> note = Note;
        for (BackupFrameKind kind; (kind = Next(backup)) != BackupFrameKind.End;)
        {
            if (kind == BackupFrameKind.Records && backup.MayHaveKey(note))
                throw new BackupDamagedException($"slot {backup.Slot} differs from what was backed up");
            for (int slot = backup.Slots.First; kind == BackupFrameKind.Slots && slot <= backup.Slots.Last; slot++) copies[slot]++;
        }

        backup.CheckThatAllIsThere();
        return (copies, slots);

        // It wants no key, so that it gets all. Then only a record that is not valid ends the search.
        bool Note(ReadOnlySpan<byte> key)
        {
            if (!IsSelected(key, selection)) return false;
            if (!slots.TryGetValue(Scope.OfKey(key), out SlotSet? ofOwner)) slots[Scope.OfKey(key)] = ofOwner = new SlotSet();
            ofOwner.Add(backup.Slot);
            return false;
        }
    }

    private OverdueKeys CountOverdue(KeySelection selection, Scope scope)
    {
        BackupReader backup = Open();
        var overdue = new OverdueKeys(new BackupAge(backup.Begun, clock.GetUtcNow(), countsDowntime))
        {
            IsChosen = key => IsSelected(key, selection) && Scope.OfKey(key) == scope,
        };
        for (BackupFrameKind kind; (kind = Next(backup)) != BackupFrameKind.End;) overdue.Take(kind, backup);
        return overdue;
    }

    private IEnumerable<Application> ReadApplications(int[] copies) =>
        LoadSlots(Open(), Only(copies, static slot => slot == AccessSlot), ScratchSpace.Temporary)
            .SelectMany(static one => ApplicationsIn(new SlotKeys(one.Store, one.Slot, default)));

    /// <summary>Returns the id that an application had. One that was removed and added again has another id now.</summary>
    private int FindApplication(string name, int[] copies)
    {
        Application[] all = [.. ReadApplications(copies)];
        string others = string.Join(", ", all.Take(MaxNamedApplications).Select(static one => one.Name));
        return Array.Find(all, one => one.Name == name)?.Id ?? throw new TransferException(
            $"the backup has no application {name}. Add --no-apps to import its ordinary keys"
            + (all is [] ? "" : $", or choose one with --from-app: {others}{(all.Length > MaxNamedApplications ? ", …" : "")}"));
    }

    /// <summary>Returns an application with selected keys, or null. The records alone do not tell, because a flush leaves them.</summary>
    private string? FindApplicationWithKeys(KeySelection selection, int[] copies, Dictionary<Scope, SlotSet> slots)
    {
        SlotSet[] ofApplications = [.. slots.Where(static one => one.Key.IsApplication).Select(static one => one.Value)];
        if (ofApplications is []) return null;
        Application[] all = [.. ReadApplications(copies).Where(static one => !one.IsRemoved)];
        BackupReader backup = Open();
        var begun = new Moment(0, (ulong)backup.Begun.ToUnixTimeMilliseconds());
        int[] wanted = Only(copies, slot => Array.Exists(ofApplications, one => one.Contains(slot)));
        foreach ((KeyValueStore store, int slot) in LoadSlots(backup, wanted, ScratchSpace.Temporary))
        {
            var keys = new SlotKeys(store, slot, begun);
            if (Array.Find(all, one => keys.Read(selection, Scope.Of(one.Id)).Any()) is { } found) return found.Name;
        }

        return null;
    }

    private IEnumerable<SourceKey> ReadSlots(KeySelection selection, Action<string> onLeftOut)
    {
        (int[] copies, Dictionary<Scope, SlotSet> slots) = Survey(selection);
        bool isUndecided = selection is { Application: null, OmitsApplications: false };
        if (isUndecided && FindApplicationWithKeys(selection, copies, slots) is { } leftOut) onLeftOut(leftOut);
        Scope scope = selection.Application is { } name ? Scope.Of(FindApplication(name, copies)) : Scope.Ordinary;
        checkAge(CountOverdue(selection, scope));
        SlotSet wanted = slots.GetValueOrDefault(scope) ?? new SlotSet();
        wanted.Add(StoredLibraries.SlotOf(scope));
        wanted.Add(CatalogKeys.HomeSlotOf(scope));
        BackupReader backup = Open();
        var age = new BackupAge(backup.Begun, clock.GetUtcNow(), countsDowntime);
        var now = new Moment(0, (ulong)age.Now.ToUnixTimeMilliseconds());
        foreach ((KeyValueStore store, int slot) in LoadSlots(backup, Only(copies, wanted.Contains), ScratchSpace.Temporary, age))
        {
            var keys = new SlotKeys(store, slot, now);
            if (slot == StoredLibraries.SlotOf(scope)) Libraries.AddRange(StoredLibraries.TextsIn(keys.Context, scope));
            if (slot == CatalogKeys.HomeSlotOf(scope)) Indexes = StoredCatalog.In(keys.Context.Stored, scope);
            foreach ((RdbKey key, ExpiryKind expiry) in keys.Read(selection, scope))
                yield return RdbItems.ToKey(key) with { IsExpiryAssumed = countsDowntime is not true && expiry != ExpiryKind.AtDate };
        }
    }
}
