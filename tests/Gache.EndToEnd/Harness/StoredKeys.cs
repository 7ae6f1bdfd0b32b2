using System.Text.Json;

namespace Gache.EndToEnd.Harness;

/// <summary>A key as a scan returns it.</summary>
internal sealed record KeyAtNode(string Value, ulong Revision);

/// <summary>Reads everything that a shard or a cluster stores.</summary>
internal static class StoredKeys
{
    private const int KeysAPage = 1_000;

    /// <summary>
    /// Scans all keys through <paramref name="node"/>. Each page is linearizable. To get one state, stop the writers first.
    /// </summary>
    public static async Task<Dictionary<string, KeyAtNode>> ScanAsync(Node node)
    {
        var stored = new Dictionary<string, KeyAtNode>();
        string cursor = "";
        while (true)
        {
            Answer page = await Wait.ForAsync($"{node.Name} returns a page of keys", async () =>
            {
                Answer tried = await node.Client.FollowAsync(HttpMethod.Get, $"{node.Url}/keys?limit={KeysAPage}&values=true{cursor}");
                return tried.Status == 200 ? tried : null;
            });
            foreach (JsonElement key in page.Json.GetProperty("keys").EnumerateArray())
            {
                JsonElement content = key.TryGetProperty("value", out JsonElement value) ? value : key.GetProperty("count"); // a collection
                stored.Add(key.GetProperty("key").ToString(), new KeyAtNode(content.ToString(), key.GetProperty("revision").GetUInt64()));
            }

            if (!page.Json.TryGetProperty("cursor", out JsonElement next)) return stored;
            cursor = $"&cursor={next.GetString()}";
        }
    }
}
