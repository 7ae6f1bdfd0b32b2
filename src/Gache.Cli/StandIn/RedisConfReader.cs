using System.Text;
using Gache.Commands;
using Gache.Primitives.Files;
using Gache.Server.Resp;

namespace Gache.Cli.StandIn;

/// <summary>Reads Redis's command line and its files into one list of directives.</summary>
internal sealed class RedisConfReader
{
    private const int MaxFileBytes = 4 << 20;
    private const int MaxDepth = 16;
    private const int MaxTotalChars = 8 << 20;
    private const int MaxFiles = 10_000;

    private readonly List<Directive> directives = [];
    private readonly HashSet<string> open = [];
    private string folder;
    private int totalChars;
    private int files;

    private RedisConfReader(string folder) => this.folder = folder;

    /// <summary>Returns the directives in Redis's order: the file, stdin, the arguments. Each <c>dir</c> is an absolute path.</summary>
    /// <exception cref="StartException">A file or a line cannot be read.</exception>
    public static IReadOnlyList<Directive> Read(string[] args, string workingFolder)
    {
        var reader = new RedisConfReader(workingFolder);
        args = [.. args.Where(static arg => arg != "\r").Select(static arg => arg.TrimEnd('\r'))]; // a script from Windows
        int first = args is ["-" or [not '-', ..], ..] ? 1 : 0;
        int end = args.Length > first && args[^1] == "-" ? args.Length - 1 : args.Length;
        if (first == 1 && args[0] != "-") reader.ReadFile(Path.GetFullPath(args[0], workingFolder), null, 0);
        if (args is ["-", ..] or [.., "-"]) reader.ReadFile("/dev/stdin", null, 0);
        for (int at = first; at < end;) reader.ReadArgument(args[..end], ref at);
        return reader.directives;
    }

    private static bool IsName(string arg) => arg is ['-', '-', _, ..];

    private static string[] Split(string line, string place)
    {
        var places = new ArgPlace[8];
        if (InlineCommand.Split(Encoding.UTF8.GetBytes($"{line}\n"), ref places, 0, out RespArgs args) is null)
            return [.. Enumerable.Range(0, args.Count).Select(i => Encoding.UTF8.GetString(args.Span(i)))];

        throw new StartException(args.Count == 0
            ? $"{place}: a quote is not closed, or a closing quote is not followed by a space"
            : $"{place}: the line does not begin with a valid setting name. Use only ASCII spaces, and save the file as UTF-8");
    }

    private void ReadArgument(string[] args, ref int at)
    {
        string place = $"argument {at + 1}", arg = args[at++];
        if (!IsName(arg) || !char.IsAsciiLetter(arg[2]))
            throw new StartException(
                $"{place}: a setting must begin with two dashes, as in --port 6379. A configuration file must be the first argument");

        bool hasEquals = arg.Split(' ')[0].Contains('=', StringComparison.Ordinal);
        List<string> parts = [.. hasEquals ? arg[2..].Split('=', 2) : Split(arg[2..], place)];
        string name = parts[0].ToLowerInvariant();

        // A first value may begin with dashes, as a password may. But shells and YAML often drop the empty value of --save "".
        if (parts.Count == 1 && at < args.Length && name != "save") parts.Add(args[at++]);
        while (at < args.Length && !IsName(args[at])) parts.Add(args[at++]);
        if (parts.Count == 1 && name == "save") parts.Add("");
        if (parts is [_, var value, ..] && IsName(value) && name is not ("requirepass" or "sentinel"))
            throw new StartException($"{place}: {name}: the value is missing");
        Add(new Directive(place, name, [.. parts.Skip(1)]), 0);
    }

    private void ReadFile(string path, Directive? include, int depth)
    {
        if (!open.Add(path) || depth > MaxDepth) throw include!.Refuse("the files include each other in a loop: remove this line");
        string text;
        try
        {
            text = UserFile.ReadText(path, MaxFileBytes);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            string why = $"{path} cannot be read: {failure.Message}";
            throw include?.Refuse(why) ?? new StartException(why);
        }

        if ((totalChars += text.Length) > MaxTotalChars || ++files > MaxFiles)
            throw new StartException(
                $"{include?.Place ?? path}: the included files are too large or too many. Include each file only once");

        int number = 0;
        foreach (string whole in text.Split(["\r\n", "\n", "\r"], StringSplitOptions.None))
        {
            string place = $"{path}, line {++number}", line = whole.TrimStart('\uFEFF').TrimStart(); // joined files have several marks
            if (line is "" or ['#', ..]) continue;
            string[] parts = Split(line, place);
            Add(new Directive(place, parts[0].ToLowerInvariant(), parts[1..]), depth);
        }

        open.Remove(path);
    }

    private void Add(Directive directive, int depth)
    {
        if (!directive.Name.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_'))
            throw new StartException($"{directive.Place}: write the name of a setting, a space, and its value");
        if (directive.Values.Any(static value => value.AsSpan().ContainsAny('\0', '\uFFFD')))
            throw directive.Refuse("the value is not UTF-8 text: save the file as UTF-8");

        if (directive.Name == "dir" && string.IsNullOrWhiteSpace(directive.Value))
            throw directive.Refuse("the value is empty, perhaps because a variable is not set. Give a directory");

        // Redis changes its working folder at once, so this also moves the includes that follow.
        if (directive.Name == "dir") directive = directive with { Values = [folder = Path.GetFullPath(directive.Value, folder)] };
        if (directive.Name == "include") Include(directive, depth + 1);
        else directives.Add(directive);
    }

    private void Include(Directive include, int depth)
    {
        try
        {
            string path = Path.GetFullPath(include.Value, folder);
            foreach (string file in IsPattern(include.Value) ? Expand(path) : [path]) ReadFile(file, include, depth);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw include.Refuse(failure.Message);
        }
    }

    private static bool IsPattern(string path) => path.AsSpan().ContainsAny('*', '?', '[');

    /// <summary>Returns the paths that match a pattern, in their order. As in a shell, a star skips hidden files.</summary>
    private static IEnumerable<string> Expand(string pattern)
    {
        if (!IsPattern(pattern) || Path.Exists(pattern)) return [pattern];
        byte[] wanted = Encoding.UTF8.GetBytes(Path.GetFileName(pattern));
        return Expand(Path.GetDirectoryName(pattern)!).Where(Directory.Exists).SelectMany(Directory.GetFileSystemEntries)
            .Where(path => Matches(Encoding.UTF8.GetBytes(Path.GetFileName(path)))).Order(StringComparer.Ordinal);

        bool Matches(byte[] name) => Glob.IsMatch(wanted, name, ignoresCase: false) && (name[0] != '.' || wanted[0] == '.');
    }
}
