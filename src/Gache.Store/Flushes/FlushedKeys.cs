using Gache.Store.Blocks;
using Gache.Store.Slots;

namespace Gache.Store.Flushes;

/// <summary>Has the marks of the served slots, and counts the keys that they hide. All of it is derived from the records.</summary>
internal sealed class FlushedKeys
{
    private readonly Dictionary<int, long> keysByDatabase = [];
    private FlushMark?[] marks = []; // by slot; empty until the first mark
    private int count;
    private int lowest; // no slot below this one has a mark

    /// <summary>True if a served slot has a mark.</summary>
    public bool Exist => count > 0;

    /// <summary>The number of flushed keys in all databases.</summary>
    public long Keys { get; private set; }

    /// <summary>The lowest slot with a mark. There must be one.</summary>
    public int FirstSlot
    {
        get
        {
            while (marks[lowest] is null) lowest++;
            return lowest;
        }
    }

    /// <summary>Returns the mark of a slot, or null.</summary>
    public FlushMark? MarkOf(int slot) => Exist ? marks[slot] : null;

    /// <summary>Returns the number of flushed keys in a database.</summary>
    public long KeysOf(int database) => Exist ? keysByDatabase.GetValueOrDefault(database) : 0;

    /// <summary>Returns the number of flushed keys that a database has in a slot.</summary>
    public long KeysOf(int database, int slot) =>
        MarkOf(slot) is { } mark && mark.IndexOf(database) is >= 0 and int index ? mark.Flushed[index].Keys : 0;

    /// <summary>Returns true if the record of a key is flushed.</summary>
    public bool Contains(int slot, BlockRecord record) => Exist && IndexOf(slot, record) >= 0;

    /// <summary>Counts a record that was added (1) or removed (-1). Only the undo of a rehearsal adds a flushed one.</summary>
    public void Count(int tree, BlockRecord record, int change)
    {
        if (!Trees.IsOfKeys(tree) || IndexOf(tree, record) is not (>= 0 and int index)) return;
        ref FlushedDatabase flushed = ref marks[tree]!.Flushed[index];
        flushed.Keys += change;
        keysByDatabase[flushed.Database] += change;
        Keys += change;
    }

    /// <summary>Replaces the mark of a slot; null for none.</summary>
    public void Set(int slot, FlushMark? mark)
    {
        if (marks.Length == 0) marks = new FlushMark?[Slot.Count];
        Count(marks[slot], -1);
        Count(mark, 1);
        (marks[slot], lowest) = (mark, Math.Min(lowest, slot));
        if (!Exist) keysByDatabase.Clear();
    }

    /// <summary>Forgets all marks.</summary>
    public void Clear()
    {
        keysByDatabase.Clear();
        (marks, count, lowest, Keys) = ([], 0, 0, 0);
    }

    private int IndexOf(int slot, BlockRecord record)
    {
        if (!ReservedKeys.IsReserved(record.Key) || marks[slot] is not { } mark) return -1;
        int index = mark.IndexOf(Databases.Of(record.Key));
        return index >= 0 && record.Revision <= mark.Flushed[index].Revision ? index : -1;
    }

    private void Count(FlushMark? mark, int change)
    {
        if (mark is null) return;
        count += change;
        foreach (FlushedDatabase one in mark.Flushed)
        {
            keysByDatabase[one.Database] = keysByDatabase.GetValueOrDefault(one.Database) + (change * one.Keys);
            Keys += change * one.Keys;
        }
    }
}
