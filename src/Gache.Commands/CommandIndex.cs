using System.Buffers.Binary;
using System.Numerics;
using System.Text;

namespace Gache.Commands;

/// <summary>Finds rows by their names. It compares numbers, because a command is looked up several times on its way.</summary>
/// <typeparam name="TRow">The type of the rows.</typeparam>
public sealed class CommandIndex<TRow>
    where TRow : CommandRow
{
    /// <summary>These bits make letters lower case.</summary>
    private const ulong CaseBits = 0x2020_2020_2020_2020;

    private readonly Entry[] entries; // a row is in the first free one from its hash on

    /// <summary>Creates the index.</summary>
    /// <param name="rows">The rows.</param>
    /// <exception cref="ArgumentException">Two rows have the same name.</exception>
    public CommandIndex(IReadOnlyList<TRow> rows)
    {
        entries = new Entry[BitOperations.RoundUpToPowerOf2((uint)(2 * rows.Count) + 1)];
        foreach (TRow row in rows)
        {
            byte[] name = Encoding.ASCII.GetBytes(row.Name.ToUpperInvariant());
            if (Find(name) is not null) throw new ArgumentException($"two rows have the name {row.Name}", nameof(rows));
            (ulong head, ulong tail) = EndsOf(name);
            (ulong headMask, ulong tailMask) = EndsOf([.. name.Select(static one => (byte)(char.IsAsciiLetter((char)one) ? 0xDF : 0xFF))]);
            int at = HashOf(head, tail);
            while (entries[at].Row is not null) at = (at + 1) & (entries.Length - 1);
            entries[at] = new Entry(row, name.Length, head, tail, headMask, tailMask);
        }
    }

    /// <summary>Finds a row by its name, in upper or lower case.</summary>
    public TRow? Find(ReadOnlySpan<byte> name)
    {
        (ulong head, ulong tail) = EndsOf(name);
        for (int at = HashOf(head, tail); ; at = (at + 1) & (entries.Length - 1))
        {
            ref readonly Entry entry = ref entries[at];
            if (entry.Row is not { } row) return null;
            if ((head & entry.HeadMask) != entry.Head || (tail & entry.TailMask) != entry.Tail || name.Length != entry.Length) continue;
            if (name.Length <= 2 * sizeof(ulong) || Ascii.EqualsIgnoreCase(name, row.Name)) return row;
        }
    }

    /// <summary>Returns the first and the last bytes of a name. They may overlap, and cover a name of up to 16 bytes.</summary>
    private static (ulong Head, ulong Tail) EndsOf(ReadOnlySpan<byte> name) => name.Length switch
    {
        >= 8 => (BinaryPrimitives.ReadUInt64LittleEndian(name), BinaryPrimitives.ReadUInt64LittleEndian(name[^8..])),
        >= 4 => (BinaryPrimitives.ReadUInt32LittleEndian(name), BinaryPrimitives.ReadUInt32LittleEndian(name[^4..])),
        >= 2 => (BinaryPrimitives.ReadUInt16LittleEndian(name), name[^1]),
        _ => (name.IsEmpty ? 0ul : name[0], 0ul),
    };

    private int HashOf(ulong head, ulong tail) =>
        (int)((((head | CaseBits) + (3 * (tail | CaseBits))) * 0x9E37_79B9_7F4A_7C15) >> 48) & (entries.Length - 1);

    /// <summary>A row, and the ends of its name in upper case. The masks lack the bit in which the cases of a letter differ.</summary>
    private readonly record struct Entry(TRow? Row, int Length, ulong Head, ulong Tail, ulong HeadMask, ulong TailMask);
}
