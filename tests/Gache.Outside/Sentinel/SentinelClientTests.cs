namespace Gache.Outside.Sentinel;

/// <summary>The short form of the trial in DESIGN.md (P1).</summary>
public sealed class SentinelClientTests
{
    [Fact]
    public async Task Clients_in_Sentinel_mode_go_on_and_lose_no_write_when_their_own_node_is_killed()
    {
        await using var machines = new Machines();
        await using var store = new GacheWithSentinels(machines);
        await store.StartAsync(Machines.All);
        await using var trial = new SentinelTrial(store);
        await trial.StartAsync(isLongForm: false);

        (_, ClientResult[] results) = await trial.FailAsync(MachineFault.Killed, duration: null);

        foreach (ClientResult result in results) TestContext.Current.SendDiagnosticMessage($"{result}");
        Assert.All(results, result => Assert.True(result is { Lost: 0, Acknowledged: > 0 }, $"{result}"));
    }
}
