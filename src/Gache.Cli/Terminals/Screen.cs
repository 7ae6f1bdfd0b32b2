using Spectre.Console;

namespace Gache.Cli.Terminals;

/// <summary>A terminal on which progress can be redrawn in place.</summary>
internal static class Screen
{
    /// <summary>Returns a console that draws on the output of <paramref name="terminal"/>, in colours if it has them.</summary>
    public static IAnsiConsole Of(Terminal terminal) => AnsiConsole.Create(new AnsiConsoleSettings
    {
        Out = new AnsiConsoleOutput(terminal.Output),
        ColorSystem = terminal.HasColour ? ColorSystemSupport.Detect : ColorSystemSupport.NoColors,
    });
}
