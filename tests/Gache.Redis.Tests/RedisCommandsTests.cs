using System.Text;
using Gache.Redis.Sentinel;
using Xunit;

namespace Gache.Redis.Tests;

/// <summary>The one table of commands.</summary>
public sealed class RedisCommandsTests
{
    [Fact]
    public void Each_row_is_found_by_its_name_in_any_case_and_has_its_own_counters()
    {
        foreach ((int index, RedisCommand row) in RedisCommands.All.Index())
        {
            Assert.Same(row, RedisCommands.Find(Encoding.ASCII.GetBytes(row.Name.ToLowerInvariant())));
            Assert.Equal(index, row.Index);
        }
    }

    [Fact]
    public void Each_row_has_a_function_that_answers_it() =>
        Assert.DoesNotContain(RedisCommands.All, static row => row is { Run: null, Answer: null, Later: null });

    [Fact]
    public void The_Sentinel_port_knows_each_name_and_sends_no_command_to_a_shard() =>
        Assert.All(
            RedisCommands.All, static row => Assert.False(SentinelCommands.ByName.Find(Encoding.ASCII.GetBytes(row.Name))!.IsOnKeys));
}
