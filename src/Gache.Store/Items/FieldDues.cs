using System.Buffers.Binary;
using Gache.Store.Blocks;
using Gache.Store.Time;

namespace Gache.Store.Items;

/// <summary>The first and the last expiry times of a hash's fields. So its head alone tells whether some or all have expired.</summary>
/// <remarks>
/// Format (P5), little-endian, at the end of the head: the first TTL, the first date, the last TTL and the last date. Each is 0 if no field
/// has such a time. If the hash has both pausing and running TTLs, the first and the last running one come before these four, and the top
/// bit of the first TTL says so.
/// </remarks>
/// <param name="First">The earliest time of each kind.</param>
/// <param name="Last">The latest time of each kind; all 0 if a field never expires.</param>
internal readonly record struct FieldDues(FirstDues First, FirstDues Last)
{
    /// <summary>The usual length of the format.</summary>
    public const int Bytes = 4 * sizeof(ulong);

    /// <summary>The length of the format with both kinds of TTLs.</summary>
    public const int MaxBytes = 6 * sizeof(ulong);

    private const ulong BothKindsFlag = 1ul << 63;

    /// <summary>True if a field expires.</summary>
    public bool Exist => First.Exist;

    /// <summary>True if a head can have these times.</summary>
    public bool AreValid => Exist && DueKinds.Of(First.Pausing) == DueKind.Pausing
        && (First.Running == 0 || DueKinds.Of(First.Running) == DueKind.Running) && (First.Date == 0 || Dates.Is(First.Date));

    /// <summary>Returns the times in the record of a key. Only the head of a hash can have any.</summary>
    public static FieldDues Of(BlockRecord record) => record.HasExpiringFields ? Parse(record.Value) : default;

    /// <summary>Returns the length of the format at the end of a head.</summary>
    public static int LengthIn(ReadOnlySpan<byte> head) => (Word(head, 4) & BothKindsFlag) != 0 ? MaxBytes : Bytes;

    /// <summary>Reads the format at the end of a head.</summary>
    public static FieldDues Parse(ReadOnlySpan<byte> head)
    {
        (ulong first, ulong firstDate, ulong last, ulong lastDate) = (Word(head, 4), Word(head, 3), Word(head, 2), Word(head, 1));
        return (first & BothKindsFlag) != 0 ? new(new(first & ~BothKindsFlag, Word(head, 6), firstDate), new(last, Word(head, 5), lastDate))
            : DueKinds.Of(first) == DueKind.Running ? new(new(0, first, firstDate), new(0, last, lastDate))
            : new(new(first, 0, firstDate), new(last, 0, lastDate));
    }

    /// <summary>Writes the format, and returns its length.</summary>
    public int Write(Span<byte> buffer)
    {
        ReadOnlySpan<ulong> words = First is { Pausing: not 0, Running: not 0 }
            ? [First.Running, Last.Running, First.Pausing | BothKindsFlag, First.Date, Last.Pausing, Last.Date]
            : [First.Pausing | First.Running, First.Date, Last.Pausing | Last.Running, Last.Date];
        for (int i = 0; i < words.Length; i++) BinaryPrimitives.WriteUInt64LittleEndian(buffer[(i * sizeof(ulong))..], words[i]);
        return words.Length * sizeof(ulong);
    }

    /// <summary>Returns true if a field has expired.</summary>
    public bool IsAnyOver(PassedTime now) => First.IsAnyOver(now);

    /// <summary>Returns true if all fields have expired. The hash is an expired key then.</summary>
    public bool AreAllOver(PassedTime now) => Last.Exist && (Last.Pausing == 0 || now.Ends(Last.Pausing))
        && (Last.Running == 0 || now.Ends(Last.Running)) && (Last.Date == 0 || now.Ends(Last.Date));

    private static ulong Word(ReadOnlySpan<byte> head, int fromEnd) =>
        BinaryPrimitives.ReadUInt64LittleEndian(head[^(fromEnd * sizeof(ulong))..]);
}
