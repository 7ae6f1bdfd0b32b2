using System.Net.ServerSentEvents;
using System.Text;
using System.Text.Json;
using Gache.EndToEnd.Harness;
using Gache.Node.Json;
using Gache.Server.Tests.Many;
using Gache.Server.Tests.Transfer;
using Gache.Store;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>A string with the bytes of a packed hash stays a string on each way through whole servers and their tools.</summary>
public sealed class OpaqueStringTests : IAsyncDisposable
{
    /// <summary>The tags <c>{a}</c> and <c>{b}</c> are in different shards. The large value exceeds that of a watched document.</summary>
    private static readonly (string Key, byte[] Value)[] Strings =
    [
        ("{a}small", Collections.Packed(ValueKind.Hash, ["f", "v"])),
        ("{b}small", Collections.Packed(ValueKind.Hash, ["f", "v"])),
        ("{a}large", Collections.Packed(ValueKind.List, [new string('x', 100_000)])),
        ("{b}large", Collections.Packed(ValueKind.List, [new string('x', 100_000)])),
    ];

    private readonly ServerGroup nodes = new();
    private readonly HttpClient http = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync()
    {
        http.Dispose();
        return nodes.DisposeAsync();
    }

    [Fact]
    public async Task Reads_watches_moves_and_tools_keep_the_type()
    {
        await nodes.StartTwoShardsAsync("--redis-mode", "standalone");
        using RespClient redis = await nodes.ConnectAsync(0);
        await using (IAsyncEnumerator<SseItem<string>> changes = await WatchAsync(""))
        {
            await NextAsync(changes, "ready");
            foreach ((string key, byte[] value) in Strings)
            {
                // The watch must show the first value, although the key has another one by then.
                string text = Encoding.Latin1.GetString(value);
                await redis.AskAsync("SET", key, text, "GET");
                await redis.AskAsync("SET", key, "other");
                using var body = new ByteArrayContent(value);
                (await http.PutAsync(UrlOf($"key/{key}"), body, Cancel)).EnsureSuccessStatusCode().Dispose();
                AssertIsString(value, await NextAsync(changes, "put"));
                await NextAsync(changes, "put");
                AssertIsString(value, await NextAsync(changes, "put"));
            }
        }

        await using (IAsyncEnumerator<SseItem<string>> initial = await WatchAsync("&initial=true"))
            for (int i = 0; i < Strings.Length; i++) AssertIsItsString(await NextAsync(initial, "put"));

        JsonElement listing = JsonElement.Parse(await http.GetStringAsync(UrlOf("keys?values=true"), Cancel));
        Assert.Equal(Strings.Length, listing.GetProperty("keys").GetArrayLength());
        Assert.All(listing.GetProperty("keys").EnumerateArray(), AssertIsItsString);
        foreach ((string key, byte[] value) in Strings) await AssertHttpReadsAsync(key, value);

        await redis.AskLineAsync("HSET {b}hash f v");
        await nodes.MoveAsync($"{Store.Slots.Slot.Of("b"u8)}", to: 1);
        await AssertTypesAsync(redis);
        foreach (string format in (string[])["jsonl", "rdb", "backup"])
        {
            using var file = new MemoryStream();
            string backup = Path.Combine(Path.GetDirectoryName(nodes.FolderOf(0))!, "all.backup");
            string[] save = format == "backup" ? ["backup", backup] : ["export", "--format", format];
            Assert.Equal(0, (await TransferRig.RunAsync([], file, [.. save, "--at", nodes.Api(0)])).ExitCode);
            foreach (string key in Strings.Select(static one => one.Key).Append("{b}hash")) await redis.AskAsync("DEL", key);
            byte[] saved = format == "backup" ? await File.ReadAllBytesAsync(backup, Cancel) : file.ToArray();
            Assert.Equal("copied=5", (await TransferRig.RunAsync(saved, "import", "-", "--json", "--at", nodes.Api(0))).Counts);
            await AssertTypesAsync(redis);
        }
    }

    private static async Task AssertTypesAsync(RespClient redis)
    {
        Assert.Equal("\"v\"", await redis.AskLineAsync("HGET {b}hash f"));
        foreach ((string key, byte[] value) in Strings)
            Assert.Equal($"\"{Encoding.Latin1.GetString(value)}\"", await redis.AskAsync("GET", key));
    }

    private static void AssertIsItsString(JsonElement shown) =>
        AssertIsString(Strings.Single(one => shown.GetProperty("key").ValueEquals(one.Key)).Value, shown);

    private static void AssertIsString(byte[] expected, JsonElement shown)
    {
        Assert.False(shown.TryGetProperty("type", out _));
        Assert.Equal(expected, JsonBytes.Read(shown.GetProperty("value")));
    }

    private static async Task<JsonElement> NextAsync(IAsyncEnumerator<SseItem<string>> events, string kind)
    {
        do Assert.True(await events.MoveNextAsync());
        while (events.Current.EventType != kind);
        return JsonElement.Parse(events.Current.Data);
    }

    private async Task AssertHttpReadsAsync(string key, byte[] value)
    {
        string get = $$"""{"op":"get","key":"{{key}}"}""";
        string set = $$$"""{"op":"set","key":"{{{key}}}","value":{"base64":"{{{Convert.ToBase64String(value)}}}"}}""";
        Assert.Equal(value, await http.GetByteArrayAsync(UrlOf($"key/{key}"), Cancel));
        AssertIsString(value, await PostAsync("batch", get));
        JsonElement results = (await PostAsync("txn", $$"""{"then":[{{get}},{{set}},{{get}}]}""")).GetProperty("results");
        AssertIsString(value, results[0]);
        AssertIsString(value, results[2]);

        using var printed = new MemoryStream();
        await TransferRig.RunAsync([], printed, "get", key, "--at", nodes.Api(0));
        Assert.Equal(value, printed.ToArray());
    }

    private Uri UrlOf(string path) => new($"http://{nodes.Api(0)}/{path}");

    private async Task<JsonElement> PostAsync(string path, string text)
    {
        using var body = new StringContent(text);
        using HttpResponseMessage answer = await http.PostAsync(UrlOf(path), body, Cancel);
        return JsonElement.Parse(await answer.Content.ReadAsStringAsync(Cancel));
    }

    private async Task<IAsyncEnumerator<SseItem<string>>> WatchAsync(string query) =>
        SseParser.Create(await http.GetStreamAsync(UrlOf($"watch?prefix=&format=json{query}"), Cancel)).EnumerateAsync(Cancel)
            .GetAsyncEnumerator(Cancel);
}
