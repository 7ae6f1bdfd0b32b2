using System.Text;

namespace Gache.Commands.Tests;

/// <summary>Makes random commands from the rows of the table, so that a new command needs no line here.</summary>
internal static class RandomLines
{
    /// <summary>The keys. They are in one slot.</summary>
    public static readonly string[] Keys = ["{t}a", "{t}b", "{t}c"];

    /// <summary>The commands that use only the keys that they name.</summary>
    public static readonly CommandRow[] OnKeys = [.. CommandTable.All.Where(static row => row.Keys is { First: > 0, AreFixed: true })];

    private static readonly string[] Values =
        ["1", "1", "2", "2", "50", "5000", "0", "-1", "007", "x", "", "9223372036854775807", "-9223372036854775808"];

    private static readonly string[] Paths = ["$", "$", ".", "$.a"];

    private static readonly string[] FieldTypes = ["u1", "u8", "i5", "u63", "i64", "u64"];

    /// <summary>Returns a command with the right arity. Its other arguments may be wrong.</summary>
    public static string[] Next(Random random, IReadOnlyList<CommandRow> rows)
    {
        CommandRow row = rows[random.Next(rows.Count)];
        string[] subcommands = [.. row.PlainSyntax.Split(' ').TakeWhile(static word => word == "|" || IsName(word)).Where(IsName)];
        string[][] options =
        [
            .. row.PlainSyntax.Split('[', ']', '|').Select(static part => part.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Where(part => part.Length > 0 && IsName(part[0]) && !subcommands.Contains(part[0])),
        ];
        bool hasOptionalValues = options.Length == 0 || row.PlainSyntax.Contains("[first", StringComparison.Ordinal);
        int count = Math.Abs(row.Arity) + (row.Arity < 0 && hasOptionalValues ? random.Next(3) : 0);
        List<string> words = [row.Name];
        int keysEnd = row.Keys.In(ArgsOf([.. Enumerable.Repeat("", count)])).End;
        for (int i = 1; i < count; i++)
        {
            bool isKey = i >= row.Keys.First && i < keysEnd && (i - row.Keys.First) % row.Keys.Step == 0;
            bool isPath = i == 2 && row.Group == CommandGroup.Json;
            words.Add(Pick(isKey ? Keys : isPath ? Paths : i == 1 && subcommands.Length > 0 ? subcommands : Values));
        }

        for (int left = options.Length > 0 && row.Arity < 0 ? random.Next(3) : 0; left > 0; left--)
            words.AddRange(Pick(options).Select(word => IsName(word) ? word : Pick(word == "type" ? FieldTypes : Values)));

        return [.. words];

        T Pick<T>(T[] choices) => choices[random.Next(choices.Length)];

        static bool IsName(string word) => word.Length > 1 && word.All(static one => char.IsUpper(one) || char.IsDigit(one));
    }

    /// <summary>Returns a command as a function gets it.</summary>
    public static RespArgs ArgsOf(params string[] words)
    {
        var places = new ArgPlace[words.Length];
        for (int i = 0, at = 0; i < words.Length; at += words[i++].Length) places[i] = new ArgPlace(at, words[i].Length);
        return new RespArgs(Encoding.Latin1.GetBytes(string.Concat(words)), places, 0, places.Length);
    }
}
