using System.Buffers;
using System.Globalization;
using System.Text;
using Gache.Primitives;

namespace Gache.Store.Eviction;

/// <summary>The keys that may be evicted: prefixes and whole databases, or those of their keys that have an expiry.</summary>
/// <remarks><c>--overflow</c> has a list of the same form.</remarks>
public sealed class CacheKeys
{
    /// <summary>The most prefixes. Each read and write is compared with all of them.</summary>
    public const int MaxPrefixes = 32;

    /// <summary>The <see cref="Policy"/> of a node that evicts no keys, or only those that the operator has named.</summary>
    public const string NoPolicy = "noeviction";

    /// <summary>The <see cref="Policy"/> under which any key with an expiry may go.</summary>
    public const string VolatileLru = "volatile-lru";

    /// <summary>The <see cref="Policy"/> under which any key of database 0 may go.</summary>
    public const string AllKeysLru = "allkeys-lru";

    /// <summary>A value of <c>--overflow</c> that reads as this size or more is meant as a limit, and not as a prefix.</summary>
    private const long LeastMistakenBytes = 16 << 20;

    private const string AllKeysError = "to allow eviction of all keys in database 0, including locks and jobs, use db0";
    private const string VolatileError = $"use {VolatileLru}, which evicts keys that have an expiry, least recently used first";
    private const string SettingError =
        "list the prefixes or databases to evict, as in cache:,db2. To turn eviction off, use the value none by itself";

    private static readonly SearchValues<char> StraySigns = SearchValues.Create("[]\"'“”‘’%");

    private readonly string text;
    private readonly (int Database, string Prefix)[] parts;

    private CacheKeys((int Database, string Prefix)[] parts, bool needExpiry, int application = 0)
    {
        (this.parts, NeedExpiry, Application) = (parts, needExpiry, application);
        Policy = parts.Length > 0 && !parts.Contains((0, "")) ? NoPolicy : needExpiry ? VolatileLru : AllKeysLru;
        NamesAllKeys = parts.Length == 0 || parts.Count(static part => part.Prefix.Length == 0) == Databases.Count;
        Prefixes = parts.Length > 0 ? [.. parts.Select(part => PrefixOf(part.Database, part.Prefix))]
            : application == 0 ? [[], [.. ReservedKeys.Prefix]]
            : [.. Enumerable.Range(0, Databases.Count).Select(number => PrefixOf(number, ""))];
        IEnumerable<string> items = parts.Select(static part => $"db{part.Database}/{part.Prefix}*").Order(StringComparer.Ordinal);
        text = string.Join(',', needExpiry ? items.Prepend(VolatileLru) : items);

        byte[] PrefixOf(int number, string name) =>
            [.. Databases.PrefixOf(Databases.Of(application, number)), .. Encoding.UTF8.GetBytes(name)];
    }

    /// <summary>All databases. It stands for <c>--overflow</c> without a list, in a form that feature level 10 reads.</summary>
    public static CacheKeys All => field ??= new([.. Enumerable.Range(0, Databases.Count).Select(static one => (one, ""))], false);

    /// <summary>The <c>maxmemory-policy</c> that clients see. Job queues check it, so it tells whether their locks may go.</summary>
    public string Policy { get; }

    /// <summary>True if the list spares no key by its name or its database, like a policy of Redis.</summary>
    public bool NamesAllKeys { get; }

    /// <summary>The application whose keys the list names; 0 for those of ordinary users.</summary>
    public int Application { get; }

    /// <summary>True if only keys with an expiry may go.</summary>
    internal bool NeedExpiry { get; }

    /// <summary>The prefixes of the stored keys. That of database 0 is empty.</summary>
    internal byte[][] Prefixes { get; }

    /// <summary>Returns the list that means the same as a policy of Redis; null if there is none.</summary>
    public static string? ListOfPolicy(string policy) => policy switch
    {
        NoPolicy => "none",
        VolatileLru => VolatileLru,
        AllKeysLru => string.Join(',', Enumerable.Range(0, Databases.Count).Select(static number => $"db{number}")),
        _ => null,
    };

    /// <summary>Reads a list of the forms <c>cache:</c>, <c>db2</c> and <c>db2/cache:</c>. A prefix may end with a star.</summary>
    /// <param name="texts">The items. <c>volatile-lru</c> narrows the others to keys with an expiry; alone it names all such keys.</param>
    /// <param name="error">Says what to write instead; null if the list is valid.</param>
    /// <returns>Null if the list is not valid.</returns>
    public static CacheKeys? Parse(IReadOnlyList<string> texts, out string? error)
    {
        string[] items = [.. texts.Where(static item => !item.Replace('_', '-').Equals(VolatileLru, StringComparison.OrdinalIgnoreCase))];
        (int Database, string Prefix)[] parts = [.. items.Select(Split).Distinct()];
        error = texts.Count == 0 || parts.Length > MaxPrefixes ? $"give 1 to {MaxPrefixes} prefixes or databases, as in app:,db2, or none"
            : items.Select(ErrorOf).FirstOrDefault(static one => one is not null);
        return error is null ? new CacheKeys(parts, needExpiry: items.Length < texts.Count) : null;
    }

    /// <summary>Reads a list as people type it, with commas. Returns null without an error for <c>none</c>.</summary>
    public static CacheKeys? ParseTyped(string list, out string? error)
    {
        // Only commas separate: a split at a blank would leave a shorter prefix, and evict more than the operator has named.
        string[] items = [.. TypedText.Clean(list).Split(',').Select(TypedText.Clean).Where(static item => item.Length > 0)];
        error = items.Any(static item => TypedText.Split(item).Count > 1) ? "separate the prefixes and databases with commas" : null;
        bool isNone = items is [var only] && only.Equals("none", StringComparison.OrdinalIgnoreCase);
        return error is not null || isNone ? null : Parse(items, out error);
    }

    /// <summary>Reads the value of <c>--overflow</c>: that of a switch, or a list like <see cref="ParseTyped"/> without a policy.</summary>
    public static CacheKeys? ParseOverflow(string list, out string? error)
    {
        error = null;
        string word = TypedText.Clean(list).ToLowerInvariant();
        if (word is "true" or "yes" or "on" or "1" or "enabled") return All;
        if (word is "false" or "no" or "off" or "0" or "disabled") return null;
        if (ByteSize.TryParse(word, out long bytes) && bytes >= LeastMistakenBytes)
        {
            error = "to limit the data, use --max-data";
            return null;
        }

        // As a list, a mistyped "false" would turn the option on.
        bool isWord = word is not "none" && word.All(char.IsAsciiLetter);
        bool isNearNo = word is "n" or "f" or "noo" or "nno"
            || OptionSpelling.Nearest(word, ["false", "disabled", "off", "none"]) is not null;
        if (isWord && isNearNo)
        {
            error = $"use yes or no. For keys with this prefix, write {word}*";
            return null;
        }

        CacheKeys? keys = ParseTyped(list, out error);
        bool isPolicy = keys is { NeedExpiry: true } || error is AllKeysError or VolatileError or SettingError;
        bool hasStraySigns = keys?.text.AsSpan().ContainsAny(StraySigns) is true;
        if (!isPolicy && !hasStraySigns) return keys;
        error = "use yes or no by itself. The option needs no list of keys. "
            + (isPolicy ? $"Policies such as {VolatileLru} apply only to eviction" : "Leave out brackets, quotes and percent signs");
        return null;
    }

    /// <summary>Returns the same list for the databases of an application.</summary>
    public CacheKeys In(int application) => application == Application ? this : new(parts, NeedExpiry, application);

    /// <summary>Returns true if some key is in both lists, as far as its name tells.</summary>
    public bool Overlaps(CacheKeys other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return Prefixes.Any(own => other.Prefixes.Any(theirs => Covers(own, theirs) || Covers(theirs, own)));
    }

    /// <summary>Returns true if each key of this list is in another one, too. Null is the empty list.</summary>
    public bool IsWithin(CacheKeys? other) => other is not null && Prefixes.All(own => other.Prefixes.Any(theirs => Covers(theirs, own)));

    /// <summary>Returns true if a stored key may be evicted, as far as its name tells.</summary>
    public bool Contains(ReadOnlySpan<byte> key)
    {
        foreach (byte[] prefix in Prefixes)
            if (prefix.Length == 0 ? !ReservedKeys.IsReserved(key) : key.StartsWith(prefix))
                return Databases.ApplicationOf(key) == Application;

        return false;
    }

    /// <summary>Returns true if a stored key may be evicted for its name alone, whether it has an expiry or not.</summary>
    internal bool Names(ReadOnlySpan<byte> key) => !NeedExpiry && Contains(key);

    /// <summary>Returns the list in a form that is the same for all its spellings.</summary>
    public override string ToString() => text;

    private static bool Covers(byte[] prefix, byte[] key) =>
        prefix.Length == 0 ? !ReservedKeys.IsReserved(key) : key.AsSpan().StartsWith(prefix);

    private static (int Database, string Prefix) Split(string item)
    {
        string[] halves = item.Split('/', 2);
        return item.StartsWith("db", StringComparison.OrdinalIgnoreCase)
            && int.TryParse(halves[0].AsSpan(2), NumberStyles.None, CultureInfo.InvariantCulture, out int database)
            ? (database, halves.Length == 2 ? halves[1].TrimEnd('*') : "")
            : (0, item.TrimEnd('*'));
    }

    private static string? ErrorOf(string item)
    {
        (int database, string prefix) = Split(item);
        string word = item.ToLowerInvariant();
        bool isVolatile = string.Concat(word.Split('-', '_')) is var letters && letters.StartsWith("volatile", StringComparison.Ordinal)
            && letters["volatile".Length..] is "lru" or "lur" or "rlu" or "lfu" or "random" or "ttl";
        bool isSetting = word is "on" or "off" or "yes" or "no" or "true" or "false" or "none" or "noeviction" or "db"
            || word.Split('-', '_') is ["allkeys", "lru" or "lfu" or "random" or "ttl"];
        return database >= Databases.Count ? $"the databases are db0 to db{Databases.Count - 1}"
            : item.TrimEnd('*').Length == 0 ? AllKeysError
            : item.All(char.IsAsciiDigit) ? $"a plain number is ambiguous. Use db{item} for a database, or {item}* for a key prefix"
            : isVolatile ? VolatileError
            : isSetting ? SettingError
            : prefix.AsSpan().ContainsAny('*', '?', '\0') ? "patterns are not supported. Give a plain prefix, as in cache:"
            : Encoding.UTF8.GetByteCount(prefix) > Databases.MaxNameBytes(database) ? "a prefix is longer than the maximum key length"
            : null;
    }
}
