using System.Globalization;
using Gache.Primitives;

namespace Gache.Cli.Playground;

/// <summary>Prints whole lines. A node's lines begin with its name.</summary>
/// <remarks>Calls <c>onGone</c> when nobody reads the output any more.</remarks>
internal sealed class LinePrinter(TextWriter output, bool hasColour, IReadOnlyList<NodePlan> nodes, Action onGone)
{
    /// <summary>Escape codes of colours that are easy to tell apart on dark and light backgrounds. Red is left out, because it means an error.</summary>
    private static readonly int[] Colours = [36, 33, 35, 32, 34, 96, 93, 95, 92, 94];

    private readonly Lock gate = new();
    private readonly int width = nodes.Max(node => node.Name.Length);

    /// <summary>Prints a line of the playground itself.</summary>
    public void Say(string line) => Write(line);

    /// <summary>Prints a line that comes from a node or is about it.</summary>
    public void Say(NodePlan node, string line)
    {
        string name = node.Name.PadRight(width);
        string colour = Colours[(node.Number - 1) % Colours.Length].ToString(CultureInfo.InvariantCulture);
        Write(hasColour ? $"\e[{colour}m{name} |\e[0m {Printable.Line(line)}" : $"{name} | {Printable.Line(line)}");
    }

    private void Write(string line)
    {
        lock (gate)
        {
            try
            {
                output.WriteLine(line);
            }
            catch (IOException)
            {
                onGone();
            }
        }
    }
}
