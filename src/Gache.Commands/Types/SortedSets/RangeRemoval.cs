using System.Runtime.CompilerServices;
using Gache.Primitives;
using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Removes a range of a sorted set. Its items in the second range are scattered, so its size chooses the way.</summary>
internal static class RangeRemoval
{
    private const int BatchMembers = 256;

    /// <summary>A search for one member takes longer than passing this many.</summary>
    private const int MembersPerSearch = 8;

    /// <summary>The memory of a member's two items beside its name, roughly.</summary>
    private const int MemberBytes = 48;

    /// <summary>Removes the members of a range from the set of a key. The set must not be used afterwards.</summary>
    public static void Remove(CommandContext context, ReadOnlyMemory<byte> key, MemberRange range)
    {
        MemberRange middle = range.WithoutHashedEnds(out List<(byte[] Name, double Score)>? ends);
        if (ends is not null)
        {
            // Each pop from a hashed tie would sort it again.
            Tie.HashedAcross(range, atEnd: false)?.TryConvert();
            if (!context.Keys.IsRefused) Tie.HashedAcross(range, atEnd: true)?.TryConvert();
        }

        if (!context.Keys.IsRefused) RemoveRanks(context.Keys, key, middle);
        if (ends is null || context.Keys.IsRefused || !SortedSetItems.TryOpen(context, key, out SortedSetItems rest)) return;
        for (int i = 0; i < ends.Count && !context.Keys.IsRefused; i++) rest.Remove(ends[i].Name);
    }

    private static void RemoveRanks(DatabaseKeys keys, ReadOnlyMemory<byte> key, MemberRange range)
    {
        (SortedSetItems set, long first, long count) = range;
        if (count == 0) return;
        if (count == set.Count)
        {
            keys.Remove(key);
            return;
        }

        if ((set.Items.LeavesFew(2 * count) && TryCopyRest(keys, range)) || !set.MayChange(count)) return;
        if (count > BatchMembers && count * MembersPerSearch >= set.Count) RemoveInOnePass(range);
        else if (set.Items.Compact is null) RemoveEach(keys, range);
        if (keys.IsRefused) return;
        set.Items.RemoveRange(first, count);
        set.Items.Count -= count;
    }

    private static bool TryCopyRest(DatabaseKeys keys, MemberRange range)
    {
        (SortedSetItems set, long end, long bytes, long cold) = (range.Set, range.First + range.Count, 0, 0);
        MemberRange[] rest = [new(set, 0, range.First), new(set, end, set.Count - end)];
        foreach (MemberRange part in rest)
        {
            foreach (ScoredMember one in set.ReadStored(part.First, part.Count))
            {
                if (one.StoredRest.IsCold) cold++;
                bytes += MemberBytes + (2 * one.Written.Length) + one.StoredRest.Length;
            }
        }

        if (set.Items.Renew(2 * range.Count, bytes, cold) is not { } old) return false;
        var writer = new SortedSetWriter(keys, set);
        foreach (MemberRange part in rest) writer.Add(part with { Set = new SortedSetItems(keys, old) });
        writer.Finish();
        return true;
    }

    /// <summary>Passes the second range. The score and the name in an item tell whether it is between the ends.</summary>
    private static void RemoveInOnePass(MemberRange range)
    {
        SortedSetItems set = range.Set;
        ScoredMember first = set.StoredAt(range.First), last = set.StoredAt(range.First + range.Count - 1);
        (double low, byte[] lowName, double high, byte[] highName) = (first.Score, [.. first.Written], last.Score, [.. last.Written]);
        set.Items.RemoveWhere(set.Count, set.Items.Items, range.Count, item =>
        {
            double score = SortedSetItems.ScoreIn(item.Value);
            return (score == low ? Compare(item, lowName) >= 0 : score > low)
                && (score == high ? Compare(item, highName) <= 0 : score < high);
        });
    }

    /// <summary>Compares the member in an item of the second range with the <see cref="ScoredMember.Written"/> of another.</summary>
    private static int Compare(Item item, ReadOnlySpan<byte> written)
    {
        ReadOnlySpan<byte> name = item.Key[SortedSetItems.NameInMemberKey..], label = SortedSetItems.LabelIn(item.Value);
        return label.IsEmpty ? name.SequenceCompareTo(written) : CompareLabeled(name, label, written);
    }

    [SkipLocalsInit]
    private static int CompareLabeled(ReadOnlySpan<byte> name, ReadOnlySpan<byte> label, ReadOnlySpan<byte> written)
    {
        Span<byte> key = SortedSetItems.OrderKey(score: 0, name, label, stackalloc byte[SortedSetItems.KeyBytes]);
        return key[SortedSetItems.NameInOrderKey..].SequenceCompareTo(written);
    }

    /// <summary>Searches the second range for each member. It reads in batches, because a reader searches again after a change.</summary>
    [SkipLocalsInit]
    private static void RemoveEach(DatabaseKeys keys, MemberRange range)
    {
        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        for (long done = 0; done < range.Count && !keys.IsRefused; done += BatchMembers)
        {
            ByteWriter batch = CommandContext.BeginValue();
            foreach (ScoredMember member in range.Set.ReadStored(range.First + done, Math.Min(BatchMembers, range.Count - done)))
                batch.WriteBlob(SortedSetItems.MemberKey(member, buffer));
            for (var reader = new ByteReader(batch.Written); reader.Remaining > 0;) range.Set.Items.Remove(reader.ReadBlob());
        }
    }
}
