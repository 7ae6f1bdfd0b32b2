using static Gache.Commands.Types.Geo.GeoPoint;

namespace Gache.Commands.Types.Geo;

/// <summary>The circle or the box of a search.</summary>
/// <param name="Center">Its middle.</param>
/// <param name="HalfWidth">The meters from the middle to the east.</param>
/// <param name="HalfHeight">The meters from the middle to the north.</param>
/// <param name="IsBox">False for a circle.</param>
internal readonly record struct GeoArea(GeoPoint Center, double HalfWidth, double HalfHeight, bool IsBox)
{
    private const double HalfEquatorMeters = 20_037_726.37;

    private static readonly (int East, int North)[] Directions =
        [(0, 0), (0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1)];

    /// <summary>Returns the meters from the middle to a position; null if it is outside.</summary>
    public double? MetersIfInside(GeoPoint point)
    {
        double meters = Center.MetersTo(point);
        if (!IsBox) return meters <= HalfWidth ? meters : null;
        var onMeridian = new GeoPoint(Center.Longitude, point.Latitude);
        return onMeridian.MetersTo(Center) <= HalfHeight && point.MetersTo(onMeridian) <= HalfWidth ? meters : null;
    }

    /// <summary>Returns up to nine cells that cover the area. Their size and order give an unsorted reply the order of Redis.</summary>
    public List<GeoCell> Cells()
    {
        double high = HalfHeight / EarthMeters / Degree;
        double wide = HalfWidth / EarthMeters / Math.Cos((Math.Abs(Center.Latitude) + high) * Degree) / Degree; // nearest to the pole
        (double west, double east) = (Center.Longitude - wide, Center.Longitude + wide);
        (double south, double north) = (Center.Latitude - high, Center.Latitude + high);

        var middle = GeoCell.Of(Center, GuessDepth());
        (GeoPoint from, GeoPoint to) = (middle.Moved(-1, -1).Corners.Low, middle.Moved(1, 1).Corners.High);
        bool isTooSmall = from.Longitude > west || from.Latitude > south || to.Longitude < east || to.Latitude < north;
        if (isTooSmall && middle.Depth > 1) middle = GeoCell.Of(Center, middle.Depth - 1);

        (from, to) = middle.Corners;
        List<GeoCell> cells = [];
        foreach ((int x, int y) in Directions)
        {
            bool isBeyond = (x < 0 && from.Longitude < west) || (x > 0 && to.Longitude > east)
                || (y < 0 && from.Latitude < south) || (y > 0 && to.Latitude > north);
            GeoCell cell = middle.Moved(x, y);
            if ((!isBeyond || middle.Depth == 1) && !cells.Contains(cell)) cells.Add(cell);
        }

        return cells;
    }

    /// <summary>Returns a depth whose cells are larger than the area. Cells are narrower near the poles.</summary>
    private int GuessDepth()
    {
        double reach = IsBox ? Math.Sqrt((HalfWidth * HalfWidth) + (HalfHeight * HalfHeight)) : HalfWidth;
        int depth = Math.Abs(Center.Latitude) switch { > 80 => -3, > 66 => -2, _ => -1 };
        for (; reach < HalfEquatorMeters && depth < GeoCell.MaxDepth; reach *= 2) depth++;
        return Math.Max(1, depth);
    }
}
