using Gache.Store.Blocks;
using Gache.Store.Slots;

namespace Gache.Store.Backlogs;

/// <summary>Estimates the first sizes of groups from some hundred slots. It reads one slot at a time, and can repeat that.</summary>
internal sealed class GroupSample
{
    /// <summary>So many slots are chosen by their size, and as many by chance. So a slot with a large share is always among them.</summary>
    private const int Draws = 256;

    /// <summary>A slot with more keys is probed at several places. A hash tag may have put all keys there, in the order of their names.</summary>
    private const int MaxKeysOfWholeSlot = 64;

    private const int KeysOfProbe = 16;
    private const int MaxProbes = 64;
    private const double GoldenStep = 0.618_033_988_75;

    private readonly SlotTable table;
    private readonly int application;
    private readonly Queue<(int Slot, double Weight, int Probes)> left = new();
    private readonly List<(byte[] Key, ValueKind Kind, long Bytes, double Weight)> found = []; // in the present slot

    /// <summary>Chooses the slots.</summary>
    /// <param name="table">The records.</param>
    /// <param name="application">The application whose keys count; 0 for all keys.</param>
    public GroupSample(SlotTable table, int application)
    {
        (this.table, this.application) = (table, application);
        int[] databases = [.. Enumerable.Range(Databases.Of(application, 0), Databases.Count).Where(one => table.KeysIn(one) > 0)];
        int[] slots = [.. Enumerable.Range(0, Slot.Count).Where(HasKeys)];
        double allBytes = Math.Max(1, slots.Sum(table.BytesOf)), sum = 0.5;
        foreach (int slot in slots)
        {
            double bySize = Draws * table.BytesOf(slot) / allBytes;
            double chance = Math.Min(1, bySize + (Draws / (double)slots.Length));
            if ((sum += chance) < 1) continue;
            sum--;
            left.Enqueue((slot, 1 / chance, (int)Math.Clamp(bySize, 2, MaxProbes)));
        }

        bool HasKeys(int slot)
        {
            if (application == 0 || table.KeyCountOf(slot) == 0) return table.KeyCountOf(slot) > 0;
            foreach (int database in databases)
                if (table.KeysIn(database, slot) > 0) return true;

            return false;
        }
    }

    /// <summary>True once all chosen slots are counted.</summary>
    public bool IsComplete => left.Count == 0;

    /// <summary>Counts the next slot, and returns the number of keys that it has read. If a read throws, nothing is counted.</summary>
    public int CountNext(GroupSizes sizes)
    {
        (int slot, double slotWeight, int probes) = left.Peek();
        found.Clear();
        long keys = table.KeyCountOf(slot);
        if (keys > MaxKeysOfWholeSlot && table.Blocks.RootOf(slot).Level > 0)
        {
            double offset = left.Count * GoldenStep % 1;
            for (int i = 0; i < probes; i++) Read(slot, KeyAt(slot, (i + offset) / probes), KeysOfProbe);
        }
        else if (keys > 0) Read(slot, default, int.MaxValue);

        double keysOfWeight = keys / found.Sum(static one => one.Weight);
        foreach ((byte[] key, ValueKind kind, long bytes, double weight) in found)
        {
            if (application != 0 && Databases.ApplicationOf(key) != application) continue;
            bool isSingular = bytes > table.BytesOf(slot) / MaxProbes && found.Count < keys && keys > Draws;
            sizes.Count(key, kind, bytes, slotWeight * (isSingular ? 1 : weight * keysOfWeight));
        }

        left.Dequeue();
        return found.Count;
    }

    /// <summary>Returns a key at about this share of a tree's leaves. It reads only inner blocks.</summary>
    private unsafe byte[] KeyAt(int slot, double share)
    {
        for (Block block = table.Blocks.RootOf(slot); ; share %= 1)
        {
            int child = Math.Min(block.Count - 1, (int)(share *= block.Count));
            if (block.Level == 1) return block[child].Key.ToArray();
            block = new Block(block[child].Child);
        }
    }

    /// <summary>Leaves have about the same length, so a probe among short records stands for more keys.</summary>
    private void Read(int slot, ReadOnlySpan<byte> from, int most)
    {
        (int first, long length) = (found.Count, 0);
        var cursor = default(BlockCursor);
        for (cursor.SeekFrom(table.Blocks, slot, from); !cursor.IsAtEnd && found.Count - first < most; cursor.MoveNext())
        {
            BlockRecord record = cursor.Record;
            found.Add((record.Key.ToArray(), GroupSizes.KindOf(record), KeyMemory.OfRecord(record), 0));
            length += record.Length;
        }

        for (int i = first; i < found.Count; i++) found[i] = found[i] with { Weight = 1.0 / length };
    }
}
