using System.Runtime.CompilerServices;
using Gache.Commands.Scratch;
using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>All long members with one score and the same first <see cref="ItemName.KeptBytes"/> bytes. They are neighbours.</summary>
/// <remarks>
/// A key cannot hold a name of any length, so each member has one of the <see cref="TieLabels"/> there.
/// A tie from below feature level 11 has hashes instead, and readers must sort it (<see cref="HashedOrder"/>). It never has both forms.
/// </remarks>
/// <param name="Set">The sorted set.</param>
/// <param name="First">The lowest rank.</param>
/// <param name="Count">The number of members.</param>
internal readonly record struct Tie(SortedSetItems Set, long First, long Count)
{
    /// <summary>The size of the buffer for <see cref="MakeLabel"/>.</summary>
    public const int LabelBufferBytes = TieLabels.MaxBytes + TieLabels.DigitBytes;

    /// <summary>The keys of a member's two items take about this many bytes in the log.</summary>
    private const int KeyBytesOfMember = 2 * (ItemName.MaxBytes + 64);

    /// <summary>The rank behind the last member.</summary>
    public long End => First + Count;

    /// <summary>Finds the tie in which a long member is or would be.</summary>
    /// <param name="set">A sorted set that is not compact.</param>
    /// <param name="score">The member's score.</param>
    /// <param name="written">At least the beginning that all members of the tie share.</param>
    [SkipLocalsInit]
    public static Tie Of(SortedSetItems set, double score, ReadOnlySpan<byte> written)
    {
        Span<byte> bound = stackalloc byte[ItemName.MaxBytes + 1], buffer = stackalloc byte[SortedSetItems.KeyBytes];
        long first = set.Items.RankOf(SortedSetItems.OrderKey(score, LowerBound(written, bound), label: default, buffer));
        long end = set.Items.RankOf(SortedSetItems.OrderKey(score, UpperBound(written, bound), label: default, buffer));
        return new Tie(set, first, end - first);
    }

    /// <summary>Returns the hashed tie that has members both inside and outside a range, at one of its ends; else null.</summary>
    public static Tie? HashedAcross(MemberRange range, bool atEnd)
    {
        long border = atEnd ? range.First + range.Count : range.First;
        if (range.Count == 0 || border == 0 || border == range.Set.Count || range.Set.Items.Compact is not null) return null;
        ScoredMember inside = range.Set.StoredAt(atEnd ? border - 1 : border);
        if (!inside.IsHashed) return null;
        Tie tie = Of(range.Set, inside.Score, inside.Written);
        return tie.First < border && border < tie.End ? tie : null;
    }

    /// <summary>Writes bytes that no <see cref="ScoredMember.Written"/> in the tie of a name is below.</summary>
    public static Span<byte> LowerBound(scoped ReadOnlySpan<byte> name, Span<byte> buffer)
    {
        name[..ItemName.KeptBytes].CopyTo(buffer);
        buffer[ItemName.KeptBytes] = 0;
        return buffer[..(ItemName.KeptBytes + 1)];
    }

    /// <summary>Writes bytes that all of them are below. They are one more than <see cref="ItemName.MaxBytes"/>.</summary>
    public static Span<byte> UpperBound(scoped ReadOnlySpan<byte> name, Span<byte> buffer)
    {
        name[..ItemName.KeptBytes].CopyTo(buffer);
        buffer[ItemName.KeptBytes..(ItemName.MaxBytes + 1)].Fill(byte.MaxValue);
        return buffer[..(ItemName.MaxBytes + 1)];
    }

    /// <summary>Returns the rank that a name has or would have, in O(log n) searches.</summary>
    /// <param name="tail">The name without the beginning that all members share.</param>
    /// <param name="orEqual">True to get the rank behind a member with this name.</param>
    public long RankOf(scoped ReadOnlySpan<byte> tail, bool orEqual)
    {
        HashedOrder? order = null;
        (long low, long high) = (First, End);

        // The last member is compared first, because names often come in their order.
        for (long middle = high - 1; low < high && !Set.Keys.IsRefused; middle = low + ((high - low) / 2))
        {
            ScoredMember member = Set.StoredAt(middle);
            if (member.IsHashed) member = (order ??= new HashedOrder(Set)).MemberAt(member);
            Set.Keys.Spend(tail.Length / 4);
            (low, high) = member.Tail.SequenceCompareTo(tail) < (orEqual ? 1 : 0) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>Returns the label for a new member; none if it must be hashed. Other members may get new labels, too.</summary>
    public ReadOnlySpan<byte> MakeLabel(scoped ReadOnlySpan<byte> tail, Span<byte> buffer)
    {
        if (Count > 0 && Set.StoredAt(First).IsHashed && !TryConvert()) return default;
        long rank = RankOf(tail, orEqual: false);
        while (!Set.Keys.IsRefused)
        {
            ReadOnlySpan<byte> before = rank > First ? Set.StoredAt(rank - 1).Label : default;
            Span<byte> label = TieLabels.Between(before, rank < End ? Set.StoredAt(rank).Label : default, buffer);
            if (label.Length <= TieLabels.MaxBytes) return label;
            Spread(label);
        }

        return default;
    }

    /// <summary>Gives labels to a hashed tie. Returns false, and does nothing, if the command could be refused for that.</summary>
    public bool TryConvert()
    {
        long bytes = Count * KeyBytesOfMember;
        if (!Set.Keys.Stored.LabelsLongMembers || !Set.Items.MayRewrite(2 * Count, bytes)) return false;
        foreach (ScoredMember member in Set.ReadStored(First, Count)) bytes += member.StoredRest.Length;
        if (!Set.Items.MayRewrite(2 * Count, bytes)) return false;
        Relabel(First, Count, prefix: default);
        return true;
    }

    /// <summary>Shortens the labels around one that is too long.</summary>
    /// <remarks>
    /// All members whose labels begin with some of its digits get one digit behind these. Each digit fewer allows four times as many
    /// members. So a large range is rewritten only after many insertions into it, and each insertion costs O(log n) labels on average.
    /// </remarks>
    [SkipLocalsInit]
    private void Spread(ReadOnlySpan<byte> label)
    {
        ScoredMember any = Set.StoredAt(First);
        Span<byte> key = stackalloc byte[SortedSetItems.KeyBytes];
        int labelAt = SortedSetItems.OrderKey(any.Score, any.Written[..ItemName.KeptBytes], label: default, key).Length;
        long most = 16;
        for (int length = TieLabels.MaxBytes - (2 * TieLabels.DigitBytes); length > 0; length -= TieLabels.DigitBytes, most *= 4)
        {
            label[..length].CopyTo(key[labelAt..]);
            key[labelAt + length] = byte.MaxValue; // no digit begins with this byte
            long first = Set.Items.RankOf(key[..(labelAt + length)]), count = Set.Items.RankOf(key[..(labelAt + length + 1)]) - first;
            if (count > most) continue;
            Relabel(first, count, label[..length]);
            return;
        }

        Relabel(First, Count, prefix: default);
    }

    [SkipLocalsInit]
    private void Relabel(long first, long count, ReadOnlySpan<byte> prefix)
    {
        if (!Set.MayChange(2 * count)) return;
        double score = Set.StoredAt(first).Score;
        var names = new CopiedValues(Set.Keys.Stored);
        foreach (ScoredMember member in Set.Read(first, count)) names.Add(member.Name);
        if (!Set.Keys.IsRefused) Set.Items.RemoveRange(first, count);
        Span<byte> key = stackalloc byte[SortedSetItems.KeyBytes], label = stackalloc byte[TieLabels.MaxBytes];
        for (int i = 0; i < names.Count && !Set.Keys.IsRefused; i++)
        {
            var member = new MemberPlace(Set.MemberKey(names[i], key), ItemName.RestOf(names[i]), score: null);
            Set.PutItems(member, score, TieLabels.InRow(prefix, i, label));
        }
    }
}
