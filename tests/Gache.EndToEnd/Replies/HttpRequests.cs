using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Gache.EndToEnd.Harness;
using Gache.Server.Tests.Contract;

namespace Gache.EndToEnd.Replies;

/// <summary>Sends a node the examples of an <c>/openapi.json</c>, the values that it forbids, and headers that usual tools add.</summary>
internal static partial class HttpRequests
{
    private static readonly string[] DataRoutes = ["/key", "/txn", "/batch", "/redis"];

    /// <summary>The headers of an answer that programs use, and whose values are the same at each node.</summary>
    private static readonly string[] ComparedHeaders = ["Content-Type", "Content-Encoding", "Allow", "Cache-Control", "Accept-Ranges"];

    /// <summary>The API names none of these. A program may send them all the same, so a new rule for one is a change.</summary>
    private static readonly string[] UsualHeaders =
    [
        "Content-Range: bytes 0-{last}/{length}", "Content-Range: bytes 90-99/100", "Range: bytes=0-0", "Content-Type: application/json",
        "Content-Type: application/x-www-form-urlencoded", "Content-Type: text/plain; charset=iso-8859-1", "Content-Encoding: identity",
        "Content-Type: application/json-patch+json", "Accept: text/html", "Accept: application/json", "Cache-Control: no-cache",
        "If-Modified-Since: Thu, 01 Jan 2015 00:00:00 GMT", "If-Unmodified-Since: Thu, 01 Jan 2015 00:00:00 GMT", "Prefer: return=minimal",
    ];

    /// <summary>A cursor or a position is valid only at the node that gave it. A high revision would wait.</summary>
    private static readonly Dictionary<string, string> Given =
        new() { ["cursor"] = "wrong", ["from"] = "wrong", ["Last-Event-ID"] = "wrong", ["min-revision"] = "1" };

    /// <summary>Returns the requests with their answers. All nodes get the same requests in the same order.</summary>
    public static async Task<List<Exchange>> SendAllAsync(Node node, JsonElement document)
    {
        using RespClient redis = await RespClient.OpenAsync(node.Port);
        List<Exchange> exchanges = [];
        foreach (DocumentedRequest request in RequestsOf(document).Where(static one => !NamesOtherNode(one.Path)))
        {
            // Each request finds the same keys. So none waits for a lock, and no key expires meanwhile.
            await redis.AskLinesAsync("FLUSHALL", "SET greeting 5", """JSON.SET shop $ {"theme":"dark"}""");
            string sent = $"{request.Method} {request.Path} {request.Headers.Replace("\r\n", " ", StringComparison.Ordinal)}{request.Body}";
            exchanges.Add(new Exchange(sent.TrimEnd(), Show(await AskAsync(node, request), IsOfData(request.Path))));
        }

        return exchanges;
    }

    private static bool IsOfData(string path) => Array.Exists(DataRoutes, route => path.StartsWith(route, StringComparison.Ordinal));

    /// <summary>The node would call the address of such an example.</summary>
    private static bool NamesOtherNode(string path) =>
        path.StartsWith("/join", StringComparison.Ordinal) || path.Contains("node=", StringComparison.Ordinal);

    private static IEnumerable<DocumentedRequest> RequestsOf(JsonElement document)
    {
        foreach (JsonProperty path in document.GetProperty("paths").EnumerateObject())
        {
            foreach (JsonProperty operation in path.Value.EnumerateObject())
            {
                string method = operation.Name.ToUpperInvariant();
                foreach (DocumentedRequest one in DocumentedRequest.WrongOf(path.Name, method, operation.Value, Given)) yield return one;

                // Other requests would change the cluster or its users, or would never end.
                bool isStream = path.Name is "/watch" or "/backup" || path.Name.Contains("subscribe", StringComparison.Ordinal);
                if (isStream || !(IsOfData(path.Name) || method is "GET" or "HEAD")) continue;
                DocumentedRequest[] right = [.. DocumentedRequest.Of(path.Name, method, operation.Value, Given)];
                foreach (DocumentedRequest request in right.Concat(IsOfData(path.Name) ? FormsOf(right[0]) : [])) yield return request;
            }
        }
    }

    private static IEnumerable<DocumentedRequest> FormsOf(DocumentedRequest request)
    {
        int length = Encoding.UTF8.GetByteCount(request.Body);
        foreach (string header in UsualHeaders)
        {
            string line = header.Replace("{last}", $"{length - 1}", StringComparison.Ordinal)
                .Replace("{length}", $"{length}", StringComparison.Ordinal);
            yield return request with { Headers = $"{request.Headers}{line}\r\n" };
        }

        foreach (string body in (string[])["", "{", "[]", "null", """{"wrong":1}"""]) yield return request with { Body = body };
    }

    /// <summary>Sends the bytes itself, because <see cref="HttpClient"/> checks and drops headers. HTTP/1.0 has no chunks.</summary>
    private static async Task<string> AskAsync(Node node, DocumentedRequest request)
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, node.Port, cancel);
        string head = $"{request.Method} {request.Path} HTTP/1.0\r\nHost: localhost\r\n{request.Headers}"
            + $"Content-Length: {Encoding.UTF8.GetByteCount(request.Body)}\r\n\r\n";
        await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes(head + request.Body), cancel);
        using var reader = new StreamReader(client.GetStream(), Encoding.Latin1);
        Task<string> answer = reader.ReadToEndAsync(cancel);
        await Task.WhenAny(answer.WaitAsync(TimeSpan.FromMinutes(1), cancel));
        Assert.True(answer.IsCompleted, $"{node.Name} does not answer {request}");
        return await answer;
    }

    /// <summary>Returns the status, the headers, and the body of an error or of data. The prose of a problem may change.</summary>
    private static string Show(string answer, bool isOfData)
    {
        string[] parts = answer.Split("\r\n\r\n", 2), head = parts[0].Split("\r\n");
        IEnumerable<string> headers = head[1..].Order(StringComparer.Ordinal)
            .Select(static line => line.Split(':')[0] is var name && ComparedHeaders.Contains(name) ? line : name)
            .Except(["Date", "Content-Length", "Connection"]);
        string status = head[0].Split(' ')[1];
        bool showsBody = (isOfData || status[0] != '2') && !parts[0].Contains("Content-Encoding", StringComparison.Ordinal);
        return $"{status} [{string.Join(", ", headers)}] {(showsBody ? Varying().Replace(parts[1], "_") : "")}";
    }

    [GeneratedRegex("""(?<="(detail|title|revision|cursor|watch|expiresIn\w*)":)("([^"\\]|\\.)*"|[\d.]+)""")]
    private static partial Regex Varying();
}
