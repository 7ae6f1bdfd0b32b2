namespace Gache.Replication.Space;

/// <summary>The space of a shard as its leader sees it. Heartbeats carry it, so that all members raise the same alarms.</summary>
/// <param name="LimitBytes">The limit of the data. By default that is the lowest limit of memory among the voters.</param>
/// <param name="IsMemoryFull">True while puts are refused for memory.</param>
/// <param name="IsDiskLow">True while puts are refused, because the disk of some voter is nearly full.</param>
public readonly record struct ShardSpace(long LimitBytes, bool IsMemoryFull, bool IsDiskLow);
