using System.Text;

namespace Gache.Commands.Acl;

/// <summary>A pattern of keys or channels in a rule: a whole name, or a prefix with a star.</summary>
/// <param name="Text">The pattern as the rule has it.</param>
/// <param name="Beginning">The name or the prefix, without escapes.</param>
/// <param name="IsPrefix">True if the pattern ends with a star.</param>
/// <param name="Access">What the user may do with the names that match.</param>
public sealed record NamePattern(string Text, ReadOnlyMemory<byte> Beginning, bool IsPrefix, KeyAccess Access)
{
    /// <summary>The most characters of a pattern.</summary>
    public const int MaxLength = 1_024;

    /// <summary>True if the pattern allows everything with every name.</summary>
    public bool IsAll => Text == "*" && Access == KeyAccess.ReadWrite;

    /// <summary>Reads a pattern. Returns null unless it is a whole name or a prefix, in UTF-8 and without blanks.</summary>
    public static NamePattern? Parse(string text, KeyAccess access)
    {
        if (text.Length is 0 or > MaxLength || text.Any(static c => c is <= ' ' or '\uFFFD')) return null;
        var literal = new StringBuilder();
        bool isPrefix = false;
        for (int i = 0; i < text.Length; i++)
        {
            bool isLast = i == text.Length - 1;
            if (text[i] == '*' && isLast) isPrefix = true;
            else if (text[i] is '*' or '?' or '[') return null;
            else literal.Append(text[i] == '\\' && !isLast ? text[++i] : text[i]);
        }

        return new NamePattern(text, Encoding.UTF8.GetBytes(literal.ToString()), isPrefix, access);
    }

    /// <summary>Returns the pattern for all names with a prefix. A star in the prefix stays a plain character.</summary>
    public static string TextOfPrefix(ReadOnlySpan<byte> prefix) =>
        string.Concat(Encoding.UTF8.GetString(prefix).Select(static c => c is '*' or '?' or '[' or '\\' ? $"\\{c}" : $"{c}")) + "*";

    /// <summary>Returns true if the pattern allows this use of a name, or of all names that begin with it.</summary>
    public bool Allows(KeyAccess access, ReadOnlySpan<byte> name, bool isPrefix) =>
        (Access & access) == access && (IsPrefix ? name.StartsWith(Beginning.Span) : !isPrefix && name.SequenceEqual(Beginning.Span));
}
