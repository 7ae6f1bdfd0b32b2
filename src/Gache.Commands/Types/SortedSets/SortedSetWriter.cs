using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Commands.Scratch;
using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Fills an empty sorted set. It stores the items in the order of their keys, which is faster and leaves full blocks.</summary>
/// <param name="keys">Counts the work.</param>
/// <param name="target">The set. It is valid again after <see cref="Finish"/>.</param>
internal sealed class SortedSetWriter(DatabaseKeys keys, SortedSetItems target)
{
    private readonly CopiedValues memberKeys = new(keys.Stored);
    private readonly ChunkedList<double> scores = new();
    private readonly ItemWriter items = new(target.Items);
    private readonly bool isSmall = target.Items.Compact is not null; // then each member is put as by ZADD

    /// <summary>Adds the next member.</summary>
    [SkipLocalsInit]
    public void Add(ReadOnlySpan<byte> name, double score)
    {
        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        if (isSmall)
        {
            if (target.Find(name, buffer) is { Score: null } place) target.Put(place, score);
            return;
        }

        Span<byte> key = target.MemberKey(name, stackalloc byte[SortedSetItems.KeyBytes]);
        items.Put(SortedSetItems.OrderKey(score, key[SortedSetItems.NameInMemberKey..], buffer), ItemName.RestOf(name));
        Note(key, score);
    }

    /// <summary>Adds the next members from another set.</summary>
    public void Add(MemberRange range)
    {
        if (isSmall)
        {
            foreach (ScoredMember member in range.Read(isBackwards: false)) Add(member.Name, member.Score);
            return;
        }

        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        foreach (ScoredMember member in range.Read(isBackwards: false)) Note(SortedSetItems.MemberKey(member, buffer), member.Score);
        items.Flush();
        target.Items.PutAll(range.Set.Items, range.First, range.Count);
    }

    /// <summary>Stores the items of the second range, and the count. A name that came twice counts once, and spoils the set.</summary>
    public void Finish()
    {
        if (isSmall) return;
        Span<byte> buffer = stackalloc byte[sizeof(double)];
        Weighed[] order = MergeSort.Sort(keys.Stored, scores.Count, i => BinaryPrimitives.ReadUInt32BigEndian(memberKeys[i][1..]));
        items.Flush();
        long before = target.Items.Items;
        for (int i = 0; i < order.Length && !keys.IsRefused; i++)
            items.Put(memberKeys[order[i].Index], Scores.Pack(scores[order[i].Index], buffer));

        items.Flush();
        target.Items.Count = target.Items.Items - before;
    }

    private void Note(ReadOnlySpan<byte> memberKey, double score)
    {
        memberKeys.Add(memberKey);
        scores.Add(score);
    }
}
