using System.Runtime.CompilerServices;
using Gache.Store.Blocks;

namespace Gache.Store.Paging;

/// <summary>Reads the word with which a parent or a root refers to a block.</summary>
/// <remarks>
/// It is the address of a block; or that of a partial leaf plus 2; or the place of a cold leaf. A place has bit 0 set, and from bit 2
/// on its length in units (4 bits), its <see cref="Place.Unit"/>, and 24 bits of the leaf's CRC. So a lost write is noticed, too.
/// </remarks>
internal static unsafe class LeafLink
{
    private const nint ColdTag = 1, PartialTag = 2;
    private const int UnitsShift = 2, UnitShift = 6, CrcShift = UnitShift + Place.UnitBits;

    /// <summary>Returns true for an inner block, a whole leaf in memory, or no block.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool IsWhole(nint link) => (link & (ColdTag | PartialTag)) == 0;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool IsCold(nint link) => (link & ColdTag) != 0;

    /// <summary>Returns the block of a link that is not cold.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static Block BlockOf(nint link) => new((byte*)(link & ~PartialTag));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static nint To(Block block) => (nint)block.Address | (block.IsPartial ? PartialTag : 0);

    public static nint To(Place place, uint crc) =>
        (nint)(ColdTag | ((long)place.Units << UnitsShift) | (place.Unit << UnitShift) | ((long)crc << CrcShift));

    /// <summary>Returns the cold link of a leaf; 0 if the disk has no copy of it.</summary>
    public static nint CopyOf(nint link) => IsCold(link) ? link : BlockOf(link).Copy;

    public static Place PlaceOf(nint cold) =>
        new(((long)cold >> UnitShift) & ((1L << Place.UnitBits) - 1), ((int)(cold >> UnitsShift) & 15) * Place.UnitBytes);
}
