using Gache.Simulation.Checker;
using Gache.Store;

namespace Gache.Simulation.Invariants;

/// <summary>Checks that replicas which applied the same index have the same state (P5).</summary>
internal sealed class StateChecksums
{
    private readonly Dictionary<ulong, (UInt128 Checksum, string Who)> known = [];

    /// <summary>Checks a store right after it applied an entry.</summary>
    public Violation? See(KeyValueStore store, string who)
    {
        if (ApplicationRecount.See(store, who) is { } miscounted) return miscounted;
        if (known.TryAdd(store.AppliedIndex, (store.Checksum, who))) return null;
        (UInt128 checksum, string other) = known[store.AppliedIndex];
        return checksum == store.Checksum
            ? null
            : new(
                "state checksums",
                $"{who} and {other} applied up to {store.AppliedIndex} and hold different states ({store.Checksum:x32}, {checksum:x32})");
    }
}
