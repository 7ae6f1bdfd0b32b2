using Gache.Replication.Archives;

namespace Gache.Archive.Objects;

/// <summary>A bucket or a folder. Names have slashes. Calls may run at once, and fail with an <see cref="ArchiveException"/>.</summary>
public interface IObjectStore
{
    /// <summary>Returns the address of an object or a folder, as a user would type it.</summary>
    string AddressOf(string name);

    /// <summary>Lists what lies directly in a folder, in ordinal order. The names lack the folder; those of folders end with /.</summary>
    /// <param name="folder">Ends with a slash, or is empty for the root. It need not exist.</param>
    /// <param name="after">Only greater names are wanted.</param>
    /// <param name="cancel">Stops it.</param>
    IAsyncEnumerable<string> ListAsync(string folder, string after, CancellationToken cancel);

    /// <summary>Opens an object. Returns null only if the store says that there is none.</summary>
    Task<Stream?> OpenAsync(string name, CancellationToken cancel);

    /// <summary>Begins to write an object.</summary>
    IUpload Create(string name);

    /// <summary>Deletes an object, if it exists.</summary>
    Task DeleteAsync(string name, CancellationToken cancel);
}

/// <summary>An object that is being written. It appears as a whole when it is finished, and otherwise never.</summary>
public interface IUpload : IAsyncDisposable
{
    /// <summary>Adds bytes.</summary>
    ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancel);

    /// <summary>Returns when the object is durable under its name.</summary>
    Task FinishAsync(CancellationToken cancel);
}
