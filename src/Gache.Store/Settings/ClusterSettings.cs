using Gache.Primitives;

namespace Gache.Store.Settings;

/// <summary>The values that clients have set. Copies are immutable, and merge in any order: the highest version of each wins.</summary>
/// <remarks>Format, little-endian: for each <see cref="SettingId"/> its version (8 bytes) and its value (8).</remarks>
public sealed class ClusterSettings
{
    private const int Count = (int)SettingId.MaxTrackedKeys + 1;
    private const long NoValue = long.MinValue;

    private readonly (ulong Version, long Value)[] all;

    private ClusterSettings((ulong Version, long Value)[] all) => this.all = all;

    /// <summary>The settings of a cluster in which nothing was ever set.</summary>
    public static ClusterSettings None { get; } = new([.. Enumerable.Repeat((0ul, NoValue), Count)]);

    /// <summary>Reads settings. Returns null if the bytes are too few, or if a value is out of its range.</summary>
    public static ClusterSettings? ReadFrom(ref ByteReader reader)
    {
        var read = new (ulong Version, long Value)[Count];
        for (int i = 0; i < Count; i++)
        {
            read[i] = (reader.ReadUInt64(), (long)reader.ReadUInt64());
            (long least, long most) = SettingValues.RangeOf((SettingId)i);
            if (read[i].Value != NoValue && (read[i].Value < least || read[i].Value > most)) return null;
        }

        return reader.IsValid ? new ClusterSettings(read) : null;
    }

    /// <summary>Returns a value; null if each node uses its option.</summary>
    public long? ValueOf(SettingId id) => all[(int)id].Value == NoValue ? null : all[(int)id].Value;

    /// <summary>Returns a copy with a new version of one value.</summary>
    /// <param name="id">The setting.</param>
    /// <param name="value">A value in its <see cref="SettingValues.RangeOf"/>; null to go back to the option.</param>
    /// <param name="date">The present, in milliseconds since 1970. With it the value also wins over versions that this copy lacks.</param>
    public ClusterSettings With(SettingId id, long? value, ulong date)
    {
        (ulong Version, long Value)[] next = [.. all];
        next[(int)id] = (Math.Max(date, all[(int)id].Version + 1), value ?? NoValue);
        return new ClusterSettings(next);
    }

    /// <summary>Returns true if another copy has no higher version of any value.</summary>
    public bool Includes(ClusterSettings other)
    {
        ArgumentNullException.ThrowIfNull(other);
        for (int i = 0; i < Count; i++)
            if (all[i].CompareTo(other.all[i]) < 0) return false;

        return true;
    }

    /// <summary>Returns the highest version of each value. That is this object, unless the other has news.</summary>
    public ClusterSettings Merge(ClusterSettings other) =>
        Includes(other) ? this : new([.. all.Zip(other.all, static (own, theirs) => own.CompareTo(theirs) < 0 ? theirs : own)]);

    /// <summary>Encodes the settings.</summary>
    public void WriteTo(ByteWriter writer)
    {
        ArgumentNullException.ThrowIfNull(writer);
        foreach ((ulong version, long value) in all)
        {
            writer.WriteUInt64(version);
            writer.WriteUInt64((ulong)value);
        }
    }
}
