using Gache.Commands;
using Gache.Commands.Types.Dumps;
using Gache.Primitives;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Scans;
using Gache.Store.Time;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>Reads the keys of one slot from a store that this thread owns.</summary>
internal sealed class SlotKeys
{
    private const long EndlessWork = 1L << 56;

    private readonly KeyValueStore store;
    private readonly int slot;

    /// <summary>Begins to read. Times to live count from the given moment.</summary>
    public SlotKeys(KeyValueStore store, int slot, Moment now)
    {
        var keys = new AppliedKeys(store);
        keys.Begin(now);
        keys.BeginCommand(slot, outdated: null);
        keys.AllowWork(EndlessWork);
        (this.store, this.slot, Context) = (store, slot, new CommandContext(keys, ReplyBuffer.Unbudgeted(keys, 0)));
    }

    /// <summary>Reaches the slot as a command does.</summary>
    public CommandContext Context { get; }

    /// <summary>Returns the chosen keys. Read the items of each before the next.</summary>
    /// <param name="selection">The keys.</param>
    /// <param name="scope">Their owner.</param>
    public IEnumerable<(RdbKey Key, ExpiryKind Expiry)> Read(KeySelection selection, Scope scope)
    {
        for (int number = 0; number < Databases.Count; number++)
        {
            int database = scope.DatabaseOf(number);
            if ((selection.Database ?? number) != number || store.KeyCountOf(slot, database) == 0) continue;
            Context.Keys = Context.Keys.In(database);
            foreach (byte[] name in NamesIn(database, selection.Prefix))
            {
                StoredKey found = Context.Keys.Find(name);
                (Expiry expiry, bool hasItems) = (found.Expiry, found.Head is not null);
                if (DumpedValue.Read(Context, name) is not { } value) continue;

                // A single value is copied in pieces, so it must stay in memory until its end.
                if (hasItems) value = value with { Items = Trimming(value.Items) };
                yield return (new RdbKey(number, name, DumpedValue.DateOf(expiry, Context.Keys.Date), value), expiry.Kind);
                store.Trim(waits: true);
            }
        }

        if (Context.Keys.IsRefused) throw new IOException($"a key of slot {slot} cannot be read completely");
    }

    /// <summary>The items are copies, so the values that were read for them may leave memory again.</summary>
    private IEnumerable<T> Trimming<T>(IEnumerable<T> items)
    {
        foreach (T item in items)
        {
            yield return item;
            store.Trim(waits: true);
        }
    }

    private IEnumerable<byte[]> NamesIn(int database, byte[] start)
    {
        byte[] whole = [.. Databases.PrefixOf(database), .. start], prefix = whole[..Math.Min(whole.Length, StoreLimits.MaxKeyBytes)];
        for (var from = new ScanPosition(slot, default); from.Slot == slot;)
        {
            var query = new ScanQuery(prefix, from, slot, ScanQuery.MaxKeysOfPage, ScanQuery.MaxBytesOfPage, WithValues: false);
            ScanPage page = store.Scan(query);
            Invariant.Holds(page.End != ScanEnd.NotServed, "a loaded slot is not served");
            foreach (ScannedKey found in page.Keys)
                if (Databases.Of(found.Key.Span) == database && Databases.NameOf(found.Key.Span).StartsWith(start))
                    yield return Databases.NameOf(found.Key.Span).ToArray();

            from = page.Next;
            store.Trim(waits: true); // a page of flushed or expired keys has been read from disk, too
        }
    }
}
