using System.Buffers.Binary;
using Gache.Rdb.Reading;

namespace Gache.Rdb.Writing;

/// <summary>Encodes one stream. It holds the groups until the end, so their items may come in any order behind their group.</summary>
internal sealed class StreamEncoder(RdbOutput body)
{
    /// <summary>The default limits of a server, which keeps the nodes as they are.</summary>
    private const int MaxNodeEntries = 100, MaxNodeBytes = 4_096;
    private const int IdBytes = 16;

    private static readonly Comparer<byte[]> ByName = Comparer<byte[]>.Create(static (one, other) => one.AsSpan().SequenceCompareTo(other));

    private readonly List<RdbEntry> node = [];
    private readonly ListpackWriter listpack = new();
    private readonly SortedDictionary<byte[], Group> groups = new(ByName);
    private RdbCounters? counters;
    private UInt128 firstId;
    private UInt128 lastId;
    private long entries;
    private long nodes;
    private long nodeBytes;

    /// <summary>True if a reader could not derive the counters from the entries.</summary>
    public bool NeedsCounters => groups.Count > 0 || (counters is not null && (counters.Added > entries || counters.MaxDeletedId != 0));

    /// <inheritdoc cref="ListpackWriter.HasDisputedLength"/>
    public bool HasDisputedLength => listpack.HasDisputedLength;

    /// <summary>Adds the next item.</summary>
    public void Add(RdbItem item)
    {
        if (item is RdbEntry entry) AddEntry(entry);
        else if (item is RdbGroup group) groups[group.Name] = new Group(group);
        else if (item is RdbConsumer consumer) groups[consumer.Group].Join(consumer.Name, consumer.SeenAt);
        else if (item is RdbPending pending) groups[pending.Group].Add(pending);
        else counters = (RdbCounters)item;
    }

    /// <summary>Writes the rest, and returns the number of nodes.</summary>
    public long Finish(bool hasCounters)
    {
        if (node.Count > 0) WriteNode();
        body.WriteNumber(entries);
        WriteId(UInt128.Max(lastId, counters?.LastId ?? 0));
        if (hasCounters)
        {
            WriteId(firstId);
            WriteId(counters?.MaxDeletedId ?? 0);
            body.WriteNumber(Math.Max(entries, counters?.Added ?? 0));
        }

        body.WriteNumber(groups.Count);
        foreach (Group group in groups.Values) WriteGroup(group, hasCounters);
        return nodes;
    }

    private static bool HaveSameNames(byte[][] one, byte[][] other)
    {
        bool areSame = one.Length == other.Length;
        for (int i = 0; areSame && i < one.Length; i += 2) areSame = one[i].AsSpan().SequenceEqual(other[i]);
        return areSame;
    }

    private void AddEntry(RdbEntry entry)
    {
        if (entries++ == 0) firstId = entry.Id;
        lastId = entry.Id;
        node.Add(entry);
        foreach (byte[] value in entry.Fields) nodeBytes += value.Length + 2;
        if (node.Count == MaxNodeEntries || nodeBytes >= MaxNodeBytes) WriteNode();
    }

    private void WriteNode()
    {
        (UInt128 origin, byte[][] first) = node[0];
        listpack.Add(node.Count);
        listpack.Add(0); // deleted entries
        listpack.Add(first.Length / 2);
        for (int i = 0; i < first.Length; i += 2) listpack.Add(first[i]);
        listpack.Add(0);
        foreach ((UInt128 id, byte[][] fields) in node)
        {
            bool hasOwnNames = !HaveSameNames(first, fields);
            listpack.Add(hasOwnNames ? 0 : StreamDecoder.HasFieldsOfNode);
            listpack.Add((long)(id >> 64) - (long)(origin >> 64));
            listpack.Add((long)id - (long)origin);
            if (hasOwnNames) listpack.Add(fields.Length / 2);
            for (int i = 0; i < fields.Length; i++)
                if (hasOwnNames || i % 2 == 1) listpack.Add(fields[i]);

            listpack.Add(hasOwnNames ? 4 + fields.Length : 3 + (fields.Length / 2)); // the number of values since the flags
        }

        body.WriteNumber(IdBytes);
        WriteRawId(origin);
        listpack.MoveTo(body);
        node.Clear();
        (nodes, nodeBytes) = (nodes + 1, 0);
    }

    private void WriteGroup(Group group, bool hasCounters)
    {
        body.WriteString(group.Head.Name);
        WriteId(group.Head.LastId);
        if (hasCounters) body.WriteNumber(group.Head.EntriesRead ?? -1);
        body.WriteNumber(group.Pending.Count);
        group.Pending.Sort(static (one, other) => one.Id.CompareTo(other.Id));
        foreach ((UInt128 id, long date, long deliveries) in group.Pending)
        {
            WriteRawId(id);
            body.WriteInt64(date);
            body.WriteNumber(deliveries);
        }

        body.WriteNumber(group.Consumers.Count);
        foreach ((byte[] name, (long seenAt, List<UInt128> ids)) in group.Consumers)
        {
            body.WriteString(name);
            body.WriteInt64(seenAt);
            body.WriteNumber(ids.Count);
            foreach (UInt128 id in ids) WriteRawId(id);
        }
    }

    private void WriteId(UInt128 id)
    {
        body.WriteNumber((long)(id >> 64));
        body.WriteNumber((long)id);
    }

    private void WriteRawId(UInt128 id) => BinaryPrimitives.WriteUInt128BigEndian(body.Reserve(IdBytes), id);

    private sealed class Group(RdbGroup head)
    {
        public RdbGroup Head => head;

        public List<(UInt128 Id, long Date, long Deliveries)> Pending { get; } = [];

        public SortedDictionary<byte[], (long SeenAt, List<UInt128> Ids)> Consumers { get; } = new(ByName);

        /// <summary>Adds a consumer if it is missing, and returns the ids of its pending entries.</summary>
        public List<UInt128> Join(byte[] name, long seenAt) =>
            (Consumers.TryGetValue(name, out (long SeenAt, List<UInt128> Ids) known) ? known : Consumers[name] = (seenAt, [])).Ids;

        public void Add(RdbPending pending)
        {
            Pending.Add((pending.Id, pending.DeliveredAt, pending.Deliveries));
            Join(pending.Consumer, pending.DeliveredAt).Add(pending.Id);
        }
    }
}
