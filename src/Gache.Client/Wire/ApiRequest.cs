namespace Gache.Client.Wire;

/// <summary>A request that can be sent to any node, any number of times.</summary>
/// <param name="Name">The name of the call in traces and metrics.</param>
/// <param name="Method">The method.</param>
/// <param name="Target">The path and the query.</param>
internal sealed record ApiRequest(string Name, HttpMethod Method, string Target)
{
    private readonly bool isRepeatable;

    public ReadOnlyMemory<byte> Body { get; init; }

    /// <summary>The key whose owner should get the request; null if any node serves it.</summary>
    public GacheBytes? Key { get; init; }

    /// <summary>A condition, or the position of a watch.</summary>
    public (string Name, string Value)? Header { get; init; }

    public string? IdempotencyKey { get; init; }

    /// <summary>True if the request may change something. Only then can its outcome be unknown.</summary>
    public bool IsWrite { get; init; }

    /// <summary>True if a second try cannot do harm after an unknown outcome.</summary>
    public bool IsRepeatable
    {
        get => isRepeatable || !IsWrite || IdempotencyKey is not null;
        init => isRepeatable = value;
    }

    /// <summary>True if the body of a success is left unread, in <see cref="ApiReply.Stream"/>.</summary>
    public bool IsStreamed { get; init; }

    /// <summary>How long one try may take; null for the client's option.</summary>
    public TimeSpan? TryTimeout { get; init; }
}
