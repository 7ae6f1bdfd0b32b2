using System.CommandLine;
using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;
using Gache.Primitives;
using Gache.Server.Hosting;

namespace Gache.Cli.Help;

/// <summary>The commands <c>gache help</c> and <c>gache version</c>.</summary>
internal static class HelpCommands
{
    /// <summary>Creates <c>gache help</c>.</summary>
    public static Command CreateHelp(Terminal terminal)
    {
        var names = new Argument<string[]>("COMMAND") { Description = "The command, as in cluster move", Arity = ArgumentArity.ZeroOrMore };
        var man = new Option<bool>("--man") { Description = "Prints the help of all commands as a man page" };
        var help = new Command("help", "Shows the help of a command.") { names, man };
        help.SetAction(parse =>
        {
            Command command = parse.RootCommandResult.Command;
            foreach (string name in parse.GetValue(names) ?? [])
            {
                if (command.Subcommands.FirstOrDefault(inner => inner.Name == name) is not { } named)
                {
                    string why = command.Subcommands.Count > 0 ? GacheCommand.Unknown(command, name) : $"{command.Name} has no commands";
                    return terminal.Refuse(ToolExitCode.Usage, why);
                }

                command = named;
            }

            terminal.Output.Write(parse.GetValue(man) ? ManPage.Write(parse.RootCommandResult.Command) : HelpText.Of(command));
            return ToolExitCode.Done;
        });
        return help.WithExamples("gache help cluster move", "gache help --man | man -l -");
    }

    /// <summary>Creates <c>gache version</c>.</summary>
    public static Command CreateVersion(Terminal terminal)
    {
        var version = new Command("version", "Prints the version of this program.");
        version.SetAction(_ =>
        {
            if (terminal.IsJson) terminal.WriteJson(json => json.WriteString("version", ServerProcess.Version));
            else terminal.Output.WriteLine($"gache {ServerProcess.Version}");
        });
        return version.WithExamples("gache version");
    }
}
