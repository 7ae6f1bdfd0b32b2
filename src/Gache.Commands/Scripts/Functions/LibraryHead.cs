using System.Text;

namespace Gache.Commands.Scripts.Functions;

/// <summary>The first line of a library of functions, such as <c>#!lua name=jobs</c>.</summary>
public static class LibraryHead
{
    /// <summary>The longest name of a library or a function. It becomes a part of a key.</summary>
    public const int MaxNameBytes = 1_024;

    private const string NameOption = "name=";

    /// <summary>Returns true if a text begins as a library does. No script for <c>EVAL</c> can.</summary>
    public static bool IsIn(ReadOnlySpan<byte> text) => Read(text, out _, out _) is null;

    /// <summary>Returns the name of a library; it is empty if the text has none.</summary>
    public static string NameOf(ReadOnlySpan<byte> text)
    {
        _ = Read(text, out string name, out _);
        return name;
    }

    /// <summary>Reads the line. Returns the error, or null.</summary>
    /// <param name="text">The library.</param>
    /// <param name="name">Its name.</param>
    /// <param name="body">The rest. It begins with the line end, so that errors name the right line.</param>
    internal static RespError? Read(ReadOnlySpan<byte> text, out string name, out ReadOnlySpan<byte> body)
    {
        name = "";
        body = Script.WithoutByteOrderMark(text);
        if (!body.StartsWith("#!"u8)) return "ERR Missing library metadata";
        int end = body.IndexOf((byte)'\n');
        if (end < 0) return "ERR Invalid library metadata";
        string[] parts = Encoding.UTF8.GetString(body[..end]).Split([' ', '\t', '\r'], StringSplitOptions.RemoveEmptyEntries);
        body = body[end..];
        for (int i = 1; i < parts.Length; i++)
        {
            if (!parts[i].StartsWith(NameOption, StringComparison.OrdinalIgnoreCase))
                return $"ERR Invalid metadata value given: {parts[i]}";

            if (i > 1) return "ERR Invalid metadata value, name argument was given multiple times";
        }

        if (parts.Length == 1) return "ERR Library name was not given";
        name = parts[1][NameOption.Length..];
        if (name is ['"', .., '"'] or ['\'', .., '\'']) name = name[1..^1];
        bool isLua = parts[0].Equals("#!lua", StringComparison.OrdinalIgnoreCase);
        return ErrorOfName(name) ?? (isLua ? null : $"ERR Engine '{parts[0][2..]}' not found");
    }

    /// <summary>Returns the error for a wrong name of a library or a function; else null.</summary>
    internal static RespError? ErrorOfName(string name) =>
        name.Length > MaxNameBytes
            ? new RespError(ErrorKind.NameLength, $"ERR a library or function name must not be longer than {MaxNameBytes} bytes")
        : name.Length > 0 && name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter == '_') ? null
        : "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long";
}
