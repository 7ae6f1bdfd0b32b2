using System.Globalization;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.EndToEnd.Scenarios;

/// <summary>A Redis client at a living member sees no failover: it gets no error, and each of its commands is applied once (P11).</summary>
/// <remarks>The long form also bounds the time of every reply, so it needs a quiet machine.</remarks>
public sealed class UnseenFailoverTests
{
    private const int ShortFormFailovers = 3;

    private static readonly TimeSpan SlowestReply = TimeSpan.FromSeconds(1.5);

    private static readonly int? LongFormFailovers =
        int.TryParse(Environment.GetEnvironmentVariable("GACHE_FAILOVERS"), CultureInfo.InvariantCulture, out int count) ? count : null;

    private static bool IsLong => LongFormFailovers is not null;

    [Fact]
    public Task Clients_at_the_other_members_do_not_notice_a_killed_leader() => FailOverAsync(async (leader, load) =>
    {
        await leader.Process.KillAsync();
        await load.GoOnAsync();
        await leader.StartReadyAsync();
        await load.GoOnAsync();
        load.TakeReports(leader); // its own clients have lost their connections
    });

    [Fact]
    public Task Clients_do_not_notice_a_paused_leader_and_its_own_clients_learn_every_outcome() => FailOverAsync(async (leader, load) =>
    {
        leader.Process.Send(UnixSignal.Stop);
        try
        {
            await load.GoOnAsync(paused: leader);
        }
        finally
        {
            leader.Process.Send(UnixSignal.Continue);
        }

        await load.GoOnAsync();
        IsEmpty(load.TakeReports(leader).SelectMany(static report => report.Errors)
            .Where(static error => !RedisCaller.IsRefusal(error.Reply)));
    });

    /// <summary>Lets one leader after the other fail, and checks what the clients at the other members have seen.</summary>
    private static Task FailOverAsync(Func<Node, CountingLoad, Task> failAndReturn) =>
        StallMeter.RoundWithDiskAsync(Shard.LeaderTimeout, async () =>
    {
        await using Shard shard = await Shard.StartAsync(size: 3, IsLong ? [] : ["--request-timeout", "60s"]);
        await using var load = new CountingLoad(shard.Nodes, clientsPerNode: IsLong ? 4 : 2, spansSlots: true);
        List<ClientError> errors = [];
        List<TimeSpan> slowest = [];
        while (slowest.Count < (LongFormFailovers ?? ShortFormFailovers))
        {
            Node leader = await shard.LeaderAsync();
            await load.GoOnAsync();
            await failAndReturn(leader, load);
            ClientReport[] reports = [.. shard.Nodes.Where(node => node != leader).SelectMany(load.TakeReports)];
            errors.AddRange(reports.SelectMany(static report => report.Errors));
            slowest.Add(reports.Max(static report => report.Slowest));
        }

        await load.VerifyAsync();
        slowest.Sort();
        TestContext.Current.SendDiagnosticMessage(
            $"{slowest.Count} failovers, {load.Added} additions, {errors.Count} errors; the slowest reply of a failover took "
            + $"{slowest[slowest.Count / 2].TotalMilliseconds:0} ms in the median, and {slowest[^1].TotalMilliseconds:0} ms at most");
        IsEmpty(errors);
        if (IsLong) TimeLimitException.ThrowIfLonger(slowest[^1], SlowestReply);
    });

    private static void IsEmpty(IEnumerable<ClientError> errors)
    {
        ClientError[] all = [.. errors.Distinct()];
        string text = string.Join('\n', all.AsEnumerable());
        TimeLimitException.ThrowIf(all.Length > 0 && all.All(static error => RespClient.IsTimeout(error.Reply)), text);
        Assert.True(text.Length == 0, text);
    }
}
