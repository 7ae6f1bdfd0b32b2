using System.Text.Json;
using Gache.Client.Wire;

namespace Gache.Client.Transport;

/// <summary>Checks an address from a redirect. Behind a published port it leads nowhere, or to a node of another cluster.</summary>
internal sealed class MembershipCheck(NodeConnections connections, TimeProvider clock)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns true if the node answers and is in the same cluster as the member.</summary>
    public async Task<bool> BelongsAsync(ApiNode node, ApiNode member)
    {
        using var limit = new CancellationTokenSource(Timeout, clock);
        try
        {
            // The certificate shows the cluster. Most users may not read /cluster.
            if (node.Origin.StartsWith("https:", StringComparison.Ordinal))
                return await GetAsync(node, "/livez", limit.Token).ConfigureAwait(false) is not null;

            return await ClusterOfAsync(node, limit.Token).ConfigureAwait(false) is { } cluster
                && cluster == await ClusterOfAsync(member, limit.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException or OperationCanceledException
            || ApiReply.IsOfMalformedJson(failure))
        {
            return false;
        }
    }

    private async Task<string?> ClusterOfAsync(ApiNode node, CancellationToken cancel)
    {
        if (await GetAsync(node, "/cluster", cancel).ConfigureAwait(false) is not { } page) return null;
        using var shards = JsonDocument.Parse(page);
        return shards.RootElement.EnumerateArray().First().GetProperty("cluster"u8).GetString();
    }

    private async Task<byte[]?> GetAsync(ApiNode node, string path, CancellationToken cancel)
    {
        using var message = new HttpRequestMessage(HttpMethod.Get, node.Origin + path);
        using HttpResponseMessage response = await connections.SendAsync(message, cancel).ConfigureAwait(false);
        return response.IsSuccessStatusCode ? await response.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false) : null;
    }
}
