using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;

namespace Gache.Server.Tests;

/// <summary>Runs a command of <c>gache</c> in this process, as a script does.</summary>
internal static class TypedCommand
{
    public static Task<int> RunAsync(string[] line, TextWriter output, TextWriter errors) => GacheCommand.RunAsync(
        line, new Terminal(TextReader.Null, output, errors, IsScreen: false, CanAsk: false, HasColour: false), TimeProvider.System);
}
