using System.Buffers;
using System.Globalization;

namespace Gache.Store.Migration;

/// <summary>The keys that one <c>gache import --follow</c> writes. They never belong to an application.</summary>
/// <param name="database">Their database; null for all.</param>
/// <param name="prefix">The bytes with which their names begin.</param>
public sealed class ImportedKeys(int? database, byte[] prefix)
{
    /// <summary>Their database; null for all.</summary>
    public int? Database => database;

    /// <summary>The bytes with which their names begin.</summary>
    public ReadOnlySpan<byte> Prefix => prefix;

    /// <summary>Identifies the import. It is a part of the key of its state, and so a format.</summary>
    public string Name { get; } = string.Create(CultureInfo.InvariantCulture, $"{database}:{Convert.ToHexString(prefix)}");

    /// <summary>Reads a <see cref="Name"/>. Returns null for any other text.</summary>
    public static ImportedKeys? Parse(string name)
    {
        if (name.Split(':') is not [var digits, var hex] || hex.Length > 2 * StoreLimits.MaxKeyBytes) return null;
        byte[] prefix = new byte[hex.Length / 2];
        if (Convert.FromHexString(hex, prefix, out _, out _) != OperationStatus.Done) return null;
        bool hasNumber = int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number);
        var keys = new ImportedKeys(hasNumber ? number : null, prefix);
        return keys.Name == name ? keys : null;
    }

    /// <summary>Returns true if a stored key is one of them.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => Databases.Of(key) is >= 0 and < Databases.Count and var own
        && (database ?? own) == own && Databases.NameOf(key).StartsWith(prefix);

    /// <summary>Returns true if some key belongs to both imports.</summary>
    public bool Overlaps(ImportedKeys other) => (database is null || other.Database is null || database == other.Database)
        && (Prefix.StartsWith(other.Prefix) || other.Prefix.StartsWith(Prefix));
}
