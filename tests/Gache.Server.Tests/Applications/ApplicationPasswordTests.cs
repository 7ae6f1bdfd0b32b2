using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Node.Access;
using Gache.Primitives.Files;
using Gache.Primitives.Keys;
using Gache.Store;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>Checks what an operator declares about an application: its options and its passwords.</summary>
public sealed class ApplicationPasswordTests
{
    private const string First = "the-first-password-of-the-shop", Second = "the-second-password-of-the-shop";

    [Fact]
    public async Task A_repeated_put_applies_its_options_and_keeps_the_others_and_the_password()
    {
        await using ApplicationCluster cluster = await StartAsync();
        Assert.Equal(404, (await cluster.AskAsync(HttpMethod.Get, "/apps/shop")).Status);
        RespClient shop = await cluster.LogInAsync(1, await cluster.AddAsync("shop", """{"memoryBytes":10485760,"connections":9}"""));

        (int status, JsonElement changed) = await cluster.AskAsync(HttpMethod.Put, "/apps/shop", """{"memoryBytes":20971520}""");

        Assert.Equal((200, false), (status, changed.TryGetProperty("password", out _)));
        await PlayAsync(shop, "CONFIG GET maxmemory => [\"maxmemory\" \"20971520\"]");
        JsonElement read = (await cluster.AskAsync(HttpMethod.Get, "/apps/shop")).Json;
        Assert.Equal((20 << 20, 9), (read.GetProperty("memoryBytes").GetInt32(), read.GetProperty("connections").GetInt32()));
    }

    [Fact]
    public async Task An_operator_chooses_and_rotates_a_password_that_no_output_shows()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string file = cluster.PathOf("password"), variable = $"SHOP_{Guid.NewGuid():N}";
        UserFile.WriteText(file, $"\uFEFF \"{First}\" \r\n", isSecret: true);
        for (int run = 0; run < 2; run++)
            Assert.DoesNotContain(First, await cluster.TypeAsync($"app add shop --password-file {file} --json"), StringComparison.Ordinal);

        RespClient old = await cluster.LogInAsync(1, First);
        UserFile.WriteText(file, $"{Second}\n{First}\n", isSecret: true);
        Assert.Contains("--update", await cluster.TypeAsync($"app add shop --password-file {file}", exitCode: 1), StringComparison.Ordinal);
        await cluster.TypeAsync($"app add shop --password-file {file} --update");
        RespClient renewed = await cluster.LogInAsync(0, $"shop {Second}");
        await PlayAsync(old, "SET a 1 => OK");

        Assert.Contains("not set", await cluster.TypeAsync($"app set shop --password-env {variable}", 64), StringComparison.Ordinal);
        Environment.SetEnvironmentVariable(variable, Second);
        await cluster.TypeAsync($"app set shop --password-env {variable}");
        Assert.True(await old.SkipUntilClosedAsync());

        Environment.SetEnvironmentVariable(variable, $"{Second}-again");
        for (int run = 0; run < 2; run++) await cluster.TypeAsync($"app set shop --rotate --password-env {variable}");
        await PlayAsync(renewed, $"GET a => \"1\"\nAUTH {First} => -WRONGPASS\nAUTH {Second}-again => OK");
    }

    [Fact]
    public async Task An_application_shares_its_password_with_no_other_login()
    {
        const string OfNode = "the-password-of-all-the-nodes", OfRule = "the-password-of-an-acl-rule";
        const string Salted = "the-password-with-a-slow-hash";
        await using var cluster = new ApplicationCluster();
        string file = cluster.PathOf("password");
        UserFile.WriteText(file, $"root\n{OfNode}", isSecret: true);
        await cluster.Nodes.StartWithoutClusterPort(0, "--requirepass-file", file).IsReadyAsync();
        RespClient root = await cluster.LogInAsync(0, "root");
        await PlayAsync(root, $"ACL SETUSER ann on >{OfRule} => OK");
        Assert.Equal(200, (await PutAsync("shop", First)).Status);
        string token = (await cluster.AskAsync(HttpMethod.Post, "/access/ann/tokens")).Json.GetProperty("token").GetString()!;

        foreach (string taken in (string[])[OfNode, OfRule, token, First]) await IsSharedAsync(PutAsync("blog", taken));
        Assert.Contains("22 characters", $"{(await PutAsync("blog", new string('é', 21))).Json}", StringComparison.Ordinal);
        await PlayAsync(root, $"ACL SETUSER ann >{First} => -ERR another login has this password");
        await IsSharedAsync(AddPasswordAsync(First));
        Assert.Equal(201, (await AddPasswordAsync(Salted)).Status);
        await IsSharedAsync(PutAsync("blog", Salted));
        Assert.Equal(404, (await cluster.AskAsync(HttpMethod.Get, "/apps/blog")).Status);

        Task<(int Status, JsonElement Json)> PutAsync(string name, string password) =>
            cluster.AskAsync(HttpMethod.Put, $"/apps/{name}", $$"""{"password":"{{password}}"}""");

        Task<(int Status, JsonElement Json)> AddPasswordAsync(string password) =>
            cluster.AskAsync(HttpMethod.Post, "/access/ann/tokens", $$"""{"password":"{{password}}"}""");

        static async Task IsSharedAsync(Task<(int Status, JsonElement Json)> answer) =>
            Assert.Contains("another login has this password", $"{(await answer).Json}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_list_names_the_clients_that_still_use_the_old_password_at_any_node()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string old = await cluster.AddAsync("shop");
        RespClient forgotten = await cluster.LogInAsync(1, old);
        await cluster.LogInAsync(1, await cluster.AddAsync("blog"));
        await cluster.AskAsync(HttpMethod.Patch, "/apps/shop", $$"""{"rotate":true,"password":"{{Second}}"}""");
        RespClient renewed = await cluster.LogInAsync(0, Second);

        Assert.Matches(@"shop .* the old one is used by 127.0.0.1 \(1 connection\)", await cluster.TypeAsync("app list"));
        Assert.Equal(2, (await renewed.AskLineAsync("CLIENT LIST")).Split(" password=old").Length);

        await PlayAsync(forgotten, $"AUTH {Second} => OK");
        Assert.Matches("shop .* no client has used the old one", await cluster.TypeAsync("app list"));
        await cluster.AskAsync(HttpMethod.Post, "/redis", """["PING"]""", $"shop:{old}");
        await Polling.UntilAsync(async () => (await cluster.TypeAsync("app list")).Contains(" s ago)", StringComparison.Ordinal));
        await cluster.TypeAsync("app set shop --revoke-old");
        Assert.DoesNotContain("old one", await cluster.TypeAsync("app list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_starting_node_lets_a_chosen_password_wait_but_not_its_own()
    {
        Assert.True(Passwords.TryParse(Second, out Passwords? own, out _));
        await using var keeper = new AccessKeeper(options: null, TimeProvider.System, NullLogger.Instance) { HasPassword = true };
        var logins = new Authenticator(keeper, new RequiredPasswords(own), TimeProvider.System);

        Assert.Equal(LoginOutcome.UsersUnknown, (await logins.CheckAsync(name: null, First, address: null)).Outcome);
        Assert.False(logins.NeedsUsers(name: null, Second));
    }

    [Fact]
    public void A_thousand_applications_in_the_middle_of_a_rotation_fit_into_the_document()
    {
        AccessDocument document = AccessDocument.Empty;
        for (int serial = 1; serial <= Application.MaxCount; serial++)
        {
            document = document.With(new Application(new(Databases.OneSlotFlag + serial, $"application-{serial}") { MaxBytes = 2L << 30 })
            {
                PasswordHashes = [AccessRules.HashOf($"old {serial}"), AccessRules.HashOf($"new {serial}")],
            });
        }

        byte[] stored = document.Write(key: null);
        Assert.InRange(stored.Length, 0, AccessDocument.MaxBytes * 7 / 8);
        Assert.Equal(stored, AccessDocument.ReadUnsigned(stored)!.Write(key: null));
        Assert.Empty(AccessDocument.ReadUnsigned(stored)!.Users);
    }
}
