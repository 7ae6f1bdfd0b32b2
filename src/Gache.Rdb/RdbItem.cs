namespace Gache.Rdb;

/// <summary>The smallest piece of a value. Items may share arrays, so do not change them.</summary>
/// <remarks>Dates are milliseconds since 1970. The id of a stream's entry has its time in the upper half.</remarks>
public abstract record RdbItem;

/// <summary>A piece of a string, an element of a list, or a member of a set.</summary>
public sealed record RdbElement(byte[] Bytes) : RdbItem;

/// <summary>A field of a hash. Its expiry may have passed, and is null if it has none.</summary>
public sealed record RdbField(byte[] Name, byte[] Value, long? ExpiresAt = null) : RdbItem;

/// <summary>A member of a sorted set. Its score is never NaN.</summary>
public sealed record RdbMember(byte[] Name, double Score) : RdbItem;

/// <summary>An entry of a stream, with at least one field, each before its value. The ids of a stream rise from 0-1 on.</summary>
public sealed record RdbEntry(UInt128 Id, byte[][] Fields) : RdbItem;

/// <summary>The counters of a stream.</summary>
/// <param name="LastId">No entry has a greater id.</param>
/// <param name="Added">The number of entries that were ever added; at least that of the present ones.</param>
/// <param name="MaxDeletedId">The greatest id that was deleted; at most <paramref name="LastId"/>.</param>
public sealed record RdbCounters(UInt128 LastId, long Added, UInt128 MaxDeletedId) : RdbItem;

/// <summary>A group of a stream. The number of entries that it has read is null if it is unknown.</summary>
public sealed record RdbGroup(byte[] Name, UInt128 LastId, long? EntriesRead) : RdbItem;

/// <summary>A consumer of a group, with the dates at which it last asked for entries and last got one. The second may be -1.</summary>
public sealed record RdbConsumer(byte[] Group, byte[] Name, long SeenAt, long ActiveAt) : RdbItem;

/// <summary>An entry that a consumer has not acknowledged. The stream may have lost it. A group has each id once.</summary>
public sealed record RdbPending(byte[] Group, byte[] Consumer, UInt128 Id, long DeliveredAt, long Deliveries) : RdbItem;
