using System.Globalization;
using Gache.Primitives;

namespace Gache.Simulation.Tests;

/// <summary>
/// Reads the variables that choose other seeds. <c>GACHE_SEED</c> plays one seed with its trace (<c>GACHE_TRACE_LINES</c> lines).
/// <c>GACHE_FIRST_SEED</c> and <c>GACHE_SEEDS</c> set a range. <c>GACHE_SEED_SECONDS</c> plays fresh seeds for that time.
/// <c>GACHE_FAULT</c> selects one planted fault, and <c>GACHE_RENEW_SEEDS=1</c> notes the seeds that find them.
/// </summary>
internal static class SeedVariables
{
    private const string Run = "dotnet run --project tests/Gache.Simulation.Tests -- -explicit on";

    private const ulong DefaultTraceLines = 300;

    public static ulong? One => Number("GACHE_SEED");

    public static ulong? Seconds => Number("GACHE_SEED_SECONDS");

    public static ulong First => Number("GACHE_FIRST_SEED") ?? (Seconds is null ? 1 : (ulong)Random.Shared.Next());

    public static ulong? Count => Number("GACHE_SEEDS");

    public static bool Renews => Number("GACHE_RENEW_SEEDS") is not null;

    public static PlantedFault? Fault =>
        Enum.TryParse(Environment.GetEnvironmentVariable("GACHE_FAULT"), out PlantedFault fault) ? fault : null;

    public static int TraceLines => (int)(Number("GACHE_TRACE_LINES") ?? DefaultTraceLines);

    public static IEnumerable<ulong> Range(ulong count) => Enumerable.InfiniteSequence(First, 1ul).Take((int)count);

    /// <summary>Returns the command that plays a seed of a test again.</summary>
    public static string Replay(ulong seed, string test, PlantedFault fault = PlantedFault.None) => string.Create(
        CultureInfo.InvariantCulture,
        $"{(fault == PlantedFault.None ? "" : $"GACHE_FAULT={fault} ")}GACHE_SEED={seed} {Run} -method '*{test}'");

    private static ulong? Number(string name) =>
        ulong.TryParse(Environment.GetEnvironmentVariable(name), CultureInfo.InvariantCulture, out ulong value) ? value : null;
}
