using Gache.Node.Alarms;
using Gache.Replication;
using Microsoft.Extensions.Logging;
using Xunit;

namespace Gache.Server.Tests.Alarms;

/// <summary>Every alarm has one log line when it begins, and one when it ends.</summary>
public sealed class AlarmLogTests : IDisposable
{
    private readonly HandClock clock = new();
    private readonly KeptLog lines = new(LogLevel.Information);
    private readonly AlarmLog log;

    public AlarmLogTests() => log = new AlarmLog(lines, clock);

    private string[] Lines => lines.Of(590, 591);

    public void Dispose() => lines.Dispose();

    [Fact]
    public void Each_code_has_one_pair_of_lines_although_its_figures_change()
    {
        AlarmCode[] codes = [.. Enum.GetValues<AlarmCode>().Except([AlarmCode.NoShard, AlarmCode.Stopping, AlarmCode.Ended])];
        foreach (AlarmCode code in codes)
        {
            for (int i = 0; i < 60; i++) Pass(1, new Alarm(code, $"{i} MiB"));
            Pass(6);
        }

        Assert.Equal(
            codes.SelectMany(static code =>
                (string[])[$"alarm {code.Name()} begins: 0 MiB", $"alarm {code.Name()} has ended after 59 s. It was: 0 MiB"]),
            Lines);
    }

    [Fact]
    public void A_lost_majority_has_one_pair_of_lines_and_an_election_has_none()
    {
        var majority = new MajorityLog(lines, clock);
        foreach ((bool hasLeader, int seconds, int count) in ((bool, int, int)[])[(false, 4, 0), (true, 1, 0), (false, 9, 1), (true, 9, 2)])
        {
            for (int i = 0; i < seconds; i++)
            {
                majority.Update(MemoryShard.Leading() with { IsLeaderHeard = hasLeader });
                clock.Pass(TimeSpan.FromSeconds(1));
            }

            Assert.Equal(count, lines.Of(592, 593).Length);
        }
    }

    [Fact]
    public void Alarms_of_one_code_end_apart()
    {
        Alarm first = new(AlarmCode.MemberMissing, "a") { Subject = "a" }, second = new(AlarmCode.MemberMissing, "b") { Subject = "b" };
        Pass(1, first, second);
        Pass(6, second);
        Assert.Equal(
            ["alarm member-missing begins: a", "alarm member-missing begins: b", "alarm member-missing has ended after 0 s. It was: a"],
            Lines);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(30, 4)]
    public void An_alarm_that_flaps_for_an_hour_begins_only_a_few_times(int seconds, int begins)
    {
        for (int i = 0; i < 1_800 / seconds; i++)
        {
            Pass(seconds, new Alarm(AlarmCode.MemoryLow, "low"));
            Pass(seconds);
        }

        Pass(600);
        Assert.Equal(2 * begins, Lines.Length);

        Pass(1, new Alarm(AlarmCode.MemoryLow, "again"));
        Pass(5);
        Assert.EndsWith("It was: again", Lines[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void Memory_is_not_said_to_be_fine_while_it_is_full()
    {
        Pass(1, new Alarm(AlarmCode.MemoryLow, "low"));
        Pass(60, new Alarm(AlarmCode.MemoryFull, "full"));
        Assert.Equal(["alarm memory-low begins: low", "alarm memory-full begins: full"], Lines);
        Pass(5);
        Assert.Equal(4, Lines.Length);
    }

    [Fact]
    public async Task A_node_logs_the_alarms_of_its_shard_and_of_its_options_although_nobody_asks()
    {
        await using TestNode node = await TestNode.StartAsync(
            static settings => settings with { Alarms = static () => [new Alarm(AlarmCode.Insecure, "open")] }, log: lines);
        node.Host.Parts.Alarms.Start();
        node.Shard.Status = MemoryShard.Leading() with { Alarms = [new Alarm(AlarmCode.ImportUnfinished, "finish it")] };

        await Polling.UntilAsync(() => Lines.Length == 2);
        Assert.Equal(["alarm insecure begins: open", "alarm import-unfinished begins: finish it"], Lines);
    }

    private void Pass(int seconds, params Alarm[] raised)
    {
        for (int i = 0; i < seconds; i++)
        {
            clock.Pass(TimeSpan.FromSeconds(1));
            log.Update(raised);
        }
    }
}
