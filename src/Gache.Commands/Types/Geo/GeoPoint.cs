using System.Globalization;
using System.Text.Unicode;
using Gache.Commands.Types.SortedSets;

namespace Gache.Commands.Types.Geo;

/// <summary>A position in degrees. Constants and the order of operations decide the last digits, which must be those of Redis.</summary>
internal readonly record struct GeoPoint(double Longitude, double Latitude)
{
    /// <summary>The largest longitude.</summary>
    public const double MaxLongitude = 180;

    /// <summary>The largest latitude, as on web maps.</summary>
    public const double MaxLatitude = 85.05112878;

    /// <summary>The radius of the sphere that stands for the earth.</summary>
    public const double EarthMeters = 6_372_797.560856;

    /// <summary>One degree in radians.</summary>
    public const double Degree = Math.PI / 180;

    /// <summary>The work of converting a position, or of computing a distance (see <see cref="DatabaseKeys.Spend"/>).</summary>
    public const int Work = 512;

    /// <summary>Returns the middle of the smallest cell that has a score.</summary>
    public static GeoPoint Of(double score)
    {
        (GeoPoint low, GeoPoint high) = GeoCell.OfScore(score).Corners;
        return new(Math.Min(MaxLongitude, (low.Longitude + high.Longitude) / 2), Math.Min(MaxLatitude, (low.Latitude + high.Latitude) / 2));
    }

    /// <summary>Reads two arguments. If they are no position, writes the error and returns false.</summary>
    public static bool TryRead(CommandContext context, in RespArgs args, int at, out GeoPoint point)
    {
        point = default;
        if (!Scores.TryParse(context.Keys, args.Span(at), out double x) || !Scores.TryParse(context.Keys, args.Span(at + 1), out double y))
            return context.Fail(Scores.NotAScore);

        point = new GeoPoint(x, y);
        return (Math.Abs(x) <= MaxLongitude && Math.Abs(y) <= MaxLatitude)
            || context.Fail($"ERR invalid longitude,latitude pair {Shown(x)},{Shown(y)}");

        static string Shown(double degrees) =>
            degrees.ToString("F6", CultureInfo.InvariantCulture).Replace("Infinity", "inf", StringComparison.Ordinal);
    }

    /// <summary>Returns the distance on the sphere, by the haversine formula.</summary>
    public double MetersTo(GeoPoint other)
    {
        (double from, double to) = (Latitude * Degree, other.Latitude * Degree);
        double across = Math.Sin(((other.Longitude * Degree) - (Longitude * Degree)) / 2);
        if (across == 0) return EarthMeters * Math.Abs(to - from);
        double along = Math.Sin((to - from) / 2);
        double haversine = (along * along) + (Math.Cos(from) * Math.Cos(to) * across * across);
        return 2 * EarthMeters * Math.Asin(Math.Sqrt(Math.Min(1, haversine)));
    }

    /// <summary>Writes both numbers as a reply, with up to 17 digits behind the point.</summary>
    public void Reply(CommandContext context)
    {
        context.Keys.Spend(4 * Work);
        context.Reply.Array(2);
        Write(context.Reply, Longitude);
        Write(context.Reply, Latitude);
    }

    /// <summary>Rounds exactly, as the format F17 does. That one computes with numbers of any size, and takes ten times as long.</summary>
    private static void Write(RespWriter reply, double degrees)
    {
        const ulong Scale = 100_000_000_000_000_000, LeadingBit = 1UL << 52;
        ulong bits = BitConverter.DoubleToUInt64Bits(Math.Abs(degrees));
        int point = Math.Min(127, 1_075 - (int)(bits >> 52)); // the bits behind the binary point
        UInt128 halves = Math.BigMul((bits & (LeadingBit - 1)) | LeadingBit, Scale) >> (point - 1);
        (ulong whole, ulong decimals) = Math.DivRem((ulong)((halves + 1) >> 1), Scale);

        Span<byte> text = stackalloc byte[Numbers.MaxRealBytes];
        Utf8.TryWrite(text, CultureInfo.InvariantCulture, $"{(degrees < 0 ? "-" : "")}{whole}.{decimals:D17}", out int length);
        reply.Real(text[..length].TrimEnd((byte)'0').TrimEnd((byte)'.'));
    }
}
