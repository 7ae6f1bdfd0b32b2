using System.Diagnostics;
using System.Globalization;
using System.Text;
using Gache.Compare.Loads;
using Gache.Compare.Report;
using Gache.Compare.Subjects;
using Gache.Compare.Wires;

namespace Gache.Compare.Commands;

/// <summary>Compares the processor time of many usual commands in pipelines with Valkey's, and prints their geometric mean.</summary>
internal static class MixMode
{
    private const int Depth = 16;
    private const int Clients = 64, ClientsOfLarge = 4;

    /// <summary>A command on large values is repeated for at least this time.</summary>
    private static readonly TimeSpan TimeOfLarge = TimeSpan.FromSeconds(0.1);

    /// <summary>Measures the cases, and prints the commands with the highest ratio first.</summary>
    public static Task RunAsync(Workbench bench, CompareOptions options, MixCases[] chosen, CancellationToken stop) =>
        CommandMeter.RunAsync(bench, options, (meters, peer) => Compare(meters, peer, chosen, options.Rounds, stop), stop);

    private static void Compare(CommandMeter[] meters, string peer, MixCases[] chosen, int rounds, CancellationToken stop)
    {
        HashSet<string> reads = new(meters[0].Ask("ACL", "CAT", "read"), StringComparer.OrdinalIgnoreCase);
        List<(string Title, double[] Times)> rows = [];
        foreach (MixCases cases in chosen)
        {
            Console.Error.WriteLine($"bench/compare: {cases.Name}");
            foreach (string[] command in cases.Commands)
            {
                // One run is too short for its share of collections and snapshots. So the figure is a mean, and no median.
                double[] times = new double[meters.Length];
                byte[][]?[] pipelines = new byte[meters.Length][][];
                bool usesUpData = !cases.IsLarge && !reads.Contains(command[0]);
                for (int turn = 0; turn < rounds * meters.Length; turn++)
                {
                    stop.ThrowIfCancellationRequested();
                    int at = turn % meters.Length;
                    meters[at].Store(cases.Fill, usesUpData);
                    pipelines[at] ??= PipelinesOf(meters[at], command, cases.IsLarge);
                    times[at] += Measure(meters[at], command, pipelines[at]!, cases.IsLarge) / rounds;
                }

                rows.Add(($"`{string.Join(' ', command)}` ({cases.Name})", times));
            }
        }

        Print(rows, peer, hasOther: meters.Length > 2);
    }

    /// <summary>Returns the microseconds for one command.</summary>
    private static double Measure(CommandMeter meter, string[] command, byte[][] pipelines, bool isLarge)
    {
        (long sent, int count, int replies) = (0, pipelines.Length * Depth, Depth * PartsOf(command).Length);
        TimeSpan used = meter.TimeOf(() =>
        {
            for (var clock = Stopwatch.StartNew(); sent == 0 || (isLarge && clock.Elapsed < TimeOfLarge); sent += count)
                meter.SendPipelines(pipelines, replies, isLarge ? ClientsOfLarge : Clients);
        });
        return meter.Error is null ? used.TotalMicroseconds / sent : throw new CompareException($"{command[0]} failed: {meter.Error}");
    }

    /// <summary>Encodes the commands of one run. Each server restores a dump of its own.</summary>
    private static byte[][] PipelinesOf(CommandMeter meter, string[] command, bool isLarge)
    {
        string payload = command.Contains("PAYLOAD") ? meter.Ask("DUMP", "k1")[0] : "";
        string[][] parts = PartsOf(command);
        return
        [
            .. Enumerable.Range(0, isLarge ? ClientsOfLarge * Depth : MixCases.Keys * MixCases.Passes)
                .Select(number => string.Concat(parts.Select(part => RespConnection.Encode([.. part.Select(one => Fill(one, number))]))))
                .Chunk(Depth).Select(static commands => Encoding.Latin1.GetBytes(string.Concat(commands))),
        ];

        string Fill(string argument, int number) => argument switch
        {
            "VALUE" => LoadProgram.Value,
            "PAYLOAD" => payload,
            _ => argument.Replace("#", $"{(number % MixCases.Keys) + 1}", StringComparison.Ordinal)
                .Replace("%", $"{(number / MixCases.Keys) + 1}", StringComparison.Ordinal),
        };
    }

    private static string[][] PartsOf(string[] command) =>
        [.. string.Join('\n', command).Split("\n;\n").Select(static part => part.Split('\n'))];

    private static void Print(List<(string Title, double[] Times)> rows, string peer, bool hasOther)
    {
        int[] builds = hasOther ? [0, 2] : [0];
        string[] titles = [.. builds.Select(static build => build == 0 ? "gache" : "the other build")];
        var table = new MarkdownTable(["command", .. titles.Select(title => $"{title} ÷ {peer}"), "gache, us", $"{peer}, us"]);
        foreach ((string title, double[] times) in rows.OrderByDescending(static row => row.Times[0] / row.Times[1]))
            table.Add([title, .. builds.Select(build => Show(times[build] / times[1])), Show(times[0]), Show(times[1])]);

        table.Add([$"geometric mean of {rows.Count} commands", .. builds.Select(build => Show(MeanOf(build))), "", ""]);
        Console.WriteLine($"Each figure is a mean over the rounds.\n\n{table}");

        double MeanOf(int build) => Math.Exp(rows.Average(row => Math.Log(row.Times[build] / row.Times[1])));
    }

    private static string Show(double number) => number.ToString("N2", CultureInfo.InvariantCulture);
}
