using System.Globalization;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Commands;

/// <summary>Compares the processor time of each data command with Valkey's, at two sizes that are a factor of ten apart.</summary>
internal static class CommandsMode
{
    private const double SlowRatio = 3;

    /// <summary>Ten times the data may take this many times as long, if the time should be constant, and if it should be linear.</summary>
    private const double MaxGrowthOfConstant = 2, MaxGrowthOfLinear = 20;

    public static Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        options.CheckWorks([.. CommandCases.All.Select(static cases => cases.Name)]);
        return CommandMeter.RunAsync(bench, options, (meters, peer) => Compare(meters, peer, options, stop), stop);
    }

    private static void Compare(CommandMeter[] meters, string peer, CompareOptions options, CancellationToken stop)
    {
        HashSet<string> writes = new(meters[0].Ask("ACL", "CAT", "write"), StringComparer.OrdinalIgnoreCase);
        CheckCases([.. writes, .. meters[0].Ask("ACL", "CAT", "read")]);
        int[] sizes = [options.Items / 10, options.Items];
        var table = new MarkdownTable(
        [
            "command", $"CPU at {sizes[0]}, us", $"÷ {peer}", $"CPU at {sizes[1]}, us", $"÷ {peer}", "growth",
            .. meters[2..].Select(static _ => "÷ the other build"),
        ]);
        (List<string> slow, List<string> growing) = ([], []);
        foreach (CommandCases cases in CommandCases.All.Where(cases => options.Works?.Contains(cases.Name) ?? true))
        {
            Console.Error.WriteLine($"bench/compare: {cases.Name}");
            (string Line, int Repeats, bool MayGrow)[] lines = [.. cases.Lines];
            double?[][][] times = [.. sizes.Select(size => lines.Select(each => Measure(cases, size, each.Line, each.Repeats)).ToArray())];
            foreach ((int i, (string line, _, bool mayGrow)) in lines.Index())
            {
                (double?[] small, double?[] large, string title) = (times[0][i], times[1][i], $"`{line}` ({cases.Name})");
                double? growth = large[0] / small[0];
                table.Add(
                [
                    title, Show(small[0]), Show(small[0] / small[1]), Show(large[0]), Show(large[0] / large[1]), Show(growth),
                    .. large[2..].Select(time => (large[0] / time)?.ToString("0.00", CultureInfo.InvariantCulture) ?? ""),
                ]);
                if (small[0] / small[1] > SlowRatio || large[0] / large[1] > SlowRatio) slow.Add(title);
                if (growth > (mayGrow ? MaxGrowthOfLinear : MaxGrowthOfConstant)) growing.Add(title);
            }
        }

        Console.WriteLine(table);
        Console.WriteLine($"Above {SlowRatio} times {peer}: {string.Join(", ", slow.DefaultIfEmpty("none"))}.\n");
        Console.WriteLine($"Growing faster than Redis documents: {string.Join(", ", growing.DefaultIfEmpty("none"))}.");

        // Returns the median of each server, or null for one that lacks the command.
        double?[] Measure(CommandCases cases, int size, string line, int repeats)
        {
            List<double>[] rounds = [.. meters.Select(static _ => new List<double>())];
            for (int turn = 0; turn < options.Rounds * meters.Length; turn++)
            {
                stop.ThrowIfCancellationRequested();
                int at = turn % meters.Length;
                if (meters[at].Measure(cases, size, line, repeats, writes.Contains(NameOf(line)) || NameOf(line) == "XGROUP") is { } time)
                    rounds[at].Add(time);
                else if (at == 0) throw new CompareException($"gache answers {line} with {meters[at].Error}");
            }

            return [.. rounds.Select(static times => times.Count == 0 ? (double?)null : Spread.Of(times).Median)];
        }
    }

    /// <summary>Checks that each data command of the server has a case. A subcommand counts as its command.</summary>
    private static void CheckCases(string[] commands)
    {
        IEnumerable<string> known = CommandCases.All.SelectMany(static cases => cases.Lines).Select(static each => NameOf(each.Line));
        IEnumerable<string> names = commands.Select(static name => name.Split('|')[0].ToUpperInvariant());
        string[] missing = [.. names.Except(known).Except(["FUNCTION", "CLUSTER"])];
        if (missing.Length > 0) Console.WriteLine($"Without a case in CommandCases: {string.Join(", ", missing)}.\n");
    }

    private static string NameOf(string line) => line.Split(' ')[0];

    private static string Show(double? number) => number?.ToString(number < 100 ? "0.0" : "N0", CultureInfo.InvariantCulture) ?? "";
}
