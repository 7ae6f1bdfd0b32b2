using Gache.Primitives;

namespace Gache.Store.Links;

/// <summary>Keeps the links of each application apart, so that a plan can name it, and its removal ends them.</summary>
internal sealed class OwnedLinks
{
    /// <summary>Each set takes up to 128 KiB (P10). The links of further applications count as those of the ordinary users.</summary>
    private const int MaxApplications = 64;

    private readonly LinkSet ordinary = new();
    private readonly SortedList<int, LinkSet> applications = [];

    /// <summary>The sets with their owners, in a fixed order (P5).</summary>
    public IEnumerable<(Scope Owner, LinkSet Links)> Sets =>
        applications.Select(static one => (Scope.Of(one.Key), one.Value)).Prepend((Scope.Ordinary, ordinary));

    /// <summary>Reads what <see cref="WriteTo"/> wrote. Returns null if it is invalid.</summary>
    public static OwnedLinks? ReadFrom(ref ByteReader reader)
    {
        var all = new OwnedLinks();
        for (uint left = reader.ReadUInt32(); left > 0; left--)
        {
            if (SlotLink.ReadFrom(ref reader) is not { } link) return null;
            all.Add(link);
        }

        return all;
    }

    /// <summary>Returns true if the slots of a link are in one group of its kind and owner.</summary>
    public bool Has(in SlotLink link) => SetOf(link.Owner)?.Has(link.Kind, link.First, link.Other) is true;

    /// <summary>Adds a link. Returns false if its slots were in one group already.</summary>
    public bool Add(in SlotLink link) => (SetOf(link.Owner) ?? (applications[link.Owner.Application] = new LinkSet())).Add(link);

    /// <summary>Writes the number of links (4 bytes), and the links.</summary>
    public void WriteTo(ByteWriter writer)
    {
        (int countAt, uint count) = (writer.Length, 0);
        writer.WriteUInt32(0);
        foreach ((Scope owner, LinkSet set) in Sets)
        {
            foreach (SlotLink link in set.Links())
            {
                (link with { Owner = owner }).WriteTo(writer);
                count++;
            }
        }

        writer.PatchUInt32(countAt, count);
    }

    private LinkSet? SetOf(Scope owner) => !owner.IsApplication ? ordinary
        : applications.TryGetValue(owner.Application, out LinkSet? set) ? set
        : applications.Count < MaxApplications ? null
        : ordinary;
}
