using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Changes;
using Gache.Store.Slots;

namespace Gache.Replication.Waiting;

/// <summary>The lines of waiting commands, by key and question. As the store's observer, it notes which of them must be checked.</summary>
internal sealed class ItemLines : IChangeObserver
{
    private readonly Dictionary<byte[], Dictionary<byte[], ItemLine>> byKey = new(ByteKeys.Instance);
    private readonly Queue<ItemLine> due = new();

    public bool IsEmpty => byKey.Count == 0;

    public IEnumerable<ItemLine> All => byKey.Values.SelectMany(static lines => lines.Values);

    /// <summary>Returns the line for a key and a question. It is created if there is none.</summary>
    public ItemLine Of(AwaitedKey awaited)
    {
        ref Dictionary<byte[], ItemLine>? lines =
            ref CollectionsMarshal.GetValueRefOrAddDefault(byKey.GetAlternateLookup<ReadOnlySpan<byte>>(), awaited.Key.Span, out _);
        lines ??= new(ByteKeys.Instance);
        if (lines.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(awaited.Question.Span, out ItemLine? line)) return line;
        line = new ItemLine(awaited.Key.ToArray(), awaited.Question.ToArray());
        return lines[line.Question] = line;
    }

    /// <summary>Returns the line for a key and a question, or null.</summary>
    public ItemLine? Find(AwaitedKey awaited) =>
        byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(awaited.Key.Span, out Dictionary<byte[], ItemLine>? lines)
        && lines.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(awaited.Question.Span, out ItemLine? line) ? line : null;

    /// <summary>Notes that a line must be checked.</summary>
    public void Check(ItemLine line)
    {
        if (!line.IsDue) due.Enqueue(line);
        line.IsDue = true;
    }

    /// <summary>Takes the next line that must be checked, or returns null. Lines that nobody needs any more are removed.</summary>
    public ItemLine? TakeDue()
    {
        while (due.TryDequeue(out ItemLine? line))
        {
            line.IsDue = false;
            if (line.Waits.Count > 0) return line;
            if (line.Turns > 0) continue;
            byKey[line.Key].Remove(line.Question);
            if (byKey[line.Key].Count == 0) byKey.Remove(line.Key);
        }

        return null;
    }

    /// <inheritdoc/>
    public void KeyChanged(in KeyChange change)
    {
        if (!byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(change.Key, out Dictionary<byte[], ItemLine>? lines)) return;
        foreach (ItemLine line in lines.Values) Check(line);
    }

    /// <inheritdoc/>
    public void SlotChanged(int slot, in SlotState before, in SlotState after)
    {
        if (!before.IsServed || after.IsServed) return;
        foreach (ItemLine line in All)
            if (line.Slot == slot) Check(line);
    }
}

/// <summary>The commands that wait for the same items of one key, the oldest first.</summary>
internal sealed class ItemLine(byte[] key, byte[] question)
{
    private static readonly Comparer<(ItemWait Wait, int Index)> ByArrival = Comparer<(ItemWait Wait, int Index)>.Create(
        static (a, b) => (a.Wait.Arrival, a.Wait.Number).CompareTo((b.Wait.Arrival, b.Wait.Number)));

    public byte[] Key => key;

    public byte[] Question => question;

    public int Slot { get; } = Store.Slots.Slot.Of(key);

    /// <summary>The commands, each with the index of this key among its own.</summary>
    public SortedSet<(ItemWait Wait, int Index)> Waits { get; } = new(ByArrival);

    /// <summary>The number of commands that were woken, and have not tried yet.</summary>
    public int Turns { get; set; }

    /// <summary>The number of turns in a row that ended without a try.</summary>
    public int Misses { get; set; }

    public bool IsDue { get; set; }
}
