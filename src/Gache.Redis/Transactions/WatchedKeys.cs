using Gache.Commands;
using Gache.Node.Commands;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Effects;

namespace Gache.Redis.Transactions;

/// <summary>The keys that a connection watches, until its next transaction.</summary>
/// <param name="budget">Limits the memory of all long keys together (P10).</param>
internal sealed class WatchedKeys(ByteBudget budget) : IDisposable
{
    /// <summary>The keys of one connection may take this part of the budget. Its transaction may take the rest.</summary>
    public const int ShareOfBudget = 8;

    private const int BytesOfKey = 64; // beside its own bytes

    private readonly OrderedDictionary<ReadOnlyMemory<byte>, KeyVersion> versions = new(ByteKeys.Instance);
    private readonly BudgetShare share = new(budget);
    private long bytes;

    /// <summary>The number of keys.</summary>
    public int Count => versions.Count;

    /// <summary>The bytes that count for the budget.</summary>
    public long ReservedBytes => share.Bytes;

    /// <summary>The keys with their versions.</summary>
    public IEnumerable<WatchedKey> All => versions.Select(static one => new WatchedKey(one.Key, one.Value));

    /// <summary>Says whether the next transaction may run.</summary>
    public WatchState State { get; private set; }

    /// <summary>Returns the error if the keys of a <c>WATCH</c> are too many for the node's memory; else null.</summary>
    public RespError? ErrorOf(in RespArgs watch) => BytesWith(watch) <= budget.LimitBytes / ShareOfBudget ? null
        : new(
            ErrorKind.TooManyWatchedKeys,
            "ERR too many watched keys. "
            + $"Each key uses its length plus {BytesOfKey} bytes, and the limit is {budget.LimitBytes / ShareOfBudget} bytes "
            + RedisErrors.ByMemory);

    /// <summary>Returns the keys of a command that were missing when the client began to watch them; null if there are none.</summary>
    /// <remarks>
    /// Only below <see cref="FeatureGates.WatchesMissingKeys"/>, where a missing key has no version. If a command finds it,
    /// and it is deleted again, only that command can tell.
    /// </remarks>
    public WatchedKey[]? MissingKeysOf(in Invocation command)
    {
        return versions.Count == 0 ? null : Find(command);

        WatchedKey[]? Find(in Invocation named) // each command would clear its variables
        {
            var missing = new HashSet<ReadOnlyMemory<byte>>(ByteKeys.Instance);
            foreach (int i in named.Row.Keys.In(named.Args))
                if (versions.TryGetValue(named.KeyAt(i), out KeyVersion version) && version == default) missing.Add(named.KeyAt(i));

            return missing.Count == 0 ? null : [.. missing.Select(static key => new WatchedKey(key, default))];
        }
    }

    /// <summary>Adds the keys of a <c>WATCH</c>. A key that is watched already keeps its version.</summary>
    /// <returns>The error if there is no memory for them; else null.</returns>
    public RespError? Add(in Invocation watch, KeyVersion[] present)
    {
        RespArgs args = watch.Args;
        long needed = BytesWith(args);
        if (needed > CommandQueue.SmallBytes && needed > share.Bytes && !share.TryGrow(needed - share.Bytes))
            return new(ErrorKind.Overloaded, "TRYAGAIN clients are watching too many long keys on this node");

        for (int i = 1; i < args.Count; i++)
        {
            byte[] key = watch.KeyAt(i).ToArray();
            if (versions.TryAdd(key, present[i - 1])) bytes += key.Length + BytesOfKey;
            else if (versions[key] != present[i - 1] && present[i - 1].MissingAt is null) Break();
        }

        return null;
    }

    /// <summary>Records that a watched key has changed.</summary>
    public void Break() => Worsen(WatchState.Changed);

    /// <summary>Records that keys could not be watched. Some clients do not look at the answer to <c>WATCH</c>.</summary>
    /// <param name="kept">The number of keys that were watched before.</param>
    /// <param name="error">The reply.</param>
    public void Lose(int kept, RespError error)
    {
        for (int last = versions.Count - 1; last >= kept; last--)
        {
            bytes -= versions.GetAt(last).Key.Length + BytesOfKey;
            versions.RemoveAt(last);
        }

        Worsen(error.IsTemporary ? WatchState.Refused : WatchState.Hopeless);
    }

    /// <summary>Forgets all keys.</summary>
    public void Clear()
    {
        (State, bytes) = (WatchState.Intact, 0);
        versions.Clear();
        if (share.Bytes > 0) versions.TrimExcess();
        share.Become(0);
    }

    /// <inheritdoc/>
    public void Dispose() => share.Dispose();

    private long BytesWith(in RespArgs watch) => bytes + watch.Length + ((long)watch.Count * BytesOfKey);

    private void Worsen(WatchState state) => State = state > State ? state : State;
}

/// <summary>Says whether a transaction may run, from best to worst.</summary>
internal enum WatchState
{
    /// <summary>The versions of the keys decide.</summary>
    Intact,

    /// <summary>A key is known to have changed.</summary>
    Changed,

    /// <summary>A <c>WATCH</c> was refused, but may succeed later.</summary>
    Refused,

    /// <summary>A <c>WATCH</c> would be refused again. The client must not be asked to repeat the transaction.</summary>
    Hopeless,
}
