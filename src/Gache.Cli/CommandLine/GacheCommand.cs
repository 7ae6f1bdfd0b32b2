using System.CommandLine;
using System.CommandLine.Help;
using Gache.Cli.Backups;
using Gache.Cli.Help;
using Gache.Cli.Keys;
using Gache.Cli.Operate.Commands;
using Gache.Cli.Recovery;
using Gache.Cli.StandIn;
using Gache.Cli.Terminals;
using Gache.Cli.Top;
using Gache.Cli.Transfer;
using Gache.Cli.Values;
using Gache.Primitives;

namespace Gache.Cli.CommandLine;

/// <summary>The list of all commands. The help, the man page and the completion are made from it.</summary>
internal static class GacheCommand
{
    private const string JsonOption = "--json";

    private static readonly Terminal Silent =
        new(TextReader.Null, TextWriter.Null, TextWriter.Null, IsScreen: false, CanAsk: false, HasColour: false);

    /// <summary>Returns the text of <c>gache --help</c>.</summary>
    public static string Overview() => HelpText.Overview(Create(Silent, TimeProvider.System));

    /// <summary>Parses the command line and runs the command.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] args, Terminal terminal, TimeProvider clock)
    {
        Command root = Create(terminal, clock);
        ParseResult parse = TypedLine.Read(root, args);
        if (parse.GetResult(JsonOption) is { } json && json.Errors.FirstOrDefault() is null && parse.GetValue<bool>(JsonOption))
        {
            terminal = terminal.AsJson();
            parse = TypedLine.Read(Create(terminal, clock), args);
        }

        if (parse.Errors.Count > 0) return terminal.Refuse(ToolExitCode.Usage, Printable.WithoutPasswords(Wrong(parse)));
        return await parse.InvokeAsync(new InvocationConfiguration
        {
            Output = terminal.Output,
            Error = terminal.Errors,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = null, // each command handles signals itself
        }).ConfigureAwait(false);
    }

    /// <summary>Creates all commands, in the order of the help.</summary>
    public static Command Create(Terminal terminal, TimeProvider clock)
    {
        Command recover = RecoverSubcommand.Create(terminal);
        recover.Hidden = true; // the usual form is "cluster recover"

        // No RootCommand: its name would be the name of its file.
        return new Command("gache", "A highly available key-value database that speaks Redis and HTTP.")
        {
            new Option<bool>(JsonOption) { Description = "Prints JSON, one object per line", Recursive = true, Arity = ArgumentArity.Zero },
            new HelpOption("--help", "-h", "-?") { Description = "Shows this help", Recursive = true, Action = new CommandHelp() },
            GetCommand.Create(terminal),
            WriteCommands.CreateSet(terminal),
            WriteCommands.CreateDelete(terminal),
            ListingCommands.CreateList(terminal),
            ListingCommands.CreateWatch(terminal),
            LockCommand.Create(terminal),
            ExportCommand.Create(terminal, clock),
            ImportCommand.Create(terminal, clock),
            BackupCommand.CreateBackup(terminal),
            BackupCommand.CreateRestore(terminal),
            ClusterCommand.Create(terminal, clock),
            ReadyCommand.Create(terminal),
            TopCommand.Create(terminal, clock),
            KeyCommand.Create(terminal),
            AccessCommand.Create(terminal, clock),
            AppCommand.Create(terminal, clock),
            PlaygroundCommand.Create(terminal),
            RedisServerProgram.Describe(),
            BenchProgram.Describe(),
            Completion.Create(terminal),
            HelpCommands.CreateVersion(terminal),
            HelpCommands.CreateHelp(terminal),
            Completion.CreateCandidates(terminal),
            recover,
        };
    }

    /// <summary>Returns the error for a name that is no subcommand of <paramref name="parent"/>.</summary>
    public static string Unknown(Command parent, string typed)
    {
        string[] names = [.. HelpText.CommandsOf(parent).Select(command => command.Name)];
        return (MeantByGuess(parent.Name, typed) ?? OptionSpelling.Nearest(typed, names)) is { } near
            ? $"unknown command '{typed}': did you mean '{near}'?"
            : $"unknown command '{typed}': give one of {string.Join(", ", names)}";
    }

    /// <summary>Returns the command for a name that other tools use; null if the name is not among them.</summary>
    private static string? MeantByGuess(string parent, string typed) => (parent, typed.ToLowerInvariant()) switch
    {
        ("gache", "put" or "write") => "set",
        ("gache", "rm" or "remove" or "delete") => "del",
        ("gache", "keys" or "list" or "scan") => "ls",
        ("gache", "status" or "health" or "info") => "cluster show",
        ("gache", var file) when file.EndsWith(".conf", StringComparison.Ordinal) => $"redis-server {typed}",
        ("cluster", "status" or "health" or "info" or "list" or "ls" or "members" or "nodes") => "show",
        _ => null,
    };

    private static string Wrong(ParseResult parse)
    {
        Command command = parse.CommandResult.Command;
        if (command.Subcommands.Count == 0) return TypedLine.Wrong(parse, HelpText.NameOf(command));
        if (parse.UnmatchedTokens is [var typed, ..]) return Unknown(command, typed);
        return $"a command is missing: give one of {string.Join(", ", HelpText.CommandsOf(command).Select(one => one.Name))}";
    }
}
