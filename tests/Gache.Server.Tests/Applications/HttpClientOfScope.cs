using System.Text;
using System.Text.Json;
using Xunit;

namespace Gache.Server.Tests.Applications;

/// <summary>Sends requests on keys with one login, to the two nodes of a cluster in turn. The nodes forward them.</summary>
internal sealed class HttpClientOfScope(ApplicationCluster cluster, string password, string? application = null) : IDisposable
{
    private readonly HttpClient http = new(new SocketsHttpHandler { AllowAutoRedirect = false, ResponseDrainTimeout = TimeSpan.Zero });
    private int sent;

    /// <summary>Sends a request, such as <c>GET /key/a</c>, and returns its status and its body in one line.</summary>
    public async Task<string> AskAsync(string line, string body = "", params (string Name, string Value)[] headers)
    {
        using HttpResponseMessage answer = await SendAsync(line, body, headers);
        return $"{(int)answer.StatusCode} {await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken)}".TrimEnd();
    }

    /// <summary>Sends a request that must succeed, and returns its JSON.</summary>
    public async Task<JsonElement> ReadAsync(string line, string body = "")
    {
        string answer = await AskAsync(line, body);
        Assert.StartsWith("200 ", answer, StringComparison.Ordinal);
        return JsonElement.Parse(answer[4..]);
    }

    /// <summary>Returns when the headers of the answer are there.</summary>
    public async Task<HttpResponseMessage> SendAsync(string line, string body = "", params (string Name, string Value)[] headers)
    {
        string node = cluster.Nodes.Api(Interlocked.Increment(ref sent) % 2);
        using var request = new HttpRequestMessage(new HttpMethod(line.Split(' ')[0]), $"http://{node}{line.Split(' ')[1]}");
        request.Headers.Authorization = new("Bearer", password);
        if (application is null) request.Headers.Add("Gache-Routing", "proxy");
        else request.Headers.TryAddWithoutValidation("Gache-Application", application);
        foreach ((string name, string value) in headers) request.Headers.TryAddWithoutValidation(name, value);
        if (body.Length > 0) request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
        return await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, TestContext.Current.CancellationToken);
    }

    public void Dispose() => http.Dispose();
}
