using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;

namespace Gache.Store.Items;

/// <summary>Finds a name in the bytes of a compact collection.</summary>
/// <remarks>It searches the bytes of all parts at once, and then checks whether a name begins at the match.</remarks>
internal static class CompactSearch
{
    private const int Lanes = 16;

    /// <summary>Returns the part that is this name, and the bytes of all parts before it. The part is -1 if there is none.</summary>
    /// <param name="tags">The tags of all parts.</param>
    /// <param name="parts">The bytes of all parts.</param>
    /// <param name="tag">The tag of the name.</param>
    /// <param name="name">The stored bytes of the name.</param>
    /// <param name="hasValues">True if only each second part is a name.</param>
    public static (int Part, int Offset) Find(
        ReadOnlySpan<byte> tags, ReadOnlySpan<byte> parts, byte tag, ReadOnlySpan<byte> name, bool hasValues)
    {
        for (int part = 0, offset = 0; part < tags.Length && IndexOf(parts[offset..], name) is >= 0 and int distance;)
        {
            int match = offset + distance;
            while (part + Lanes <= tags.Length && offset + CompactFormat.LengthOf(Vector128.Create(tags[part..])) is var end && end < match)
                (part, offset) = (part + Lanes, end);

            for (; part < tags.Length && offset <= match; offset += CompactFormat.LengthOf(tags[part++]))
                if (offset == match && tags[part] == tag && (!hasValues || part % 2 == 0)) return (part, offset);
        }

        return (-1, 0);
    }

    /// <summary>Returns the rank of a name among members that all have its length, or -1.</summary>
    public static int FindAmongEqual(ReadOnlySpan<byte> members, ReadOnlySpan<byte> name)
    {
        for (int rank = 0; IndexOf(members[(rank * name.Length)..], name) is >= 0 and int distance; rank++)
        {
            (int passed, int rest) = Math.DivRem(distance, name.Length);
            rank += passed;
            if (rest == 0) return rank;
        }

        return -1;
    }

    /// <summary>Compares three bytes first. The class library takes the first and the last, which many names share.</summary>
    private static int IndexOf(ReadOnlySpan<byte> all, ReadOnlySpan<byte> name)
    {
        int lastStep = all.Length - name.Length + 1 - (2 * Lanes);
        if (name.Length < 3 || lastStep < 0) return all.IndexOf(name);
        int third = char.IsAsciiDigit((char)name[^1]) ? name.Length - 3 : (name.Length - 2) / 2; // counters differ at their ends
        for (int at = 0; at < lastStep + (2 * Lanes); at += 2 * Lanes)
        {
            (at, uint candidates) = NextCandidates(all, name, third, Math.Min(at, lastStep), lastStep);
            for (; candidates != 0; candidates &= candidates - 1)
            {
                int index = at + BitOperations.TrailingZeroCount(candidates);
                if (all[index..].StartsWith(name)) return index;
            }
        }

        return -1;
    }

    /// <summary>Returns the next step of 32 places in which the three bytes match, with a bit for each match; or the last step.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)] // a loop without calls keeps its vectors in registers
    private static (int At, uint Bits) NextCandidates(ReadOnlySpan<byte> all, ReadOnlySpan<byte> name, int third, nint at, nint lastStep)
    {
        Vector128<byte> a = Vector128.Create(name[third]), b = Vector128.Create(name[^2]), c = Vector128.Create(name[^1]);
        ref byte middle = ref MemoryMarshal.GetReference(all[third..]), end = ref MemoryMarshal.GetReference(all[(name.Length - 2)..]);
        for (; ; at += 2 * Lanes)
        {
            Vector128<byte> low = Match(ref middle, at, a) & Match(ref end, at, b) & Match(ref end, at + 1, c);
            Vector128<byte> high = Match(ref middle, at + Lanes, a) & Match(ref end, at + Lanes, b) & Match(ref end, at + Lanes + 1, c);
            if ((low | high).ExtractMostSignificantBits() != 0 || at + (2 * Lanes) > lastStep)
                return ((int)at, low.ExtractMostSignificantBits() | (high.ExtractMostSignificantBits() << Lanes));
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Vector128<byte> Match(ref byte first, nint at, Vector128<byte> wanted) =>
        Vector128.Equals(Vector128.LoadUnsafe(ref first, (nuint)at), wanted);
}
