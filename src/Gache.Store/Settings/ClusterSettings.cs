using System.Buffers.Binary;
using System.Text;
using Gache.Primitives;
using Gache.Store.Commands;

namespace Gache.Store.Settings;

/// <summary>The values that a cluster shares. Copies are immutable, and merge in any order: the highest version of each wins.</summary>
/// <remarks>
/// Format, little-endian: for each of the first five <see cref="SettingId"/>s its version (8 bytes) and its value (8). From feature level 5
/// on, further settings follow to the end, each with its id (1), its version (8) and its value as a blob. A copy keeps ids that it does
/// not know, so a new setting needs no new format.
/// </remarks>
public sealed class ClusterSettings
{
    /// <summary>The bytes of the settings that feature level 4 has.</summary>
    internal const int FixedBytes = FixedCount * 16;

    /// <summary>The most bytes of a value. The longest list of <c>--evict</c> fits.</summary>
    internal const int MaxValueBytes = 128 * 1024;

    private const int FixedCount = (int)SettingId.MaxTrackedKeys + 1;
    private const long NoValue = long.MinValue;

    private readonly SortedDictionary<SettingId, Setting> all;

    private ClusterSettings(SortedDictionary<SettingId, Setting> all) => this.all = all;

    /// <summary>The settings of a cluster in which nothing was ever set.</summary>
    public static ClusterSettings None { get; } = new([]);

    /// <summary>The settings of a cluster that is created empty. They have the lowest version, so any later change wins.</summary>
    public static ClusterSettings OfNewCluster { get; } = None.With(SettingId.Json, 1, date: 0);

    /// <summary>The setting that apply stores when it raises a shard with <see cref="DataLevels.HasLegacySearch"/>.</summary>
    public static ClusterSettings OfLegacySearch { get; } = None.With(SettingId.LegacySearch, 1, date: 0);

    /// <summary>The settings that have a version, also those that went back to the option.</summary>
    public IReadOnlyCollection<SettingId> Ids => all.Keys;

    /// <inheritdoc cref="SettingValues.Kept"/>
    public KeptDefaults? Kept => (KeptDefaults?)ValueOf(SettingId.KeptDefaults);

    /// <summary>Returns the setting that gives a cluster its defaults. It never changes: of two values the greater one wins.</summary>
    public static ClusterSettings OfDefaults(KeptDefaults kept) => None.With(SettingId.KeptDefaults, (long)kept, date: 0);

    /// <summary>Reads settings from the rest of the bytes. Returns null if they are malformed, or a value is out of its range.</summary>
    public static ClusterSettings? ReadFrom(ref ByteReader reader)
    {
        SortedDictionary<SettingId, Setting> read = [];
        for (var id = default(SettingId); (int)id < FixedCount; id++)
        {
            (ulong version, long value) = (reader.ReadUInt64(), (long)reader.ReadUInt64());
            (long least, long most) = SettingValues.RangeOf(id);
            if (value != NoValue && (value < least || value > most)) return null;
            if (version != 0 || value != NoValue) read[id] = new Setting(version, BytesOf(value == NoValue ? null : value));
        }

        while (reader is { IsValid: true, Remaining: > 0 })
        {
            var id = (SettingId)reader.ReadByte();
            var setting = new Setting(reader.ReadUInt64(), reader.ReadBlob().ToArray());
            if ((int)id < FixedCount || setting.Value.Length > MaxValueBytes || !read.TryAdd(id, setting)) return null;
        }

        return reader.IsValid ? new ClusterSettings(read) : null;
    }

    /// <summary>Returns the value of a setting that is a number; null if each node uses its option.</summary>
    public long? ValueOf(SettingId id) =>
        all.TryGetValue(id, out Setting one) && one.Value.Length == sizeof(long) ? BinaryPrimitives.ReadInt64BigEndian(one.Value) : null;

    /// <summary>Returns the value of a setting that is a text; null if it has none.</summary>
    public string? TextOf(SettingId id) =>
        all.TryGetValue(id, out Setting one) && one.Value.Length > 0 ? Encoding.UTF8.GetString(one.Value) : null;

    /// <summary>Returns true if a setting was last changed before a date, by the clock of the node that changed it.</summary>
    public bool IsOlderThan(SettingId id, DateTimeOffset date) =>
        all.GetValueOrDefault(id).Version < (ulong)Math.Max(0, date.ToUnixTimeMilliseconds());

    /// <summary>Returns a copy with a new version of one number.</summary>
    /// <param name="id">The setting.</param>
    /// <param name="value">A value in its <see cref="SettingValues.RangeOf"/>; null to go back to the option.</param>
    /// <param name="date">The present, in milliseconds since 1970. With it the value also wins over versions that this copy lacks.</param>
    public ClusterSettings With(SettingId id, long? value, ulong date) => With(id, BytesOf(value), date);

    /// <summary>Returns a copy with a new version of one text. The other parameters are those for a number.</summary>
    public ClusterSettings WithText(SettingId id, string text, ulong date)
    {
        Invariant.Holds((int)id >= FixedCount, $"the setting {id} is a number");
        return With(id, Encoding.UTF8.GetBytes(text), date);
    }

    /// <summary>Returns a copy with a new version of each value of <paramref name="changes"/>, whose own versions do not count.</summary>
    public ClusterSettings WithAll(ClusterSettings changes, ulong date)
    {
        ArgumentNullException.ThrowIfNull(changes);
        return changes.all.Aggregate(this, (copy, change) => copy.With(change.Key, change.Value.Value, date));
    }

    /// <summary>Returns true if this copy has each value of another one, in any version.</summary>
    public bool HasValuesOf(ClusterSettings other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return other.all.All(theirs => theirs.Value.Value.AsSpan().SequenceEqual(all.GetValueOrDefault(theirs.Key).Value));
    }

    /// <summary>Returns the settings that a backup holds. The options of a restored cluster come from its own command line.</summary>
    /// <remarks>
    /// That includes its memory and its eviction: the old values could remove keys that were just restored.
    /// Only <c>--overflow</c> stays, because the data may not fit without it.
    /// </remarks>
    public ClusterSettings ForBackup() => Only(id =>
        id is not (SettingId.LastBackup or SettingId.MaxStoreBytes or SettingId.Evict or SettingId.Founders or SettingId.Archive)
        && id != SettingId.MaxDataBytes
        && id != SettingId.KeptDefaults // a restored cluster is a new one
        && id != SettingId.Applications // nodes derive it from the restored users
        && (!ClusterOption.IsOption(id) || (id == SettingId.OverflowOption && ClusterOption.OverflowIn(this) is not null)));

    /// <summary>Returns some of the settings. That is this object if none is left out.</summary>
    public ClusterSettings Only(Func<SettingId, bool> isWanted) =>
        all.Keys.All(isWanted) ? this : new(new(all.Where(one => isWanted(one.Key)).ToDictionary()));

    /// <summary>Returns true if another copy has no higher version of any value.</summary>
    public bool Includes(ClusterSettings other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return other.all.All(theirs => Has(theirs.Key, theirs.Value));
    }

    /// <summary>Returns the highest version of each value. That is this object, unless the other has news.</summary>
    public ClusterSettings Merge(ClusterSettings other)
    {
        if (Includes(other)) return this;
        SortedDictionary<SettingId, Setting> merged = new(all);
        foreach ((SettingId id, Setting theirs) in other.all)
            if (!Has(id, theirs)) merged[id] = theirs;

        return new ClusterSettings(merged);
    }

    /// <summary>Encodes the settings. Nothing may follow them.</summary>
    public void WriteTo(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        for (var id = default(SettingId); (int)id < FixedCount; id++)
        {
            writer.WriteUInt64(all.GetValueOrDefault(id).Version);
            writer.WriteUInt64((ulong)(ValueOf(id) ?? NoValue));
        }

        foreach ((SettingId id, Setting setting) in all.Where(static one => (int)one.Key >= FixedCount))
        {
            writer.WriteByte((byte)id);
            writer.WriteUInt64(setting.Version);
            writer.WriteBlob(setting.Value);
        }
    }

    /// <summary>Returns the settings as text, for small files and JSON.</summary>
    public string ToBase64()
    {
        var writer = new ByteWriter();
        WriteTo(writer);
        return Convert.ToBase64String(writer.Written);
    }

    /// <summary>Reads what <see cref="ToBase64"/> wrote. Returns <see cref="None"/> for anything else.</summary>
    public static ClusterSettings FromBase64(string? text)
    {
        byte[] bytes = new byte[text?.Length ?? 0];
        if (!Convert.TryFromBase64String(text ?? "", bytes, out int length)) return None;
        var reader = new ByteReader(bytes.AsSpan(0, length));
        return ReadFrom(ref reader) ?? None;
    }

    /// <summary>Returns the version of a setting; 0 if it was never set.</summary>
    internal ulong VersionOf(SettingId id) => all.GetValueOrDefault(id).Version;

    private static byte[] BytesOf(long? number)
    {
        if (number is null) return [];
        byte[] bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(bytes, number.Value);
        return bytes;
    }

    private ClusterSettings With(SettingId id, byte[] value, ulong date) =>
        new(new(all) { [id] = new Setting(Math.Max(date, all.GetValueOrDefault(id).Version + 1), value) });

    /// <summary>Returns true if the own setting wins. If the versions are equal, the greater value wins.</summary>
    /// <remarks>Released versions compare their settings as signed numbers, and this must agree with them.</remarks>
    private bool Has(SettingId id, Setting theirs)
    {
        if (!all.TryGetValue(id, out Setting own)) return false;
        if (own.Version != theirs.Version) return own.Version > theirs.Version;
        return (int)id < FixedCount && own.Value.Length > 0 && theirs.Value.Length > 0
            ? BinaryPrimitives.ReadInt64BigEndian(own.Value) >= BinaryPrimitives.ReadInt64BigEndian(theirs.Value)
            : own.Value.AsSpan().SequenceCompareTo(theirs.Value) >= 0;
    }

    /// <summary>One version of a setting. Its value is empty if there is none.</summary>
    private readonly record struct Setting(ulong Version, byte[] Value);
}
