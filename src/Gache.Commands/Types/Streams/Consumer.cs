using Gache.Primitives;

namespace Gache.Commands.Types.Streams;

/// <summary>A consumer, in the order of its stored numbers.</summary>
/// <param name="Number">No other consumer or group of the stream ever has it.</param>
/// <param name="SeenAt">The date at which it last asked for entries.</param>
/// <param name="ActiveAt">The date at which it last got a pending entry, or <see cref="Never"/>.</param>
internal readonly record struct Consumer(ulong Number, long SeenAt, long ActiveAt)
{
    /// <summary>Stands for no date.</summary>
    public const long Never = -1;

    /// <summary>Reads the value of a consumer's item.</summary>
    public static Consumer Parse(ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return new Consumer(reader.ReadVarUInt64(), (long)reader.ReadVarUInt64(), (long)reader.ReadVarUInt64());
    }
}

/// <summary>An entry that was delivered and is not acknowledged, in the order of its stored numbers.</summary>
/// <param name="Id">The entry. The stream may have lost it since.</param>
/// <param name="Owner">The number of its consumer.</param>
/// <param name="DeliveredAt">The date of the last delivery.</param>
/// <param name="Deliveries">How often it was delivered.</param>
internal readonly record struct PendingEntry(UInt128 Id, ulong Owner, long DeliveredAt, long Deliveries)
{
    /// <summary>Its place among all deliveries.</summary>
    public DeliveryOrder Order => new(DeliveredAt, Id);

    /// <summary>Reads the value of a pending entry's item.</summary>
    public static PendingEntry Parse(UInt128 id, ReadOnlySpan<byte> value)
    {
        var reader = new ByteReader(value);
        return new PendingEntry(id, reader.ReadVarUInt64(), (long)reader.ReadVarUInt64(), (long)reader.ReadVarUInt64());
    }

    /// <summary>Returns the milliseconds since the last delivery; 0 if the date has gone back.</summary>
    public long IdleAt(ulong date) => Order.IdleAt(date);
}

/// <summary>A place in the order in which <c>CLAIM</c> takes pending entries.</summary>
/// <param name="DeliveredAt">The date of the last delivery.</param>
/// <param name="Id">Decides between equal dates.</param>
internal readonly record struct DeliveryOrder(long DeliveredAt, UInt128 Id)
{
    /// <summary>Returns true if the other place comes first.</summary>
    public bool IsAfter(DeliveryOrder other) => DeliveredAt == other.DeliveredAt ? Id > other.Id : DeliveredAt > other.DeliveredAt;

    /// <inheritdoc cref="PendingEntry.IdleAt"/>
    public long IdleAt(ulong date) => Math.Max(0, (long)date - DeliveredAt);
}
