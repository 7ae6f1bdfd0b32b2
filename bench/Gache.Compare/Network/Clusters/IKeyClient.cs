namespace Gache.Compare.Network.Clusters;

/// <summary>A client of one server, for one request at a time. A refusal or a wrong answer throws.</summary>
internal interface IKeyClient : IDisposable
{
    /// <summary>Sets a key, and returns when the server has acknowledged that.</summary>
    Task WriteAsync(string key, string value, CancellationToken stop);

    /// <summary>Reads a key, and returns whether it has this value.</summary>
    Task<bool> HasAsync(string key, string value, CancellationToken stop);
}
