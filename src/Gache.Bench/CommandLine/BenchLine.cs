using System.CommandLine;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Gache.Bench.Keys;
using Gache.Bench.Load;
using Gache.Bench.Wire;
using Gache.Cli.CommandLine;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Bench.CommandLine;

/// <summary>The options of <c>gache bench</c>, and the check that they fit together.</summary>
internal sealed class BenchLine
{
    private const int MaxSeconds = 86_400;

    private readonly Argument<string> addresses = new("HOST:PORT,...")
    {
        Description =
            "API addresses of nodes, separated by commas. The callers (concurrent clients) are spread over these nodes, "
            + "and remember which node owns each key",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string[]?> at = Address.ListOption("--at",
        $"another way to give the addresses, as in other gache commands [{Addresses.Variable}]");
    private readonly Option<string?> login = LoginOption.Create();
    private readonly Option<string?> only = Text("--only", "PARTS",
        "the parts of the benchmark to run, separated by commas. Set and Get use one caller; "
        + "PSet, PGet and Mix use many [Set,Get,PSet,PGet; with --read-ratio, only Mix]");
    private readonly Option<int?> callers = NumberOption.Create("--connections", "N",
        $"number of callers (concurrent clients) in PSet, PGet and Mix; each caller has one connection [{BenchOptions.DefaultCallers}]",
        1, BenchOptions.MaxCallers);
    private readonly Option<int?> seconds = NumberOption.Create("--seconds", "N",
        $"duration of each part, in seconds [{BenchOptions.DefaultSeconds}]", 1, MaxSeconds);
    private readonly Option<int?> warmUp = NumberOption.Create("--warm-up", "N",
        $"seconds of warm-up before each part; warm-up responses are verified, but not measured [{BenchOptions.DefaultWarmUp}]",
        0, MaxSeconds);
    private readonly Option<int?> keys = NumberOption.Create("--keys", "N", $"number of keys; they are /key/0 to /key/N-1 [{BenchOptions.DefaultKeys}]", 1, BenchOptions.MaxKeys);
    private readonly Option<string?> prefix = Text("--prefix", "TEXT",
        "prefix of the benchmark's keys; use it to avoid overwriting other keys [none]");
    private readonly Option<string?> valueSize = Text("--value-size", "SIZE",
        "size of each value in bytes, as in 100 or 64KiB; by default each key stores its own URL");
    private readonly Option<string?> distribution = Text("--distribution", "NAME", "order of the keys: sequential, uniform or zipfian [sequential]");
    private readonly Option<double?> skew = Number("--skew", "X", $"exponent of the zipfian distribution [{ZipfianKeys.DefaultSkew.ToString(CultureInfo.InvariantCulture)}]", 0.01, 10);
    private readonly Option<double?> ratio = Number("--read-ratio", "X", "share of GETs in Mix, from 0 to 1", 0, 1);
    private readonly Option<double?> rate = Number("--rate", "N",
        "fixed rate (open loop) for PSet, PGet and Mix: schedules N requests per second, without waiting for earlier responses. "
        + "Latency is measured from the scheduled time "
        + "[no fixed rate: each caller waits for its response before it sends the next request]",
        0.1, 10_000_000);
    private readonly Option<bool> backOff = new("--back-off")
    {
        Description = "after a refused request, waits as long as Retry-After says [without this option: 10 ms]",
    };
    private readonly Option<double?> timeout = Number("--timeout", "SECONDS", "how long to wait for an answer [10]", 0.01, 3_600);
    private readonly Option<string?> level = Text("--level", "LEVEL", "read consistency: linearizable or stale [linearizable]");
    private readonly Option<string?> verify = Text("--verify", "WHAT", "what to check in each answer: status, length or content [content]");
    private readonly Option<bool> noFill = new("--no-fill")
    {
        Description = "does not create the keys before reading them; keys that do not exist are reported as missing",
    };
    private readonly Option<int?> seed = NumberOption.Create("--seed", "N", "seed of the random numbers [1]", 0, int.MaxValue);
    private readonly Option<int?> threads = NumberOption.Create(LoadThreads.OptionName, "N", "number of threads that send requests [one per processor]", 1, LoadThreads.Max);
    private readonly Option<bool> yes = new("--yes", "-y") { Description = "overwrites existing data without asking for confirmation" };
    private readonly Option<string?> json = Text("--json", "FILE", "writes all results to this file, as JSON");
    private readonly Option<string?> plot = Text("--plot", "FOLDER",
        "writes plots to this directory, as SVG and PNG: latency by percentile, and throughput over time");

    public BenchLine()
    {
        callers.Aliases.Add("-c");
        Command = new Command("bench", "Measures a cluster as its clients see it, and verifies each answer.")
        {
            addresses, at, login, only, callers, seconds, warmUp, keys, prefix, valueSize, distribution, skew, ratio, rate, backOff, timeout, level, verify, noFill, seed, threads, json, plot,
            yes,
        };
    }

    /// <summary>The command with its options.</summary>
    public Command Command { get; }

    /// <summary>Reads the options from a parsed line. Returns false and the reason if they do not fit together.</summary>
    public bool TryRead(ParseResult parse, [NotNullWhen(true)] out BenchOptions? options, [NotNullWhen(false)] out string? wrong)
    {
        options = null;
        wrong = Address.ReadList(parse.GetValue(addresses) is { } typed ? [typed] : parse.GetValue(at), "", out IReadOnlyList<string> named);
        string list = string.Join(',', named);
        if (list.Length == 0) wrong ??= $"give the addresses of the nodes, as in gache bench 127.0.0.1:8000, or set {Addresses.Variable}";
        if (Addresses.ReadList(list, out IReadOnlyList<HostPort> hosts) is { } unread)
            wrong ??= Printable.WithoutPasswords($"'{list}' is not valid: {unread}");

        string? asTyped = parse.GetValue(addresses)
            ?? (parse.GetResult(at)?.Tokens is [var token] ? token.Value : Environment.GetEnvironmentVariable(Addresses.Variable));
        string? unreadable = LoginOption.Read(parse, login, asTyped, out Login? who);
        wrong ??= unreadable;
        Distribution? order = Named<Distribution>(parse.GetValue(distribution) ?? nameof(Distribution.Sequential));
        Verification? look = Named<Verification>(parse.GetValue(verify) ?? nameof(Verification.Content));
        string? stale = parse.GetValue(level);
        string before = parse.GetValue(prefix) ?? "";
        double? reads = parse.GetValue(ratio);
        if (order is null) wrong ??= "--distribution must be sequential, uniform or zipfian";
        if (look is null) wrong ??= "--verify must be status, length or content";
        if (stale is not (null or "linearizable" or "stale")) wrong ??= "--level must be linearizable or stale";
        if (before.Length > 100 || before.Any(letter => !char.IsAsciiLetterOrDigit(letter) && letter is not ('-' or '_' or '.' or '~' or '/')))
            wrong ??= "--prefix must have at most 100 characters: letters, digits and - _ . ~ /";

        IReadOnlyList<Part>? parts = PartsOf(parse.GetValue(only), reads, ref wrong);
        long? bytes = null;
        if (parse.GetValue(valueSize) is { } size)
        {
            if (ByteSize.TryParse(TypedText.Clean(size), out long value) && value <= BenchOptions.MaxValueBytes) bytes = value;
            else wrong ??= $"--value-size '{size}' is not valid: give 0 to 14MiB, as in 100 or 64KiB{ByteSize.WhyNot(size)}";
        }

        int many = parse.GetValue(callers) ?? BenchOptions.DefaultCallers;
        if (many * (bytes ?? 0) > BenchOptions.MaxRequestBytes)
            wrong ??= "with this many connections and values of this size, the benchmark needs more than 2 GiB of memory: "
                + "lower --connections or --value-size";
        if (wrong is not null || parts is null || order is null || look is null)
        {
            wrong ??= "the command line is not valid; see --help";
            return false;
        }

        options = new BenchOptions
        {
            Addresses = [.. hosts.Select(host => host.ToString())],
            Login = who,
            Parts = parts,
            Callers = many,
            KeyCount = parse.GetValue(keys) ?? BenchOptions.DefaultKeys,
            Prefix = before,
            ValueBytes = (int?)bytes,
            Distribution = order.Value,
            Skew = parse.GetValue(skew) ?? ZipfianKeys.DefaultSkew,
            Seed = parse.GetValue(seed) ?? 1,
            Rate = parse.GetValue(rate),
            BacksOff = parse.GetValue(backOff),
            Duration = TimeSpan.FromSeconds(parse.GetValue(seconds) ?? BenchOptions.DefaultSeconds),
            WarmUp = TimeSpan.FromSeconds(parse.GetValue(warmUp) ?? BenchOptions.DefaultWarmUp),
            Timeout = TimeSpan.FromSeconds(parse.GetValue(timeout) ?? 10),
            Level = stale,
            Verification = look.Value,
            IsFilling = !parse.GetValue(noFill),
            IsAgreed = parse.GetValue(yes),
            JsonFile = parse.GetValue(json),
            PlotFolder = parse.GetValue(plot),
        };
        return true;
    }

    private static IReadOnlyList<Part>? PartsOf(string? names, double? reads, ref string? wrong)
    {
        if (names is null) return reads is { } share ? [Part.Mix(share)] : Part.Four;
        var parts = new List<Part>();
        foreach (string name in TypedText.Split(names))
        {
            Part? part = Part.Four.FirstOrDefault(each => each.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
            if (part is null && name.Equals("Mix", StringComparison.OrdinalIgnoreCase))
            {
                if (reads is { } share) part = Part.Mix(share);
                else wrong ??= "Mix needs --read-ratio, the share of reads";
            }

            if (part is null) wrong ??= $"--only '{name}' is not a part of the benchmark: give Set, Get, PSet, PGet or Mix";
            else parts.Add(part);
        }

        if (parts.Count == 0) wrong ??= "--only is empty: give Set, Get, PSet, PGet or Mix";
        return parts;
    }

    private static T? Named<T>(string name)
        where T : struct, Enum => name.Length > 0 && char.IsLetter(name[0]) && Enum.TryParse(name, ignoreCase: true, out T value) ? value : null;

    private static Option<string?> Text(string name, string placeholder, string description) => new(name) { HelpName = placeholder, Description = description };

    private static Option<double?> Number(string name, string placeholder, string description, double least, double most) => new(name)
    {
        Description = description,
        HelpName = placeholder,
        CustomParser = result =>
        {
            string text = result.Tokens[0].Value;
            if (double.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double number) && number >= least && number <= most) return number;
            result.AddError(string.Create(CultureInfo.InvariantCulture, $"{name} '{text}' is not valid: give a number from {least} to {most}"));
            return null;
        },
    };
}
