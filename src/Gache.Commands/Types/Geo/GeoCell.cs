namespace Gache.Commands.Types.Geo;

/// <summary>A cell of a grid on the map. Its members are one range of a sorted set: scores alternate the bits of both axes.</summary>
/// <param name="Column">Counts from the west. The eastern edge of the map is one more column.</param>
/// <param name="Row">Counts from the south. The northern edge is one more row.</param>
/// <param name="Depth">The bits of each axis, from 1 to <see cref="MaxDepth"/>.</param>
internal readonly record struct GeoCell(uint Column, uint Row, int Depth)
{
    /// <summary>The depth of a member's cell. A double holds its 52 bits exactly.</summary>
    public const int MaxDepth = 26;

    /// <summary>The least score in the cell.</summary>
    public ulong FirstScore => ((Spread(Column) << 1) | Spread(Row)) * ScoreCount;

    /// <summary>The number of scores in the cell.</summary>
    public ulong ScoreCount => 1UL << (2 * (MaxDepth - Depth));

    /// <summary>The corners in the south-west and in the north-east.</summary>
    public (GeoPoint Low, GeoPoint High) Corners => (CornerAt(Column, Row), CornerAt(Column + 1, Row + 1));

    /// <summary>Returns the cell of a position, on a map that ends at a latitude.</summary>
    public static GeoCell Of(GeoPoint point, int depth = MaxDepth, double maxLatitude = GeoPoint.MaxLatitude)
    {
        return new GeoCell(IndexOf(point.Longitude, GeoPoint.MaxLongitude), IndexOf(point.Latitude, maxLatitude), depth);

        uint IndexOf(double degrees, double max) => (uint)((degrees + max) / (2 * max) * (1 << depth));
    }

    /// <summary>Returns the cell of a member. <c>ZADD</c> may have given it any score.</summary>
    public static GeoCell OfScore(double score)
    {
        ulong bits = score < 0 ? (ulong)(long)score : (ulong)score;
        return new GeoCell(Gather(bits >> 1), Gather(bits), MaxDepth);
    }

    /// <summary>Returns a neighbour. Beyond an edge the map continues at the opposite one.</summary>
    public GeoCell Moved(int east, int north) => new(Step(Column, east), Step(Row, north), Depth);

    /// <summary>Moves each bit to twice its position.</summary>
    private static ulong Spread(ulong bits)
    {
        bits = (bits | (bits << 16)) & 0x0000_FFFF_0000_FFFF;
        bits = (bits | (bits << 8)) & 0x00FF_00FF_00FF_00FF;
        bits = (bits | (bits << 4)) & 0x0F0F_0F0F_0F0F_0F0F;
        bits = (bits | (bits << 2)) & 0x3333_3333_3333_3333;
        return (bits | (bits << 1)) & 0x5555_5555_5555_5555;
    }

    /// <summary>Moves each bit at an even position to half of it, and drops the others.</summary>
    private static uint Gather(ulong bits)
    {
        bits &= 0x5555_5555_5555_5555;
        bits = (bits | (bits >> 1)) & 0x3333_3333_3333_3333;
        bits = (bits | (bits >> 2)) & 0x0F0F_0F0F_0F0F_0F0F;
        bits = (bits | (bits >> 4)) & 0x00FF_00FF_00FF_00FF;
        bits = (bits | (bits >> 8)) & 0x0000_FFFF_0000_FFFF;
        return (uint)(bits | (bits >> 16));
    }

    private uint Step(uint index, int by) => by == 0 ? index : (uint)((index + by) & ((1 << Depth) - 1));

    private GeoPoint CornerAt(uint column, uint row) => new(DegreesAt(column, GeoPoint.MaxLongitude), DegreesAt(row, GeoPoint.MaxLatitude));

    private double DegreesAt(double index, double max) => (index / (1 << Depth) * (2 * max)) - max;
}
