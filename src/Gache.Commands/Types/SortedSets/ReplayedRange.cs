using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>The members that Redis has at some ranks. An import needs them, because a primary sends ranks and not names.</summary>
/// <remarks>
/// Members with one score and the same first <see cref="ItemName.KeptBytes"/> bytes are a tie. Both servers give a tie the same ranks,
/// but gache has another order within it. So only a tie at an end of the range must be read and compared.
/// </remarks>
/// <param name="Middle">The part of the range that has the same members in both orders.</param>
/// <param name="Ends">The other members.</param>
internal readonly record struct ReplayedRange(MemberRange Middle, List<(byte[] Name, double Score)> Ends)
{
    private const int WorkOfCopy = 1_024;

    /// <summary>Finds the members of a range. Outside an import all are in the middle.</summary>
    public static ReplayedRange Of(CommandContext context, MemberRange range)
    {
        if (!context.IsReplay || range.Count == 0) return new ReplayedRange(range, NoEnds);
        (long first, long end) = (range.First, range.First + range.Count);
        List<(byte[], double)> ends = [];
        if (FindTieAcross(range.Set, first) is { } low)
        {
            long tieEnd = Math.Min(end, low.First + low.Count);
            ends.AddRange(Choose(context, low, first - low.First, tieEnd - first));
            first = tieEnd;
        }

        if (first < end && FindTieAcross(range.Set, end) is { } high)
        {
            ends.AddRange(Choose(context, high, 0, end - high.First));
            end = high.First;
        }

        return new ReplayedRange(range with { First = first, Count = end - first }, ends);
    }

    /// <summary>Returns the names of all members, in the order of Redis.</summary>
    public IEnumerable<byte[]> SortNames()
    {
        List<(byte[] Name, double Score)> all = [.. Ends];
        foreach (ScoredMember member in Middle.Read(isBackwards: false)) all.Add((member.Name.ToArray(), member.Score));
        return all.OrderBy(static one => one.Score).ThenBy(static one => one.Name, ByBytes(sign: 1)).Select(static one => one.Name);
    }

    private static List<(byte[] Name, double Score)> NoEnds { get; } = [];

    private static Comparer<byte[]> ByBytes(int sign) => Comparer<byte[]>.Create((a, b) => sign * a.AsSpan().SequenceCompareTo(b));

    /// <summary>Returns the tie that has members both below a rank and from that rank on, or null.</summary>
    private static MemberRange? FindTieAcross(SortedSetItems set, long rank)
    {
        if (rank == 0 || rank == set.Count) return null;
        ScoredMember member = set.At(rank);
        if (member.Written.Length < ItemName.KeptBytes) return null;
        double score = member.Score;
        Span<byte> highest = stackalloc byte[ItemName.MaxBytes], buffer = stackalloc byte[SortedSetItems.KeyBytes];
        highest.Fill(byte.MaxValue);
        member.Written[..ItemName.KeptBytes].CopyTo(highest);
        long first = set.Items.RankOf(SortedSetItems.OrderKey(score, highest[..ItemName.KeptBytes], buffer));
        long end = set.Items.RankOf(SortedSetItems.OrderKey(score, highest, buffer));
        return first < rank ? new MemberRange(set, first, end - first) : null;
    }

    /// <summary>Returns members of a tie by the order of their bytes. It copies only those up to the nearer end of the tie.</summary>
    private static List<(byte[], double)> Choose(CommandContext context, MemberRange tie, long skipped, long count)
    {
        long skippedFromEnd = tie.Count - skipped - count;
        (int sign, long kept) = skipped <= skippedFromEnd ? (1, skipped + count) : (-1, skippedFromEnd + count);
        var farthestFirst = new PriorityQueue<byte[], byte[]>(ByBytes(-sign));
        foreach (ScoredMember member in tie.Read(isBackwards: false))
        {
            ReadOnlySpan<byte> tail = ItemName.HasRest(member.Written) ? member.Rest : member.Written[ItemName.KeptBytes..];
            if (farthestFirst.Count == kept && sign * tail.SequenceCompareTo(farthestFirst.Peek()) > 0) continue;
            context.Keys.Spend(WorkOfCopy + (4L * tail.Length));
            byte[] copy = tail.ToArray();
            if (farthestFirst.Count == kept) farthestFirst.Dequeue();
            farthestFirst.Enqueue(copy, copy);
        }

        List<(byte[], double)> chosen = [];
        if (context.Keys.IsRefused) return chosen;
        ScoredMember any = tie.Set.At(tie.First);
        while (chosen.Count < count) chosen.Add(([.. any.Written[..ItemName.KeptBytes], .. farthestFirst.Dequeue()], any.Score));
        return chosen;
    }
}
