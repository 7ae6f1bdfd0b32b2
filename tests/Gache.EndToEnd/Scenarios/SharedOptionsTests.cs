using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Scenarios;

/// <summary>Members that differ in an option that must be equal warn of it, and go on serving.</summary>
public sealed class SharedOptionsTests
{
    private const string Code = "options-differ";

    [Fact]
    public async Task Both_sides_name_the_options_that_differ_until_a_restart_makes_them_equal()
    {
        await using Shard shard = await Shard.StartAsync(2, "--max-value", "1MiB");
        await using Node odd = shard.Another("odd");
        odd.More = ["--max-value", "2MiB", "--max-command-time", "9", "--redis-flush", "--redis-notify", "Ex", "--requirepass", "secret"];
        odd.More = [.. odd.More, "--sentinel-port", $"{Ports.Free()}", "--sentinel-name", "jobs"];
        await odd.StartReadyAsync();

        foreach (Node node in shard.Nodes)
        {
            Assert.Contains(
                $"warning: the member at {odd.Api} has different options: --max-value is 2MiB there and 1MiB here; "
                + "--max-command-time is 9000ms there and 5000ms here; --redis-mode is standalone there and cluster here; "
                + "--redis-flush is on there and off here; --redis-notify is xE there and off here; "
                + "--sentinel-name is jobs there and none (no --sentinel-port) here; --requirepass is set there and not set here. ",
                await node.RaisesAsync(Code), StringComparison.Ordinal);
            await node.ReadyAsync();
        }

        using var admin = new Client(token: "secret");
        await Wait.UntilAsync("the odd node warns, too", async () =>
            (await admin.SendAsync(HttpMethod.Get, $"{odd.Url}/readyz")).Text.Contains("1MiB there and 2MiB", StringComparison.Ordinal));

        await odd.StopAsync();
        odd.More = ["--max-value", "1024KiB", "--redis-mode", "cluster", "--access-log"];
        await odd.StartReadyAsync();
        foreach (Node node in shard.Running) await Wait.UntilAsync("the warning ends", async () => !await node.HasAlarmAsync(Code));
    }
}
