using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Gache.EndToEnd.Harness;

namespace Gache.Cli.Tests.Operate;

/// <summary>A node that gives the answers that a test chose, and records the requests.</summary>
internal sealed class CannedNode : IDisposable
{
    private readonly HttpListener listener = new();
    private readonly ConcurrentDictionary<string, Func<(int Status, string Body)>> answers = new();
    private readonly ConcurrentQueue<string> changes = new();

    public CannedNode()
    {
        int port = Ports.Free();
        At = $"127.0.0.1:{port}";
        listener.Prefixes.Add($"http://{At}/");
        listener.Start();
        _ = ServeAsync();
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

    public void Dispose() => listener.Close();

    private async Task ServeAsync()
    {
        while (true)
        {
            HttpListenerContext context;
            try
            {
                context = await listener.GetContextAsync();
            }
            catch (Exception over) when (over is HttpListenerException or ObjectDisposedException)
            {
                return;
            }

            _ = Task.Run(() => AnswerAsync(context)); // a request may wait for others
        }
    }

    private async Task AnswerAsync(HttpListenerContext context)
    {
        using var reader = new StreamReader(context.Request.InputStream, Encoding.UTF8);
        string body = await reader.ReadToEndAsync();
        string request = $"{context.Request.HttpMethod} {context.Request.RawUrl}";
        if (context.Request.HttpMethod != "GET") changes.Enqueue($"{request} {body}");
        (int status, string answer) = answers.TryGetValue(request, out Func<(int, string)>? canned) ? canned() : (404, "");
        context.Response.StatusCode = status;
        if (Revision is not null) context.Response.Headers["Gache-Revision"] = Revision;
        await context.Response.OutputStream.WriteAsync(Encoding.UTF8.GetBytes(answer));
        context.Response.Close();
    }
}
