using System.Buffers.Binary;

namespace Gache.Rdb.Reading;

/// <summary>Reads one stream, and checks the rules that its items promise.</summary>
internal sealed class StreamDecoder(RdbInput input, RdbCode code)
{
    /// <summary>The flag of an entry that has the node's fields, and stores only its values.</summary>
    public const int HasFieldsOfNode = 2;

    private const int IsDeleted = 1;
    private const int IdBytes = 16;

    private UInt128 firstId;
    private UInt128 lastId;
    private long entries;

    /// <summary>Returns the items of the stream.</summary>
    public IEnumerable<RdbItem> Read()
    {
        for (long left = input.ReadCount(); left > 0; left--)
            foreach (RdbItem entry in ReadNode()) yield return entry;

        yield return ReadCounters();
        for (long left = input.ReadCount(); left > 0; left--)
            foreach (RdbItem item in ReadGroup()) yield return item;

        if (code >= RdbCode.StreamWithProducers) SkipProducers();
    }

    private IEnumerable<RdbItem> ReadNode()
    {
        UInt128 origin = input.ReadString() is { Length: IdBytes } key ? BinaryPrimitives.ReadUInt128BigEndian(key) : throw Damaged();
        var node = new PackedList(input, PackedForm.Listpack);
        long expected = entries + node.ReadInteger();
        node.ReadInteger(); // the number of deleted entries
        List<byte[]> names = [], fields = [];
        for (long left = node.ReadInteger(); left > 0; left--) names.Add(node.ReadBytes());
        if (node.ReadInteger() != 0) throw Damaged();
        while (node.HasMore())
        {
            long flags = node.ReadInteger();
            var id = new UInt128((ulong)(origin >> 64) + (ulong)node.ReadInteger(), (ulong)origin + (ulong)node.ReadInteger());
            bool hasOwnNames = (flags & HasFieldsOfNode) == 0;
            long count = hasOwnNames ? node.ReadInteger() : names.Count;
            fields.Clear();
            for (int i = 0; i < count; i++)
            {
                fields.Add(hasOwnNames ? node.ReadBytes() : names[i]);
                fields.Add(node.ReadBytes());
            }

            node.ReadInteger(); // the number of the entry's values, to walk backwards
            if ((flags & IsDeleted) != 0) continue;
            if (id <= lastId || count <= 0) throw Damaged();
            if (entries++ == 0) firstId = id;
            yield return new RdbEntry(lastId = id, [.. fields]);
        }

        if (entries != expected) throw Damaged();
    }

    private RdbCounters ReadCounters()
    {
        (long length, UInt128 last) = (input.ReadCount(), ReadId());
        lastId = length == entries && last >= lastId ? last : throw Damaged();
        if (code < RdbCode.StreamWithCounters) return new RdbCounters(lastId, entries, 0);
        ReadId(); // of the first entry

        // XSETID of some servers lets these two contradict the rest.
        UInt128 deleted = UInt128.Min(ReadId(), lastId);
        return new RdbCounters(lastId, Math.Max(input.ReadCount(), entries), deleted);
    }

    /// <remarks>The deliveries of a group come before their consumers, so they are held until the group ends.</remarks>
    private IEnumerable<RdbItem> ReadGroup()
    {
        (byte[] group, UInt128 delivered) = (input.ReadString(), ReadId());
        long read = code >= RdbCode.StreamWithCounters ? (long)input.ReadNumber() : CountThrough(delivered);
        yield return new RdbGroup(group, delivered, read < 0 ? null : read);
        List<UInt128> ids = [];
        List<(long Date, long Count)> deliveries = []; // the count is -1 once the entry has a consumer
        for (long left = input.ReadCount(); left > 0; left--)
        {
            ids.Add(ReadRawId());
            deliveries.Add((Math.Max(0, input.ReadInt64()), input.ReadCount()));
            if (ids is [.., var before, var id] && id <= before) throw Damaged();
        }

        (long unowned, bool hasNameless) = (ids.Count, false);
        for (long left = input.ReadCount(); left > 0; left--)
        {
            (byte[] name, long seen) = (input.ReadString(), Math.Max(0, input.ReadInt64()));
            yield return new RdbConsumer(group, name, seen, code >= RdbCode.StreamWithActiveDates ? Math.Max(-1, input.ReadInt64()) : seen);
            hasNameless |= name.Length == 0;
            for (long owned = input.ReadCount(); owned > 0; owned--) yield return ReadPending(name);
        }

        // An entry that XNACK has released has no consumer. One with the empty name keeps it pending, so that it can be claimed.
        long released = code >= RdbCode.StreamWithReleases ? input.ReadCount() : 0;
        if (released != unowned) throw Damaged();
        if (released > 0 && !hasNameless) yield return new RdbConsumer(group, [], 0, -1);
        for (; released > 0; released--) yield return ReadPending([]);

        RdbPending ReadPending(byte[] consumer)
        {
            int index = ids.BinarySearch(ReadRawId());
            (long date, long count) = index >= 0 && deliveries[index].Count >= 0 ? deliveries[index] : throw Damaged();
            (deliveries[index], unowned) = ((date, -1), unowned - 1);
            return new RdbPending(group, consumer, ids[index], date, count);
        }
    }

    /// <summary>Returns the number of entries up to an id at either end of the stream, and -1 for another id.</summary>
    private long CountThrough(UInt128 id) => entries == 0 || id == lastId ? entries : id < firstId ? 0 : id == firstId ? 1 : -1;

    /// <summary>Passes over the ids by which Redis 8.6 recognizes a repeated <c>XADD</c>.</summary>
    private void SkipProducers()
    {
        input.SkipNumbers(2); // settings
        for (long producers = input.ReadCount(); producers > 0; producers--)
        {
            input.SkipString();
            for (long left = input.ReadCount(); left > 0; left--)
            {
                input.SkipString();
                ReadId();
            }
        }

        input.SkipNumbers(2); // statistics
    }

    private UInt128 ReadId() => new(input.ReadNumber(), input.ReadNumber());

    private UInt128 ReadRawId() => BinaryPrimitives.ReadUInt128BigEndian(input.Take(IdBytes));

    private RdbException Damaged() => input.Damaged("a stream");
}
