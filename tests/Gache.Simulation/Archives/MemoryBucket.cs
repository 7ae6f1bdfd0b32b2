using Gache.Archive.Objects;
using Gache.Replication.Archives;

namespace Gache.Simulation.Archives;

/// <summary>A bucket in memory, which answers at once. An overwritten object ends the test.</summary>
internal sealed class MemoryBucket : IObjectStore
{
    /// <summary>All objects.</summary>
    public SortedDictionary<string, byte[]> Objects { get; } = new(StringComparer.Ordinal);

    /// <summary>Returns true if a request fails: "list", "get", "put", "delete", or "answer" for a put that has been stored.</summary>
    public Func<string, bool> Fails { get; set; } = static _ => false;

    /// <summary>Returns true if an object of this name is refused.</summary>
    public Func<string, bool> Refuses { get; set; } = static _ => false;

    /// <summary>The names of the deleted objects, for each of which a bucket with versions has a delete marker.</summary>
    public List<string> Deleted { get; } = [];

    /// <summary>Gets the folder of each listing, and the name after which it begins.</summary>
    public Action<string, string>? OnListing { get; set; }

    public string AddressOf(string name) => name;

    public IAsyncEnumerable<string> ListAsync(string folder, string after, CancellationToken cancel)
    {
        Ask("list");
        OnListing?.Invoke(folder, after);
        return Objects.Keys.Where(key => key.StartsWith(folder, StringComparison.Ordinal))
            .Select(key => key.IndexOf('/', folder.Length) is >= 0 and var slash ? key[folder.Length..(slash + 1)] : key[folder.Length..])
            .Where(name => string.CompareOrdinal(name, after) > 0)
            .Distinct().ToArray().ToAsyncEnumerable();
    }

    public Task<Stream?> OpenAsync(string name, CancellationToken cancel)
    {
        Ask("get");
        return Task.FromResult<Stream?>(Objects.TryGetValue(name, out byte[]? bytes) ? new MemoryStream(bytes) : null);
    }

    public IUpload Create(string name) => new Upload(this, name);

    public Task DeleteAsync(string name, CancellationToken cancel)
    {
        Ask("delete");
        Deleted.Add(name);
        return Task.FromResult(Objects.Remove(name));
    }

    private void Ask(string request)
    {
        if (Fails(request)) throw new ArchiveException(ArchiveFault.Unavailable, $"{request} has failed");
    }

    private sealed class Upload(MemoryBucket bucket, string name) : MemoryStream, IUpload
    {
        public Task FinishAsync(CancellationToken cancel)
        {
            bucket.Ask("put");
            if (bucket.Refuses(name)) throw new ArchiveException(ArchiveFault.Refused, $"{name} is refused");
            bucket.Objects.Add(name, ToArray());
            bucket.Ask("answer");
            return Task.CompletedTask;
        }
    }
}
