using System.Text;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>The search for a command by its name.</summary>
public sealed class CommandIndexTests
{
    [Fact]
    public void Any_byte_in_any_place_of_a_name_finds_what_a_comparison_finds()
    {
        string[] names = ["A", "AB", "GET", "SET", "HGET", "A.B_1", "HGETALL", "JSON.GET", "ZRANGEBYSCORE", "GEORADIUSBYMEMBER_RO"];
        CommandRow[] rows = [.. names.Select(RowOf)];
        var index = new CommandIndex<CommandRow>(rows);
        foreach (string name in names)
        {
            for (int at = 0; at <= name.Length; at++)
            {
                Check(name[..at]);
                for (char other = '\0'; other <= byte.MaxValue; other++)
                {
                    Check(name.Insert(at, $"{other}"));
                    if (at < name.Length) Check(name.Remove(at, 1).Insert(at, $"{other}"));
                }
            }
        }

        void Check(string name)
        {
            byte[] bytes = Encoding.Latin1.GetBytes(name);
            Assert.Same(Array.Find(rows, row => Ascii.EqualsIgnoreCase(bytes, row.Name)), index.Find(bytes));
        }
    }

    [Fact]
    public void Two_rows_must_not_have_one_name() =>
        Assert.Throws<ArgumentException>(static () => new CommandIndex<CommandRow>([RowOf("GET"), RowOf("GET")]));

    private static CommandRow RowOf(string name) => new(name, CommandGroup.Strings, "", 1, "");
}
