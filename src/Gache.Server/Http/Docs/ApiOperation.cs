using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Server.Http.Parameters;

namespace Gache.Server.Http.Docs;

/// <summary>Describes one request that the server answers. The documents are made from it, and tests send it.</summary>
/// <param name="Method">The method.</param>
/// <param name="Path">The path; <c>{key}</c> stands for the whole rest of the target up to <c>?</c>.</param>
/// <param name="Needs">The rights that a client needs on a node with the cluster's key (P13). Rights to read or write are checked for each
/// key.</param>
/// <param name="Apps">Whether an application may send it.</param>
/// <param name="Group">The heading that the request stands under.</param>
/// <param name="Summary">One line that says what the request does.</param>
internal sealed record ApiOperation(string Method, string Path, Rights Needs, Apps Apps, string Group, string Summary)
{
    /// <summary>A longer description, or empty if one line is enough.</summary>
    public string Words { get; init; } = "";

    /// <summary>The parameters in path, query and head.</summary>
    public IReadOnlyList<Parameter> Parameters { get; init; } = [];

    /// <summary>The body; null if there is none.</summary>
    public Content? Body { get; init; }

    /// <summary>The answers that are not problems.</summary>
    public IReadOnlyList<ApiAnswer> Answers { get; init; } = [];

    /// <summary>The problems that the answer may be, in addition to <see cref="Operations.Everywhere"/>.</summary>
    public IReadOnlyList<Problem> Problems { get; init; } = [];

    /// <summary>An example that a person types after <c>curl</c>. <c>ADDRESS</c> stands for the server. Empty for requests between nodes.</summary>
    public string Curl { get; init; } = "";

    /// <summary>Returns the example as a command for a node with these settings.</summary>
    public string CommandFor(ApiSettings settings)
    {
        string curl = settings.Passwords is null ? "curl" : "curl -u default";
        if (!settings.HasTls) return $"{curl} {Curl.Replace("ADDRESS", settings.AdvertisedApi, StringComparison.Ordinal)}";
        string login = Curl.StartsWith("-K ", StringComparison.Ordinal) ? "" : "-K ann.curl ";
        return $"curl {login}{Curl.Replace("ADDRESS", settings.Origin, StringComparison.Ordinal)}";
    }
}

/// <summary>Says whether applications may send a request. Each row must say it.</summary>
internal enum Apps
{
    /// <summary>The request concerns the cluster, or the keys of all.</summary>
    No,

    /// <summary>The endpoint shows and changes only what is in the client's scope.</summary>
    Yes,
}

/// <summary>An answer.</summary>
/// <param name="Status">The status.</param>
/// <param name="Words">When the server gives this answer.</param>
/// <param name="Body">The body, or null.</param>
/// <param name="Headers">The headers that tell the client something.</param>
internal sealed record ApiAnswer(int Status, string Words, Content? Body = null, params IReadOnlyList<(string Name, string Words)> Headers)
{
    /// <summary>The body that a parameter chooses instead, or null.</summary>
    public Content? OtherBody { get; init; }
}
