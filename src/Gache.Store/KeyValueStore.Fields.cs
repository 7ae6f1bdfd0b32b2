using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Changes;
using Gache.Store.Items;
using Gache.Store.Slots;
using Gache.Store.Time;

namespace Gache.Store;

/// <summary>Expiry of the fields of hashes. See DESIGN.md, "Expiry of fields".</summary>
public sealed partial class KeyValueStore
{
    private readonly DueSlots dueFields = new();
    private bool hasFieldsLeft; // by the last time entry; it only hurries the next one

    /// <summary>Returns the type and the size of a collection, without its expired fields.</summary>
    /// <param name="slot">The slot of the key.</param>
    /// <param name="head">The key's present head.</param>
    public CollectionSize SizeOf(int slot, in CollectionHead head) =>
        head.HasExpiringFields ? new(head.Kind, head.Count - FindExpired(slot, head, PassedIn(slot)).Count) : head.Size;

    /// <summary>Returns the time and the date that the applied entries have reached in a slot.</summary>
    internal PassedTime PassedIn(int slot) => PassedIn(slot, new Moment(time.Applied, clocks.PassedDate));

    /// <summary>Returns the time and the date that a slot has reached at a moment.</summary>
    internal PassedTime PassedIn(int slot, Moment now) =>
        new(SlotTime(slot, now), running.TimeOf(slot, Math.Max(now.StoreTime, time.Applied)), now.Date);

    /// <summary>Finds the expired fields for a read that depends on all fields, and notes that for <see cref="HasFoundOverdue"/>.</summary>
    internal ExpiredFields FindExpired(int slot, in CollectionHead head, PassedTime now)
    {
        FieldDues dues = table.DueFields.DuesOf(Trees.ItemsOf(slot), head);
        NoteFound(slot, dues.First);
        return dues.IsAnyOver(now) ? table.DueFields.FindExpired(Trees.ItemsOf(slot), head.Id, now) : default;
    }

    /// <summary>Schedules the next expiry of a field in a slot. Returns the first date of one, unless that has passed.</summary>
    private ulong? ScheduleFields(int slot, bool mayDelete)
    {
        int tree = DueKeys.HashesOf(slot);
        ulong? next = mayDelete ? FirstTtlOf(tree, slot) : null;
        ulong? date = mayDelete && table.Dues.FirstDueOf(tree, DueKind.Date) is { } dated ? Dates.Decode(dated) : null;
        bool hasPassed = date <= clocks.PassedDate;
        dueFields.Set(slot, hasPassed ? 0 : next);
        return hasPassed ? null : date;
    }

    /// <summary>Deletes expired fields. An entry with effects must not, because those count on the items that they have met.</summary>
    private void DeleteExpiredFields()
    {
        for (int most = DeletedByATime; most > 0 && dueFields.NextAt <= time.Applied;)
        {
            int slot = dueFields.NextSlot;
            foreach (DueKind kind in DueKinds.All) most -= ExpireFieldsIn(slot, kind, PassedIn(slot), most);
            Schedule(slot);
        }

        hasFieldsLeft = dueFields.NextAt <= time.Applied;
    }

    private int ExpireFieldsIn(int slot, DueKind kind, PassedTime now, int most)
    {
        int changed = 0;
        Span<byte> buffer = stackalloc byte[StoreLimits.MaxKeyBytes];
        int hashes = DueKeys.HashesOf(slot);
        while (changed < most && table.Dues.TryFirst(hashes, kind, now, buffer, out Span<byte> key))
            changed += ExpireFields(slot, key, now, most - changed);

        return changed;
    }

    /// <summary>Deletes expired fields of a hash that has some, with one revision. Returns the number of changed records.</summary>
    private int ExpireFields(int slot, ReadOnlySpan<byte> key, PassedTime now, int most)
    {
        table.Blocks.TryFind(slot, key, out BlockRecord record);
        var head = record.Head;
        if (IsOver(slot, record))
        {
            Expire(slot, key, isByFields: !IsOver(slot, record.Due));
            return 1 + (int)Math.Min(head.Items, DroppedAtOnce);
        }

        KeyChanging?.Invoke(key);
        (int tree, ulong keyDue, byte[] state) = (Trees.ItemsOf(slot), record.Due, head.StateIn(record.Value).ToArray());
        ExpiredFields expired = table.DueFields.FindExpired(tree, head.Id, now);
        Invariant.Holds(expired.Count > 0 && expired.Count < head.Items, $"a hash of slot {slot} has other expiry times than its head");
        int count = (int)Math.Min(most, expired.Count);
        long bytes = 0;
        Span<byte> buffer = stackalloc byte[ItemKeys.MaxBytes];
        for (int i = count - 1; i >= 0; i--) // backwards, so that the other ranks stay
        {
            Span<byte> field = table.DueFields.KeyAt(tree, expired.RankAt(i), buffer);
            table.Blocks.TryFind(tree, field, out BlockRecord item);
            bytes += CollectionHead.BytesOfItem(field.Length, item.ValueLength);
            table.Remove(tree, field);
            NoteChange(tree, field, isRemoval: true);
        }

        head = head with { Count = head.Count - count, Items = head.Items - count, Bytes = head.Bytes - bytes };
        table.Set(slot, key, ++Revision, head.Write(state, table.DueFields.DuesOf(tree, head), buffer), keyDue, isHead: true);
        NoteChange(slot, key, isRemoval: true);
        Tell(KeyChangeKind.Put, slot, key, collection: new CollectionSize(head.Kind, head.Count + count - expired.Count));
        Notify(KeyEvents.Hashes, "hexpired"u8, slot, key);
        return 1 + count;
    }
}
