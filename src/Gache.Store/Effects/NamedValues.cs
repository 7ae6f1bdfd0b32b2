using Gache.Primitives;
using Gache.Store.Blocks;
using Gache.Store.Paging;
using Gache.Store.Slots;

namespace Gache.Store.Effects;

/// <summary>Replaces the large values in receipts by their keys, and puts them back.</summary>
/// <remarks>
/// A command such as GETEX changes a few bytes, and returns a value that every member has. The leader compares the receipts with its
/// store at the end of the rehearsal. That is the state that a member has right after it has applied the entry. So a value that a later
/// command of the entry changes or removes stays in the receipt, and no command runs again.
/// Format, little-endian: a blob of other bytes. For each value follow its tree (4), its key as a blob, its CRC-32C (4), and such a blob.
/// </remarks>
public sealed class NamedValues
{
    /// <summary>Marks the number of a receipt in this format.</summary>
    private const ulong NamesValuesFlag = 1UL << 61;

    private const int BytesOfName = 16; // beside the key
    private const int MaxOfCommand = 64;

    /// <summary>A value is looked up by this many of its first bytes, so that no search is quadratic.</summary>
    private const int SearchedBytes = 16;

    /// <summary>The start of an item stays in the receipt. Its type may keep bytes there that no reply has.</summary>
    private const int BytesOfItemHead = 128;

    /// <summary>A script may return only some of the values that it has read. Each of the others costs a pass over the receipt.</summary>
    private const int MaxMisses = 8;

    private readonly List<(ReceiptId Receipt, int Tree, byte[] Key, int Bytes)> read = [];
    private int firstOfRequest;
    private int firstOfCommand;

    /// <summary>Returns the id that the sender of a request has chosen, given the id in the log.</summary>
    public static ReceiptId PlainIdOf(ReceiptId logged) => logged with { Number = logged.Number & ~NamesValuesFlag };

    /// <summary>Returns a receipt as the request has left it. Call this right after its entry is applied.</summary>
    /// <param name="store">The store.</param>
    /// <param name="logged">The id in the log.</param>
    /// <param name="content">The content in the log. It is replaced by the whole content.</param>
    /// <returns>False if the store cannot give one of the values.</returns>
    public static bool TryRestore(KeyValueStore store, ReceiptId logged, ref ReadOnlySpan<byte> content)
    {
        if (logged == PlainIdOf(logged)) return true;
        var reader = new ByteReader(content);
        var whole = new ByteWriter();
        for (whole.WriteBytes(reader.ReadBlob()); reader.IsValid && reader.Remaining > 0; whole.WriteBytes(reader.ReadBlob()))
        {
            int tree = (int)reader.ReadUInt32();
            if (!store.Table.Blocks.TryFind(tree, reader.ReadBlob(), out BlockRecord record)) return false;
            ReadOnlySpan<byte> value = NamedPartOf(tree, record.Value);
            if (Crc32C.Compute(value) != reader.ReadUInt32()) return false;
            whole.WriteBytes(value);
        }

        content = whole.Written;
        return reader.IsValid;
    }

    /// <summary>Loads the values that <see cref="TryRestore"/> will need for a receipt.</summary>
    /// <param name="store">The store.</param>
    /// <param name="logged">The id in the log.</param>
    /// <param name="content">The content in the log.</param>
    /// <param name="loads">Takes the reads.</param>
    public static void Load(KeyValueStore store, ReceiptId logged, ReadOnlySpan<byte> content, ref Loads loads)
    {
        if (logged == PlainIdOf(logged)) return;
        var reader = new ByteReader(content);
        for (reader.ReadBlob(); reader.IsValid && reader.Remaining > 0 && !loads.IsCut; reader.ReadUInt32(), reader.ReadBlob())
        {
            int tree = (int)reader.ReadUInt32();
            if (store.Table.Blocks.Load(tree, reader.ReadBlob(), ref loads) is { } record) store.Pager.Values.Load(record, ref loads);
        }
    }

    /// <summary>Begins a request that may leave a receipt.</summary>
    internal void BeginRequest()
    {
        read.RemoveRange(firstOfRequest, read.Count - firstOfRequest);
        firstOfCommand = read.Count;
    }

    /// <summary>Notes a large value that the present command has found.</summary>
    internal void Note(int tree, BlockRecord record)
    {
        ReadOnlySpan<byte> key = record.Key;
        if (record.IsHead || read.Count - firstOfCommand == MaxOfCommand) return;
        for (int i = firstOfCommand; i < read.Count; i++)
            if (read[i].Tree == tree && key.SequenceEqual(read[i].Key)) return;

        read.Add((default, tree, key.ToArray(), record.ValueLength - BytesOfItemHead));
    }

    /// <summary>Ends a command, and forgets the values that its reply is too short for.</summary>
    internal void EndCommand(int replyBytes)
    {
        for (int i = read.Count - 1; i >= firstOfCommand; i--)
            if (read[i].Bytes > replyBytes) read.RemoveAt(i);

        firstOfCommand = read.Count;
    }

    /// <summary>Assigns the values of the present request to its receipt.</summary>
    internal void EndRequest(ReceiptId id)
    {
        for (; firstOfRequest < firstOfCommand; firstOfRequest++) read[firstOfRequest] = read[firstOfRequest] with { Receipt = id };
    }

    /// <summary>Rewrites the encoded receipts of an entry. The records must have the state after the last command.</summary>
    internal void Replace(ByteWriter receipts, BlockForest records)
    {
        BeginRequest();
        if (read.Count == 0) return;
        var reader = new ByteReader(receipts.Written);
        (ByteWriter rewritten, ByteWriter named, int next) = (new(), new(), 0);
        while (reader.Remaining > 0)
        {
            var id = new ReceiptId(reader.ReadUInt64(), reader.ReadUInt64());
            ReadOnlySpan<byte> rest = reader.ReadBlob();
            named.Clear();
            for (int misses = 0; next < read.Count && read[next].Receipt == id; next++)
            {
                (_, int tree, byte[] key, _) = read[next];
                if (misses == MaxMisses || !records.TryFind(tree, key, out BlockRecord record) || record.IsHead) continue;
                if (!TryName(tree, key, NamedPartOf(tree, record.ResidentValue), ref rest, named)) misses++;
            }

            if (named.Length == 0)
            {
                EffectsEntry.Write(rewritten, id, rest);
                continue;
            }

            named.WriteBlob(rest);
            EffectsEntry.Write(rewritten, id with { Number = id.Number | NamesValuesFlag }, named.Written);
        }

        receipts.Clear();
        receipts.WriteBytes(rewritten.Written);
        read.Clear();
        firstOfRequest = firstOfCommand = 0;
    }

    private static ReadOnlySpan<byte> NamedPartOf(int tree, ReadOnlySpan<byte> value) =>
        tree < Slot.Count ? value : value[Math.Min(value.Length, BytesOfItemHead)..];

    private static bool TryName(int tree, byte[] key, ReadOnlySpan<byte> value, ref ReadOnlySpan<byte> rest, ByteWriter named)
    {
        if (value.Length < 2 * (key.Length + BytesOfName)) return false;
        int at = rest.IndexOf(value[..SearchedBytes]);
        if (at < 0 || !rest[at..].StartsWith(value)) return false;
        named.WriteBlob(rest[..at]);
        named.WriteUInt32((uint)tree);
        named.WriteBlob(key);
        named.WriteUInt32(Crc32C.Compute(value));
        rest = rest[(at + value.Length)..];
        return true;
    }
}
