using Gache.Primitives;
using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary>A group of a stream, with its consumers and its pending entries. Only one object may change a group at a time.</summary>
/// <remarks>
/// Format. Groups and consumers have numbers, so that a pending entry holds no name. Numbers in values are varints.
/// Each line gives a key (see <see cref="GroupKey"/>) and its value:
/// <list type="bullet">
/// <item>1, name: the group's number, both halves of the last delivered id, the count of read entries or -1. From
/// feature level 7 on, the date and both halves of the id of the <see cref="Horizon"/> may follow.</item>
/// <item>2, group, 0, number: the whole name of the group or of a consumer.</item>
/// <item>2, group, 1, name: a <see cref="Consumer"/>.</item>
/// <item>2, group, 2, id: a <see cref="PendingEntry"/> without its id.</item>
/// <item>2, group, 3, consumer, id: nothing. These list the pending entries of one consumer.</item>
/// <item>2, group, 4, date, id: nothing. These list the pending entries up to the <see cref="Horizon"/>.</item>
/// </list>
/// </remarks>
internal sealed class ConsumerGroup
{
    /// <summary>Stands for a count of read entries that nobody knows.</summary>
    public const long Unknown = -1;

    private const byte GroupsTag = 1, ContentTag = 2;
    private const byte NamesTag = 0, ConsumersTag = 1, PendingTag = 2, OwnedTag = 3, OldestTag = 4;

    /// <summary>The work of hashing one byte of a long name (see <see cref="DatabaseKeys.Spend"/>).</summary>
    private const int WorkOfNameByte = 4;

    /// <summary>A command that gets no entry notes its date only this seldom, so that most polls write nothing.</summary>
    private const int SeenStepMilliseconds = 1_000;

    private const int BatchEntries = 512;

    private readonly Collection items;
    private readonly byte[] key;
    private readonly GroupKey content; // the beginning of all other keys
    private readonly ulong number;

    private ConsumerGroup(StoredStream stream, byte[] key, ulong number)
    {
        (Stream, items, this.key, this.number) = (stream, stream.Items, key, number);
        content = default(GroupKey).Tag(ContentTag).Number(number);
    }

    /// <summary>The group's stream.</summary>
    public StoredStream Stream { get; }

    /// <summary>The id of the last entry that was delivered.</summary>
    public UInt128 LastId { get; private set; }

    /// <summary>The number of entries that were ever added up to <see cref="LastId"/>, or <see cref="Unknown"/>.</summary>
    public long EntriesRead { get; private set; }

    /// <summary>The pending entries up to this place are listed in <see cref="Oldest"/>, unless the stream has lost them.</summary>
    /// <remarks>It is null until <see cref="IdleEntries"/> needs it. It lies in the past, so a new delivery costs no item there.</remarks>
    public DeliveryOrder? Horizon { get; private set; }

    /// <summary>The items that list the oldest deliveries, in their order. Each key ends with its id.</summary>
    public Ranks Oldest => Ranks.Between(items, Part(OldestTag), Part(OldestTag + 1));

    /// <summary>The group's name.</summary>
    public ReadOnlySpan<byte> Name => NameOf(number);

    /// <summary>The items of the consumers.</summary>
    public Ranks Consumers => Ranks.Between(items, Part(ConsumersTag), Part(ConsumersTag + 1));

    /// <summary>Returns the items of all groups.</summary>
    public static Ranks AllOf(StoredStream stream) =>
        Ranks.Between(stream.Items, default(GroupKey).Tag(GroupsTag), default(GroupKey).Tag(GroupsTag + 1));

    /// <summary>Opens the group of an item that <see cref="AllOf"/> names.</summary>
    public static ConsumerGroup Of(StoredStream stream, Item item) => Parse(stream, item.Key.ToArray(), item.Value);

    /// <summary>Opens a group. Returns null if it is missing.</summary>
    public static ConsumerGroup? Find(StoredStream stream, ReadOnlySpan<byte> name) =>
        FindByKey(stream, KeyOf(stream, default(GroupKey).Tag(GroupsTag), name));

    /// <summary>Returns the group with a key from <see cref="KeyOf(ReadOnlySpan{byte})"/>, or null.</summary>
    public static ConsumerGroup? FindByKey(StoredStream stream, byte[] key) =>
        stream.Items.TryGet(key, out ReadOnlySpan<byte> value) ? Parse(stream, key, value) : null;

    /// <summary>Returns the key that a group with this name has in every stream. The caller accounts for the work.</summary>
    public static byte[] KeyOf(ReadOnlySpan<byte> name) => default(GroupKey).Tag(GroupsTag).Name(name);

    /// <summary>Adds a group that is missing, and the stream if that is missing, too.</summary>
    public static void Create(StoredStream stream, ReadOnlySpan<byte> name, UInt128 lastId, long entriesRead)
    {
        stream.Create();
        var group = new ConsumerGroup(stream, KeyOf(stream, default(GroupKey).Tag(GroupsTag), name), NextNumber(stream));
        stream.Items.Put(group.Part(NamesTag).Number(group.number).Bytes, name);
        group.MoveTo(lastId, entriesRead);
    }

    /// <summary>Sets the place from which the group reads on.</summary>
    public void MoveTo(UInt128 lastId, long entriesRead)
    {
        (LastId, EntriesRead) = (lastId, entriesRead);
        (long date, UInt128 id) = Horizon.GetValueOrDefault();
        ReadOnlySpan<ulong> numbers =
        [
            number, StreamIds.MillisecondsOf(lastId), (ulong)lastId, (ulong)entriesRead,
            (ulong)date, StreamIds.MillisecondsOf(id), (ulong)id,
        ];
        Put(key, Horizon is null ? numbers[..^3] : numbers);
    }

    /// <summary>Replaces the list of the oldest deliveries. Without a horizon the group has none.</summary>
    public void ListOldest(ReadOnlySpan<PendingEntry> oldest, DeliveryOrder? horizon)
    {
        if (Horizon is null && horizon is null) return;
        Remove(Oldest);
        for (int i = 0; i < oldest.Length && !Stream.Keys.IsRefused; i++) items.Put(OldestKey(oldest[i]).Bytes, []);
        Horizon = horizon;
        MoveTo(LastId, EntriesRead);
    }

    /// <summary>Takes a pending entry off the list of the oldest deliveries, if it is there.</summary>
    public void Unlist(PendingEntry entry)
    {
        if (IsOld(entry)) items.Remove(OldestKey(entry).Bytes);
    }

    /// <summary>Removes the group with all its items.</summary>
    public void Destroy()
    {
        Remove(Ranks.Between(items, Part(NamesTag), Part(OldestTag + 1)));
        items.Remove(key);
    }

    /// <summary>Returns the name of a consumer.</summary>
    public ReadOnlySpan<byte> NameOf(ulong consumer)
    {
        items.TryGet(Part(NamesTag).Number(consumer).Bytes, out ReadOnlySpan<byte> name);
        Stream.Keys.Spend(name.Length);
        return name;
    }

    /// <summary>Returns the name in an item that <see cref="Consumers"/> names. Only a long name needs a search.</summary>
    public ReadOnlySpan<byte> NameOf(Item consumer)
    {
        ReadOnlySpan<byte> written = consumer.Key[(3 + consumer.Key[1])..]; // behind two tags and the group's number with its length
        return ItemName.HasRest(written) ? NameOf(Consumer.Parse(consumer.Value).Number) : written;
    }

    /// <summary>Returns a consumer; null if it is missing.</summary>
    public Consumer? FindConsumer(ReadOnlySpan<byte> name) =>
        items.TryGet(ConsumerKey(name), out ReadOnlySpan<byte> value) ? Consumer.Parse(value) : null;

    /// <summary>Returns a consumer, and adds it if it is missing.</summary>
    public Consumer Join(ReadOnlySpan<byte> name)
    {
        if (FindConsumer(name) is { } known) return known;
        var consumer = new Consumer(NextNumber(Stream), (long)Stream.Keys.Date, Consumer.Never);
        items.Put(Part(NamesTag).Number(consumer.Number).Bytes, name);
        Put(name, consumer);
        Stream.Notify("xgroup-createconsumer"u8);
        return consumer;
    }

    /// <summary>Stores the dates of a consumer that has joined.</summary>
    public void Put(ReadOnlySpan<byte> name, Consumer consumer) =>
        Put(ConsumerKey(name), [consumer.Number, (ulong)consumer.SeenAt, (ulong)consumer.ActiveAt]);

    /// <summary>Notes that a consumer has asked for entries, whether it got some, and whether they became its pending ones.</summary>
    public void NoteVisit(ReadOnlySpan<byte> name, Consumer consumer, bool gotEntries, bool isActive)
    {
        long now = (long)Stream.Keys.Date;
        Consumer seen = consumer with { SeenAt = now, ActiveAt = isActive ? now : consumer.ActiveAt };
        if (seen != consumer && (gotEntries || Math.Abs(now - consumer.SeenAt) >= SeenStepMilliseconds)) Put(name, seen);
    }

    /// <summary>Removes a consumer and its pending entries. Returns their number.</summary>
    public long RemoveConsumer(ReadOnlySpan<byte> name)
    {
        if (FindConsumer(name) is not { } consumer) return 0;
        long count = Pending(consumer).Count;
        if (count > 0) ListOldest([], horizon: null);
        for (long left = count; left > 0 && !Stream.Keys.IsRefused; left -= BatchEntries)
        {
            Ranks owned = Pending(consumer).Take(BatchEntries);
            List<UInt128> ids = IdsOf(owned);
            Remove(owned);
            foreach (UInt128 id in ids) items.Remove(Part(PendingTag).Id(id).Bytes);
        }

        items.Remove(Part(NamesTag).Number(consumer.Number).Bytes);
        items.Remove(ConsumerKey(name));
        Stream.Notify("xgroup-delconsumer"u8);
        return count;
    }

    /// <summary>Returns the items of the pending entries of all consumers or of one, between two ids. Each key ends with its id.</summary>
    public Ranks Pending(Consumer? owner = null, UInt128 first = default, UInt128? last = null)
    {
        GroupKey range = owner is { } one ? Part(OwnedTag).Number(one.Number) : Part(PendingTag);
        return Ranks.Between(items, range.Id(first), range.Id(last ?? UInt128.MaxValue).Tag(0));
    }

    /// <summary>Lists items of the group.</summary>
    public ItemReader Read(Ranks ranks) => items.Read(ranks.First, ranks.Count);

    /// <summary>Returns the ids of items that <see cref="Pending"/> names.</summary>
    public List<UInt128> IdsOf(Ranks pending)
    {
        var ids = new List<UInt128>();
        foreach (Item item in Read(pending)) ids.Add(StreamIds.AtEndOf(item.Key));
        return ids;
    }

    /// <summary>Returns the pending entry of an item that <see cref="Pending"/> names.</summary>
    public PendingEntry PendingOf(Item item) => item.Value.IsEmpty
        ? FindPending(StreamIds.AtEndOf(item.Key)).GetValueOrDefault()
        : PendingEntry.Parse(StreamIds.AtEndOf(item.Key), item.Value);

    /// <summary>Returns a pending entry; null if it is not pending.</summary>
    public PendingEntry? FindPending(UInt128 id) =>
        items.TryGet(Part(PendingTag).Id(id).Bytes, out ReadOnlySpan<byte> value) ? PendingEntry.Parse(id, value) : null;

    /// <summary>Stores a pending entry in the place of the old one, if there was one.</summary>
    public void PutPending(PendingEntry entry, PendingEntry? old)
    {
        Put(Part(PendingTag).Id(entry.Id).Bytes, [entry.Owner, (ulong)entry.DeliveredAt, (ulong)entry.Deliveries]);
        if (old is { } before) Unlist(before);
        if (IsOld(entry)) items.Put(OldestKey(entry).Bytes, []);
        if (old?.Owner == entry.Owner) return;
        if (old is { } taken) items.Remove(OwnedKey(taken).Bytes);
        items.Put(OwnedKey(entry).Bytes, []);
    }

    /// <summary>Removes a pending entry.</summary>
    public void RemovePending(PendingEntry entry)
    {
        items.Remove(Part(PendingTag).Id(entry.Id).Bytes);
        items.Remove(OwnedKey(entry).Bytes);
        Unlist(entry);
    }

    private static ConsumerGroup Parse(StoredStream stream, byte[] key, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        var group = new ConsumerGroup(stream, key, reader.ReadVarUInt64());
        group.LastId = new UInt128(reader.ReadVarUInt64(), reader.ReadVarUInt64());
        group.EntriesRead = (long)reader.ReadVarUInt64();
        if (reader.Remaining > 0)
            group.Horizon = new DeliveryOrder((long)reader.ReadVarUInt64(), new UInt128(reader.ReadVarUInt64(), reader.ReadVarUInt64()));

        return group;
    }

    private static byte[] KeyOf(StoredStream stream, in GroupKey range, ReadOnlySpan<byte> name)
    {
        stream.Keys.Spend((long)name.Length * WorkOfNameByte);
        return range.Name(name);
    }

    private static ulong NextNumber(StoredStream stream)
    {
        StreamState state = stream.State;
        stream.State = state with { LastNumber = state.LastNumber + 1 };
        return state.LastNumber + 1;
    }

    private GroupKey Part(byte tag) => content.Tag(tag);

    private byte[] ConsumerKey(ReadOnlySpan<byte> name) => KeyOf(Stream, Part(ConsumersTag), name);

    private GroupKey OwnedKey(PendingEntry entry) => Part(OwnedTag).Number(entry.Owner).Id(entry.Id);

    private GroupKey OldestKey(PendingEntry entry) => Part(OldestTag).Date(entry.DeliveredAt).Id(entry.Id);

    private bool IsOld(PendingEntry entry) => Horizon is { } horizon && !entry.Order.IsAfter(horizon);

    private void Put(ReadOnlySpan<byte> at, ReadOnlySpan<ulong> numbers)
    {
        ByteWriter value = CommandContext.BeginValue();
        foreach (ulong one in numbers) value.WriteVarUInt64(one);
        items.Put(at, value.Written);
    }

    private void Remove(Ranks ranks)
    {
        if (!Stream.Keys.IsRefused) items.RemoveRange(ranks.First, ranks.Count);
    }
}
