using System.Buffers;
using System.Globalization;

namespace Gache.Store.Migration;

/// <summary>The keys that one <c>gache import --follow</c> writes.</summary>
/// <param name="scope">Their owner: an application, or the ordinary users.</param>
/// <param name="database">Their database; null for all.</param>
/// <param name="prefix">The bytes with which their names begin.</param>
public sealed class ImportedKeys(Scope scope, int? database, byte[] prefix)
{
    /// <summary>Their owner.</summary>
    public Scope Scope => scope;

    /// <summary>Their database; null for all.</summary>
    public int? Database => database;

    /// <summary>The bytes with which their names begin.</summary>
    public ReadOnlySpan<byte> Prefix => prefix;

    /// <summary>Identifies the import among those of its owner. It is a part of the key of its state, and so a format.</summary>
    public string Name { get; } = string.Create(CultureInfo.InvariantCulture, $"{database}:{Convert.ToHexString(prefix)}");

    /// <summary>Reads a <see cref="Name"/>. Returns null for any other text.</summary>
    public static ImportedKeys? Parse(Scope scope, string name)
    {
        if (name.Split(':') is not [var digits, var hex] || hex.Length > 2 * StoreLimits.MaxKeyBytes) return null;
        byte[] prefix = new byte[hex.Length / 2];
        if (Convert.FromHexString(hex, prefix, out _, out _) != OperationStatus.Done) return null;
        bool hasNumber = int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int number);
        var keys = new ImportedKeys(scope, hasNumber ? number : null, prefix);
        return keys.Name == name ? keys : null;
    }

    /// <summary>Returns true if a stored key is one of them.</summary>
    public bool Contains(ReadOnlySpan<byte> key) => Scope.OfKey(key) == scope
        && (database is null || database == Databases.NumberOf(Databases.Of(key))) && Databases.NameOf(key).StartsWith(prefix);

    /// <summary>Returns true if some key belongs to both imports.</summary>
    public bool Overlaps(ImportedKeys other) => scope == other.Scope
        && (database is null || other.Database is null || database == other.Database)
        && (Prefix.StartsWith(other.Prefix) || other.Prefix.StartsWith(Prefix));
}
