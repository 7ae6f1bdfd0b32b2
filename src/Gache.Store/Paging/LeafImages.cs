using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Blocks;

namespace Gache.Store.Paging;

/// <summary>Writes and reads leaves. An image is a block without its free space, with its CRC among the pager's fields.</summary>
internal static unsafe class LeafImages
{
    /// <summary>The largest place of a leaf, in bytes.</summary>
    public const int MaxBytes = (BlockSizes.MaxBytes + Place.UnitBytes - 1) / Place.UnitBytes * Place.UnitBytes;

    /// <summary>Returns the cold link of a new copy; 0 if the leaf cannot be written now.</summary>
    [SkipLocalsInit]
    public static nint TryWrite(Pager pager, Block leaf, int capacity)
    {
        byte* image = stackalloc byte[MaxBytes];
        leaf.Pack(image, capacity);
        uint crc = Crc32C.Compute(new ReadOnlySpan<byte>(image, leaf.Used));
        new Block(image).Used32 = crc;
        return pager.TryWrite(new ReadOnlySpan<byte>(image, leaf.Used), out Place place) ? LeafLink.To(place, crc) : 0;
    }

    /// <summary>Reads a leaf into a buffer of <see cref="BlockSizes.MaxBytes"/>. Returns the capacity that it had.</summary>
    [SkipLocalsInit]
    public static int Read(Pager pager, nint cold, Block into)
    {
        byte* image = stackalloc byte[MaxBytes];
        Place place = LeafLink.PlaceOf(cold);
        pager.Read(place, new Span<byte>(image, place.Bytes));
        var packed = new Block(image);
        (uint crc, packed.Used32) = (packed.Used32, 0);
        bool isIntact = LeafLink.To(place, crc) == cold && packed.Used <= place.Bytes
            && Crc32C.Compute(new ReadOnlySpan<byte>(image, packed.Used)) == crc;
        if (!isIntact) throw pager.Fail("a block does not match its checksum");
        into.Unpack(packed);
        return packed.Capacity;
    }
}
