using Gache.Cli.Transfer.Model;
using Gache.Commands;
using Gache.Commands.Types.Dumps;
using Gache.Primitives;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Backups;
using Gache.Store.Effects;
using Gache.Store.Scans;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Cli.Transfer.Files;

/// <summary>Reads the keys of a backup. It loads one slot at a time into a store, as a restore would.</summary>
/// <param name="open">Returns the backup from its start. It is read twice, because a later part may withdraw a slot.</param>
/// <param name="clock">A time to live goes on from the present.</param>
/// <param name="countsDowntime">True if it goes on from the start of the backup instead.</param>
internal sealed class BackupKeys(Func<Stream> open, TimeProvider clock, bool countsDowntime)
{
    private const long EndlessWork = 1L << 56;

    /// <summary>Returns the chosen keys. Users, scripts and functions are no keys.</summary>
    /// <exception cref="TransferException">The backup is damaged or incomplete.</exception>
    public IEnumerable<SourceKey> Read(KeySelection selection)
    {
        using IEnumerator<SourceKey> keys = ReadSlots(selection).GetEnumerator();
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

    private static BackupFrameKind Next(BackupReader backup) => backup.ReadAsync(CancellationToken.None).AsTask().GetAwaiter().GetResult();

    private BackupReader Open() => BackupReader.OpenAsync(open(), CancellationToken.None).GetAwaiter().GetResult();

    /// <summary>Checks the whole backup, and returns how often it has each slot with chosen keys. Only the last copy counts.</summary>
    private int[] CountCopies(KeySelection selection)
    {
        var wanted = new SlotSet();
        Func<ReadOnlySpan<byte>, bool> isChosen = key =>
            (selection.Database ?? Databases.Of(key)) == Databases.Of(key) && Databases.NameOf(key).StartsWith(selection.Prefix);
        int[] copies = new int[Slot.Count];
        BackupReader backup = Open();
        for (BackupFrameKind kind; (kind = Next(backup)) != BackupFrameKind.End;)
        {
            if (kind == BackupFrameKind.Records && !wanted.Contains(backup.Slot) && backup.MayHaveKey(isChosen)) wanted.Add(backup.Slot);
            for (int slot = backup.Slots.First; kind == BackupFrameKind.Slots && slot <= backup.Slots.Last; slot++) copies[slot]++;
        }

        backup.CheckThatAllIsThere();
        foreach (int slot in wanted.Complement().Slots) copies[slot] = 0;
        return copies;
    }

    private IEnumerable<SourceKey> ReadSlots(KeySelection selection)
    {
        int[] copiesLeft = CountCopies(selection);
        BackupReader backup = Open();
        using var store = new KeyValueStore();
        var loader = new BackupLoader(store, SlotSet.All, backup.Begun);
        for (BackupFrameKind kind; (kind = Next(backup)) != BackupFrameKind.End;)
        {
            if (kind == BackupFrameKind.Records && copiesLeft[backup.Slot] == 1) loader.Take(kind, backup);
            if (kind != BackupFrameKind.Slots) continue;
            CopiedSlots copied = backup.Slots;
            for (int slot = copied.First; slot <= copied.Last; slot++) copiesLeft[slot]--;
            if (copied.Checksum == 0 || copiesLeft[copied.First] != 0) continue; // only empty slots share a frame
            loader.Take(kind, backup);
            foreach (SourceKey key in KeysOf(store, copied.First, selection, backup.Begun)) yield return key;
            loader.Withdraw(SlotSet.Of(copied.First, copied.Last));
        }
    }

    private IEnumerable<SourceKey> KeysOf(KeyValueStore store, int slot, KeySelection selection, DateTimeOffset begun)
    {
        var keys = new AppliedKeys(store);
        keys.Begin(new Moment(0, (ulong)(countsDowntime ? begun : clock.GetUtcNow()).ToUnixTimeMilliseconds()));
        keys.BeginCommand(slot, outdated: null);
        keys.AllowWork(EndlessWork);
        var context = new CommandContext(keys, ReplyBuffer.Unbudgeted(keys, 0));
        for (int database = 0; database < Databases.Count; database++)
        {
            if ((selection.Database ?? database) != database || store.KeyCountOf(slot, database) == 0) continue;
            context.Keys = context.Keys.In(database);
            foreach (byte[] name in NamesIn(store, slot, database, selection.Prefix))
            {
                Expiry expiry = context.Keys.Find(name).Expiry;
                if (DumpedValue.Read(context, name) is not { } value) continue;
                SourceKey key = RdbItems.ToKey(new RdbKey(database, name, DumpedValue.DateOf(expiry, keys.Date), value));
                yield return key with { IsExpiryAssumed = !countsDowntime && expiry.Kind != ExpiryKind.AtDate };
            }
        }
    }

    private static IEnumerable<byte[]> NamesIn(KeyValueStore store, int slot, int database, byte[] start)
    {
        byte[] prefix = Databases.PrefixOf(database).ToArray();
        for (var from = new ScanPosition(slot, default); from.Slot == slot;)
        {
            var query = new ScanQuery(prefix, from, slot, ScanQuery.MaxKeysOfPage, ScanQuery.MaxBytesOfPage, WithValues: false);
            ScanPage page = store.Scan(query);
            Invariant.Holds(page.End != ScanEnd.NotServed, "a loaded slot is not served");
            foreach (ScannedKey found in page.Keys)
                if (Databases.Of(found.Key.Span) == database && Databases.NameOf(found.Key.Span).StartsWith(start))
                    yield return Databases.NameOf(found.Key.Span).ToArray();

            from = page.Next;
        }
    }
}
