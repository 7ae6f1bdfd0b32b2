using Gache.Primitives;
using Gache.Store;

namespace Gache.Node.Top;

/// <summary>The figures of a key, a prefix, a command, a client or a node. Each table uses some of them.</summary>
/// <remarks>A node counts requests, writes and their time. Its report has them per second, so that reports can be added.</remarks>
/// <param name="Requests">The requests.</param>
/// <param name="Writes">Those of them that may change a key.</param>
/// <param name="Microseconds">The time of all these requests.</param>
/// <param name="MaxMicroseconds">The time of the slowest one.</param>
/// <param name="Count">The keys with a prefix, the items of a key, or the connections of a client.</param>
/// <param name="Blocked">The connections whose command waits for items.</param>
/// <param name="Bytes">The memory of the keys.</param>
/// <param name="Kind">The type of a key.</param>
internal readonly record struct TopFigures(
    double Requests = 0, double Writes = 0, double Microseconds = 0, long MaxMicroseconds = 0, long Count = 0, long Blocked = 0,
    long Bytes = 0, ValueKind Kind = default)
{
    private const double Precision = 1_000; // of rates between nodes

    /// <summary>Decides which rows stay in a full table, and their order.</summary>
    public double Weight => Bytes > 0 ? Bytes : Requests + Microseconds + Count;

    /// <summary>Reads what <see cref="WriteTo"/> wrote.</summary>
    public static TopFigures Read(ref ByteReader reader) => new(
        reader.ReadVarUInt64() / Precision, reader.ReadVarUInt64() / Precision, reader.ReadVarUInt64() / Precision,
        (long)reader.ReadVarUInt64(), (long)reader.ReadVarUInt64(), (long)reader.ReadVarUInt64(), (long)reader.ReadVarUInt64(),
        (ValueKind)reader.ReadByte() is var kind && kind.IsKnown() ? kind : ValueKind.String); // a later version may have more types

    /// <summary>Returns the figures of both together.</summary>
    public TopFigures Plus(in TopFigures other) => new(
        Requests + other.Requests, Writes + other.Writes, Microseconds + other.Microseconds,
        Math.Max(MaxMicroseconds, other.MaxMicroseconds), Count + other.Count, Blocked + other.Blocked, Bytes + other.Bytes, other.Kind);

    /// <summary>Turns the counts of so many seconds into rates.</summary>
    public TopFigures Per(double seconds) =>
        this with { Requests = Requests / seconds, Writes = Writes / seconds, Microseconds = Microseconds / seconds };

    /// <summary>Appends the figures.</summary>
    public void WriteTo(ByteWriter writer)
    {
        foreach (double rate in (ReadOnlySpan<double>)[Requests, Writes, Microseconds]) writer.WriteVarUInt64((ulong)(rate * Precision));
        foreach (long number in (ReadOnlySpan<long>)[MaxMicroseconds, Count, Blocked, Bytes]) writer.WriteVarUInt64((ulong)number);
        writer.WriteByte((byte)Kind);
    }
}

/// <summary>A row of a table.</summary>
/// <param name="Name">A stored key, a prefix, a command, a <see cref="ClientLabel"/> or an address.</param>
/// <param name="Figures">Its figures.</param>
internal sealed record TopRow(byte[] Name, TopFigures Figures)
{
    /// <summary>The most rows of a table in a report (P10).</summary>
    public const int MaxRows = 100;

    private const int MaxNameBytes = 16 * 1024; // of all rows of a table

    /// <summary>Adds up rows of the same name, and returns the heaviest ones in their order.</summary>
    public static TopRow[] Heaviest(IEnumerable<TopRow> rows)
    {
        int bytes = 0;
        return
        [
            .. rows.AggregateBy(static row => row.Name, default(TopFigures), static (sum, row) => sum.Plus(row.Figures), ByteKeys.Instance)
                .Select(static sum => new TopRow(sum.Key, sum.Value)).OrderByDescending(static row => row.Figures.Weight)
                .Take(MaxRows).TakeWhile(row => (bytes += row.Name.Length) <= MaxNameBytes),
        ];
    }
}
