using System.Text;
using Gache.Commands;

namespace Gache.Node.Top;

/// <summary>Names a group of equal errors.</summary>
/// <param name="Command">The command, as in the table of commands.</param>
/// <param name="Code">The first word of a Redis error, or an HTTP status. It never comes from a client.</param>
/// <param name="Text">The beginning of the message. A script may have put any value into it (P13).</param>
internal readonly record struct ErrorLabel(string Command, string Code, string Text)
{
    private const int MaxTextLength = 80;

    /// <summary>Returns the label of a Redis error. Its text ends before a quoted argument, which could be a password.</summary>
    public static ErrorLabel Of(string command, RespError error)
    {
        ReadOnlySpan<char> text = error.Text.AsSpan(error.Code.Length);
        text = text[..Math.Min(text.Length, MaxTextLength)];
        if (text.IndexOf(" '", StringComparison.Ordinal) is >= 0 and var quote) text = text[..quote];
        string rest = error.Code.Length + text.Length < error.Text.Length ? " …" : "";
        return new ErrorLabel(command, error.Code.IsEmpty ? "script" : error.Code.ToString(), $"{text.Trim()}{rest}");
    }

    /// <summary>Reads what <see cref="Encode"/> wrote.</summary>
    public static ErrorLabel Parse(byte[] name) =>
        Encoding.UTF8.GetString(name).Split('\n', 3) is [var command, var code, var text] ? new(command, code, text) : new("", "", "");

    /// <summary>Returns the name of its row.</summary>
    public byte[] Encode() => Encoding.UTF8.GetBytes($"{Command}\n{Code}\n{Text}");
}
