using System.IO.Hashing;
using Gache.Primitives;
using Gache.Store.Snapshots;

namespace Gache.Store.Links;

/// <summary>The links of the last month, as the shard's log has them. Replicated state; see DESIGN.md, "Linked slots".</summary>
internal sealed class LoggedLinks
{
    /// <summary>The length of a period, in the store's time. A link that is still in use is logged once in each.</summary>
    public const ulong PeriodMilliseconds = 8ul * 24 * 60 * 60 * 1_000;

    /// <summary>So many periods count beside the present one.</summary>
    public const ulong EarlierPeriods = 4;

    private readonly List<(ulong Number, OwnedLinks Links)> periods = [];
    private (ReadOnlyMemory<byte> Bytes, UInt128 Checksum)? encoded;

    /// <summary>The form in a snapshot. It is empty without links, so that snapshots keep their released form.</summary>
    public ReadOnlyMemory<byte> Encoded => (encoded ??= Encode()).Bytes;

    /// <summary>The part of the state's checksum; 0 without links.</summary>
    public UInt128 Checksum => (encoded ??= Encode()).Checksum;

    /// <summary>Returns true if the period of this store time has the slots of a link in one group.</summary>
    public bool Has(in SlotLink link, ulong time) =>
        periods.Count > 0 && periods[^1].Number >= time / PeriodMilliseconds && periods[^1].Links.Has(link);

    /// <summary>Lists the sets that still count at a store time, the latest first.</summary>
    public IEnumerable<(Scope Owner, LinkSet Links)> SetsAt(ulong time) =>
        periods.Where(period => Counts(period.Number, time)).Reverse().SelectMany(static period => period.Links.Sets);

    /// <summary>Adds the links of an entry, and forgets the periods that are over at its time.</summary>
    public void Apply(IReadOnlyList<SlotLink> links, ulong time)
    {
        periods.RemoveAll(period => !Counts(period.Number, time));
        if (periods.Count == 0 || periods[^1].Number < time / PeriodMilliseconds)
            periods.Add((time / PeriodMilliseconds, new OwnedLinks()));
        foreach (SlotLink link in links) periods[^1].Links.Add(link);
        encoded = null;
    }

    /// <summary>Replaces the state by that of a snapshot.</summary>
    /// <exception cref="SnapshotDamagedException">The bytes are not what <see cref="Encoded"/> returns.</exception>
    public void Restore(ReadOnlySpan<byte> bytes)
    {
        periods.Clear();
        encoded = null;
        var reader = new ByteReader(bytes);
        while (reader.Remaining > 0)
        {
            ulong number = reader.ReadUInt64();
            if (OwnedLinks.ReadFrom(ref reader) is not { } links || !reader.IsValid || (ulong)periods.Count > EarlierPeriods)
                throw new SnapshotDamagedException("the snapshot's list of linked slots cannot be read");

            periods.Add((number, links));
        }
    }

    private static bool Counts(ulong period, ulong time) => period + EarlierPeriods >= time / PeriodMilliseconds;

    private (ReadOnlyMemory<byte> Bytes, UInt128 Checksum) Encode()
    {
        if (periods.Count == 0) return default;
        var writer = new ByteWriter();
        foreach ((ulong number, OwnedLinks links) in periods)
        {
            writer.WriteUInt64(number);
            links.WriteTo(writer);
        }

        return (writer.WrittenMemory, XxHash128.HashToUInt128(writer.Written));
    }
}
