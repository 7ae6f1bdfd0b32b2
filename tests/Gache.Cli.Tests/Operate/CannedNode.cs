using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Gache.EndToEnd.Harness;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Gache.Cli.Tests.Operate;

/// <summary>A node that gives the answers that a test chose, and records the requests.</summary>
/// <remarks>It uses Kestrel, because <see cref="HttpListener"/> sometimes drops a connection without an answer.</remarks>
internal sealed class CannedNode : IHttpApplication<IFeatureCollection>, IDisposable
{
    private readonly KestrelServer server;
    private readonly ConcurrentDictionary<string, Func<(int Status, string Body)>> answers = new();
    private readonly ConcurrentQueue<string> changes = new();

    public CannedNode()
    {
        int port = Ports.Free();
        At = $"127.0.0.1:{port}";
        var options = new KestrelServerOptions();
        options.Listen(IPAddress.Loopback, port);
        var sockets = new SocketTransportFactory(new OptionsWrapper<SocketTransportOptions>(new()), NullLoggerFactory.Instance);
        server = new KestrelServer(new OptionsWrapper<KestrelServerOptions>(options), sockets, NullLoggerFactory.Instance);
        server.StartAsync(this, CancellationToken.None).GetAwaiter().GetResult();
    }

    public string At { get; }

    /// <summary>The revision that the answers name in a header; null for none.</summary>
    public string? Revision { get; set; }

    /// <summary>The requests that change something: method, path and body, in order.</summary>
    public IReadOnlyList<string> Changes => [.. changes];

    /// <summary>
    /// Sets the answers to <paramref name="request"/>, such as <c>GET /cluster</c>. Each request gets the next one, and the last one is
    /// repeated.
    /// </summary>
    public CannedNode Answers(string request, int status, params string[] bodies) => Answers(request, [.. bodies.Select(body => (status, body))]);

    /// <summary>Sets answers with a status each.</summary>
    public CannedNode Answers(string request, params (int Status, string Body)[] each)
    {
        int next = 0;
        return Answers(request, () => each[Math.Min(Interlocked.Increment(ref next) - 1, each.Length - 1)]);
    }

    /// <summary>Sets a function that makes the answers.</summary>
    public CannedNode Answers(string request, Func<(int Status, string Body)> answer)
    {
        answers[request] = answer;
        return this;
    }

    public void Dispose() => server.Dispose();

    public IFeatureCollection CreateContext(IFeatureCollection contextFeatures) => contextFeatures;

    public void DisposeContext(IFeatureCollection context, Exception? exception)
    {
    }

    public async Task ProcessRequestAsync(IFeatureCollection context)
    {
        IHttpRequestFeature asked = context.GetRequiredFeature<IHttpRequestFeature>();
        using var reader = new StreamReader(asked.Body, Encoding.UTF8);
        string body = await reader.ReadToEndAsync();
        string request = $"{asked.Method} {asked.RawTarget}";
        if (asked.Method != "GET") changes.Enqueue($"{request} {body}");
        (int status, string answer) = answers.TryGetValue(request, out Func<(int, string)>? canned) ? await Task.Run(canned) : (404, "");
        HttpResponse response = new DefaultHttpContext(context).Response;
        response.StatusCode = status;
        if (Revision is not null) response.Headers["Gache-Revision"] = Revision;
        if (answer.Length > 0) await response.WriteAsync(answer);
    }
}
