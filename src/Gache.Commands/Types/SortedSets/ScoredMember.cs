using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Gache.Store;
using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>A member of a sorted set with its score. Its bytes are valid as long as those of its item.</summary>
/// <param name="item">A compact item, or one of the first range (see <see cref="SortedSetItems"/>).</param>
internal readonly ref struct ScoredMember(Item item)
{
    private const int HashBytes = ItemName.MaxBytes - ItemName.KeptBytes;

    private readonly Item item = item;

    /// <summary>The part of the name that is in the item's value.</summary>
    public ReadOnlySpan<byte> Rest => item.IsCompact ? default : item.Value;

    /// <summary>The same part, for a caller that must not wait for the disk.</summary>
    public StoredBytes StoredRest => item.IsCompact ? default : item.Bytes;

    /// <summary>The item's key behind the score. For a short member it is the name.</summary>
    public ReadOnlySpan<byte> Written => item.IsCompact ? item.Key : item.Key[SortedSetItems.NameInOrderKey..];

    /// <summary>The whole name. A long one is copied.</summary>
    public ReadOnlySpan<byte> Name => IsLong && item.Bytes.Length > 0 ? Join(Written, Rest) : Written;

    /// <summary>The name behind its first <see cref="ItemName.KeptBytes"/> bytes.</summary>
    public ReadOnlySpan<byte> Tail => !IsLong ? default : item.Bytes.Length > 0 ? Rest : Written[ItemName.KeptBytes..];

    /// <summary>The label in its <see cref="Tie"/>; empty if the member is short or hashed.</summary>
    public ReadOnlySpan<byte> Label => IsLong && HasLabel ? Written[ItemName.KeptBytes..^Hash.Length] : default;

    /// <summary>The SHA-256 of the name; empty if the name has fewer than <see cref="ItemName.MaxBytes"/> bytes.</summary>
    public ReadOnlySpan<byte> Hash => IsLong && item.Bytes.Length >= HashBytes ? Written[^HashBytes..] : default;

    /// <summary>True for a long member without a label. Its rank may differ from its <see cref="StoredRank"/>.</summary>
    public bool IsHashed => IsLong && !HasLabel;

    /// <summary>The rank of its item.</summary>
    public long StoredRank => item.Rank;

    /// <summary>The score.</summary>
    public double Score =>
        item.IsCompact ? Scores.Unpack(item.Value) : Scores.FromOrdered(BinaryPrimitives.ReadUInt64BigEndian(item.Key[1..]));

    /// <summary>No compact item has so long a name.</summary>
    private bool IsLong => item.Key.Length > SortedSetItems.NameInOrderKey + ItemName.KeptBytes;

    /// <summary>Without a label, a key has at most <see cref="ItemName.MaxBytes"/>, and a value is empty or as long as a hash.</summary>
    private bool HasLabel => Written.Length > ItemName.MaxBytes || item.Bytes.Length is > 0 and < HashBytes;

    private static byte[] Join(ReadOnlySpan<byte> written, ReadOnlySpan<byte> rest) => [.. written[..ItemName.KeptBytes], .. rest];
}

/// <summary>Lists members of a sorted set, for <c>foreach</c>.</summary>
/// <param name="items">Lists items of the first range.</param>
/// <param name="set">Their set, to list the members in their order; null to list them as they are stored.</param>
internal ref struct ScoredMembers(ItemReader items, SortedSetItems? set)
{
    private ItemReader items = items;
    private HashedOrder? order;

    /// <summary>The present member.</summary>
    public ScoredMember Current
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get
        {
            var stored = new ScoredMember(items.Current);
            return stored.IsHashed && set is not null ? (order ??= new HashedOrder(set.Value)).MemberAt(stored) : stored;
        }
    }

    /// <summary>Returns this reader.</summary>
    public readonly ScoredMembers GetEnumerator() => this;

    /// <summary>Moves to the next member. Returns false if there is none.</summary>
    public bool MoveNext() => items.MoveNext();
}
