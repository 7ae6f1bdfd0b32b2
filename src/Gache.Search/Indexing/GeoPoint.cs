using Gache.Search.Text;

namespace Gache.Search.Indexing;

/// <summary>
/// A place on the earth, in degrees. Its key rounds each coordinate to 26 bits, as Redis's geohash does.
/// Keys sort by bands of latitude, and within a band by longitude. A circle therefore needs one or two ranges for each band.
/// </summary>
internal readonly record struct GeoPoint(double Longitude, double Latitude)
{
    private const double EarthRadiusMeters = 6372797.560856;
    private const double MaxLatitude = 85.05112878;
    private const int CellBits = 26;
    private const ulong Cells = 1 << CellBits;
    private const int RowBits = 14;
    private const ulong RowsPerBand = 1 << RowBits;

    /// <summary>Reads "longitude,latitude". A blank may take the place of the comma.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out GeoPoint point)
    {
        point = default;
        int comma = text.IndexOfAny(", "u8);
        if (comma < 0 || !Numbers.TryParse(text[..comma], out double longitude)) return false;
        if (!Numbers.TryParse(text[(comma + 1)..].TrimStart(Characters.Blanks), out double latitude)) return false;
        point = new GeoPoint(longitude, latitude);
        return Math.Abs(longitude) <= 180 && Math.Abs(latitude) <= MaxLatitude;
    }

    public static GeoPoint FromKey(ulong key)
    {
        ulong row = ((key >> (CellBits + RowBits)) * RowsPerBand) + (key % RowsPerBand);
        return new GeoPoint(CenterOf((key >> RowBits) % Cells, 180), CenterOf(row, MaxLatitude));
    }

    public ulong ToKey()
    {
        ulong row = CellOf(Latitude, MaxLatitude);
        return KeyOf(row / RowsPerBand, Longitude) + (row % RowsPerBand);
    }

    public double MetersTo(GeoPoint other)
    {
        double north = double.SinPi((other.Latitude - Latitude) / 360);
        double east = double.SinPi((other.Longitude - Longitude) / 360);
        double haversine = (north * north) + (double.CosPi(Latitude / 180) * double.CosPi(other.Latitude / 180) * east * east);
        return 2 * EarthRadiusMeters * Math.Asin(Math.Sqrt(Math.Min(1, haversine)));
    }

    /// <summary>Returns ranges of keys that cover a circle around this point.</summary>
    public IEnumerable<(ulong Min, ulong Max)> Cover(double meters)
    {
        double height = double.RadiansToDegrees(meters / EarthRadiusMeters);
        bool nearsPole = Math.Abs(Latitude) + height >= 89;
        double width = nearsPole ? 180 : 180 * double.AsinPi(double.SinPi(height / 180) / double.CosPi(Latitude / 180));
        double west = Longitude - width;
        double east = Longitude + width;
        ulong last = CellOf(Latitude + height, MaxLatitude) / RowsPerBand;
        for (ulong band = CellOf(Latitude - height, MaxLatitude) / RowsPerBand; band <= last; band++)
        {
            yield return Between(band, west, east);
            if (west < -180) yield return Between(band, west + 360, 180);
            if (east > 180) yield return Between(band, -180, east - 360);
        }

        static (ulong, ulong) Between(ulong band, double from, double to) => (KeyOf(band, from), KeyOf(band, to) + RowsPerBand - 1);
    }

    private static ulong KeyOf(ulong band, double longitude) => ((band << CellBits) + CellOf(longitude, 180)) << RowBits;

    private static ulong CellOf(double degrees, double max) => (ulong)Math.Clamp((degrees + max) / (2 * max) * Cells, 0, Cells - 1);

    private static double CenterOf(ulong cell, double max) => ((cell + 0.5) / Cells * 2 * max) - max;
}
