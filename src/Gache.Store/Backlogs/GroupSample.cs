using Gache.Store.Blocks;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Backlogs;

/// <summary>Estimates the first sizes of groups from some hundred slots. It never waits for the disk.</summary>
internal sealed class GroupSample
{
    /// <summary>So many slots are chosen by their size, and as many by chance. So a slot with a large share is always among them.</summary>
    private const int Draws = 256;

    /// <summary>A slot with more keys is probed at several places. A hash tag may have put all keys there, sorted by name.</summary>
    private const int MaxKeysOfWholeSlot = 64;

    private const int KeysOfProbe = 16;
    private const int MaxProbes = 64;
    private const int MaxReadsAtOnce = 32;
    private const int ProbesOfColdSlot = 4;
    private const int MaxWaitsOfProbe = 4;
    private const double GoldenStep = 0.618_033_988_75;

    private readonly SlotTable table;
    private readonly int application;
    private readonly List<Draw> left = [];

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
            int probes = table.KeyCountOf(slot) > MaxKeysOfWholeSlot ? (int)Math.Clamp(bySize, 2, MaxProbes) : 1;
            left.Add(new Draw(slot, 1 / chance, Offset: left.Count * GoldenStep % 1) { Probes = probes });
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

    /// <summary>Counts further slots, and returns the number of keys that it has read. Searches must refuse cold data.</summary>
    /// <param name="sizes">Takes the keys.</param>
    /// <param name="maxKeys">No further slot begins after so many keys.</param>
    public int Continue(GroupSizes sizes, int maxKeys)
    {
        int keys = 0;
        for (int i = left.Count - 1, reads = 0; i >= 0 && keys < maxKeys && reads < MaxReadsAtOnce; i--)
        {
            Draw draw = left[i];
            if (draw.Awaited is { IsDone: false } || !TryRead(draw))
            {
                reads++;
                continue;
            }

            Count(draw, sizes);
            keys += draw.Found.Count;
            left.RemoveAt(i);
        }

        return keys;
    }

    /// <summary>Reads the rest of a slot's probes. Returns false at a cold leaf; the next call goes on there.</summary>
    private bool TryRead(Draw draw)
    {
        while (draw.DoneProbes < draw.Probes && table.KeyCountOf(draw.Slot) > 0)
        {
            (int first, double leaves) = (draw.Found.Count, 1);
            try
            {
                double share = (draw.DoneProbes + draw.Offset) / draw.Probes;
                ReadProbe(draw, draw.Probes == 1 ? [] : KeyAt(draw.Slot, share, out leaves));
            }
            catch (ColdDataException cold)
            {
                // One leaf may leave memory while the next one is read. So a probe ends with its first, and no slot is read whole.
                if (draw.Probes == 1 && draw.Found.Count > 0)
                {
                    draw.Found.Clear();
                    draw.Probes = ProbesOfColdSlot;
                }

                draw.Awaited = cold.Read;
                if (draw.Found.Count == first && ++draw.Waits < MaxWaitsOfProbe * draw.Probes) return false;
            }

            // Leaves have about the same length, so a probe among short records stands for more keys.
            double length = draw.Found.Skip(first).Sum(static one => one.Length);
            for (int i = first; i < draw.Found.Count; i++) draw.Found[i].Weight = leaves / length;
            draw.DoneProbes++;
        }

        return true;
    }

    private void ReadProbe(Draw draw, ReadOnlySpan<byte> from)
    {
        var cursor = default(BlockCursor);
        cursor.SeekFrom(table.Blocks, draw.Slot, from);
        for (int more = draw.Probes == 1 ? MaxKeysOfWholeSlot : KeysOfProbe; !cursor.IsAtEnd; cursor.MoveNext())
        {
            BlockRecord record = cursor.Record;
            draw.Found.Add(new SampledKey(record.Key.ToArray(), GroupSizes.KindOf(record), KeyMemory.OfRecord(record), record.Length));
            if (--more == 0) break;
        }
    }

    /// <summary>Returns a key at about this share of a tree. It reads only inner blocks.</summary>
    /// <param name="slot">The tree.</param>
    /// <param name="share">From 0 to 1.</param>
    /// <param name="leaves">The number of leaves if all blocks were as full as those on the way. A fuller part is met less often.</param>
    private unsafe byte[] KeyAt(int slot, double share, out double leaves)
    {
        leaves = 1;
        ReadOnlySpan<byte> from = default; // a first child has the bound of its parent
        for (Block block = table.Blocks.RootOf(slot); block.Level > 0; share %= 1)
        {
            int child = Math.Min(block.Count - 1, (int)(share *= block.Count));
            leaves *= block.Count;
            if (child > 0) from = block[child].Key;
            if (block.Level == 1) break;
            block = new Block(block[child].Child);
        }

        return from.ToArray();
    }

    /// <summary>A key with a large part of its slot stands only for itself. The slot cannot have many of that size.</summary>
    private void Count(Draw draw, GroupSizes sizes)
    {
        long keys = table.KeyCountOf(draw.Slot);
        double keysOfWeight = keys / draw.Found.Sum(static one => one.Weight);
        foreach (SampledKey one in draw.Found)
        {
            if (keys == 0 || (application != 0 && Databases.ApplicationOf(one.Key) != application)) continue;
            bool isSingular = keys > Draws && one.Bytes > table.BytesOf(draw.Slot) / MaxProbes;
            sizes.Count(one.Key, one.Kind, one.Bytes, draw.Weight * (isSingular ? 1 : one.Weight * keysOfWeight));
        }
    }

    /// <summary>A chosen slot, and the keys that were read there so far.</summary>
    /// <param name="Slot">The slot.</param>
    /// <param name="Weight">The number of slots that it stands for.</param>
    /// <param name="Offset">Shifts the places of its probes, from 0 to 1, so that they differ between slots.</param>
    private sealed record Draw(int Slot, double Weight, double Offset)
    {
        public List<SampledKey> Found { get; } = [];

        /// <summary>The number of places at which it is read; 1 to read it whole.</summary>
        public required int Probes { get; set; }

        public int DoneProbes { get; set; }

        public int Waits { get; set; }

        public PageJob? Awaited { get; set; }
    }

    private sealed record SampledKey(byte[] Key, ValueKind Kind, long Bytes, int Length)
    {
        public double Weight { get; set; }
    }
}
