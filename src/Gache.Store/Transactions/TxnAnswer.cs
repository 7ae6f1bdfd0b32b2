using Gache.Primitives;
using Gache.Store.Items;

namespace Gache.Store.Transactions;

/// <summary>The result of one operation of a transaction.</summary>
/// <param name="Kind">The kind of the operation.</param>
/// <param name="Existed">True if the key existed before the operation.</param>
/// <param name="Revision">The revision that the operation made. For a Get or a Touch: the key's revision. 0 if there was no key to read, touch or delete.</param>
/// <param name="Number">Add: the sum.</param>
/// <param name="Value">Get: the value.</param>
public readonly record struct TxnResult(TxnOperationKind Kind, bool Existed, ulong Revision, long Number, ReadOnlyMemory<byte> Value)
{
    /// <summary>Get: the size of a collection that has a head. The value is its packed form, or empty if it has none.</summary>
    /// <remarks>A string has a size if it begins like a <see cref="PackedValue"/>.</remarks>
    public CollectionSize? Collection { get; init; }
}

/// <summary>
/// The answer to a transaction that was carried out. It is the same on every replica, and is kept for repeats if the transaction has an Idempotency-Key.
/// </summary>
/// <param name="Succeeded">True if all comparisons held, so that the first branch ran.</param>
/// <param name="Results">The results of the branch that ran, one for each operation, in order.</param>
public sealed record TxnAnswer(bool Succeeded, IReadOnlyList<TxnResult> Results)
{
    private const byte ExistedFlag = 0x80;
    private const byte CollectionFlag = 0x40; // the size follows the value; only at feature level 3

    /// <summary>Reads an encoded answer.</summary>
    /// <returns>Null if the bytes are not a valid answer.</returns>
    public static TxnAnswer? Parse(ReadOnlyMemory<byte> encoded)
    {
        var reader = new ByteReader(encoded.Span);
        bool succeeded = reader.ReadBoolean();
        int count = reader.ReadByte();
        if (count > TxnCommand.MaxOperations) return null;
        var results = new TxnResult[count];
        for (int i = 0; i < count && reader.IsValid; i++)
        {
            byte head = reader.ReadByte();
            var kind = (TxnOperationKind)(head & ~(ExistedFlag | CollectionFlag));
            bool existed = (head & ExistedFlag) != 0;
            ulong revision = reader.ReadUInt64();
            long number = kind == TxnOperationKind.Add ? (long)reader.ReadUInt64() : 0;
            int length = kind == TxnOperationKind.Get && existed ? reader.ReadBlob().Length : 0;
            int end = encoded.Length - reader.Remaining;
            results[i] = new TxnResult(kind, existed, revision, number, encoded[(end - length)..end]);
            if ((head & CollectionFlag) == 0) continue;
            if (CollectionSize.Read(ref reader) is not { } size) return null;
            results[i] = results[i] with { Collection = size };
        }

        return reader.IsValid && reader.Remaining == 0 ? new TxnAnswer(succeeded, results) : null;
    }

    internal static void WriteHead(ByteWriter writer, bool succeeded, int count)
    {
        writer.WriteBoolean(succeeded);
        writer.WriteByte((byte)count);
    }

    internal static void WriteCollection(ByteWriter writer, ulong revision, ReadOnlySpan<byte> packed, CollectionSize size)
    {
        writer.WriteByte((byte)TxnOperationKind.Get | ExistedFlag | CollectionFlag);
        writer.WriteUInt64(revision);
        writer.WriteBlob(packed);
        size.WriteTo(writer);
    }

    internal static void Write(ByteWriter writer, TxnOperationKind kind, bool existed, ulong revision)
    {
        writer.WriteByte((byte)((byte)kind | (existed ? ExistedFlag : 0)));
        writer.WriteUInt64(revision);
    }
}
