using System.Text.Json;
using Xunit;
using static Gache.Server.Tests.Applications.ApplicationCluster;

namespace Gache.Server.Tests.Applications;

/// <summary>Checks <c>gache app</c> with the input that people bring.</summary>
public sealed class AppCommandTests
{
    [Fact]
    public async Task An_add_changes_no_application_that_exists()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        const string Add = "app add shop --memory 8MiB --evict db2 --connections 9";
        await cluster.TypeAsync(Add);
        foreach (string other in (string[])["--memory 1MiB", "--evict db3", "--connections 8"])
            Assert.Contains("gache app set shop", await cluster.TypeAsync($"app add shop {other}", exitCode: 1), StringComparison.Ordinal);

        Assert.Contains("exists and keeps", await cluster.TypeAsync(Add), StringComparison.Ordinal);
        Assert.Matches("8MiB .* db2/", await cluster.TypeAsync("app list"));
        await cluster.TypeAsync("app add shop --memory 9MiB --update");
        Assert.Matches("9MiB .* db2/", await cluster.TypeAsync("app list"));
        Assert.Contains("refused: the application 'shop'", await cluster.TypeAsync("app add SHOP", exitCode: 1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Names_sizes_and_policies_are_taken_as_people_type_them()
    {
        await using ApplicationCluster cluster = await StartWithKeyAsync();
        string added = await cluster.TypeAsync(["app", "add", " 'shop' ", "--memory", " \"10TiB\" ", "--evict", "allkeys-lru", "--json"]);
        var json = JsonElement.Parse(added.Split('\n').Single(static line => line.Contains("\"url\"", StringComparison.Ordinal)));
        string password = json.GetProperty("password").GetString()!;
        Assert.Equal($"rediss://shop:{password}@{cluster.Nodes.Api(0)}", json.GetProperty("url").GetString());
        Assert.Equal(10L << 40, json.GetProperty("memoryBytes").GetInt64());
        await cluster.TypeAsync("app set shop --memory none");
        Assert.Matches("shop .* none .* allkeys-lru", await cluster.TypeAsync("app list"));

        await PlayAsync(await cluster.LogInAsync(0, password), "SET a 1 => OK");
        await Polling.UntilAsync(async () =>
            (await cluster.TypeAsync("app remove 'shop'", exitCode: 1)).Contains("deletes 1 key of shop", StringComparison.Ordinal));
        Assert.Contains("begins with a letter", await cluster.TypeAsync("app add ..", exitCode: 64), StringComparison.Ordinal);
        Assert.Contains("refused: a memory quota", await cluster.TypeAsync("app set shop --memory 1KiB", 1), StringComparison.Ordinal);
        Assert.Contains("refused: there is no application", await cluster.TypeAsync("app set shoe --rotate", 1), StringComparison.Ordinal);
    }
}
