using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Reads and changes the members of a sorted set.</summary>
/// <remarks>
/// A member has two items. The first range is in the order of the set, so the rank of such an item is that of its member.
/// <list type="bullet">
/// <item>Key: 0, <see cref="Scores.ToOrdered"/> (big-endian), <see cref="ItemName.Write"/>. Value: <see cref="ItemName.RestOf"/>.</item>
/// <item>Key: 1, <see cref="ItemName.WriteScattered"/>. Value: <see cref="Scores.Pack"/>.</item>
/// </list>
/// A name of more than <see cref="ItemName.KeptBytes"/> bytes is long. From feature level 11 on, it has a label in its <see cref="Tie"/>:
/// <list type="bullet">
/// <item>Key: 0, the score, these first bytes, the label, and the SHA-256 if the other key has one. Value: the rest of the name.</item>
/// <item>Key: as above. Value: all 8 bytes of <see cref="Scores.Pack"/>, and the label.</item>
/// </list>
/// A compact set has one item for each member, in the order of the set. Its value is <see cref="Scores.Pack"/>.
/// </remarks>
/// <param name="keys">Counts the work.</param>
/// <param name="items">The collection.</param>
internal readonly struct SortedSetItems(DatabaseKeys keys, Collection items)
{
    /// <summary>The size of a buffer for the key of an item.</summary>
    public const int KeyBytes = NameInOrderKey + ItemName.MaxBytes + TieLabels.MaxBytes;

    /// <summary>The size of a buffer for a value of the second range.</summary>
    public const int ValueBytes = sizeof(double) + TieLabels.MaxBytes;

    /// <summary>Where the member begins in a key of the first range.</summary>
    public const int NameInOrderKey = 1 + sizeof(ulong);

    /// <summary>Where the member begins in a key of the second range.</summary>
    public const int NameInMemberKey = 1 + ItemName.ScatterBytes;

    private const byte OrderRange = 0;
    private const byte MemberRange = 1;

    /// <summary>Adding or removing a member takes at least this work (see <see cref="Keyspace.Spend"/>).</summary>
    private const int LeastWorkOfChange = 8_192;

    /// <summary>This many members of a new set take the work of one change, because they are stored leaf by leaf.</summary>
    private const int AppendsPerChange = 4;

    /// <summary>The beginning of the keys that a scan passes.</summary>
    public static ReadOnlySpan<byte> MemberPrefix => [MemberRange];

    /// <summary>Counts the work.</summary>
    public DatabaseKeys Keys => keys;

    /// <summary>The collection.</summary>
    public Collection Items => items;

    /// <summary>The number of members.</summary>
    public long Count => items.Count;

    /// <summary>Opens a key; a missing one has no members. If it holds another type, writes the error and returns false.</summary>
    public static bool TryOpen(CommandContext context, ReadOnlyMemory<byte> key, out SortedSetItems set)
    {
        bool isOpen = context.TryOpen(key, ValueKind.SortedSet, out Collection? opened);
        set = new SortedSetItems(context.Keys, opened!);
        return isOpen;
    }

    /// <summary>Replaces a key by an empty sorted set without expiry. Returns false if the command is refused.</summary>
    /// <param name="context">The keys.</param>
    /// <param name="key">The key.</param>
    /// <param name="members">The number of members that will be added. Too many are refused at once.</param>
    /// <param name="set">The new set.</param>
    public static bool TryCreate(CommandContext context, ReadOnlyMemory<byte> key, long members, out SortedSetItems set)
    {
        Collection? created = context.Keys.Create(key, ValueKind.SortedSet, Expiry.Never);
        set = new SortedSetItems(context.Keys, created!);
        created?.PreferCompact(members);
        return created is not null && set.MayChange(members / AppendsPerChange);
    }

    /// <summary>Lists members from a rank on, up or down. The list ends early if the command is refused.</summary>
    public ScoredMembers Read(long first = 0, long most = long.MaxValue, bool isBackwards = false) =>
        new(isBackwards ? items.ReadBackwards(first, most) : items.Read(first, Math.Min(most, Count - first)), this);

    /// <summary>Lists members by the ranks of their items. It does not sort a hashed <see cref="Tie"/>.</summary>
    public ScoredMembers ReadStored(long first = 0, long most = long.MaxValue) =>
        new(items.Read(first, Math.Min(most, Count - first)), set: null);

    /// <summary>Returns the member whose item has this rank. It must exist.</summary>
    public ScoredMember StoredAt(long rank) => new(items.At(rank));

    /// <summary>Returns the member that an item of the second range stands for.</summary>
    [SkipLocalsInit]
    public ReadOnlySpan<byte> NameOf(Item item)
    {
        ReadOnlySpan<byte> written = item.Key[NameInMemberKey..];
        if (!ItemName.HasRest(written)) return written;
        Span<byte> key = OrderKey(ScoreIn(item.Value), written, LabelIn(item.Value), stackalloc byte[KeyBytes]);
        items.TryGet(key, out ReadOnlySpan<byte> rest);
        keys.Spend(2L * rest.Length);
        return ItemName.Join(written, rest);
    }

    /// <summary>Returns the score of a member; null if the set does not have it.</summary>
    [SkipLocalsInit]
    public double? ScoreOf(ReadOnlySpan<byte> name) =>
        items.Compact is not { } compact ? Find(name, stackalloc byte[KeyBytes]).Score
        : items.FindCompact(name) is >= 0 and int rank ? Scores.Unpack(compact.ValueAt(rank))
        : null;

    /// <summary>Looks for a member. The result needs the buffer of <see cref="KeyBytes"/>, so a long name is hashed only once.</summary>
    public MemberPlace Find(ReadOnlySpan<byte> name, Span<byte> buffer)
    {
        ReadOnlySpan<byte> key = MemberKey(name, buffer);
        if (items.Compact is { } compact)
        {
            int rank = items.FindCompact(name);
            return new MemberPlace(key, ItemName.RestOf(name), rank < 0 ? null : Scores.Unpack(compact.ValueAt(rank))) { Rank = rank };
        }

        bool exists = items.TryGet(key, out ReadOnlySpan<byte> value);
        return new MemberPlace(key, ItemName.RestOf(name), exists ? ScoreIn(value) : null) { Label = LabelIn(value) };
    }

    /// <summary>Returns the rank of a member that exists.</summary>
    [SkipLocalsInit]
    public long RankOf(in MemberPlace member) =>
        items.Compact is not null ? member.Rank
        : member.IsLong && member.Label.IsEmpty ? Tie.Of(this, member.Score!.Value, member.Written).RankOf(member.Tail, orEqual: false)
        : items.RankOf(OrderKey(member.Score!.Value, member.Written, member.Label, stackalloc byte[KeyBytes]));

    /// <summary>Counts the members with a lower score, and perhaps those with the same.</summary>
    public long CountBelow(double score, bool orEqual)
    {
        if (items.Compact is { } compact) return CountCompactBelow(compact, Scores.ToOrdered(score) + (orEqual ? 1UL : 0), default);
        Span<byte> key = stackalloc byte[NameInOrderKey];
        key[0] = OrderRange;
        BinaryPrimitives.WriteUInt64BigEndian(key[1..], Scores.ToOrdered(score) + (orEqual ? 1UL : 0));
        return items.RankOf(key);
    }

    /// <summary>Counts the members with a lower name, and perhaps the same one. Names must rise with the ranks, as in Redis.</summary>
    [SkipLocalsInit]
    public long CountBelow(ReadOnlySpan<byte> name, bool orEqual)
    {
        if (Count == 0) return 0;
        Span<byte> bound = stackalloc byte[ItemName.MaxBytes + 1];
        if (name.Length > ItemName.KeptBytes)
        {
            long first = CountKeysBelow(Tie.LowerBound(name, bound)), end = CountKeysBelow(Tie.UpperBound(name, bound));
            return new Tie(this, first, end - first).RankOf(name[ItemName.KeptBytes..], orEqual);
        }

        name.CopyTo(bound);
        bound[name.Length] = 0; // gives the next higher name
        return CountKeysBelow(bound[..(orEqual ? name.Length + 1 : name.Length)]);
    }

    /// <summary>Adds a member, or changes its score.</summary>
    [SkipLocalsInit]
    public void Put(in MemberPlace member, double score)
    {
        if (items.PreferCompact() is { } compact)
        {
            if (TryPutCompact(compact, member, score)) return;
            Expand();
        }

        PutExpanded(member, score);
        if (items.TryBeginAgainCompact() is not { } old) return;
        Span<byte> buffer = stackalloc byte[KeyBytes];
        foreach (ScoredMember one in new SortedSetItems(keys, old).ReadStored()) Put(Find(one.Name, buffer), one.Score);
    }

    /// <summary>Removes a member. Returns true if the set had it.</summary>
    [SkipLocalsInit]
    public bool Remove(ReadOnlySpan<byte> name)
    {
        MemberPlace member = Find(name, stackalloc byte[KeyBytes]);
        if (member.Score is not { } score) return false;
        if (items.Compact is null)
        {
            items.Remove(OrderKey(score, member.Written, member.Label, stackalloc byte[KeyBytes]));
            items.Remove(member.Key);
        }
        else items.RemoveRange(member.Rank, 1);

        items.Count--;
        return true;
    }

    /// <summary>Refuses the command at once, and returns false, if the work that is left cannot add or remove so many members.</summary>
    public bool MayChange(long members)
    {
        if (members * LeastWorkOfChange > keys.Stored.WorkLeft) keys.Stored.Refuse(CommandEnd.TooMuchWork);
        return !keys.IsRefused;
    }

    /// <summary>Stores the two items of a member. It removes no old item, and leaves the count as it is.</summary>
    [SkipLocalsInit]
    public void PutItems(in MemberPlace member, double score, ReadOnlySpan<byte> label)
    {
        items.Put(OrderKey(score, member.Written, label, stackalloc byte[KeyBytes]), label.IsEmpty ? member.Rest : member.Tail);
        items.Put(member.Key, MemberValue(score, label, stackalloc byte[ValueBytes]));
    }

    /// <summary>Writes a key of the first range, given the result of <see cref="ItemName.Write"/> and a label or none.</summary>
    public static Span<byte> OrderKey(double score, scoped ReadOnlySpan<byte> written, scoped ReadOnlySpan<byte> label, Span<byte> buffer)
    {
        buffer[0] = OrderRange;
        BinaryPrimitives.WriteUInt64BigEndian(buffer[1..], Scores.ToOrdered(score));
        written.CopyTo(buffer[NameInOrderKey..]);
        if (label.IsEmpty) return buffer[..(NameInOrderKey + written.Length)];

        const int LabelAt = NameInOrderKey + ItemName.KeptBytes;
        ReadOnlySpan<byte> hash = ItemName.HasRest(written) ? written[ItemName.KeptBytes..] : default;
        label.CopyTo(buffer[LabelAt..]);
        hash.CopyTo(buffer[(LabelAt + label.Length)..]);
        return buffer[..(LabelAt + label.Length + hash.Length)];
    }

    /// <summary>Writes a value of the second range.</summary>
    public static ReadOnlySpan<byte> MemberValue(double score, scoped ReadOnlySpan<byte> label, Span<byte> buffer)
    {
        ReadOnlySpan<byte> packed = Scores.Pack(score, buffer[..sizeof(double)]);
        if (label.IsEmpty) return packed;
        label.CopyTo(buffer[sizeof(double)..]);
        return buffer[..(sizeof(double) + label.Length)];
    }

    /// <summary>Returns the score in a value of the second range.</summary>
    public static double ScoreIn(ReadOnlySpan<byte> value) => Scores.Unpack(value[..Math.Min(value.Length, sizeof(double))]);

    /// <summary>Returns the label in such a value; empty if it has none.</summary>
    public static ReadOnlySpan<byte> LabelIn(ReadOnlySpan<byte> value) => value[Math.Min(value.Length, sizeof(double))..];

    /// <summary>Writes a key of the second range.</summary>
    public Span<byte> MemberKey(scoped ReadOnlySpan<byte> name, Span<byte> buffer)
    {
        SpendOnName(name);
        buffer[0] = MemberRange;
        return buffer[..(1 + ItemName.WriteScattered(name, buffer[1..]))];
    }

    /// <summary>Writes that key for a stored member, without hashing a long name again.</summary>
    public static Span<byte> MemberKey(scoped in ScoredMember member, Span<byte> buffer)
    {
        buffer[0] = MemberRange;
        ReadOnlySpan<byte> written = member.Written, rest = member.Rest;
        if (member.Label.IsEmpty) return buffer[..(1 + ItemName.Scatter(written, rest, buffer[1..]))];

        ReadOnlySpan<byte> hash = member.Hash, end = hash.IsEmpty ? rest : hash;
        Span<byte> unlabeled = buffer.Slice(NameInMemberKey, ItemName.KeptBytes + end.Length);
        written[..ItemName.KeptBytes].CopyTo(unlabeled);
        end.CopyTo(unlabeled[ItemName.KeptBytes..]);
        return buffer[..(1 + ItemName.Scatter(unlabeled, hash.IsEmpty ? default : rest, buffer[1..]))];
    }

    /// <summary>Counts the compact members before a result of <see cref="Scores.ToOrdered"/> and a name.</summary>
    private static int CountCompactBelow(CompactItems compact, ulong ordered, scoped ReadOnlySpan<byte> name)
    {
        (int low, int high) = (0, compact.Count);
        for (int middle = high - 1; low < high; middle = (low + high) / 2) // dates and sorted results belong behind the last member
        {
            ulong other = Scores.ToOrdered(Scores.Unpack(compact.ValueAt(middle)));
            bool isBelow = other == ordered ? compact.NameAt(middle).SequenceCompareTo(name) < 0 : other < ordered;
            (low, high) = isBelow ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>Returns false, and changes nothing, if the member does not fit.</summary>
    private bool TryPutCompact(CompactItems compact, in MemberPlace member, double score)
    {
        ReadOnlySpan<byte> packed = Scores.Pack(score, stackalloc byte[sizeof(double)]);
        if (!compact.HasSpaceFor(member.Written, packed, member.Score is null ? -1 : member.Rank)) return false;
        if (member.Score is not null) items.RemoveRange(member.Rank, 1);
        int rank = CountCompactBelow(compact, Scores.ToOrdered(score), member.Written);
        if (items.PutCompact(rank, replaces: false, member.Written, packed)) items.Count = compact.Count;
        return true;
    }

    [SkipLocalsInit]
    private void PutExpanded(in MemberPlace member, double score)
    {
        // The old key is written first, because its label is in the store.
        Span<byte> oldKey = member.Score is { } old ? OrderKey(old, member.Written, member.Label, stackalloc byte[KeyBytes]) : default;
        ReadOnlySpan<byte> label = member.IsLong && keys.Stored.LabelsLongMembers
            ? Tie.Of(this, score, member.Written).MakeLabel(member.Tail, stackalloc byte[Tie.LabelBufferBytes])
            : default;
        PutItems(member, score, label);
        if (member.Score is null) items.Count++;
        else items.Remove(oldKey);
    }

    private void Expand()
    {
        CompactItems members = items.Expand();
        Span<byte> buffer = stackalloc byte[KeyBytes];
        for (int i = 0; i < members.Count; i++)
            PutExpanded(new MemberPlace(MemberKey(members.NameAt(i), buffer), default, null), Scores.Unpack(members.ValueAt(i)));
    }

    /// <summary>Counts the members whose <see cref="ScoredMember.Written"/> is below a bound.</summary>
    [SkipLocalsInit]
    private long CountKeysBelow(ReadOnlySpan<byte> bound)
    {
        double score = StoredAt(0).Score;
        if (items.Compact is null && score == StoredAt(Count - 1).Score)
            return items.RankOf(OrderKey(score, bound, label: default, stackalloc byte[KeyBytes]));

        (long low, long high) = (0, Count);
        while (low < high)
        {
            long middle = low + ((high - low) / 2);
            (low, high) = StoredAt(middle).Written.SequenceCompareTo(bound) < 0 ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>Counts the work of the SHA-256 of a long name.</summary>
    private void SpendOnName(ReadOnlySpan<byte> name)
    {
        if (name.Length >= ItemName.MaxBytes) keys.Spend(1_024 + (4L * name.Length));
    }
}

/// <summary>A member that a command has looked for.</summary>
/// <param name="key">The key of its item in the second range.</param>
/// <param name="rest">The part of its name that no key holds.</param>
/// <param name="score">Its score; null if the set does not have it.</param>
internal readonly ref struct MemberPlace(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rest, double? score)
{
    /// <summary>The key of its item in the second range.</summary>
    public ReadOnlySpan<byte> Key { get; } = key;

    /// <summary>The part of its name that no key holds.</summary>
    public ReadOnlySpan<byte> Rest { get; } = rest;

    /// <summary>Its score; null if the set does not have it.</summary>
    public double? Score => score;

    /// <summary>Its rank, if the set is compact and has it.</summary>
    public int Rank { get; init; }

    /// <summary>Its label, if it has one. The bytes are valid until the store changes.</summary>
    public ReadOnlySpan<byte> Label { get; init; }

    /// <summary>The result of <see cref="ItemName.Write"/> for its name.</summary>
    public ReadOnlySpan<byte> Written => Key[SortedSetItems.NameInMemberKey..];

    /// <summary>True if the name has more than <see cref="ItemName.KeptBytes"/> bytes.</summary>
    public bool IsLong => Written.Length > ItemName.KeptBytes;

    /// <summary>The bytes of a long name behind those.</summary>
    public ReadOnlySpan<byte> Tail => Rest.IsEmpty ? Written[ItemName.KeptBytes..] : Rest;
}
