using Gache.Store.Effects;

namespace Gache.Replication.Waiting;

/// <summary>A blocking command that waits at the leader until another try is worth it. The replica never runs it.</summary>
/// <param name="arrival">When the command came to its node. The least is woken first. It also names the command's turn.</param>
/// <param name="keys">The keys that it waits for.</param>
/// <param name="bytes">The memory of the command.</param>
public abstract class ItemWait(long arrival, IReadOnlyList<AwaitedKey> keys, int bytes)
{
    /// <summary>When the command came to its node.</summary>
    public long Arrival => arrival;

    /// <summary>The keys that the command waits for.</summary>
    public IReadOnlyList<AwaitedKey> Keys => keys;

    internal int Bytes => bytes;

    /// <summary>Distinguishes waits with the same arrival; 0 while the wait is in no line.</summary>
    internal long Number { get; set; }

    internal TaskCompletionSource<bool> Woken { get; } = new();

    /// <summary>Returns how many commands with the same question a key could serve now; <see cref="long.MaxValue"/> for all.</summary>
    /// <param name="applied">The applied state.</param>
    /// <param name="index">The index in <see cref="Keys"/>.</param>
    public abstract long Available(AppliedKeys applied, int index);
}

/// <summary>A key that a command waits for.</summary>
/// <param name="Key">The key, as the store names it.</param>
/// <param name="Question">Equal for commands that wait for the same items of the key. They stand in one line.</param>
public readonly record struct AwaitedKey(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Question);
