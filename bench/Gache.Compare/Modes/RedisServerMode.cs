using System.Diagnostics;
using System.Globalization;
using System.Text;
using Gache.Bench.Keys;
using Gache.Compare.Report;
using Gache.Compare.Subjects;

namespace Gache.Compare.Modes;

/// <summary>Compares servers that speak the protocol of Redis. <c>redis-benchmark</c> sends the commands, so that anybody can repeat this.</summary>
internal static class RedisServerMode
{
    private const string Tool = "redis-benchmark";
    private const int Callers = 64;
    private const int KeyCount = 100_000;
    private const int ValueBytes = 100;
    private static readonly string[] Names = [Contestants.One, Contestants.Redis, Contestants.Garnet, Contestants.BareRedis, Contestants.LimitRedis];

    public static async Task RunAsync(Workbench bench, CompareOptions options, CancellationToken stop)
    {
        string tool = Contestants.Installed(Tool, Tool, "apt-get install redis-tools") ?? throw new CompareException($"{Tool} is needed");
        string circumstances = bench.Circumstances(options);
        CompareOptions some = options with { Only = [.. Names.Where(options.Wants)] };
        WireSubject[] subjects = [.. (await new Contestants(bench, some, new KeySpace("gache:8000", "", ValueBytes), KeyCount).StartAsync(stop).ConfigureAwait(false)).Cast<WireSubject>()];
        Case[] cases = [.. from pipeline in (int[])[1, 16] from command in (string[])["SET", "GET"] from subject in subjects select new Case(tool, subject, command, pipeline)];

        Console.Error.WriteLine("bench/compare: warming up");
        foreach (Case each in cases) await each.WarmUpAsync(options.Duration, stop).ConfigureAwait(false);
        for (int round = 0; round < options.Rounds; round++)
        {
            Console.Error.WriteLine($"bench/compare: round {round + 1} of {options.Rounds}");
            for (int i = 0; i < cases.Length; i++) await cases[(i + round) % cases.Length].MeasureAsync(stop).ConfigureAwait(false);
        }

        PerformancePage.Write(bench, options, "redis", Text(circumstances, subjects, cases));
    }

    private static string Text(string circumstances, WireSubject[] subjects, Case[] cases)
    {
        var text = new StringBuilder(circumstances).Append(CultureInfo.InvariantCulture, $" `{Tool} -c {Callers} -d {ValueBytes} -r {KeyCount}`.\n\n");
        foreach (WireSubject subject in subjects) text.Append(CultureInfo.InvariantCulture, $"- `{subject.Name}`: {subject.What}.\n");
        var table = new MarkdownTable("what", "in a pipeline", "who", "requests/s", "by those of redis", "p99, ms", "servers' CPU a request, us");
        foreach (Case each in cases)
        {
            Case? redis = Array.Find(cases, other => other.Subject.Name == Contestants.Redis && other.Command == each.Command && other.Pipeline == each.Pipeline);
            table.Add(
                each.Command, each.Pipeline.ToString(CultureInfo.InvariantCulture), each.Subject.Name, Spread.Of(each.Rates).Show("0"),
                redis is null || redis == each ? "" : Spread.Of(each.Rates.Zip(redis.Rates, (mine, theirs) => mine / theirs)).Show("0.00"),
                Spread.Of(each.Milliseconds).Median.ToString("0.00", CultureInfo.InvariantCulture), Spread.Of(each.ServerMicroseconds).Show("0.0"));
        }

        return text.Append('\n').Append(table).ToString();
    }

    /// <summary>One command at one server, with the figures of every round.</summary>
    private sealed class Case(string tool, WireSubject subject, string command, int pipeline)
    {
        private const int FirstRequests = 20_000;
        private int requests = FirstRequests;

        public WireSubject Subject => subject;

        public string Command => command;

        public int Pipeline => pipeline;

        public List<double> Rates { get; } = [];

        public List<double> Milliseconds { get; } = [];

        public List<double> ServerMicroseconds { get; } = [];

        /// <summary>Finds the number of requests that take this long.</summary>
        public async Task WarmUpAsync(TimeSpan duration, CancellationToken stop)
        {
            for (int i = 0; i < 2; i++) requests = (int)((await RunAsync(stop).ConfigureAwait(false)).Rate * duration.TotalSeconds);
        }

        public async Task MeasureAsync(CancellationToken stop)
        {
            double before = subject.Processes.Sum(process => process.ProcessorTime.TotalMicroseconds);
            (double rate, double p99) = await RunAsync(stop).ConfigureAwait(false);
            Rates.Add(rate);
            Milliseconds.Add(p99);
            ServerMicroseconds.Add((subject.Processes.Sum(process => process.ProcessorTime.TotalMicroseconds) - before) / requests);
        }

        private async Task<(double Rate, double P99)> RunAsync(CancellationToken stop)
        {
            string[] address = subject.Addresses[0].Split(':');
            string[] arguments =
            [
                "-h", address[0], "-p", address[1], "-t", command, "-c", $"{Callers}", "-P", $"{pipeline}", "-d", $"{ValueBytes}", "-r", $"{KeyCount}", "-n", $"{requests}", "--csv",
            ];
            using Process process = Process.Start(new ProcessStartInfo(tool, arguments) { RedirectStandardOutput = true })!;
            string output = await process.StandardOutput.ReadToEndAsync(stop).ConfigureAwait(false);
            await process.WaitForExitAsync(stop).ConfigureAwait(false);

            // "test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms","max_latency_ms"
            string[] figures = output.Split('\n').FirstOrDefault(line => line.StartsWith($"\"{command}\"", StringComparison.Ordinal))?.Replace("\"", "", StringComparison.Ordinal).Split(',') ?? [];
            if (process.ExitCode != 0 || figures.Length < 8) throw new CompareException($"{Tool} of {subject.Name} failed: {output}");
            return (double.Parse(figures[1], CultureInfo.InvariantCulture), double.Parse(figures[6], CultureInfo.InvariantCulture));
        }
    }
}
