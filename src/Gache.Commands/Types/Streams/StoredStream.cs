using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary>The entries and the counters of one stream. A missing key looks like an empty stream.</summary>
/// <remarks>
/// Format. Ids are big-endian in keys, and little-endian in the head. That holds a <see cref="StreamState"/>. The items are:
/// <list type="bullet">
/// <item>The empty key. It keeps an empty stream alive. From feature level 5 on, its value is the <see cref="SharedFields"/>.</item>
/// <item>Keys that begin with 1 or 2: see <see cref="ConsumerGroup"/>.</item>
/// <item>All later keys: see <see cref="StreamEntry"/>.</item>
/// </list>
/// Entries come last, so a new one is appended, and their ranks follow from the count.
/// </remarks>
/// <param name="Items">The items.</param>
/// <param name="Keys">Counts the work.</param>
internal readonly record struct StoredStream(Collection Items, DatabaseKeys Keys)
{
    /// <summary>A longer entry gains too little by shared fields to be copied for them.</summary>
    private const int MaxSharingBytes = 4_096;

    /// <summary>The work of passing one field or value (see <see cref="DatabaseKeys.Spend"/>).</summary>
    private const int WorkOfField = 64;

    [ThreadStatic]
    private static (ByteWriter Fields, ByteWriter Value)? halves;

    /// <summary>True if the key exists.</summary>
    public bool Exists => Items.Exists;

    /// <summary>The number of entries. Their indexes go from 0 to one less.</summary>
    public long Length => Items.Count;

    /// <summary>The counters.</summary>
    public StreamState State
    {
        get => StreamState.Parse(Items.State);
        set => Items.State = value.Write(stackalloc byte[StreamState.Bytes]);
    }

    /// <summary>The fields that entries with a short value have. They are empty if there are none.</summary>
    public ReadOnlySpan<byte> SharedFields => State.FirstShortId != 0 && Items.TryGet([], out ReadOnlySpan<byte> fields) ? fields : default;

    private long FirstRank => Items.Items - Items.Count;

    /// <summary>Publishes a keyspace notification about this stream.</summary>
    public void Notify(ReadOnlySpan<byte> name) => Keys.Stored.Notify(KeyEvents.Streams, name, Items.Key);

    /// <summary>Opens the stream of a key. If the key holds another type, writes the error and returns false.</summary>
    public static bool TryOpen(CommandContext context, ReadOnlyMemory<byte> key, out StoredStream stream)
    {
        bool isStream = context.TryOpen(key, ValueKind.Stream, out Collection? items);
        stream = new StoredStream(items!, context.Keys);
        return isStream;
    }

    /// <summary>Returns the length of what <see cref="Pack"/> makes of fields and values.</summary>
    public static long PackedBytesOf(byte[][] fields)
    {
        long bytes = VarintBytes(fields.Length);
        foreach (byte[] one in fields) bytes += VarintBytes(one.Length) + one.Length;
        return bytes;

        static int VarintBytes(int number) => 1 + (int.Log2(number) / 7);
    }

    /// <summary>Returns copies of the fields and values of an entry.</summary>
    public static byte[][] Unpack(StreamEntry entry)
    {
        byte[][] fields = new byte[entry.Count][];
        for (int i = 0; i < fields.Length; i++) fields[i] = entry.Next().ToArray();
        return fields;
    }

    /// <summary>Creates the key if it is missing.</summary>
    public void Create()
    {
        if (!Exists) Items.Put([], []);
    }

    /// <summary>Returns the long value of an entry whose fields and values are the arguments from an index on.</summary>
    /// <remarks>It is in the buffer of <see cref="CommandContext.BeginValue"/>.</remarks>
    public ReadOnlySpan<byte> Pack(in RespArgs args, int from)
    {
        Keys.Spend(args.Length + ((long)args.Count * WorkOfField));
        ByteWriter value = CommandContext.BeginValue();
        value.WriteVarUInt64((ulong)(args.Count - from));
        for (int i = from; i < args.Count && !Keys.IsRefused; i++) StreamEntry.WriteText(value, args.Span(i));
        return value.Written;
    }

    /// <summary>Adds an entry. Its id must be above the last one.</summary>
    public void Append(UInt128 id, ReadOnlySpan<byte> packed)
    {
        if (Keys.IsRefused) return; // the value may be incomplete
        Create();
        StreamState state = State;
        if (state.FirstShortId == 0) state = state with { FirstShortId = id };
        State = state with { LastId = id, Added = state.Added + 1 };
        Items.Put(KeyOf(id, stackalloc byte[StreamEntry.KeyBytes]), Shorten(packed));
        Items.Count++;
    }

    /// <summary>Removes an entry. Returns true if it existed.</summary>
    public bool Remove(UInt128 id)
    {
        if (!Items.Remove(KeyOf(id, stackalloc byte[StreamEntry.KeyBytes]))) return false;
        Items.Count--;
        if (id > State.MaxDeletedId) State = State with { MaxDeletedId = id };
        return true;
    }

    /// <summary>Removes entries from an index on.</summary>
    public void RemoveRange(long index, long count)
    {
        if (Keys.IsRefused) return;
        Items.RemoveRange(FirstRank + index, count);
        Items.Count -= count;
    }

    /// <summary>Returns true if an entry exists.</summary>
    public bool Has(UInt128 id) => Items.Contains(KeyOf(id, stackalloc byte[StreamEntry.KeyBytes]));

    /// <summary>Finds the stored form of an entry.</summary>
    public bool TryGet(UInt128 id, out ReadOnlySpan<byte> packed) =>
        Items.TryGet(KeyOf(id, stackalloc byte[StreamEntry.KeyBytes]), out packed);

    /// <summary>Returns the number of entries whose ids are less than this one.</summary>
    public long CountBefore(UInt128 id) => id == 0 ? 0
        : id > State.LastId ? Length
        : Items.RankOf(KeyOf(id, stackalloc byte[StreamEntry.KeyBytes])) - FirstRank;

    /// <summary>Returns the number of entries up to this id.</summary>
    public long CountThrough(UInt128 id) => id == UInt128.MaxValue ? Length : CountBefore(id + 1);

    /// <summary>Returns the id of the entry at an index; 0 if there is none.</summary>
    public UInt128 IdAt(long index)
    {
        ItemReader entry = Read(index, 1);
        return index >= 0 && entry.MoveNext() ? StreamEntry.IdOf(entry.Current.Key) : 0;
    }

    /// <summary>Lists entries from an index on.</summary>
    public ItemReader Read(long index, long count) => Items.Read(FirstRank + index, count);

    /// <summary>Lists entries as <see cref="Collection.Pass"/> does.</summary>
    public ItemReader Pass(long index, long count) => Items.Pass(FirstRank + index, count);

    /// <summary>Writes an array of entries from an index on, or from there backwards. They must exist.</summary>
    public void WriteEntries(RespWriter reply, long index, long count, bool isBackwards = false)
    {
        reply.Array((int)Math.Min(count, int.MaxValue));
        ReadOnlySpan<byte> shared = count > 0 ? SharedFields : default;
        foreach (Item entry in isBackwards ? Items.ReadBackwards(FirstRank + index, count) : Read(index, count))
            Write(reply, StreamEntry.IdOf(entry.Key), entry.Value, shared, []);
    }

    /// <summary>Writes an array of the entries that have these ids.</summary>
    public void WriteEntries(RespWriter reply, List<UInt128> ids)
    {
        reply.Array(ids.Count);
        ReadOnlySpan<byte> shared = ids.Count > 0 ? SharedFields : default;
        for (int i = 0; i < ids.Count && !Keys.IsRefused; i++) WriteFound(reply, ids[i], shared, []);
    }

    /// <summary>Writes the entry that has this id, and numbers behind its fields. If it is missing, a null stands for these.</summary>
    public void WriteEntry(RespWriter reply, UInt128 id, params ReadOnlySpan<long> numbers) => WriteFound(reply, id, SharedFields, numbers);

    private void WriteFound(RespWriter reply, UInt128 id, ReadOnlySpan<byte> shared, ReadOnlySpan<long> numbers)
    {
        TryGet(id, out ReadOnlySpan<byte> packed);
        Keys.Spend(packed.Length);
        Write(reply, id, packed, shared, numbers);
    }

    private Span<byte> KeyOf(UInt128 id, Span<byte> buffer) =>
        StreamEntry.KeyOf(id, isShort: State.FirstShortId is var first && first != 0 && id >= first, buffer);

    /// <summary>Returns the short form of a long value if it has the shared fields. Those may change while no entry uses them.</summary>
    private ReadOnlySpan<byte> Shorten(ReadOnlySpan<byte> packed)
    {
        if (packed.Length > MaxSharingBytes || packed is [0]) return packed;
        (ByteWriter fields, ByteWriter value) = halves ??= (new(), new());
        fields.Clear();
        value.Clear();
        StreamEntry.Split(packed, fields, value);
        if (Items.Holds([], fields.Written)) return value.Written;
        if (Length > 0 && Items.Contains([])) return packed;
        Items.Put([], fields.Written);
        return value.Written;
    }

    private void Write(RespWriter reply, UInt128 id, ReadOnlySpan<byte> packed, ReadOnlySpan<byte> shared, ReadOnlySpan<long> numbers)
    {
        var entry = new StreamEntry(packed, shared);
        Keys.Spend(((2L + entry.Count) * WorkOfField) + entry.Bytes - packed.Length);
        reply.Array(2 + numbers.Length);
        reply.Id(id);
        if (packed.IsEmpty) reply.NullArray();
        else reply.Array(entry.Count);
        for (int i = 0; i < entry.Count && !Keys.IsRefused; i++) reply.Bulk(entry.Next());
        foreach (long number in numbers) reply.Number(number);
    }
}

/// <summary>The counters of a stream, in the order in which its head holds them.</summary>
/// <param name="LastId">New entries have greater ids. No entry has a greater one.</param>
/// <param name="MaxDeletedId">The greatest id that <c>XDEL</c> has removed; 0 if there is none.</param>
/// <param name="Added">The number of entries that were ever added.</param>
/// <param name="LastNumber">The number of the newest group or consumer.</param>
/// <param name="FirstShortId">Entries from this id on have short keys. If it is 0, none has, and the head does not hold it.</param>
internal readonly record struct StreamState(UInt128 LastId, UInt128 MaxDeletedId, long Added, ulong LastNumber, UInt128 FirstShortId)
{
    /// <summary>The most bytes of the stored form.</summary>
    public const int Bytes = 64;

    /// <summary>Reads the stored form. No bytes mean that all counters are 0.</summary>
    public static StreamState Parse(ReadOnlySpan<byte> stored)
    {
        var reader = new ByteReader(stored);
        return new(reader.ReadUInt128(), reader.ReadUInt128(), (long)reader.ReadUInt64(), reader.ReadUInt64(), reader.ReadUInt128());
    }

    /// <summary>Writes the stored form, and returns the written part of the buffer.</summary>
    public Span<byte> Write(Span<byte> buffer)
    {
        BinaryPrimitives.WriteUInt128LittleEndian(buffer, LastId);
        BinaryPrimitives.WriteUInt128LittleEndian(buffer[16..], MaxDeletedId);
        BinaryPrimitives.WriteInt64LittleEndian(buffer[32..], Added);
        BinaryPrimitives.WriteUInt64LittleEndian(buffer[40..], LastNumber);
        BinaryPrimitives.WriteUInt128LittleEndian(buffer[48..], FirstShortId);
        return FirstShortId == 0 ? buffer[..48] : buffer;
    }
}
