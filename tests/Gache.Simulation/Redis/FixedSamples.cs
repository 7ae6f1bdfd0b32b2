namespace Gache.Simulation.Redis;

/// <summary>The commands of <see cref="CommandSamples"/> with fixed arguments, for a test that sends them to real nodes.</summary>
public static class FixedSamples
{
    /// <summary>The commands. A key is <c>@</c> and the letter of its type. Scripts are left out, because only a world has them.</summary>
    public static IEnumerable<string> All => CommandSamples.All.Concat(CommandSamples.OnDocuments)
        .Where(static sample => !sample.StartsWith("EVAL", StringComparison.Ordinal))
        .Select(static sample => string.Join(' ', sample.Split(' ').Select(Fill)))
        .Distinct();

    private static string Fill(string part) => part switch
    {
        "s" or "w" or "k" => "@s",
        "h" or "l" or "t" or "z" or "x" or "o" or "j" => $"@{part}",
        "n" => "2",
        "b" => "0.002",
        _ => part,
    };
}
