using System.Globalization;

namespace Gache.Compare.Report;

/// <summary>A figure over all rounds: median, lowest and highest.</summary>
internal readonly record struct Spread(double Median, double Least, double Most)
{
    public static Spread Of(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted.Length == 0
            ? default
            : new Spread((sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2, sorted[0], sorted[^1]);
    }

    /// <summary>Returns the spread of the ratios of two figures, taken within each round.</summary>
    public static Spread OfRatios(IEnumerable<double> values, IEnumerable<double> bases) =>
        Of(values.Zip(bases, static (mine, theirs) => mine / theirs));

    /// <summary>Formats only the median.</summary>
    public string ShowMedian(string format) => Median.ToString(format, CultureInfo.InvariantCulture);

    /// <summary>Formats the figure for a table: median [least-most].</summary>
    public string Show(string format) => string.Create(
        CultureInfo.InvariantCulture, $"{Median.ToString(format, CultureInfo.InvariantCulture)} [{Least.ToString(format, CultureInfo.InvariantCulture)}-{Most.ToString(format, CultureInfo.InvariantCulture)}]");
}
