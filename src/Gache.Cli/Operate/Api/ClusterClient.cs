using System.Globalization;
using System.Net.Http.Headers;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.View;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Cli.Operate.Api;

/// <summary>Sends requests to one node, like any client.</summary>
/// <param name="at">The node's API address, <c>HOST:PORT</c>.</param>
/// <param name="login">The login of the caller; null for a cluster without a key.</param>
internal sealed class ClusterClient(string at, Login? login = null) : IDisposable
{
    /// <summary>A node answers a change when it is committed, and gives up sooner than this.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    /// <summary>Larger than the longest answer of a cluster whose slots are all moving.</summary>
    private const int MaxAnswerBytes = 16 * 1024 * 1024;

    /// <summary>How long a node may take to ask another one.</summary>
    private static readonly TimeSpan RelayTimeout = TimeSpan.FromSeconds(2);

    private readonly HttpClient http = CreateHttp(login);

    /// <summary>The address of the node.</summary>
    public string At => at;

    /// <summary>Returns a client for the first of the addresses that answers, or for the last one.</summary>
    public static async Task<ClusterClient> OpenAsync(ClusterTarget target)
    {
        foreach (string address in target.Addresses.SkipLast(1))
        {
            var client = new ClusterClient(address, target.Login);
            if ((await client.GetAsync("/livez", CancellationToken.None).ConfigureAwait(false)).IsSuccess) return client;
            client.Dispose();
        }

        return new ClusterClient(target.Addresses[^1], target.Login);
    }

    /// <summary>Returns a client for another node, with the same login.</summary>
    public ClusterClient To(string other) => new(other, login);

    /// <summary>Sends a GET request.</summary>
    public Task<Reply> GetAsync(string path, CancellationToken cancel) => SendAsync(HttpMethod.Get, path, null, cancel);

    /// <summary>Returns the cluster as another node sees it. This node asks it, because the tool may not reach its address.</summary>
    /// <returns>Null if that node does not answer in time, or if one of the two is too old for this.</returns>
    public async Task<ClusterView?> RelayViewAsync(string other, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(RelayTimeout);
        try
        {
            ClusterView? view = ViewOf(await GetAsync($"/cluster?node={Uri.EscapeDataString(other)}", limit.Token).ConfigureAwait(false));
            return view?.Source?.Api == other ? view : null;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return null;
        }
    }

    /// <summary>Returns the cluster as another node sees it, or null. Asks that node directly if this one cannot.</summary>
    public async Task<ClusterView?> ViewAtAsync(string other, CancellationToken cancel)
    {
        if (await RelayViewAsync(other, cancel).ConfigureAwait(false) is { } relayed) return relayed;
        using ClusterClient direct = To(other);
        return ViewOf(await direct.GetAsync("/cluster", cancel).ConfigureAwait(false));
    }

    /// <summary>Sends a request that changes something.</summary>
    public Task<Reply> SendAsync(Request request, CancellationToken cancel) => SendAsync(request.Method, request.Path, request.Body, cancel);

    /// <inheritdoc/>
    public void Dispose() => http.Dispose();

    private static ClusterView? ViewOf(Reply reply) =>
        reply.IsSuccess && reply.Read(Wire.Default.ShardJsonArray) is { } shards ? new ClusterView(shards) : null;

    private static HttpClient CreateHttp(Login? login)
    {
        // On a reused connection, HttpClient may send a request twice.
        HttpClient client = NodeHttp.CreateClient(login, handler => handler.PooledConnectionLifetime = TimeSpan.Zero);
        (client.Timeout, client.MaxResponseContentBufferSize) = (Timeout, MaxAnswerBytes);
        return client;
    }

    private async Task<Reply> SendAsync(HttpMethod method, string path, byte[]? body, CancellationToken cancel)
    {
        using var message = new HttpRequestMessage(method, new Uri($"http://{at}{path}"));
        if (body is not null)
        {
            message.Content = new ByteArrayContent(body);
            message.Content.Headers.ContentType = new MediaTypeHeaderValue("application/json");
        }

        try
        {
            using HttpResponseMessage answer = await http.SendAsync(message, cancel).ConfigureAwait(false);
            _ = ulong.TryParse(answer.Headers.TryGetValues("Gache-Revision", out IEnumerable<string>? values) ? values.First() : null, NumberStyles.None, CultureInfo.InvariantCulture, out ulong revision);
            return new Reply(at, (int)answer.StatusCode, await answer.Content.ReadAsByteArrayAsync(cancel).ConfigureAwait(false)) { Revision = revision };
        }
        catch (HttpRequestException failure)
        {
            return new Reply(at, 0, [], ConnectFaults.Describe(failure));
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return new Reply(at, 0, [], $"no answer within {Timeout.TotalSeconds:0} s");
        }
    }
}
