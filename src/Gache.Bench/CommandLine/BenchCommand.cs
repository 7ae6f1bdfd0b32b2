using System.CommandLine;
using System.CommandLine.Help;
using System.Net.Sockets;
using Gache.Bench.Measure;
using Gache.Bench.Report;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Primitives;

namespace Gache.Bench.CommandLine;

/// <summary>The command <c>gache bench</c>.</summary>
internal static class BenchCommand
{
    /// <summary>Parses the command line and runs the benchmark.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] args, Terminal terminal)
    {
        var line = new BenchLine();
        line.Command.SetAction(async (parse, _) => line.TryRead(parse, out BenchOptions? options, out string? wrong)
            ? await RunAsync(options, terminal).ConfigureAwait(false)
            : terminal.Refuse(BenchExitCode.Usage, wrong));

        // No RootCommand: its name would be the name of its file, which nobody types.
        var gache = new Command("gache", "Without a command, gache starts a node; see gache --help.") { line.Command };
        gache.Options.Add(new HelpOption("--help", "-h", "-?") { Recursive = true });

        ParseResult parse = TypedLine.Read(gache, args, joinsShortOptions: true);
        if (parse.Errors.Count > 0)
            return terminal.Refuse(BenchExitCode.Usage, Printable.WithoutPasswords(TypedLine.Wrong(parse, "gache bench")));

        return await parse.InvokeAsync(new InvocationConfiguration
        {
            Output = terminal.Output,
            Error = terminal.Errors,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = null, // Ctrl-C ends the current part, and the results so far are shown
        }).ConfigureAwait(false);
    }

    private static async Task<int> RunAsync(BenchOptions options, Terminal terminal)
    {
        // Check this before anything runs. An hour's figures must not be lost because a folder is not writable.
        if (!ReportFiles.TryOpen(options, out ReportFiles? opened, out string? why)) return terminal.Refuse(BenchExitCode.CannotWrite, why);
        using ReportFiles files = opened;
        terminal = terminal.Beside(options.JsonFile);
        BenchRun run;
        try
        {
            run = new BenchRun(options);
        }
        catch (SocketException fault)
        {
            return terminal.Refuse(BenchExitCode.Unreachable, $"{string.Join(", ", options.Addresses)}: {fault.Message}");
        }

        if (await run.FindListeningAsync().ConfigureAwait(false) is not { } at)
            return terminal.Refuse(BenchExitCode.Unreachable,
                $"no node answers at {string.Join(", ", options.Addresses)}: start a node with gache, or check the address");
        if (await PrepareAsync(options, run, at, terminal).ConfigureAwait(false) is { } code) return code;

        using var signals = new StopSignals();
        var results = new List<LoadResult>();
        var screen = new ProgressLine(terminal);
        foreach (Part part in options.Parts)
        {
            if (signals.End.IsCancellationRequested) break;
            if (await screen.WhileAsync("fill", null, watch => run.FillAsync(part, watch, signals.End)).ConfigureAwait(false) is { } filled && (filled.Wrong > 0 || filled.Right == 0))
            {
                results.Add(filled);
                break;
            }

            results.Add(await screen.WhileAsync(part.Name, options.Duration, watch => run.RunAsync(part, watch, signals.End)).ConfigureAwait(false));
        }

        TableReport.Write(options, results, terminal);
        if (files.Write(results) is { } unwritten) return terminal.Refuse(BenchExitCode.CannotWrite, unwritten);
        return results.Any(result => result.Wrong > 0) ? BenchExitCode.WrongAnswers
            : results.Any(result => result.Right == 0 && !signals.End.IsCancellationRequested) ? BenchExitCode.Unreachable
            : BenchExitCode.Done;
    }

    /// <summary>Chooses how requests reach their owners, and overwrites other data only with consent.</summary>
    /// <returns>The exit code if the benchmark must not run.</returns>
    private static async Task<int?> PrepareAsync(BenchOptions options, BenchRun run, string at, Terminal terminal)
    {
        using var preflight = new Preflight(options, at);
        try
        {
            run.IsForwarded = !await preflight.ReachesAllAsync().ConfigureAwait(false);
        }
        catch (HttpRequestException failure)
        {
            return terminal.Refuse(BenchExitCode.Unreachable, $"{at}: {ConnectFaults.Describe(failure)}");
        }

        if (run.IsForwarded)
            terminal.Errors.WriteLine("Some nodes are not reachable at their own addresses, so other nodes forward requests to them.");
        bool writes = options.IsFilling || options.Parts.Any(part => part.ReadRatio < 1);
        if (options.IsAgreed || !writes) return null;
        string? danger = await new ProgressLine(terminal).WhileAsync("check", null, _ => preflight.FindOthersKeyAsync(run.Keys))
            .ConfigureAwait(false);
        if (danger is null) return null;
        if (!terminal.CanAsk)
        {
            return terminal.Refuse(
                BenchExitCode.Declined,
                $"{Printable.Line(danger)}. Nothing was written. To use other keys, pass --prefix. "
                + $"To overwrite {options.KeyCount} keys, starting at /key/{options.Prefix}0, pass --yes");
        }

        terminal.Output.WriteLine(Printable.Line(danger));
        terminal.Output.WriteLine($"The benchmark OVERWRITES {options.KeyCount} keys, starting at /key/{options.Prefix}0.");
        terminal.Output.Write("To use other keys, pass --prefix. Continue? [y/N] ");
        if (terminal.Input.ReadLine()?.Trim().ToLowerInvariant() is "y" or "yes") return null;
        return terminal.Refuse(BenchExitCode.Declined, "nothing was written");
    }
}
