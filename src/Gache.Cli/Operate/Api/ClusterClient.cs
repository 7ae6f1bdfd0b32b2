using System.Globalization;
using Gache.Cli.CommandLine;
using Gache.Cli.Operate.View;
using Gache.Client;
using Gache.Primitives;
using Gache.Primitives.Keys;

namespace Gache.Cli.Operate.Api;

/// <summary>Sends the requests of operators to one node. It repeats none of them.</summary>
/// <param name="at">The node's API address, <c>HOST:PORT</c>.</param>
/// <param name="login">The login of the caller; null for a cluster without a key.</param>
internal sealed class ClusterClient(string at, Login? login = null) : IDisposable
{
    /// <summary>Larger than the longest answer of a cluster whose slots are all moving.</summary>
    private const int MaxAnswerBytes = 16 * 1024 * 1024;

    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(15);

    /// <summary>How long a node may take to ask another one.</summary>
    private static readonly TimeSpan RelayTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    private readonly GacheClient client = new ClusterTarget([at], login).Connect();

    /// <summary>The address of the node.</summary>
    public string At => at;

    /// <summary>True if the requests are encrypted.</summary>
    public bool UsesTls => login is { IsClearText: false };

    /// <summary>The options and the origin with which curl reaches the node. They have no secret.</summary>
    /// <remarks>curl cannot log in with the cluster's key, so a user's file stands in its place.</remarks>
    public string CurlTarget
    {
        get
        {
            if (login is null) return at;
            string file = login.IsClusterKey ? "-K USER.curl "
                : login.CurlFile is { } path ? $"-K '{path.Replace("'", @"'\''", StringComparison.Ordinal)}' "
                : "";
            string password = login.HasLoosePassword ? $"-u \"{login.UserName}:${Passwords.Variable}\" " : "";
            return $"{file}{password}{(login.IsClearText ? "" : "https://")}{at}";
        }
    }

    /// <summary>The longest wait for an answer. A node answers a change when it is committed, and gives up before the default.</summary>
    public TimeSpan Timeout { get; init; } = DefaultTimeout;

    /// <summary>Returns a client for the first of the addresses whose node is ready, else that answers, else for the last one.</summary>
    /// <remarks>A silent address delays the next one only by <see cref="HeadStart"/>. Its machine may be gone for good.</remarks>
    public static async Task<ClusterClient> OpenAsync(ClusterTarget target)
    {
        IReadOnlyList<string> addresses = target.Addresses;
        if (addresses.Count == 1) return new ClusterClient(addresses[0], target.Login);
        using var end = new CancellationTokenSource();
        List<Task<Reply>> probes = [];
        Reply? ready = null;
        while (ready is null && (probes.Count < addresses.Count || probes.Exists(static probe => !probe.IsCompleted)))
        {
            if (probes.Count < addresses.Count) probes.Add(ProbeAsync(addresses[probes.Count], target.Login, end.Token));
            Task turn = Task.Delay(HeadStart, end.Token);
            await Task.WhenAny([probes.FindLast(static probe => !probe.IsCompleted) ?? Task.CompletedTask, turn]).ConfigureAwait(false);
            ready = await FirstAsync(probes, static reply => reply.IsSuccess).ConfigureAwait(false);
        }

        ready ??= await FirstAsync(probes, static reply => reply.IsSuccess).ConfigureAwait(false)
            ?? await FirstAsync(probes, static reply => reply.Status != 0).ConfigureAwait(false);
        await end.CancelAsync().ConfigureAwait(false);
        return new ClusterClient(ready?.From ?? addresses[^1], target.Login);
    }

    /// <summary>Returns a client for another node, with the same login.</summary>
    public ClusterClient To(string other, TimeSpan? timeout = null) => new(other, login) { Timeout = timeout ?? DefaultTimeout };

    /// <summary>Sends a GET request.</summary>
    public Task<Reply> GetAsync(string path, CancellationToken cancel) => SendAsync(new Request(HttpMethod.Get, path, []), cancel);

    /// <summary>Returns the cluster as another node sees it. This node asks it, because the tool may not reach its address.</summary>
    /// <returns>Null if that node does not answer in time.</returns>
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

    /// <summary>Sends a request.</summary>
    public async Task<Reply> SendAsync(Request request, CancellationToken cancel)
    {
        using var message = new HttpRequestMessage(request.Method, new Uri(request.Path, UriKind.Relative));
        if (request.Method != HttpMethod.Get)
            message.Content = request.Upload ?? new ByteArrayContent(request.Body) { Headers = { ContentType = new("application/json") } };
        if (request.OnlyAdds) message.Headers.IfNoneMatch.Add(System.Net.Http.Headers.EntityTagHeaderValue.Any);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(Timeout);
        try
        {
            using HttpResponseMessage answer = await client.SendAsync(message, limit.Token).ConfigureAwait(false);
            await answer.Content.LoadIntoBufferAsync(MaxAnswerBytes, limit.Token).ConfigureAwait(false);
            answer.Headers.TryGetValues("Gache-Revision", out IEnumerable<string>? values);
            _ = ulong.TryParse(values?.First(), NumberStyles.None, CultureInfo.InvariantCulture, out ulong revision);
            byte[] body = await answer.Content.ReadAsByteArrayAsync(limit.Token).ConfigureAwait(false);
            return new Reply(at, (int)answer.StatusCode, body) { Revision = revision };
        }
        catch (Exception failure) when (failure is GacheException or HttpRequestException or IOException)
        {
            return new Reply(at, 0, [], Describe(failure)) { IsTlsRefused = ConnectFaults.IsRefusal(failure) };
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return new Reply(at, 0, [], $"no answer within {Timeout.TotalSeconds:0} s");
        }
    }

    private static async Task<Reply> ProbeAsync(string address, Login? login, CancellationToken cancel)
    {
        using var node = new ClusterClient(address, login) { Timeout = ProbeTimeout };
        return await node.GetAsync("/readyz", cancel).ConfigureAwait(false);
    }

    /// <summary>Returns the first reply that has come and fits, or null.</summary>
    private static async Task<Reply?> FirstAsync(List<Task<Reply>> probes, Predicate<Reply> fits) =>
        Array.Find(await Task.WhenAll(probes.Where(static probe => probe.IsCompleted)).ConfigureAwait(false), fits);

    /// <summary>Returns why a request got no whole answer.</summary>
    private static string Describe(Exception failure) =>
        (failure is GacheException ? failure.InnerException : failure) is HttpRequestException known
            ? ConnectFaults.Describe(known)
            : "the connection broke";

    /// <inheritdoc/>
    public void Dispose() => client.Dispose();

    /// <summary>Reads an answer to <c>GET /cluster</c>; null if it is a failure or has another form.</summary>
    public static ClusterView? ViewOf(Reply reply) =>
        reply.IsSuccess && reply.Read(Wire.Default.ShardJsonArray) is { } shards ? new ClusterView(shards) : null;
}
