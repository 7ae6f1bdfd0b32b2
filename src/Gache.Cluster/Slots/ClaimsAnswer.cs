using Gache.Cluster.Gossip;
using Gache.Cluster.Gossip.Records;
using Gache.Cluster.Gossip.Wire;
using Gache.Primitives;
using Gache.Store.Commands;

namespace Gache.Cluster.Slots;

/// <summary>The answer to <see cref="Calls.CallKind.SlotClaims"/>.</summary>
/// <param name="Revision">A revision that no shard has passed, as far as the node knows.</param>
/// <param name="Own">The shard that the node leads. None if it leads none.</param>
/// <param name="Served">The slots of that shard, from its applied state. Leaves out those that it handed to a live shard.</param>
/// <param name="Known">The slots of all shards that the node knows or remembers.</param>
internal sealed record ClaimsAnswer(ulong Revision, ShardId Own, IReadOnlyList<SlotRange> Served, IReadOnlyList<(ShardId Shard, IReadOnlyList<SlotRange> Slots)> Known)
{
    public byte[] Encode()
    {
        var writer = new ByteWriter();
        writer.WriteVarUInt64(Revision);
        foreach ((ShardId shard, IReadOnlyList<SlotRange> slots) in Known.Prepend((Own, Served)))
        {
            writer.WriteUInt128(shard.Value);
            SlotRangesCodec.Write(slots, writer);
        }

        return writer.Written.ToArray();
    }

    /// <summary>Reads what <see cref="Encode"/> wrote. Returns null for anything else.</summary>
    public static ClaimsAnswer? TryDecode(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        ulong revision = reader.ReadVarUInt64();
        var all = new List<(ShardId Shard, IReadOnlyList<SlotRange> Slots)>();
        while (reader.IsValid && reader.Remaining > 0)
        {
            var shard = new ShardId(reader.ReadUInt128());
            SlotRange[] slots = SlotRangesCodec.Read(ref reader);
            if (Array.Exists(slots, range => range.First < 0)) return null;
            all.Add((shard, slots));
        }

        bool isValid = reader.IsValid && all.Count > 0 && revision <= (GossipLimits.MaxRevisions + 1) * RecoveryRaise.RevisionsASecond;
        return isValid ? new ClaimsAnswer(revision, all[0].Shard, all[0].Slots, all[1..]) : null;
    }
}
