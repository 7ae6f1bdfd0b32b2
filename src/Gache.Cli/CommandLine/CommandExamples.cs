using System.CommandLine;
using System.Runtime.CompilerServices;

namespace Gache.Cli.CommandLine;

/// <summary>Attaches examples to commands. The help and the man page show them, and a test parses each of them.</summary>
internal static class CommandExamples
{
    private static readonly ConditionalWeakTable<Command, string[]> Lines = [];

    /// <summary>Gives a command its examples, each a line for a shell. Returns the command.</summary>
    public static Command WithExamples(this Command command, params string[] lines)
    {
        Lines.AddOrUpdate(command, lines);
        return command;
    }

    /// <summary>Returns the examples of a command. A group without examples of its own has the first one of each subcommand.</summary>
    public static IReadOnlyList<string> Examples(this Command command) =>
        Lines.TryGetValue(command, out string[]? lines) ? lines : [.. command.Subcommands.SelectMany(inner => inner.Examples().Take(1))];
}
