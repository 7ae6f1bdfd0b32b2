using Gache.Commands.Scratch;
using Gache.Commands.Types.Dumps;
using Gache.Commands.Types.Geo;
using Gache.Rdb;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Items;

namespace Gache.Commands.Types.SortedSets;

/// <summary>Describes sorted sets. Geospatial indexes are sorted sets, too.</summary>
internal sealed class SortedSetType() : DataType(ValueKind.SortedSet, "zset")
{
    /// <summary>Sorting so few members of a payload costs more than it saves.</summary>
    private const int FewMembers = 16;

    /// <inheritdoc/>
    public override ItemShape Shape => ItemShape.Scored;

    /// <inheritdoc/>
    public override IReadOnlyList<string> PartNames { get; } = ["member", "score"];

    /// <inheritdoc/>
    public override Paging Paging => Paging.ByRank;

    /// <inheritdoc/>
    public override CommandTemplate SizeCommand { get; } = new("ZCARD");

    /// <inheritdoc/>
    public override CommandTemplate ReadCommand { get; } = new("ZRANGE", "0", "-1", "WITHSCORES");

    /// <inheritdoc/>
    public override CommandTemplate AddCommand { get; } = new("ZADD");

    /// <inheritdoc/>
    internal override IEnumerable<CommandRow> Rows => [.. SortedSetCommands.All, .. GeoCommands.All];

    /// <inheritdoc/>
    public override CommandTemplate PageCommand(UInt128 position, uint count) =>
        new("ZRANGE", $"{position}", $"{position + count - 1}", "WITHSCORES");

    /// <inheritdoc/>
    internal override ReadOnlySpan<byte> EncodingOf(CollectionHead? head) => head is { IsCompact: true } ? "listpack"u8 : "skiplist"u8;

    /// <inheritdoc/>
    internal override RdbValue Dump(CommandContext context, StoredKey found, Collection? items)
    {
        var order = new HashedOrder(new SortedSetItems(context.Keys, items!));
        return new(Kind, DumpedValue.Pages(context.Keys, items!, items!.Count, (item, sink) => AddMember(new(item), order, sink)));
    }

    /// <inheritdoc/>
    internal override bool TryRestore(CommandContext context, ReadOnlyMemory<byte> key, IEnumerable<RdbItem> items, out bool isCreated)
    {
        isCreated = true;
        if (items is List<RdbItem> { Count: <= FewMembers } few) return TryStoreFewMembers(context, key, few);
        var names = new CopiedValues(context.Stored);
        var scores = new ChunkedList<double>();
        foreach (RdbMember member in items.Cast<RdbMember>())
        {
            names.Add(member.Name);
            scores.Add(member.Score);
        }

        if (!SortedSetItems.TryCreate(context, key, scores.Count, out SortedSetItems set)) return false;
        Weighed[] order = MergeSort.Sort(context.Stored, scores.Count, i => Scores.ToOrdered(scores[i]), names.Compare);
        var writer = new SortedSetWriter(context.Keys, set);
        for (int i = 0; i < order.Length && !context.Keys.IsRefused; i++) writer.Add(names[order[i].Index], scores[order[i].Index]);
        writer.Finish();
        return set.Count == scores.Count;
    }

    private static void AddMember(ScoredMember stored, HashedOrder order, RdbSink sink) =>
        sink.AddMember((stored.IsHashed ? order.MemberAt(stored) : stored).Name, stored.Score);

    private static bool TryStoreFewMembers(CommandContext context, ReadOnlyMemory<byte> key, List<RdbItem> members)
    {
        if (!SortedSetItems.TryCreate(context, key, members.Count, out SortedSetItems set)) return false;
        Span<byte> buffer = stackalloc byte[SortedSetItems.KeyBytes];
        foreach (RdbItem item in members)
        {
            (byte[] name, double score) = (RdbMember)item;
            if (context.Keys.IsRefused || set.Find(name, buffer) is not { Score: null } place) return false;
            set.Put(place, score);
        }

        return true;
    }
}
