using System.Text;
using Gache.Commands.Types;
using Gache.Store;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>Checks the description of each type against its commands. A new type joins these tests by itself.</summary>
public sealed class DataTypeTests
{
    public static TheoryData<ValueKind> Kinds => [.. Enum.GetValues<ValueKind>()];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void A_type_is_found_by_its_name_in_any_case(ValueKind kind) =>
        Assert.Equal(kind, DataType.Find(Encoding.UTF8.GetBytes(DataType.Of(kind).Name.ToUpperInvariant()))?.Kind);

    [Fact]
    public void An_unknown_name_or_number_is_no_type()
    {
        Assert.Null(DataType.Find("none"u8));
        Assert.True(DataType.All[^1].Kind.IsKnown());
        Assert.False((DataType.All[^1].Kind + 1).IsKnown());
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public void The_described_commands_create_a_key_and_read_its_restored_copy(ValueKind kind)
    {
        using var keys = new TestKeys();
        DataType type = DataType.Of(kind);
        (string added, string page) = type.Shape switch
        {
            ItemShape.Whole => ("7", "7"),
            ItemShape.Element => ("a", "*1 a"),
            ItemShape.Pair => ("a 7", "*2 a 7"),
            ItemShape.Scored => ("7 a", "*2 a 7"),
            ItemShape.Entry => ("1-1 a 7", "*1 *2 1-1 *2 a 7"),
        };
        keys.Ask($"{LineOf(type.AddCommand)} {added}");
        string payload = keys.Run(RandomLines.ArgsOf("DUMP", "k")).Reply.Split("\r\n", 2)[1][..^2];
        Assert.Equal("+OK", keys.Ask("RESTORE", "k", "0", payload, "REPLACE"));

        keys.Play($"TYPE k => +{type.Name} | {LineOf(type.SizeCommand)} => :1");
        Assert.Contains(page, keys.Ask(LineOf(type.ReadCommand)), StringComparison.Ordinal);
        Assert.Equal(type.Paging == Paging.ByScan ? $"*2 0 {page}" : page, keys.Ask(LineOf(type.PageCommand(0, 10))));
    }

    private static string LineOf(CommandTemplate command) => string.Join(' ', command.For([(byte)'k']).Select(Encoding.UTF8.GetString));
}
