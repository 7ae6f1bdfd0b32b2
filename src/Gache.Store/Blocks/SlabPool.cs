using Gache.Store.Memory;

namespace Gache.Store.Blocks;

/// <summary>Allocates slabs, and keeps a few of the returned ones for reuse.</summary>
/// <remarks>
/// When a block grows, it moves from a slab of one size to a slab of the next. A small store has hardly more than one block of each size, so nearly every change empties
/// a slab and needs another one. A system call for each would cost more than the change.
/// </remarks>
internal sealed unsafe class SlabPool(NativeLedger ledger)
{
    /// <summary>The size of a slab, in bytes.</summary>
    public const int SlabBytes = 256 * 1024;

    private const int SparesAtLeast = 8;
    private const int InUsePerSpare = 32; // the spare slabs are at most 8 and one thirty-second of those in use

    /// <summary>From so many slabs on, new ones are parts of huge pages. A smaller pool would waste a good part of its memory.</summary>
    private const int HugeFromSlabs = (32 << 20) / SlabBytes;

    private readonly PageAhead hugePage = new();
    private Slab* spare;
    private long spares;
    private long inUse;

    /// <summary>Returns an empty slab and links it to <paramref name="below"/>.</summary>
    public Slab* Take(Slab* below)
    {
        if (spare == null && inUse >= HugeFromSlabs && ledger.Pager.FileBytes == 0) AddSpares(hugePage.TryTake());
        Slab* taken = spare;
        if (taken != null)
        {
            spare = taken->Below;
            spares--;
        }
        else
        {
            taken = (Slab*)Pages.Take(SlabBytes);
            ledger.AddSlab(SlabBytes);
        }

        taken->Below = below;
        taken->Count = 0;
        inUse++;
        return taken;
    }

    /// <summary>Takes a slab back. It is kept for reuse or returned to the system.</summary>
    public void Return(Slab* slab)
    {
        slab->Below = spare;
        spare = slab;
        spares++;
        inUse--;
        while (spares > SparesAtLeast + inUse / InUsePerSpare) FreeSpare();
    }

    /// <summary>Returns all spare slabs to the system.</summary>
    public void Clear()
    {
        hugePage.Drop();
        while (spare != null) FreeSpare();
    }

    /// <summary>Returns some spare slabs to the system. A large store has too many for one step (P10).</summary>
    public void Trim()
    {
        const int MaxSlabs = 64;
        hugePage.Drop();
        for (int i = 0; i < MaxSlabs && spare != null; i++) FreeSpare();
    }

    private void AddSpares(byte* page)
    {
        if (page == null) return;
        for (int at = 0; at < Pages.HugeBytes; at += SlabBytes)
        {
            var slab = (Slab*)(page + at);
            slab->Below = spare;
            spare = slab;
            spares++;
        }

        ledger.AddSlab(Pages.HugeBytes);
    }

    private void FreeSpare()
    {
        Slab* freed = spare;
        spare = freed->Below;
        spares--;
        Pages.Free((byte*)freed, SlabBytes);
        ledger.AddSlab(-SlabBytes);
    }

    /// <summary>The head of a slab. Blocks of one size follow, from the next cache line on.</summary>
    internal struct Slab
    {
        public const int HeadBytes = 64;

        /// <summary>The next older slab of the same stack.</summary>
        public Slab* Below;

        /// <summary>The number of blocks in the slab.</summary>
        public int Count;
    }
}
