namespace Gache.Search;

/// <summary>Gives access to the present hashes and JSON documents of one shard.</summary>
public interface IDocuments
{
    /// <summary>Gets the canonical text of the current document. It is valid until the next <see cref="TryOpen"/>.</summary>
    ReadOnlySpan<byte> Json { get; }

    /// <summary>Gets the revision of the current key's last change.</summary>
    ulong Revision { get; }

    /// <summary>Gets whether <see cref="IsHidden"/> can be true, as while slots move.</summary>
    bool HidesKeys { get; }

    /// <summary>Gets whether <see cref="TryOpen"/> may wait for a disk, unless the document was loaded.</summary>
    bool MayBeOnDisk { get; }

    /// <summary>Gets whether all documents since <see cref="BeginLoads"/> were in memory. If not, load them in a later slice.</summary>
    bool AreLoaded { get; }

    /// <summary>Begins a series of loads.</summary>
    void BeginLoads();

    /// <summary>Begins to read a document from disk, if it is there. Returns false if the series should end.</summary>
    bool Load(ReadOnlySpan<byte> key);

    /// <summary>Returns whether searches must treat an indexed key as absent. It leaves the current key as it is.</summary>
    bool IsHidden(ReadOnlySpan<byte> key);

    /// <summary>Returns whether an exception of a read is for the caller of <see cref="PartSearch.Begin"/>, who may begin again.</summary>
    bool IsForCaller(Exception failure) => false;

    /// <summary>Makes a key the current one. Returns false if it is missing or has another type.</summary>
    bool TryOpen(ReadOnlySpan<byte> key, bool asJson);

    /// <summary>Reads a field of the current hash. The value is valid until the next call.</summary>
    bool TryGetField(ReadOnlySpan<byte> name, out ReadOnlySpan<byte> value);

    /// <summary>Appends all fields of the current hash.</summary>
    void ReadFields(List<KeyValuePair<byte[], byte[]>> fields);
}
