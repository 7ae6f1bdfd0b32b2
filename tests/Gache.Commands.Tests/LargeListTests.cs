using Gache.Primitives;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;
using Xunit;

namespace Gache.Commands.Tests;

/// <summary>The costs of commands on large lists, and large lists that are one packed value.</summary>
public sealed class LargeListTests : IDisposable
{
    /// <summary>Elements share runs, so a change may log a whole run.</summary>
    private const int MostLoggedBytes = 200 + ListRun.MaxBytes;

    private readonly TestKeys keys = new() { MaxValueBytes = StoreLimits.MaxValueBytes };

    [Fact]
    public void A_hundred_thousand_elements_fit_a_long_command_and_a_small_change_of_them_costs_little()
    {
        keys.IsLong = true;
        Assert.Equal(":100000", keys.Ask(["RPUSH", "k", .. Enumerable.Range(0, 100_000).Select(static n => n % 2 == 0 ? $"{n}" : "odd")]));
        Assert.EndsWith("\r\n99998\r\n$3\r\nodd\r\n", keys.Run(Args("LRANGE k 0 -1")).Reply, StringComparison.Ordinal);
        keys.Play("SORT k ALPHA DESC LIMIT 50000 1 => *1 99998");

        keys.IsLong = false;
        string[] cheap =
        [
            "LPUSH k a", "RPUSH k z", "LINSERT k AFTER 2 b", "LSET k 50000 c", "LINDEX k 70000", "LRANGE k 70000 70001", "LREM k 1 b",
            "LREM k -1 z", "LPOS k odd RANK -2", "RPOPLPUSH k k", "LMOVE k k LEFT RIGHT", "LTRIM k 1 -1", "RPUSH k odd", "RPOP k",
        ];
        foreach (string line in cheap)
        {
            keys.Ask(line);
            Assert.InRange(keys.LoggedBytes, 0, MostLoggedBytes);
        }

        // One pass over the list for each of these commands would exceed the budget.
        Assert.Equal(CommandEnd.Done, keys.Run([.. Enumerable.Repeat(cheap, 20).SelectMany(static lines => lines).Select(Args)]).End);
        keys.IsLong = true;
        keys.Play("LTRIM k 0 49999 => +OK");
        Assert.InRange(keys.LoggedBytes, 1, MostLoggedBytes);
        keys.Play("LLEN k => :50000");
    }

    [Fact]
    public void A_large_packed_list_is_converted_by_its_first_change_as_a_long_command()
    {
        StorePacked(40_000, elementBytes: 100);
        keys.Play("EXPIRE k 100 => :1 | LLEN k => :40000 | OBJECT ENCODING k => listpack");
        Assert.Equal(CommandEnd.TooMuchWork, keys.Run(Args("RPUSH k a")).End);
        keys.IsLong = true;
        keys.Play("RPUSH k a => :40001 | OBJECT ENCODING k => quicklist | TTL k => :100 | RPOP k => a");
    }

    [Theory]
    [InlineData(300_000, 1)]
    [InlineData(8_000, 1_040)]
    public void A_huge_packed_list_is_converted(int count, int elementBytes)
    {
        StorePacked(count, elementBytes);
        keys.Play($"LPUSH k a b => :{count + 2} | LPOP k => b | OBJECT ENCODING k => quicklist");
        keys.Play("LTRIM k 0 999 => +OK | OBJECT ENCODING k => quicklist | LPOP k => a");
    }

    [Fact]
    public void Above_the_memory_limit_a_pop_does_not_convert_a_packed_list()
    {
        StorePacked(1_000, elementBytes: 1);
        keys.HasSpace = false;
        keys.Play("LPOP k => x | OBJECT ENCODING k => listpack");
        keys.HasSpace = true;
        keys.Play("LPOP k => x | OBJECT ENCODING k => quicklist | LLEN k => :998");
    }

    public void Dispose() => keys.Dispose();

    private static RespArgs Args(string line) => RandomLines.ArgsOf(line.Split(' '));

    private void StorePacked(int count, int elementBytes)
    {
        var packed = new ByteWriter();
        PackedValue.WriteHead(packed, ValueKind.List);
        byte[] element = [.. Enumerable.Repeat((byte)'x', elementBytes)];
        for (int i = 0; i < count; i++) packed.WriteBlob(element);
        keys.StorePacked("k", packed.Written);
    }
}
