namespace Gache.Transfer.Model;

/// <summary>The keys that the user has asked for.</summary>
/// <param name="Prefix">The bytes with which they begin.</param>
/// <param name="Database">Their database; null for all.</param>
internal sealed record KeySelection(byte[] Prefix, int? Database)
{
    /// <summary>Returns true if a key is one of them.</summary>
    public bool Has(SourceKey key) => (Database ?? key.Database) == key.Database && HasPrefix(key.Name);

    /// <summary>Returns true if a name begins with the prefix.</summary>
    public bool HasPrefix(byte[] name) => name.AsSpan().StartsWith(Prefix);

    /// <summary>Returns the pattern for <c>SCAN</c>.</summary>
    public byte[] ToPattern() =>
        [.. Prefix.SelectMany(static one => "*?[]\\"u8.Contains(one) ? [(byte)'\\', one] : (byte[])[one]), (byte)'*'];
}
