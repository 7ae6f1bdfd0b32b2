using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Gache.Cli.Operate.Api;
using Gache.Primitives;

namespace Gache.Cli.Locking;

/// <summary>The result of a request about the lock.</summary>
internal enum LockVerdict
{
    /// <summary>The request was carried out.</summary>
    Done,

    /// <summary>The request was declined for good: somebody else holds the lock, or it is no longer ours.</summary>
    Declined,

    /// <summary>The request was not carried out. It may be repeated.</summary>
    NotNow,

    /// <summary>The request may or may not have been carried out. It may be repeated.</summary>
    Unknown,

    /// <summary>The request itself is refused and can never succeed.</summary>
    Refused,
}

/// <summary>The answer to one request.</summary>
/// <param name="Verdict">The result.</param>
/// <param name="Token">The key's revision if the lock was taken. It is the fencing token.</param>
/// <param name="Words">The reason if the request was not carried out.</param>
/// <param name="RetryAfter">How long to wait before the next request.</param>
internal readonly record struct LockAnswer(LockVerdict Verdict, ulong Token, string Words, TimeSpan RetryAfter);

/// <summary>Asks nodes to take, renew and give back one lock. Every request may be repeated unchanged: the repeat gets the first answer.</summary>
internal sealed class LockClient(LockOptions options) : IDisposable
{
    private static readonly TimeSpan Slack = TimeSpan.FromSeconds(10); // added to the time that a node itself needs to answer
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan LongestMargin = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);
    private static readonly byte[] Holder = Encoding.UTF8.GetBytes($"{Environment.MachineName}:{Environment.ProcessId}\n");

    private readonly string path = $"/key/{Uri.EscapeDataString(options.Name)}";
    private readonly HttpClient http = NodeHttp.CreateClient(options.Login, handler => handler.ConnectCallback = ConnectAsync);

    private int turn;

    /// <summary>Takes the lock. Waits for it up to <paramref name="wait"/>, but at most five minutes per request.</summary>
    public Task<LockAnswer> TakeAsync(string id, TimeSpan wait, CancellationToken cancel)
    {
        wait = WithMargin(wait);
        string waiting = wait > TimeSpan.Zero ? $"&wait={Milliseconds(wait)}" : "";
        return AskAsync(HttpMethod.Put, $"?ttl={Milliseconds(options.Ttl)}{waiting}", Holder, id, "If-None-Match", "*", wait + Slack, cancel);
    }

    /// <summary>
    /// Returns the wait to request. A node answers early, by a twentieth of the time but at most 3 s. So ask for more, to stay in the queue for all
    /// of <paramref name="wait"/>.
    /// </summary>
    private static TimeSpan WithMargin(TimeSpan wait)
    {
        if (wait > LongestWait) return LongestWait;
        TimeSpan margin = wait / 19 is var part && part < LongestMargin ? part : LongestMargin;
        return wait + margin < LongestWait ? wait + margin : LongestWait;
    }

    /// <summary>Sets the remaining time to <paramref name="ttl"/> if the lock is still ours.</summary>
    public Task<LockAnswer> RenewAsync(ulong token, TimeSpan ttl, TimeSpan within) =>
        AskAsync(HttpMethod.Post, $"?touch={Milliseconds(ttl)}", [], null, "If-Match", Tag(token), within, CancellationToken.None);

    /// <summary>Gives the lock back if it is still ours.</summary>
    public Task<LockAnswer> GiveBackAsync(string id, ulong token, TimeSpan within) =>
        AskAsync(HttpMethod.Delete, "", null, id, "If-Match", Tag(token), within, CancellationToken.None);

    /// <inheritdoc/>
    public void Dispose() => http.Dispose();

    private async Task<LockAnswer> AskAsync(
        HttpMethod method, string query, byte[]? body, string? id, string condition, string value, TimeSpan within, CancellationToken cancel)
    {
        string server = options.Servers[turn % options.Servers.Count];
        using var request = new HttpRequestMessage(method, new Uri($"http://{server}{path}{query}"));
        if (body is not null) request.Content = new ByteArrayContent(body);
        request.Headers.TryAddWithoutValidation(condition, value);
        if (id is not null) request.Headers.TryAddWithoutValidation("Idempotency-Key", id);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        patience.CancelAfter(within);
        LockAnswer answer;
        try
        {
            using HttpResponseMessage response = await http.SendAsync(request, patience.Token).ConfigureAwait(false);
            answer = Read(response, new Reply(server, (int)response.StatusCode, await response.Content.ReadAsByteArrayAsync(patience.Token).ConfigureAwait(false)).Words);
        }
        catch (HttpRequestException failure)
        {
            answer = new LockAnswer(LockVerdict.Unknown, 0, $"{server}: {ConnectFaults.Describe(failure)}", Pause);
        }
        catch (Exception failure) when (failure is IOException or OperationCanceledException)
        {
            answer = new LockAnswer(LockVerdict.Unknown, 0, $"{server}: no answer", Pause);
        }

        if (answer.Verdict is LockVerdict.Unknown or LockVerdict.NotNow) turn++; // another node may know more
        return answer;
    }

    private static LockAnswer Read(HttpResponseMessage response, string words)
    {
        int status = (int)response.StatusCode;
        LockVerdict verdict = status switch
        {
            200 or 201 or 204 => LockVerdict.Done,
            404 or 412 => LockVerdict.Declined,
            429 or 503 or 507 or 508 => LockVerdict.NotNow,
            408 or >= 500 => LockVerdict.Unknown, // a proxy may also answer like this
            307 => LockVerdict.NotNow, // nodes redirect to each other, because they do not agree yet
            _ => LockVerdict.Refused,
        };
        TimeSpan retryAfter = Pause;
        if (Header(response, "Gache-Retry-After-Ms") is { } told && int.TryParse(told, NumberStyles.None, CultureInfo.InvariantCulture, out int milliseconds))
            retryAfter = TimeSpan.FromMilliseconds(milliseconds);
        _ = ulong.TryParse(Header(response, "Gache-Revision"), NumberStyles.None, CultureInfo.InvariantCulture, out ulong token);
        return new LockAnswer(verdict, token, words.Trim(), retryAfter);
    }

    private static string? Header(HttpResponseMessage response, string name) => response.Headers.TryGetValues(name, out IEnumerable<string>? values) ? values.First() : null;

    private static string Tag(ulong token) => string.Create(CultureInfo.InvariantCulture, $"\"{token}\"");

    private static string Milliseconds(TimeSpan time) => string.Create(CultureInfo.InvariantCulture, $"{Math.Max(1, (long)time.TotalMilliseconds)}ms");

    /// <summary>Connects with TCP keep-alive. A waiting request is silent for minutes, and only these probes notice that the other machine is gone.</summary>
    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancel)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 5);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 2);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
            await socket.ConnectAsync(context.DnsEndPoint, cancel).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
