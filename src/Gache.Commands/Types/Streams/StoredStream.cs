using System.Buffers.Binary;
using Gache.Primitives;
using Gache.Store;
using Gache.Store.Items;

namespace Gache.Commands.Types.Streams;

/// <summary>The entries and the counters of one stream. A missing key looks like an empty stream.</summary>
/// <remarks>
/// Format. Ids are big-endian in keys, and little-endian in the head. That holds a <see cref="StreamState"/>. The items are:
/// <list type="bullet">
/// <item>The empty key, with no value. It keeps an empty stream alive.</item>
/// <item>Keys that begin with 1 or 2: see <see cref="ConsumerGroup"/>.</item>
/// <item>3 and an id: an entry. Its value is the number of fields and values, then each with its length. These are varints.</item>
/// </list>
/// Entries come last, so a new one is appended, and their ranks follow from the count.
/// </remarks>
/// <param name="Items">The items.</param>
/// <param name="Keys">Counts the work.</param>
internal readonly record struct StoredStream(Collection Items, DatabaseKeys Keys)
{
    private const byte EntryTag = 3;
    private const int EntryKeyBytes = 1 + StreamIds.Bytes;

    /// <summary>The work of passing one field or value (see <see cref="DatabaseKeys.Spend"/>).</summary>
    private const int WorkOfField = 64;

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
    public static byte[][] Unpack(ReadOnlySpan<byte> packed)
    {
        var reader = new ByteReader(packed);
        byte[][] fields = new byte[reader.ReadVarUInt64()][];
        for (int i = 0; i < fields.Length; i++) fields[i] = reader.ReadBytes((int)reader.ReadVarUInt64()).ToArray();
        return fields;
    }

    /// <summary>Creates the key if it is missing.</summary>
    public void Create()
    {
        if (!Exists) Items.Put([], []);
    }

    /// <summary>Returns the value of an entry whose fields and values are the arguments from an index on.</summary>
    /// <remarks>It is in the buffer of <see cref="CommandContext.BeginValue"/>.</remarks>
    public ReadOnlySpan<byte> Pack(in RespArgs args, int from)
    {
        Keys.Spend(args.Length + ((long)args.Count * WorkOfField));
        ByteWriter value = CommandContext.BeginValue();
        value.WriteVarUInt64((ulong)(args.Count - from));
        for (int i = from; i < args.Count && !Keys.IsRefused; i++)
        {
            value.WriteVarUInt64((ulong)args.Span(i).Length);
            value.WriteBytes(args.Span(i));
        }

        return value.Written;
    }

    /// <summary>Adds an entry. Its id must be above the last one.</summary>
    public void Append(UInt128 id, ReadOnlySpan<byte> packed)
    {
        Create();
        Items.Put(KeyOf(id, stackalloc byte[EntryKeyBytes]), packed);
        Items.Count++;
        StreamState state = State;
        State = state with { LastId = id, Added = state.Added + 1 };
    }

    /// <summary>Removes an entry. Returns true if it existed.</summary>
    public bool Remove(UInt128 id)
    {
        if (!Items.Remove(KeyOf(id, stackalloc byte[EntryKeyBytes]))) return false;
        Items.Count--;
        if (id > State.MaxDeletedId) State = State with { MaxDeletedId = id };
        return true;
    }

    /// <summary>Removes the oldest entries.</summary>
    public void RemoveOldest(long count)
    {
        if (Keys.IsRefused) return;
        Items.RemoveRange(FirstRank, count);
        Items.Count -= count;
    }

    /// <summary>Returns true if an entry exists.</summary>
    public bool Has(UInt128 id) => TryGet(id, out _);

    /// <summary>Finds the stored form of an entry.</summary>
    public bool TryGet(UInt128 id, out ReadOnlySpan<byte> packed) => Items.TryGet(KeyOf(id, stackalloc byte[EntryKeyBytes]), out packed);

    /// <summary>Returns the number of entries whose ids are less than this one.</summary>
    public long CountBefore(UInt128 id) => id == 0 ? 0
        : id > State.LastId ? Length
        : Items.RankOf(KeyOf(id, stackalloc byte[EntryKeyBytes])) - FirstRank;

    /// <summary>Returns the number of entries up to this id.</summary>
    public long CountThrough(UInt128 id) => id == UInt128.MaxValue ? Length : CountBefore(id + 1);

    /// <summary>Returns the id of the entry at an index; 0 if there is none.</summary>
    public UInt128 IdAt(long index)
    {
        ItemReader entry = Read(index, 1);
        return index >= 0 && entry.MoveNext() ? StreamIds.AtEndOf(entry.Current.Key) : 0;
    }

    /// <summary>Lists entries from an index on.</summary>
    public ItemReader Read(long index, long count) => Items.Read(FirstRank + index, count);

    /// <summary>Writes an array of entries from an index on, or from there backwards. They must exist.</summary>
    public void WriteEntries(RespWriter reply, long index, long count, bool isBackwards = false)
    {
        reply.Array((int)Math.Min(count, int.MaxValue));
        foreach (Item entry in isBackwards ? Items.ReadBackwards(FirstRank + index, count) : Read(index, count))
            Write(reply, StreamIds.AtEndOf(entry.Key), entry.Value);
    }

    /// <summary>Writes an array of the entries that have these ids.</summary>
    public void WriteEntries(RespWriter reply, List<UInt128> ids)
    {
        reply.Array(ids.Count);
        for (int i = 0; i < ids.Count && !Keys.IsRefused; i++) WriteEntry(reply, ids[i]);
    }

    /// <summary>Writes the entry that has this id. If it is missing, a null stands for its fields.</summary>
    public void WriteEntry(RespWriter reply, UInt128 id)
    {
        TryGet(id, out ReadOnlySpan<byte> packed);
        Keys.Spend(packed.Length);
        Write(reply, id, packed);
    }

    private static Span<byte> KeyOf(UInt128 id, Span<byte> key)
    {
        key[0] = EntryTag;
        BinaryPrimitives.WriteUInt128BigEndian(key[1..], id);
        return key;
    }

    private void Write(RespWriter reply, UInt128 id, ReadOnlySpan<byte> packed)
    {
        var fields = new ByteReader(packed);
        int count = (int)fields.ReadVarUInt64();
        Keys.Spend((2L + count) * WorkOfField);
        reply.Array(2);
        reply.Id(id);
        if (packed.IsEmpty) reply.NullArray();
        else reply.Array(count);
        for (; count > 0 && !Keys.IsRefused; count--) reply.Bulk(fields.ReadBytes((int)fields.ReadVarUInt64()));
    }
}

/// <summary>The counters of a stream, in the order in which its head holds them.</summary>
/// <param name="LastId">New entries have greater ids. No entry has a greater one.</param>
/// <param name="MaxDeletedId">The greatest id that <c>XDEL</c> has removed; 0 if there is none.</param>
/// <param name="Added">The number of entries that were ever added.</param>
/// <param name="LastNumber">The number of the newest group or consumer.</param>
internal readonly record struct StreamState(UInt128 LastId, UInt128 MaxDeletedId, long Added, ulong LastNumber)
{
    /// <summary>The length of the stored form.</summary>
    public const int Bytes = 48;

    /// <summary>Reads the stored form. No bytes mean that all counters are 0.</summary>
    public static StreamState Parse(ReadOnlySpan<byte> stored)
    {
        var reader = new ByteReader(stored);
        return new StreamState(reader.ReadUInt128(), reader.ReadUInt128(), (long)reader.ReadUInt64(), reader.ReadUInt64());
    }

    /// <summary>Writes the stored form, and returns the buffer.</summary>
    public Span<byte> Write(Span<byte> buffer)
    {
        BinaryPrimitives.WriteUInt128LittleEndian(buffer, LastId);
        BinaryPrimitives.WriteUInt128LittleEndian(buffer[16..], MaxDeletedId);
        BinaryPrimitives.WriteInt64LittleEndian(buffer[32..], Added);
        BinaryPrimitives.WriteUInt64LittleEndian(buffer[40..], LastNumber);
        return buffer;
    }
}
