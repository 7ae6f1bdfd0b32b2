namespace Gache.Client;

/// <summary>The options of a <see cref="GacheClient"/>. The client reads them once, when it is created.</summary>
public sealed class GacheClientOptions
{
    /// <summary>
    /// The API addresses of some nodes, separated by commas: <c>host:port</c>, <c>http://host:port</c> or <c>https://host:port</c>.
    /// An address without a scheme uses HTTPS if there is a token, a user, a login file, a CA file or a certificate.
    /// </summary>
    public string Addresses { get; set; } = "127.0.0.1:8000";

    /// <summary>The file that <c>gache access add --out</c> wrote. It has the token, and names <c>cluster.ca</c>.</summary>
    public string? LoginFile { get; set; }

    /// <summary>A user's token, or <c>NAME:TOKEN</c>. It replaces the one of <see cref="LoginFile"/>.</summary>
    public string? Token { get; set; }

    /// <summary>The password of the nodes' <c>--requirepass</c>, or that of <see cref="User"/>. Set either this or a token.</summary>
    public string? Password { get; set; }

    /// <summary>The user whose <see cref="Password"/> it is. Null stands for <c>default</c>, the user of <c>--requirepass</c>.</summary>
    public string? User { get; set; }

    /// <summary>The application whose keys an administrator uses. An application's own login does not need this.</summary>
    public string? Application { get; set; }

    /// <summary>The path of <c>cluster.ca</c>. The client reads it again when a certificate does not fit. Null trusts the system.</summary>
    public string? CaFile { get; set; }

    /// <summary>The path of the client's certificate and its intermediate ones (PEM). Each new connection reads it again.</summary>
    public string? CertificateFile { get; set; }

    /// <summary>The path of the private key of <see cref="CertificateFile"/> (PEM). Null if that file has the key.</summary>
    public string? CertificateKeyFile { get; set; }

    /// <summary>How long the client repeats a request, at most five minutes. The default is 30 seconds.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>How long the client waits for one node before it asks another. Keep it above the nodes' <c>--request-timeout</c>.</summary>
    public TimeSpan TryTimeout { get; set; } = TimeSpan.FromSeconds(7);

    /// <summary>True if a call fails at once when no address accepts a connection. By default it waits for a node to come back.</summary>
    public bool FailsFastWhenUnreachable { get; set; }

    /// <summary>True if the client looks neither for new nodes nor for the owner of a key. The given nodes then forward.</summary>
    public bool UsesOnlyGivenAddresses { get; set; }

    /// <summary>
    /// False sends writes without an Idempotency-Key, so the nodes need not keep their answers. A write is then not repeated after an
    /// unknown outcome. Locks have one while the nodes can keep it.
    /// </summary>
    public bool UsesIdempotencyKeys { get; set; } = true;

    /// <summary>Gets the failure of each try that the client repeats, for a log. Any thread may call it, and it must not throw.</summary>
    public Action<GacheException>? OnRetry { get; set; }

    /// <summary>Changes, wraps or replaces the handler that sends the requests. The client disposes the result.</summary>
    public Func<SocketsHttpHandler, HttpMessageHandler>? WrapHandler { get; set; }

    /// <summary>The clock for timeouts and locks. Null is the system's, including the time that the machine sleeps.</summary>
    public TimeProvider? TimeProvider { get; set; }
}
