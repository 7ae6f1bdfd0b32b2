using System.Net.ServerSentEvents;
using System.Text.Json;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Checks <c>GET /watch?format=json</c> with whole servers.</summary>
public sealed class WatchFormatTests : IAsyncDisposable
{
    private readonly ServerGroup nodes = new();
    private readonly HttpClient http = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync()
    {
        http.Dispose();
        return nodes.DisposeAsync();
    }

    /// <summary>The tags <c>{a}</c> and <c>{b}</c> are in different shards.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Changes_and_initial_values_of_hashes_and_lists_have_the_items_of_a_read(int shards)
    {
        if (shards == 1) await nodes.StartWithoutClusterPort(0).IsReadyAsync();
        else await nodes.StartTwoShardsAsync("--redis-mode", "standalone");
        string[] many = [.. Enumerable.Range(0, 600).Select(number => $"item {number}")];
        object[][] writes =
        [
            ["HSET", "{a}small", "name", "\"Zoë\"\n", new { base64 = "/w==" }, ""],
            ["HSET", "{b}small", "long", new string('é', 1_500)],
            ["RPUSH", "{b}list", "", new { base64 = Convert.ToBase64String([.. Enumerable.Repeat((byte)0xFF, 3_000)]) }],
            ["HSET", "{a}large", .. many],
            ["RPUSH", "{b}large", .. many, new string('x', 40_000)],
        ];
        await using IAsyncEnumerator<SseItem<string>> changes = await WatchAsync("prefix=&format=json");
        await NextAsync(changes, "ready");

        foreach (object[] write in writes)
        {
            await RunAsync(write);
            await AssertItemsAsync(await NextAsync(changes, "put"));
        }

        await using IAsyncEnumerator<SseItem<string>> initial = await WatchAsync("prefix=&format=json&initial=true");
        foreach (object[] _ in writes) await AssertItemsAsync(await NextAsync(initial, "put"));
        await RunAsync("SET", "text", "plain");
        Assert.Equal("plain", (await NextAsync(changes, "put")).GetProperty("value").GetString());
        foreach ((string query, string fields) in new[] { ("", "value "), ("&format=json&values=false", ""), ("&format=json", "items ") })
        {
            await using IAsyncEnumerator<SseItem<string>> one = await WatchAsync($"key=%7Ba%7Dsmall&initial=true{query}");
            IEnumerable<string> names = (await NextAsync(one, "put")).EnumerateObject().Select(field => field.Name);
            Assert.Equal($"key type count {fields}more revision slot", string.Join(' ', names));
        }
    }

    private static async Task<JsonElement> NextAsync(IAsyncEnumerator<SseItem<string>> events, string kind)
    {
        do Assert.True(await events.MoveNextAsync());
        while (events.Current.EventType != kind);
        return JsonElement.Parse(events.Current.Data);
    }

    private async Task AssertItemsAsync(JsonElement change)
    {
        string key = Uri.EscapeDataString(change.GetProperty("key").GetString()!);
        JsonElement read = JsonElement.Parse(await http.GetStringAsync($"http://{nodes.Api(0)}/key/{key}?format=json&limit=1000", Cancel));
        Assert.False(change.TryGetProperty("value", out _));
        Assert.Equal(ItemsOf(read), ItemsOf(change));

        static IEnumerable<string> ItemsOf(JsonElement key)
        {
            IEnumerable<string> items = key.GetProperty("items").EnumerateArray().Select(item => JsonSerializer.Serialize(item));
            return key.GetProperty("type").ValueEquals("hash") ? items.Order(StringComparer.Ordinal) : items;
        }
    }

    private async Task RunAsync(params object[] command)
    {
        using HttpResponseMessage answer = await http.PostAsJsonAsync($"http://{nodes.Api(0)}/redis", command, Cancel);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync(Cancel));
    }

    private async Task<IAsyncEnumerator<SseItem<string>>> WatchAsync(string query) =>
        SseParser.Create(await http.GetStreamAsync($"http://{nodes.Api(0)}/watch?{query}", Cancel)).EnumerateAsync(Cancel)
            .GetAsyncEnumerator(Cancel);
}
