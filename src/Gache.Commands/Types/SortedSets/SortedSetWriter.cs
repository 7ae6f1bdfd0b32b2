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
    private const int MaxShortKeyBytes = SortedSetItems.NameInMemberKey + ItemName.KeptBytes;

    private readonly CopiedValues memberKeys = new(keys.Stored); // behind that of a long member are its label and its length
    private readonly ChunkedList<double> scores = new();
    private readonly ItemWriter items = new(target.Items);
    private readonly bool isSmall = target.Items.Compact is not null; // then each member is put as by ZADD

    /// <summary>Adds the next member. The members of a <see cref="Tie"/> must come in their order.</summary>
    [SkipLocalsInit]
    public void Add(ReadOnlySpan<byte> name, double score)
    {
        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        if (isSmall)
        {
            if (target.Find(name, buffer) is { Score: null } place) target.Put(place, score);
            return;
        }

        Span<byte> keyBuffer = stackalloc byte[SortedSetItems.KeyBytes];
        var member = new MemberPlace(target.MemberKey(name, keyBuffer), ItemName.RestOf(name), score: null);
        ReadOnlySpan<byte> label = member.IsLong && keys.Stored.LabelsLongMembers
            ? TieLabels.InRow(prefix: default, scores.Count, stackalloc byte[TieLabels.DigitBytes])
            : default;
        items.Put(SortedSetItems.OrderKey(score, member.Written, label, buffer), label.IsEmpty ? member.Rest : member.Tail);
        Note(keyBuffer, member.Key.Length, score, label);
    }

    /// <summary>Adds the members that another set stores at some ranks. A tie must get no others than those of one set.</summary>
    public void Add(MemberRange range)
    {
        if (isSmall)
        {
            foreach (ScoredMember member in range.Set.ReadStored(range.First, range.Count)) Add(member.Name, member.Score);
            return;
        }

        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        foreach (ScoredMember member in range.Set.ReadStored(range.First, range.Count))
            Note(buffer, SortedSetItems.MemberKey(member, buffer).Length, member.Score, member.Label);

        items.Flush();
        target.Items.PutAll(range.Set.Items, range.First, range.Count);
    }

    /// <summary>Stores the items of the second range, and the count. A name that came twice counts once, and spoils the set.</summary>
    public void Finish()
    {
        if (isSmall) return;
        Span<byte> buffer = stackalloc byte[SortedSetItems.ValueBytes];
        Weighed[] order = MergeSort.Sort(keys.Stored, scores.Count, i => BinaryPrimitives.ReadUInt32BigEndian(memberKeys[i][1..]));
        items.Flush();
        long before = target.Items.Items;
        for (int i = 0; i < order.Length && !keys.IsRefused; i++)
        {
            ReadOnlySpan<byte> key = memberKeys[order[i].Index], label = default;
            if (key.Length > MaxShortKeyBytes)
            {
                label = key[^(key[^1] + 1)..^1];
                key = key[..^(label.Length + 1)];
            }

            items.Put(key, SortedSetItems.MemberValue(scores[order[i].Index], label, buffer));
        }

        items.Flush();
        target.Items.Count = target.Items.Items - before;
    }

    private void Note(Span<byte> buffer, int keyLength, double score, ReadOnlySpan<byte> label)
    {
        bool isLong = keyLength > MaxShortKeyBytes;
        if (isLong)
        {
            label.CopyTo(buffer[keyLength..]);
            buffer[keyLength + label.Length] = (byte)label.Length;
        }

        memberKeys.Add(buffer[..(isLong ? keyLength + label.Length + 1 : keyLength)]);
        scores.Add(score);
    }
}
