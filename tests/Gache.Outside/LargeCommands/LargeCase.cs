using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;

namespace Gache.Outside.LargeCommands;

/// <summary>A command that both servers get.</summary>
/// <param name="Line">
/// Its arguments. One with spaces stands in double quotes. <c>[0 9 % m:#]</c> repeats arguments for the numbers from 1 to 9:
/// <c>%</c> is the number, and <c>#</c> is the number with eight digits.
/// </param>
/// <param name="Agreement">The part of the replies that must agree.</param>
internal sealed partial record LargeCase(string Line, Agreement Agreement = Agreement.Exact)
{
    /// <summary>The command's name.</summary>
    public string Name => Line.Split(' ')[0];

    /// <summary>A command with the same effect and reply, if Redis lacks this one; else null.</summary>
    public LargeCase? Equivalent { get; init; }

    public static implicit operator LargeCase(string line) => new(line);

    /// <summary>Returns the bytes of the command.</summary>
    public byte[] Encode()
    {
        var text = new StringBuilder();
        int count = 0;
        foreach (string argument in Parts().Matches(Line).SelectMany(static part => Expand(part.Value)))
        {
            text.Append('$').Append(argument.Length).Append("\r\n").Append(argument).Append("\r\n");
            count++;
        }

        return Encoding.ASCII.GetBytes($"*{count}\r\n{text}");
    }

    private static IEnumerable<string> Expand(string part)
    {
        if (part[0] != '[') return [part.Trim('"')];
        string[] words = part[1..^1].Replace("%", "{0}", StringComparison.Ordinal).Replace("#", "{0:D8}", StringComparison.Ordinal).Split();
        int after = int.Parse(words[0], CultureInfo.InvariantCulture), last = int.Parse(words[1], CultureInfo.InvariantCulture);
        CompositeFormat[] formats = [.. words.Skip(2).Select(CompositeFormat.Parse)];
        return Enumerable.Range(after + 1, last - after)
            .SelectMany(_ => formats, static (number, format) => string.Format(CultureInfo.InvariantCulture, format, number));
    }

    [GeneratedRegex(@"""[^""]*""|\[[^\]]*\]|\S+")]
    private static partial Regex Parts();
}
