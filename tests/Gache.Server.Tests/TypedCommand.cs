using Gache.Cli.CommandLine;
using Gache.Cli.Terminals;

namespace Gache.Server.Tests;

/// <summary>Runs a command of <c>gache</c> in this process, as a script does, or as a person who types an answer.</summary>
internal static class TypedCommand
{
    public static Task<int> RunAsync(string[] line, TextWriter output, TextWriter errors, string? answer = null) => GacheCommand.RunAsync(
        line,
        new Terminal(new StringReader(answer ?? ""), output, errors, IsScreen: false, CanAsk: answer is not null, HasColour: false),
        TimeProvider.System);
}
