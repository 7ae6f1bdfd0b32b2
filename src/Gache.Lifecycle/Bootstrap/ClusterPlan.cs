using System.Globalization;
using System.Text;
using Gache.Primitives;
using Gache.Store.Slots;

namespace Gache.Lifecycle.Bootstrap;

/// <summary>The meaning of <c>--shards</c> or <c>--add-to</c> for one node. See DESIGN.md, "Shards without slots".</summary>
internal sealed class ClusterPlan
{
    private const int Unlisted = -1;

    private readonly int place; // of this node's shard in the list

    private ClusterPlan(IReadOnlyList<string> list, int shards, IReadOnlyList<string> addTo, string ownAddress)
    {
        (List, Shards, AddTo) = (list, shards, addTo);
        int index = list.ToList().FindIndex(entry => BootstrapRule.Same(entry, ownAddress));
        place = addTo.Count > 0 ? 0 : index < 0 ? Unlisted : index / ShardSize;
        uint checksum = Crc32C.Compute(Encoding.UTF8.GetBytes(string.Join(',', list).ToUpperInvariant()));
        string option = addTo.Count > 0 ? "--add-to" : string.Create(CultureInfo.InvariantCulture, $"--shards {shards}");
        Text = string.Create(CultureInfo.InvariantCulture, $"{option} and a list of {list.Count} addresses (checksum {checksum:x8})");
    }

    /// <summary>All addresses of <c>--raft-join</c>.</summary>
    public IReadOnlyList<string> List { get; }

    /// <summary>The number of shards that the list makes.</summary>
    public int Shards { get; }

    /// <summary>The API addresses of nodes of the cluster that gets the shard; empty if the list makes a new cluster.</summary>
    public IReadOnlyList<string> AddTo { get; }

    /// <summary>Describes what all founders must agree on. Nodes compare this text, so its spelling must not change.</summary>
    public string Text { get; }

    /// <summary>The number of addresses that each shard has in the list.</summary>
    public int ShardSize => List.Count / Shards;

    /// <summary>True if the list does not tell this node's shard. The node then takes the place of a lost one.</summary>
    public bool IsUnlisted => place == Unlisted;

    /// <summary>True if this node's shard is the first of a new cluster.</summary>
    public bool IsFirstShard => place == 0 && AddTo.Count == 0;

    /// <summary>The addresses of this node's shard. It has none if this node is alone in it, or is not in the list.</summary>
    public IReadOnlyList<string> OwnShard => AddTo.Count > 0 ? List
        : IsUnlisted || ShardSize == 1 ? []
        : [.. List.Skip(place * ShardSize).Take(ShardSize)];

    /// <summary>The addresses at which the other shards are.</summary>
    public IReadOnlyList<string> OtherShards => AddTo.Count > 0 ? AddTo : [.. List.Where((_, index) => index / ShardSize != place)];

    /// <summary>The slots with which this node's shard begins.</summary>
    public SlotSet Slots => AddTo.Count > 0 || IsUnlisted
        ? new SlotSet()
        : SlotSet.Of(place * Slot.Count / Shards, ((place + 1) * Slot.Count / Shards) - 1);

    /// <summary>Returns the plan of a new cluster. Each shard gets the same number of addresses, which follow each other.</summary>
    public static ClusterPlan OfNewCluster(IReadOnlyList<string> list, int shards, string ownAddress) => new(list, shards, [], ownAddress);

    /// <summary>Returns the plan of one more shard, which begins without slots.</summary>
    public static ClusterPlan OfNewShard(IReadOnlyList<string> list, IReadOnlyList<string> addTo, string ownAddress) =>
        new(list, 1, addTo, ownAddress);

    /// <summary>Returns why two nodes found nothing together, without a full stop; null if their plans are equal.</summary>
    /// <param name="own">The <see cref="Text"/> of this node's plan; null if it has none.</param>
    /// <param name="other">The same of the other node.</param>
    public static string? Disagreement(string? own, string? other)
    {
        const string None = "neither --shards nor --add-to";
        return own == other ? null
            : $"that node was started with {other ?? None}, but this node with {own ?? None}. "
                + "Give all these nodes the same --raft-join, in the same order, and the same --shards or --add-to";
    }
}
