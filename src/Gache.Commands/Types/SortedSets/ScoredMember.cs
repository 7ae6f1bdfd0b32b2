using System.Buffers.Binary;
using Gache.Store;
using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>A member of a sorted set with its score. Its bytes are valid as long as those of its item.</summary>
/// <param name="item">A compact item, or one of the first range (see <see cref="SortedSetItems"/>).</param>
internal readonly ref struct ScoredMember(Item item)
{
    private readonly Item item = item;

    /// <summary>The part of the name that no key holds.</summary>
    public ReadOnlySpan<byte> Rest => item.IsCompact ? default : item.Value;

    /// <summary>The same part, for a caller that must not wait for the disk.</summary>
    public StoredBytes StoredRest => item.IsCompact ? default : item.Bytes;

    /// <summary>The part of the name that the keys hold.</summary>
    public ReadOnlySpan<byte> Written => item.IsCompact ? item.Key : item.Key[SortedSetItems.NameInOrderKey..];

    /// <summary>The whole name. A long one is copied.</summary>
    public ReadOnlySpan<byte> Name => ItemName.Join(Written, Rest);

    /// <summary>The score.</summary>
    public double Score =>
        item.IsCompact ? Scores.Unpack(item.Value) : Scores.FromOrdered(BinaryPrimitives.ReadUInt64BigEndian(item.Key[1..]));
}

/// <summary>Lists members of a sorted set in their order, for <c>foreach</c>.</summary>
/// <param name="items">Lists items of the first range.</param>
internal ref struct ScoredMembers(ItemReader items)
{
    private ItemReader items = items;

    /// <summary>The present member.</summary>
    public readonly ScoredMember Current => new(items.Current);

    /// <summary>Returns this reader.</summary>
    public readonly ScoredMembers GetEnumerator() => this;

    /// <summary>Moves to the next member. Returns false if there is none.</summary>
    public bool MoveNext() => items.MoveNext();
}
