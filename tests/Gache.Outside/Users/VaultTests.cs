using System.Net;
using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.Outside.Users;

/// <summary>Vault's plug-in for Redis makes and revokes users. It needs the program <c>vault</c> in the PATH.</summary>
public sealed class VaultTests
{
    [Fact(Explicit = true)]
    public async Task Vault_makes_and_revokes_a_user_through_a_killed_leader()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        await using Shard shard = await Shard.StartWithPasswordAsync("sesame", "--redis-mode", "standalone");
        Node leader = await shard.LeaderAsync();
        Node[] others = [.. shard.Nodes.Where(node => node != leader)];
        string address = $"127.0.0.1:{Ports.Free()}";
        await using var vault = new ChildProcess(
            "vault", "vault", ["server", "-dev", "-dev-no-store-token", "-dev-root-token-id=test", $"-dev-listen-address={address}"],
            shard.Folder.Path);
        await Wait.UntilAsync("Vault serves", () => Task.FromResult(vault.Log.Contains("Root Token")));
        using var http = new HttpClient { BaseAddress = new($"http://{address}/v1/") };
        http.DefaultRequestHeaders.Add("X-Vault-Token", "test");
        Assert.Equal("OK", await AskAsync(leader, "AUTH default sesame", "ACL SETUSER vault on >first +@admin +ping"));
        await PostAsync("sys/mounts/database", """{"type":"database"}""");
        await PostAsync("database/config/gache", $$"""
            {"plugin_name":"redis-database-plugin","host":"127.0.0.1","port":{{others[0].Port}},"username":"vault","password":"first",
            "allowed_roles":"*"}
            """);
        await PostAsync("database/roles/shop", """{"db_name":"gache","creation_statements":["[\"~shop:*\",\"+@read\",\"+set\"]"]}""");
        await PostAsync("database/rotate-root/gache", "{}");
        (string login, string lease) = await MakeUserAsync();

        await leader.Process.KillAsync();
        (string second, _) = await MakeUserAsync();
        Assert.Equal("OK", await AskAsync(others[1], login, "SET shop:1 a"));
        await PostAsync("sys/leases/revoke", $$"""{"lease_id":"{{lease}}","sync":true}""");
        await leader.StartReadyAsync();
        foreach (Node node in shard.Nodes)
        {
            Assert.StartsWith("-WRONGPASS", await AskAsync(node, login), StringComparison.Ordinal);
            Assert.StartsWith("-WRONGPASS", await AskAsync(node, "AUTH vault first"), StringComparison.Ordinal);
            Assert.Equal("\"a\"", await AskAsync(node, second, "GET shop:1"));
        }

        async Task<(string Login, string Lease)> MakeUserAsync()
        {
            JsonElement made = await http.GetFromJsonAsync<JsonElement>("database/creds/shop", cancel), user = made.GetProperty("data");
            string auth = $"AUTH {user.GetProperty("username")} {user.GetProperty("password")}";
            Assert.StartsWith("-NOPERM", await AskAsync(others[1], auth, "GET other"), StringComparison.Ordinal);
            return (auth, made.GetProperty("lease_id").GetString()!);
        }

        async Task PostAsync(string path, string json)
        {
            using var body = new StringContent(json);
            using HttpResponseMessage answer = await http.PostAsync(path, body, cancel);
            Assert.True(answer.StatusCode < HttpStatusCode.Ambiguous, $"{path}: {await answer.Content.ReadAsStringAsync(cancel)}");
        }
    }

    private static async Task<string> AskAsync(Node node, params string[] lines)
    {
        using RespClient client = await RespClient.OpenAsync(node.Port);
        return (await client.AskLinesAsync(lines))[^1];
    }
}
