using System.Text.RegularExpressions;

namespace Gache.Primitives;

/// <summary>Makes text from elsewhere safe for a terminal.</summary>
public static partial class Printable
{
    /// <summary>Returns the text as one line without control characters. Text from a node must not control the user's terminal.</summary>
    public static string Line(string text) => text.Any(char.IsControl)
        ? string.Create(text.Length, text, (line, source) =>
        {
            for (int i = 0; i < line.Length; i++) line[i] = char.IsControl(source[i]) ? ' ' : source[i];
        })
        : text;

    /// <summary>Hides the password of each <c>USER:PASSWORD@HOST</c> in a message that repeats what was typed.</summary>
    public static string WithoutPasswords(string message) => Password().Replace(message, "***");

    // The password follows a scheme or a colon. In a quoted address it may have blanks.
    [GeneratedRegex(@"(?<=://|:(?!//))(\S+(?=@)|(?<= '[^\s']*)[^']+(?=@[^\s']+'))")]
    private static partial Regex Password();
}
