using System.Runtime.InteropServices;
using Gache.Primitives;
using Gache.Store.Changes;
using Gache.Store.Slots;

namespace Gache.Replication.Waiting;

/// <summary>The lines of waiting commands, by key and question. As the store's observer, it notes which of them must be checked.</summary>
internal sealed class ItemLines : IChangeObserver
{
    /// <summary>The memory of a line, beside its key, its question and the places of its commands.</summary>
    private const int BytesOfLine = 512;

    private readonly Dictionary<byte[], Dictionary<byte[], ItemLine>> byKey = new(ByteKeys.Instance);
    private readonly Queue<ItemLine> due = new();

    // A step may change a key or slots very often. Their lines are visited once.
    private readonly HashSet<Dictionary<byte[], ItemLine>> changedKeys = [];
    private readonly HashSet<int> leftSlots = [];
    private int[]? keysOfSlot; // the number of keys that have lines; null until a command waits
    private int[]? keysOfStripe;

    public bool IsEmpty => byKey.Count == 0;

    /// <summary>The memory of all lines.</summary>
    public long Bytes { get; private set; }

    public IEnumerable<ItemLine> All => byKey.Values.SelectMany(static lines => lines.Values);

    /// <summary>Returns the memory of a new line.</summary>
    public static long BytesOf(AwaitedKey awaited) => BytesOfLine + awaited.Key.Length + awaited.Question.Length;

    /// <summary>Returns the line for a key and a question. It is created if there is none.</summary>
    public ItemLine Of(AwaitedKey awaited)
    {
        if (Find(awaited) is { } known) return known;
        var line = new ItemLine(awaited.Key.ToArray(), awaited.Question.ToArray());
        ref Dictionary<byte[], ItemLine>? lines = ref CollectionsMarshal.GetValueRefOrAddDefault(byKey, line.Key, out _);
        if (lines is null) CountKey(line, 1);
        (lines ??= new(ByteKeys.Instance)).Add(line.Question, line);
        Bytes += BytesOf(awaited);
        return line;
    }

    /// <summary>Returns the line for a key and a question, or null.</summary>
    public ItemLine? Find(AwaitedKey awaited) =>
        byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(awaited.Key.Span, out Dictionary<byte[], ItemLine>? lines)
        && lines.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(awaited.Question.Span, out ItemLine? line) ? line : null;

    /// <summary>Returns the lines of a key, or null.</summary>
    public Dictionary<byte[], ItemLine>.ValueCollection? FindAll(ReadOnlySpan<byte> key) =>
        byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out Dictionary<byte[], ItemLine>? lines) ? lines.Values : null;

    /// <summary>Returns true if a key of a slot has a line. Any thread may call it.</summary>
    public bool AreIn(int slot) => keysOfSlot?[slot] > 0;

    /// <summary>Returns false if a key surely has no line. Any thread may call it.</summary>
    public bool MayHave(int slot, ReadOnlySpan<byte> key) => AreIn(slot) && keysOfStripe?[KeyStripes.Of(key)] > 0;

    /// <summary>Notes that a line must be checked.</summary>
    public void Check(ItemLine line)
    {
        if (!line.IsDue) due.Enqueue(line);
        line.IsDue = true;
    }

    /// <summary>Takes the next line that must be checked, or returns null. Lines that nobody needs any more are removed.</summary>
    public ItemLine? TakeDue()
    {
        if (changedKeys.Count + leftSlots.Count > 0) CheckChanged();
        while (due.TryDequeue(out ItemLine? line))
        {
            line.IsDue = false;
            if (line.Count > 0) return line;
            if (line.Wakeups > 0) continue;
            Bytes -= BytesOf(new AwaitedKey(line.Key, line.Question));
            byKey[line.Key].Remove(line.Question);
            if (byKey[line.Key].Count == 0 && byKey.Remove(line.Key)) CountKey(line, -1);
        }

        return null;
    }

    /// <inheritdoc/>
    public void KeyChanged(in KeyChange change)
    {
        if (byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(change.Key, out Dictionary<byte[], ItemLine>? lines))
            changedKeys.Add(lines);
    }

    /// <inheritdoc/>
    public void SlotChanged(int slot, in SlotState before, in SlotState after)
    {
        if (before.IsServed && !after.IsServed) leftSlots.Add(slot);
    }

    private void CountKey(ItemLine line, int change)
    {
        (keysOfSlot ??= new int[Slot.Count])[line.Slot] += change;
        (keysOfStripe ??= new int[KeyStripes.Count])[KeyStripes.Of(line.Key)] += change;
    }

    private void CheckChanged()
    {
        foreach (Dictionary<byte[], ItemLine> lines in changedKeys)
            foreach (ItemLine line in lines.Values) Check(line);

        foreach (ItemLine line in leftSlots.Count > 0 ? All : [])
            if (leftSlots.Contains(line.Slot)) Check(line);

        changedKeys.Clear();
        leftSlots.Clear();
    }
}
