namespace Gache.Commands.Types.SortedSets;

/// <summary>The kind of the two ends of a range.</summary>
internal enum RangeKind
{
    /// <summary>Ranks. Negative ones count from the end.</summary>
    Ranks,

    /// <summary>Scores.</summary>
    Scores,

    /// <summary>Members.</summary>
    Names,
}

/// <summary>Neighbouring members of a sorted set. Finding them costs O(log n), whatever their number is.</summary>
/// <param name="Set">The sorted set.</param>
/// <param name="First">The lowest rank.</param>
/// <param name="Count">The number of members.</param>
internal readonly record struct MemberRange(SortedSetItems Set, long First, long Count)
{
    /// <summary>Reads the ends of a range, and opens the key. If one is wrong, writes the error and returns null.</summary>
    public static MemberRange? Find(
        CommandContext context, ReadOnlyMemory<byte> key, RangeKind kind, ReadOnlySpan<byte> min, ReadOnlySpan<byte> max) => kind switch
        {
            RangeKind.Ranks => OfRanks(context, key, min, max),
            RangeKind.Scores => OfScores(context, key, min, max),
            _ => OfNames(context, key, min, max),
        };

    /// <summary>Returns the range whose ranks are these when they are counted from the end.</summary>
    public MemberRange Mirrored() => this with { First = Set.Count - First - Count };

    /// <summary>Returns a part of the range.</summary>
    /// <param name="offset">The members to leave out. A negative number leaves all out.</param>
    /// <param name="most">The most members. A negative number is no limit.</param>
    /// <param name="isBackwards">True to begin at the highest rank.</param>
    public MemberRange Limit(long offset, long most, bool isBackwards)
    {
        if (offset < 0 || offset >= Count) return this with { Count = 0 };
        long count = most < 0 ? Count - offset : Math.Min(most, Count - offset);
        return new MemberRange(Set, isBackwards ? First + Count - offset - count : First + offset, count);
    }

    /// <summary>Lists the members.</summary>
    public ScoredMembers Read(bool isBackwards) => Set.Read(isBackwards ? First + Count - 1 : First, Count, isBackwards);

    /// <summary>Returns the part of the range whose members are stored at its ranks.</summary>
    /// <param name="ends">Gets the other members in their order, or null. They are of a hashed <see cref="Tie"/> at an end.</param>
    public MemberRange WithoutHashedEnds(out List<(byte[] Name, double Score)>? ends)
    {
        (long first, long end, ends) = (First, First + Count, null);
        if (Tie.HashedAcross(this, atEnd: false) is { } low) first = Math.Min(end, low.End);
        if (first < end && Tie.HashedAcross(this, atEnd: true) is { } high) end = high.First;
        if (end - first == Count) return this;
        ends = [];
        Between(Set, First, first).CopyTo(ends);
        Between(Set, end, First + Count).CopyTo(ends);
        return Between(Set, first, end);
    }

    private void CopyTo(List<(byte[] Name, double Score)> members)
    {
        foreach (ScoredMember member in Read(isBackwards: false))
        {
            Set.Keys.Spend(8L * member.Rest.Length); // bounds the memory
            members.Add((member.Name.ToArray(), member.Score));
        }
    }

    private static MemberRange? OfRanks(CommandContext context, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> min, ReadOnlySpan<byte> max)
    {
        if (!Numbers.TryParse(min, out long first) || !Numbers.TryParse(max, out long last)) return Fail(context, CommandErrors.NotANumber);
        if (!SortedSetItems.TryOpen(context, key, out SortedSetItems set)) return null;
        first = first < 0 ? Math.Max(0, set.Count + first) : Math.Min(first, set.Count);
        last = last < 0 ? Math.Max(-1, set.Count + last) : Math.Min(last, set.Count - 1);
        return Between(set, first, last + 1);
    }

    private static MemberRange? OfScores(CommandContext context, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> min, ReadOnlySpan<byte> max)
    {
        if (!Scores.TryParseBound(context.Keys, min, out double low, out bool withoutLow)
            || !Scores.TryParseBound(context.Keys, max, out double high, out bool withoutHigh))
            return Fail(context, "ERR min or max is not a float");

        if (!SortedSetItems.TryOpen(context, key, out SortedSetItems set)) return null;
        return Between(set, set.CountBelow(low, orEqual: withoutLow), set.CountBelow(high, orEqual: !withoutHigh));
    }

    private static MemberRange? OfNames(CommandContext context, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> min, ReadOnlySpan<byte> max)
    {
        if (!IsNameBound(min) || !IsNameBound(max)) return Fail(context, "ERR min or max not valid string range item");
        if (!SortedSetItems.TryOpen(context, key, out SortedSetItems set)) return null;
        return Between(set, RankOfBound(set, min, isMax: false), RankOfBound(set, max, isMax: true));
    }

    private static bool IsNameBound(ReadOnlySpan<byte> text) => text is [(byte)'(' or (byte)'[', ..] or [(byte)'-' or (byte)'+'];

    private static long RankOfBound(SortedSetItems set, ReadOnlySpan<byte> bound, bool isMax) => bound[0] switch
    {
        (byte)'-' => 0,
        (byte)'+' => set.Count,
        _ => set.CountBelow(bound[1..], orEqual: isMax == (bound[0] == '[')),
    };

    private static MemberRange Between(SortedSetItems set, long first, long end) => new(set, first, Math.Max(0, end - first));

    private static MemberRange? Fail(CommandContext context, RespError error)
    {
        context.Fail(error);
        return null;
    }
}
