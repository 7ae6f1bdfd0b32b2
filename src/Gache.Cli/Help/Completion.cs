using System.CommandLine;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Server.Options;

namespace Gache.Cli.Help;

/// <summary>Completion for shells. The scripts ask the program for candidates, so they fit every version.</summary>
/// <remarks>If there is no candidate, each shell completes the names of files.</remarks>
internal static class Completion
{
    private const string Bash = """
        _gache() {
            mapfile -t COMPREPLY < <("$1" complete -- "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
        }
        complete -o default -F _gache gache ./gache
        """;

    private const string Zsh = """
        #compdef gache
        _gache() {
            local -a found
            found=(${(f)"$("${words[1]}" complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)"})
            if (( $#found )); then compadd -a found; else _files; fi
        }
        if [[ $funcstack[1] == _gache ]]; then _gache "$@"; else compdef _gache gache; fi
        """;

    private const string Fish = """
        function __gache_candidates
            set -l typed (commandline -opc)
            set -l begun (commandline -ct)
            $typed[1] complete -- $typed[2..] "$begun" 2>/dev/null
        end
        complete -c gache -n 'count (__gache_candidates) >/dev/null' -f -a '(__gache_candidates)'
        """;

    private static readonly Dictionary<string, string> Scripts = new() { ["bash"] = Bash, ["zsh"] = Zsh, ["fish"] = Fish };

    /// <summary>Creates <c>gache completion</c>, which prints the script for a shell.</summary>
    public static Command Create(Terminal terminal)
    {
        var shell = new Argument<string>("SHELL") { Description = "bash, zsh or fish" };
        var command = new Command("completion", "Prints a shell completion script.") { shell };
        command.SetAction(parse =>
        {
            string name = parse.GetRequiredValue(shell);
            if (!Scripts.TryGetValue(Path.GetFileName(name).ToLowerInvariant(), out string? script))
                return terminal.Refuse(ToolExitCode.Usage, $"there is no completion for '{name}': give bash, zsh or fish");
            terminal.Output.WriteLine(script);
            return ToolExitCode.Done;
        });
        return command.WithExamples("source <(gache completion bash)", "gache completion fish > ~/.config/fish/completions/gache.fish");
    }

    /// <summary>Creates the hidden command that the scripts call. It gets the arguments up to the cursor.</summary>
    public static Command CreateCandidates(Terminal terminal)
    {
        var typed = new Argument<string[]>("TYPED") { Arity = ArgumentArity.OneOrMore };
        var command = new Command("complete", "Prints the candidates for the last argument.") { typed };
        command.Hidden = true;
        command.SetAction(parse =>
        {
            string[] line = parse.GetRequiredValue(typed);
            foreach (string candidate in Candidates(parse.RootCommandResult.Command, line[..^1], line[^1]))
            {
                if (candidate.StartsWith(line[^1], StringComparison.Ordinal)) terminal.Output.WriteLine(candidate);
            }
        });
        return command;
    }

    private static IEnumerable<string> Candidates(Command root, string[] before, string begun)
    {
        bool isOption = begun.StartsWith('-');
        if (before.Contains("--")) return [];
        if (NodeProgram.IsMeant([.. before, begun]))
            return isOption ? OptionTable.Rows.Where(row => row.IsShown).Select(row => row.Flag).Concat(["--help", "--version"]) : [];
        if (before is ["completion"] && !isOption) return Scripts.Keys;

        Command command = root;
        foreach (string name in before is ["help", .. string[] topic] && !isOption ? topic : before)
            command = command.Subcommands.FirstOrDefault(inner => inner.Name == name) ?? command;
        if (isOption) return HelpText.OptionsOf(command).Select(option => option.Name);
        return HelpText.CommandsOf(command).Select(inner => inner.Name);
    }
}
