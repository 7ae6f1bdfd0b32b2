using System.Net;
using Gache.EndToEnd.Harness;
using Gache.Tests;

namespace Gache.Server.Tests.Alarms;

/// <summary><c>cluster show</c> names the client whose commands hold the shard.</summary>
public sealed class SlowClientTests
{
    [ThoroughFact]
    public async Task A_client_that_keeps_sending_slow_scripts_is_named()
    {
        await using var nodes = new ServerGroup();
        await nodes.StartTwoShardsAsync("--redis-mode", "standalone", "--max-command-time", "1s");
        using RespClient client = await RespClient.OpenAsync(IPEndPoint.Parse(nodes.Api(0)));
        await client.AskLineAsync("CLIENT SETNAME reports");

        await Polling.UntilAsync(async () =>
        {
            await client.AskAsync("EVAL", "while true do end", "1", "a");
            using StringWriter text = new();
            await TypedCommand.RunAsync(["cluster", "show", "--at", nodes.Api(1)], text, text);
            return text.ToString().Contains("name=reports", StringComparison.Ordinal);
        });
    }
}
