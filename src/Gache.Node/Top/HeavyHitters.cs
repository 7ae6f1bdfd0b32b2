using System.Runtime.InteropServices;
using Gache.Primitives;

namespace Gache.Node.Top;

/// <summary>Adds up figures by name, and keeps only the heaviest names (P10). See DESIGN.md. Any thread may use it.</summary>
internal sealed class HeavyHitters
{
    /// <summary>The most names. Up to this number all figures are exact.</summary>
    public const int Capacity = 512;

    private readonly Lock gate = new();
    private readonly Dictionary<byte[], (TopFigures Figures, double Credit)> rows = new(ByteKeys.Instance);
    private double droppedWeight;

    /// <summary>Adds figures to those of a name. It allocates only for a new name.</summary>
    public void Add(ReadOnlySpan<byte> name, in TopFigures figures)
    {
        lock (gate)
        {
            ref (TopFigures Figures, double Credit) row =
                ref CollectionsMarshal.GetValueRefOrAddDefault(rows.GetAlternateLookup<ReadOnlySpan<byte>>(), name, out bool exists);

            // A new name may have been dropped before. Without the credit it could never catch up with the old ones.
            row = (row.Figures.Plus(figures), exists ? row.Credit : droppedWeight);
            if (rows.Count > Capacity) DropLighterHalf();
        }
    }

    /// <summary>Returns a copy of all rows. No figure is too high.</summary>
    public TopRow[] Rows()
    {
        lock (gate) return [.. rows.Select(static row => new TopRow(row.Key, row.Value.Figures))];
    }

    private void DropLighterHalf()
    {
        Span<double> weights = stackalloc double[Capacity + 1];
        int at = 0;
        foreach ((TopFigures figures, double credit) in rows.Values) weights[at++] = figures.Weight + credit;
        weights.Sort();
        droppedWeight = weights[Capacity / 2];
        foreach ((byte[] name, (TopFigures figures, double credit)) in rows)
            if (figures.Weight + credit <= droppedWeight) rows.Remove(name);
    }
}
