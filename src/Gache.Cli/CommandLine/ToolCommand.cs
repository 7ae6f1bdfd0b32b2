using System.CommandLine;
using System.CommandLine.Help;
using Gache.Cli.Keys;
using Gache.Cli.Operate.Words;
using Gache.Cli.Terminals;

namespace Gache.Cli.CommandLine;

/// <summary>The commands of the tool.</summary>
internal static class ToolCommand
{
    private static readonly Terminal Silent = new(TextReader.Null, TextWriter.Null, TextWriter.Null, IsScreen: false, CanAsk: false, HasColour: false);

    /// <summary>Returns true if this is one of the commands. All other words belong to <see cref="OtherProgram">other programs</see>.</summary>
    public static bool Has(string word) => Create(Silent, TimeProvider.System).Subcommands.Any(command => command.Name == word);

    /// <summary>Parses the command line and runs the command.</summary>
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] args, Terminal terminal, TimeProvider clock)
    {
        ParseResult parse = TypedLine.Read(Create(terminal, clock), args);
        if (parse.Errors.Count > 0) return terminal.Refuse(ToolExitCode.Usage, Wrong(parse));
        return await parse.InvokeAsync(new InvocationConfiguration
        {
            Output = terminal.Output,
            Error = terminal.Errors,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = null, // each command handles signals itself
        }).ConfigureAwait(false);
    }

    private static Command Create(Terminal terminal, TimeProvider clock)
    {
        // No RootCommand: its name would be the name of its file, which nobody types.
        var gache = new Command("gache", "Commands for operators. Without one of these commands, gache starts a node; see gache --help.");
        gache.Options.Add(new HelpOption("--help", "-h", "-?") { Recursive = true });
        gache.Subcommands.Add(PlaygroundWord.Create(terminal));
        gache.Subcommands.Add(LockWord.Create(terminal));
        gache.Subcommands.Add(ClusterWord.Create(terminal, clock));
        gache.Subcommands.Add(KeyWord.Create(terminal));
        gache.Subcommands.Add(AccessWord.Create(terminal, clock));
        return gache;
    }

    private static string Wrong(ParseResult parse)
    {
        Command command = parse.CommandResult.Command;
        if (command.Subcommands.Count == 0) return TypedLine.Wrong(parse);
        string words = string.Join(", ", command.Subcommands.Select(word => word.Name));
        return parse.UnmatchedTokens.Count == 0 ? $"a command is missing: give one of {words}" : $"'{parse.UnmatchedTokens[0]}' is not a command here: give one of {words}";
    }
}
