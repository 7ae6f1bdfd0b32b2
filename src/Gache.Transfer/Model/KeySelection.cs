namespace Gache.Transfer.Model;

/// <summary>The keys that the user has asked for.</summary>
/// <param name="Prefix">The bytes with which they begin.</param>
/// <param name="Database">Their database; null for all.</param>
internal sealed record KeySelection(byte[] Prefix, int? Database)
{
    /// <summary>The application that has them in a backup; null for none. A server's is that of its session.</summary>
    public string? Application { get; init; }

    /// <summary>True if the user wants none of the keys that applications have in the source.</summary>
    public bool OmitsApplications { get; init; }

    /// <summary>True if functions go with the keys.</summary>
    public bool HasFunctions => this is { Prefix: [], Database: null };

    /// <summary>True if some of the keys may be in a search index.</summary>
    public bool MayHaveIndexes => Database is null or 0;

    /// <summary>Returns true if a key is one of them.</summary>
    public bool Has(SourceKey key) => (Database ?? key.Database) == key.Database && HasPrefix(key.Name);

    /// <summary>Returns true if a name begins with the prefix.</summary>
    public bool HasPrefix(byte[] name) => name.AsSpan().StartsWith(Prefix);

    /// <summary>Returns the pattern for <c>SCAN</c>.</summary>
    public byte[] ToPattern() =>
        [.. Prefix.SelectMany(static one => "*?[]\\"u8.Contains(one) ? [(byte)'\\', one] : (byte[])[one]), (byte)'*'];
}
