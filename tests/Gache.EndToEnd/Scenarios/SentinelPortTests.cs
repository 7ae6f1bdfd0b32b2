using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Primitives.Keys;

namespace Gache.EndToEnd.Scenarios;

/// <summary>The Sentinel ports of real processes (P13).</summary>
public sealed class SentinelPortTests
{
    private const string AskAddress = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster";

    [Fact]
    public async Task Members_list_each_other_and_announce_a_new_leader_while_the_former_one_serves_on()
    {
        await using Shard shard = Shard.NotStarted(3, Shard.Steady);
        (Node first, Node second, int port) = (shard.First, shard.Nodes[1], Ports.Free());
        first.More = ["--sentinel-port", $"{port}"];
        second.More = ["--sentinel-port", $"{Ports.Free()}"];
        shard.Nodes[2].More = ["--sentinel-port", $"{Ports.Free()}", "--sentinel-advertise", "published.test:36379"];
        foreach (Node node in shard.Nodes) await node.StartReadyAsync();
        await shard.VotersAsync(3);
        using RespClient sentinel = await RespClient.OpenAsync(port), events = await RespClient.OpenAsync(port);
        using RespClient client = await RespClient.OpenAsync(first.Port);
        await UntilListedAsync("\"ip\" \"published.test\" \"port\" \"36379\"");
        await events.AskLineAsync("PSUBSCRIBE +sw*");
        Assert.Equal(":0", await client.AskLineAsync("PUBLISH +switch-master forged"));

        var clock = Stopwatch.StartNew();
        await shard.TransferToAsync(second);

        string change = $"mymaster 127.0.0.1 {first.Port} 127.0.0.1 {second.Port}";
        Assert.Equal($"[\"pmessage\" \"+sw*\" \"+switch-master\" \"{change}\"]", await events.ReadAsync());
        Assert.True(clock.ElapsedMilliseconds >= 500, "the event must not meet ioredis while it connects anew");
        Assert.Equal($"[\"127.0.0.1\" \"{second.Port}\"]", await sentinel.AskLineAsync(AskAddress));
        Assert.Equal(["OK", "[\"master\" :0 []]"], await client.AskLinesAsync("SET a 1", "ROLE"));
        await shard.Nodes[2].Process.KillAsync();
        await UntilListedAsync("\"flags\" \"s_down,sentinel\"");

        Task UntilListedAsync(string fields) => Wait.UntilAsync($"the other Sentinel has {fields}", async () =>
            (await sentinel.AskLineAsync("SENTINEL SENTINELS mymaster")).Contains(fields, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_that_stops_closes_subscribers_without_a_reset(bool hasSentinel)
    {
        string[] sentinel = hasSentinel ? ["--sentinel-port", $"{Ports.Free()}"] : [];
        await using Shard shard = await Shard.StartAsync(1, [.. Shard.Steady, .. sentinel]);
        using RespClient subscriber = await RespClient.OpenAsync(shard.First.Port);
        Assert.Equal("[\"subscribe\" \"news\" :1]", await subscriber.AskLineAsync("SUBSCRIBE news"));

        Assert.Equal(0, await shard.First.StopAsync());

        await Assert.ThrowsAsync<EndOfStreamException>(subscriber.ReadAsync);
    }

    [Fact]
    public async Task A_secured_Sentinel_speaks_TLS_under_its_own_name_and_answers_any_user()
    {
        using var folder = new TestFolder();
        (ClusterKey key, int port, CancellationToken cancel) = (ClusterKey.Create(), Ports.Free(), TestContext.Current.CancellationToken);
        await File.WriteAllTextAsync(folder["key"], key.ToSecretPem(), cancel);
        string[] options = ["--cluster-key", folder["key"], "--sentinel-port", $"{port}", "--sentinel-advertise", "published.test"];
        await using var node = new Node("node1", folder["node1"], null, options);
        await node.StartReadyAsync();
        using var owner = new HttpClient(PeerHttp.Secure(new SocketsHttpHandler { UseProxy = false }, () => key));
        (await owner.PutAsync($"{node.Url}/access/ann", new StringContent("""{"read":["a"]}"""), cancel)).Dispose();
        using HttpResponseMessage made = await owner.PostAsync($"{node.Url}/access/ann/tokens", null, cancel);
        string token = (await made.Content.ReadFromJsonAsync<JsonElement>(cancel)).GetProperty("token").GetString()!;
        using RespClient client = await RespClient.OpenAsync(new IPEndPoint(IPAddress.Loopback, port), async stream =>
        {
            var tls = new SslStream(stream, false, static (_, _, _, errors) => errors == SslPolicyErrors.RemoteCertificateChainErrors);
            await tls.AuthenticateAsClientAsync("published.test");
            return tls;
        });

        string[] refused = await client.AskLinesAsync(AskAddress, "SUBSCRIBE +switch-master", "INFO");
        string[] answered = await client.AskLinesAsync($"AUTH ann {token}", AskAddress, "SUBSCRIBE +switch-master");

        Assert.All(refused, reply => Assert.StartsWith("-NOAUTH", reply, StringComparison.Ordinal));
        Assert.Equal(["OK", $"[\"127.0.0.1\" \"{node.Port}\"]", "[\"subscribe\" \"+switch-master\" :1]"], answered);
        Assert.Equal(0, await node.StopAsync());
        await Assert.ThrowsAsync<EndOfStreamException>(client.ReadAsync);
        Assert.DoesNotContain("Exception", node.Process.Log.ToString(), StringComparison.Ordinal);
    }
}
