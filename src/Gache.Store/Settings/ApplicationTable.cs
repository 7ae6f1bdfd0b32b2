using System.Globalization;
using Gache.Store.Eviction;

namespace Gache.Store.Settings;

/// <summary>The options of an application that its shards need.</summary>
/// <param name="Id">Its id, from 1 on. See <see cref="Databases"/>.</param>
/// <param name="Name">Its name, without blanks.</param>
public sealed record ApplicationOptions(int Id, string Name)
{
    /// <summary>The keyspace notifications that it wants.</summary>
    public KeyEvents Events { get; init; }

    /// <summary>Its quota: the most memory of its keys in each shard, in bytes; 0 for none.</summary>
    public long MaxBytes { get; init; }

    /// <summary>Its keys that may be evicted; null for none. A list names the databases as its clients do.</summary>
    public CacheKeys? Evict { get; init => field = value?.In(Id); }

    /// <summary>Reads what <see cref="ToString"/> wrote. Returns null for anything else. It ignores further fields.</summary>
    public static ApplicationOptions? Parse(string line)
    {
        ArgumentNullException.ThrowIfNull(line);
        if (line.Split(' ') is not [var id, var name, var events, var quota, var evict, ..]) return null;
        if (NumberIn(id) is not (> 0 and <= Databases.MaxApplication and var number)) return null;
        return (NumberIn(events), NumberIn(quota)) is ({ } classes, { } bytes)
            ? new((int)number, name) { Events = (KeyEvents)classes, MaxBytes = bytes, Evict = CacheKeys.ParseTyped(evict, out _) }
            : null;
    }

    /// <summary>Returns the options as one line, with blanks between the fields. This is a format.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Id} {Name} {(int)Events} {MaxBytes} {Evict?.ToString() ?? "none"}");

    private static long? NumberIn(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
}

/// <summary>The options of all applications: the value of <see cref="SettingId.Applications"/>, with a line for each.</summary>
/// <remarks>
/// Nodes derive it from the list of users, which only one shard has. Its version is the number of that list, so the newest one wins.
/// Once an application is removed, a last line follows: <c>removed</c>, the highest serial number so far, and the ids whose removal is
/// under way. An id up to that serial number without a line of its own is removed, too.
/// </remarks>
public sealed class ApplicationTable
{
    /// <summary>From feature level 11 on, the version is the number of the list plus this.</summary>
    /// <remarks>A routing-only node of 0.8.0 derives a table, too. That one lacks applications, so it must never win.</remarks>
    public const ulong FirstVersionOfLevel11 = 1UL << 62;

    private const string RemovedMark = "removed";

    private readonly Dictionary<int, ApplicationOptions> byId = [];
    private readonly HashSet<int> removing = [];
    private readonly int lastId; // 0 if no application was removed

    private ApplicationTable(string? text)
    {
        Text = text;
        string[] lines = (text ?? "").Split('\n');
        if (lines[^1].Split(' ') is [RemovedMark, var last, .. var ids]) (lastId, removing) = (IdIn(last), [.. ids.Select(IdIn)]);
        foreach (ApplicationOptions one in lines.Select(ApplicationOptions.Parse).OfType<ApplicationOptions>())
        {
            byId[one.Id] = one;
            if (one.Events.AreOn()) AllEvents |= one.Events;
            (HasQuotas, HasCaches) = (HasQuotas || one.MaxBytes > 0, HasCaches || one.Evict is not null);
        }
    }

    /// <summary>The table of a cluster without applications.</summary>
    public static ApplicationTable None { get; } = new(null);

    /// <summary>The options of all applications.</summary>
    public IReadOnlyCollection<ApplicationOptions> All => byId.Values;

    /// <summary>True if some application has a quota.</summary>
    public bool HasQuotas { get; }

    /// <summary>True if some application has keys that may be evicted.</summary>
    public bool HasCaches { get; }

    /// <summary>True if <see cref="IsRemoved"/> is true for some id.</summary>
    public bool HasRemovals => lastId > 0;

    /// <summary>The notifications that any application wants.</summary>
    internal KeyEvents AllEvents { get; }

    private string? Text { get; }

    /// <summary>Returns the setting for some applications; null if it would be too large.</summary>
    /// <param name="all">The applications.</param>
    /// <param name="version">The number of the list of users.</param>
    /// <param name="removed">The highest id so far, and then the ids whose removal is under way; empty if none was ever removed.</param>
    public static ClusterSettings? SettingOf(IEnumerable<ApplicationOptions> all, ulong version, params int[] removed)
    {
        IEnumerable<string> lines = all.Select(static one => one.ToString());
        string text = string.Join('\n', removed is [] ? lines : lines.Append($"{RemovedMark} {string.Join(' ', removed)}"));
        bool fits = System.Text.Encoding.UTF8.GetByteCount(text) <= ClusterSettings.MaxValueBytes;
        return fits ? ClusterSettings.None.WithText(SettingId.Applications, text, version) : null;
    }

    /// <summary>Returns true if some settings have a table from <see cref="FirstVersionOfLevel11"/> on.</summary>
    public static bool IsOfLevel11(ClusterSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        return settings.VersionOf(SettingId.Applications) >= FirstVersionOfLevel11;
    }

    /// <summary>Returns the options of an application; null if the table lacks it.</summary>
    public ApplicationOptions? Find(int id) => byId.GetValueOrDefault(id);

    /// <summary>Returns true from the beginning of an application's removal on. An id that is too new for the table is not.</summary>
    public bool IsRemoved(int id) => id > 0 && Databases.SerialOf(id) <= lastId && (removing.Contains(id) || !byId.ContainsKey(id));

    /// <summary>Returns the table in some settings. That is this object if they have the same.</summary>
    public ApplicationTable After(ClusterSettings settings)
    {
        ArgumentNullException.ThrowIfNull(settings);
        return settings.TextOf(SettingId.Applications) is var text && text == Text ? this : new(text);
    }

    private static int IdIn(string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int id) ? id : 0;
}
