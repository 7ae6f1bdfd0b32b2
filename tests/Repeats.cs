using System.Globalization;

#pragma warning disable IDE0130 // every test project compiles this file, so it has no project's namespace
namespace Gache.Tests;

/// <summary>Sets how often a test repeats its random cases. <c>GACHE_REPEATS=N</c> makes that N times as often.</summary>
internal static class Repeats
{
    private static readonly int Factor =
        int.TryParse(Environment.GetEnvironmentVariable("GACHE_REPEATS"), CultureInfo.InvariantCulture, out int factor) ? factor : 1;

    /// <summary>Returns the number for this run.</summary>
    /// <param name="count">The number in the short form.</param>
    public static int Of(int count) => count * Factor;
}
