using System.Numerics;

namespace Gache.Store.Memory;

/// <summary>
/// Allocates the memory of large values, and moves them together when many were freed. DESIGN.md, "Large values", explains it.
/// </summary>
/// <remarks>Any thread may free. Only the thread that owns the store allocates and compacts.</remarks>
internal sealed unsafe class ValueHeap
{
    /// <summary>The largest place in a slab, in bytes. A larger value has a chunk of its own.</summary>
    public const int LargestInSlabBytes = 32 * 1024;

    /// <summary>The smallest value with its head and key, in bytes.</summary>
    public const int LeastBytes = (1 << SmallestLog2) + 1;

    private const int SmallestLog2 = 11; // every value needs more than 2 KiB
    private const int StepsLog2 = 4; // sixteen sizes for each doubling
    private const int ClassCount = 64; // from 2 to 32 KiB: one bit of `fragmented` each
    private const int LeastSlabBytes = 64 * 1024;
    private const int LeastPlaces = 8;
    private const int UsedPerFree = 32; // a size may have one slab and this share of free places
    private const int LeastMoves = 2;

    private readonly Lock gate = new();
    private readonly ValueChunks chunks = new();
    private readonly SizeClass[] classes = new SizeClass[ClassCount];
    private ulong fragmented;
    private int frees; // in fragmented sizes, since the last compaction

    /// <summary>Changes the address of a value in its record.</summary>
    internal interface IRecords
    {
        /// <summary>Returns true if the value's record still refers to this value.</summary>
        bool Holds(LargeBytes value);

        /// <summary>Makes the record of the copy's key refer to the copy.</summary>
        void Repoint(LargeBytes copy);
    }

    /// <summary>True if <see cref="Compact"/> has work to do.</summary>
    public bool IsFragmented => Volatile.Read(ref fragmented) != 0;

    /// <summary>The memory that is taken from the system, with all free places, in bytes.</summary>
    public long Bytes
    {
        get
        {
            lock (gate) return chunks.Bytes;
        }
    }

    /// <summary>
    /// Allocates a place of at least this many bytes, more than 2 KiB. Sets only its <see cref="LargeBytes.SlabOffset"/>.
    /// </summary>
    public LargeBytes Allocate(int bytes)
    {
        (int index, int placeBytes) = SizeOf(bytes);
        lock (gate)
        {
            if (placeBytes > LargestInSlabBytes) return new LargeBytes((nint)chunks.Take(placeBytes)) { SlabOffset = 0 };

            ref SizeClass size = ref classes[index];
            if (size.First == null) AddSlab(ref size, placeBytes);
            Slab* slab = size.First;
            byte* place = slab->Free;
            if (place != null) slab->Free = *(byte**)place;
            else place = PlaceOf(slab, slab->Touched++);
            if (++slab->Used == slab->Places) Unlink(ref size, slab);
            (size.Used, size.Free) = (size.Used + 1, size.Free - 1);
            Check(index);
            var value = new LargeBytes((nint)place);
            value.SlabOffset = (int)(place - (byte*)slab);
            return value;
        }
    }

    /// <summary>Frees a value that has no references any more.</summary>
    public void Free(LargeBytes value)
    {
        (int index, int placeBytes) = SizeOf(value.Size);
        var place = (byte*)value.Address;
        lock (gate)
        {
            if (placeBytes > LargestInSlabBytes)
            {
                chunks.Return(place, placeBytes);
                return;
            }

            ref SizeClass size = ref classes[index];
            var slab = (Slab*)(place - value.SlabOffset);
            *(byte**)place = slab->Free;
            slab->Free = place;
            if (slab->Used-- == slab->Places) LinkFirst(ref size, slab);
            (size.Used, size.Free) = (size.Used - 1, size.Free + 1);
            if (slab->Used == 0)
            {
                Unlink(ref size, slab);
                size.Free -= slab->Places;
                chunks.Return((byte*)slab, Slab.HeadBytes + (slab->Places * placeBytes));
            }

            if (Check(index)) frees++;
        }
    }

    /// <summary>
    /// Moves values out of slabs until these can be freed: two for each value that was freed since the last call, and two more.
    /// </summary>
    public void Compact(IRecords records)
    {
        lock (gate) // so that no reader frees a value while its key is looked up
        {
            for (int moves = LeastMoves * (frees + 1); moves > 0 && fragmented != 0; moves--)
            {
                // Places are taken from the first slab, so the last one is emptied. If its values are pinned, it is filled instead.
                ref SizeClass size = ref classes[BitOperations.TrailingZeroCount(fragmented)];
                Slab* last = size.First->Previous;
                if (!TryMoveOne(last, records)) size.First = last;
            }

            frees = 0;
        }
    }

    private static (int Index, int PlaceBytes) SizeOf(int bytes)
    {
        int log2 = BitOperations.Log2((uint)bytes - 1), shift = log2 - StepsLog2, steps = (bytes - 1) >> shift;
        return (((log2 - SmallestLog2 - 1) << StepsLog2) + steps, (steps + 1) << shift);
    }

    private static byte* PlaceOf(Slab* slab, int number) => (byte*)slab + Slab.HeadBytes + (number * slab->PlaceBytes);

    private static void LinkFirst(ref SizeClass size, Slab* slab)
    {
        slab->Next = size.First == null ? slab : size.First;
        slab->Previous = size.First == null ? slab : size.First->Previous;
        slab->Previous->Next = slab;
        slab->Next->Previous = slab;
        size.First = slab;
    }

    private static void Unlink(ref SizeClass size, Slab* slab)
    {
        if (size.First == slab) size.First = slab->Next == slab ? null : slab->Next;
        slab->Previous->Next = slab->Next;
        slab->Next->Previous = slab->Previous;
    }

    private bool TryMoveOne(Slab* slab, IRecords records)
    {
        for (int number = 0; number < slab->Touched; number++)
        {
            var value = new LargeBytes((nint)PlaceOf(slab, number));
            if (!value.HasOneReference || !records.Holds(value)) continue; // a free place has none
            LargeBytes copy = Allocate(value.Size);
            value.MoveTo(copy);
            records.Repoint(copy);
            Free(value);
            return true;
        }

        return false;
    }

    private void AddSlab(ref SizeClass size, int placeBytes)
    {
        int places = Math.Max(LeastPlaces, LeastSlabBytes / placeBytes);
        var slab = (Slab*)chunks.Take(Slab.HeadBytes + (places * placeBytes));
        *slab = new Slab { Places = places, PlaceBytes = placeBytes };
        size.Free += places;
        LinkFirst(ref size, slab);
    }

    /// <summary>Notes whether a size has too many free places. The other slabs then have room for all values of any one slab.</summary>
    private bool Check(int index)
    {
        ref SizeClass size = ref classes[index];
        bool isFragmented = size.First != null && size.Free > size.First->Places + (size.Used / UsedPerFree);
        fragmented = isFragmented ? fragmented | (1ul << index) : fragmented & ~(1ul << index);
        return isFragmented;
    }

    /// <summary>The places of one size.</summary>
    private struct SizeClass
    {
        /// <summary>The ring of slabs that have a free place; null if there is none.</summary>
        public Slab* First;
        public long Used;
        public long Free;
    }

    /// <summary>The head of a slab. Places of one size follow.</summary>
    private struct Slab
    {
        public const int HeadBytes = 64;

        public Slab* Next;
        public Slab* Previous;

        /// <summary>The list of freed places. Each begins with the address of the next.</summary>
        public byte* Free;
        public int Places;
        public int PlaceBytes;
        public int Used;

        /// <summary>The number of places that were ever used. The others follow them.</summary>
        public int Touched;
    }
}
