using System.Text.Json;
using Gache.EndToEnd.Harness;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>A new application has all its keys in one slot, and so is one standalone server on any number of shards.</summary>
public sealed class OneSlotTests
{
    [Fact]
    public async Task Commands_on_any_keys_work_at_each_node_unless_the_application_is_spread()
    {
        await using ApplicationCluster cluster = await StartAsync();
        string password = await cluster.AddAsync("shop");
        for (int node = 0; node < 2; node++)
        {
            await PlayAsync(await cluster.LogInAsync(node, password), $$"""
                MULTI => OK
                RPUSH {a}queue job => QUEUED
                LMOVE {a}queue {b}running LEFT LEFT => QUEUED
                EXEC => [:1 "job"]
                EVAL return(redis.call('INCR','{a}n')+redis.call('INCR','{b}n')) 0 => :{{2 * (node + 1)}}
                COPY {b}running {a}copy DB 3 REPLACE => :1
                """);
        }

        RespClient spread = await cluster.LogInAsync(0, await cluster.AddAsync("cache", Spread));
        await PlayAsync(spread, "RPUSH {a}queue job => :1\nLMOVE {a}queue {b}running LEFT LEFT => -CROSSSLOT");
    }

    [Fact]
    public async Task New_applications_get_slots_of_their_own_in_the_emptiest_shard()
    {
        await using ApplicationCluster cluster = await StartAsync();
        List<int> slots = [];
        for (int i = 0; i < 6; i++) slots.Add((await cluster.AskAsync(HttpMethod.Put, $"/apps/a{i}")).Json.GetProperty("slot").GetInt32());
        Assert.Equal((6, 3), (slots.Distinct().Count(), slots.Count(static slot => slot < 8_192)));

        (int status, JsonElement refusal) = await cluster.AskAsync(HttpMethod.Put, "/apps/a0", Spread);
        Assert.Contains("is in one slot, which cannot be changed", refusal.GetProperty("detail").GetString(), StringComparison.Ordinal);
        Assert.InRange(status, 400, 409);
    }

    [Fact]
    public async Task Slow_commands_of_a_neighbor_do_not_push_an_application_out_of_the_slow_log()
    {
        await using ApplicationCluster cluster = await StartAsync();
        RespClient shop = await cluster.LogInAsync(0, await cluster.AddAsync("shop"));
        RespClient blog = await cluster.LogInAsync(0, await cluster.AddAsync("blog"));
        await PlayAsync(await cluster.LogInAsync(0, "root"), "CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 4 => OK");
        await PlayAsync(shop, "SET mine 1 => OK");
        for (int i = 0; i < 50; i++) await PlayAsync(blog, "SET theirs 1 => OK");
        Assert.Matches("^(?!.*theirs).*mine", await shop.AskLineAsync("SLOWLOG GET"));
        await PlayAsync(blog, "SLOWLOG LEN => :4");
    }
}
