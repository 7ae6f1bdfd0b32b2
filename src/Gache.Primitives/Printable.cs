namespace Gache.Primitives;

/// <summary>Makes text from elsewhere safe for a terminal.</summary>
public static class Printable
{
    /// <summary>Returns the text as one line without control characters. Text from a node must not control the user's terminal.</summary>
    public static string Line(string text) => text.Any(char.IsControl)
        ? string.Create(text.Length, text, (line, source) =>
        {
            for (int i = 0; i < line.Length; i++) line[i] = char.IsControl(source[i]) ? ' ' : source[i];
        })
        : text;
}
