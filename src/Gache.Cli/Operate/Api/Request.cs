using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Gache.Cli.Operate.Api;

/// <summary>A request that can be sent, or shown by <c>--dry-run</c>.</summary>
/// <param name="Method">The HTTP method.</param>
/// <param name="Path">The path after the address.</param>
/// <param name="Body">The body as JSON.</param>
internal sealed record Request(HttpMethod Method, string Path, byte[] Body)
{
    /// <summary>A body that is too large for memory, and takes the place of <see cref="Body"/>; else null.</summary>
    public HttpContent? Upload { get; init; }

    /// <summary>True to send <c>If-None-Match: *</c>, so that the request replaces nothing that exists.</summary>
    public bool OnlyAdds { get; init; }

    /// <summary>Creates a POST request with <paramref name="body"/>.</summary>
    public static Request Post<T>(string path, T body, JsonTypeInfo<T> type) => new(HttpMethod.Post, path, JsonSerializer.SerializeToUtf8Bytes(body, type));
}
