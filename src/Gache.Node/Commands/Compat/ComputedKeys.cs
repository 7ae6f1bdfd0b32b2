using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Items;
using Gache.Store.Transactions;

namespace Gache.Node.Commands.Compat;

/// <summary>
/// Copies of keys at the client's node. Changes are only collected here. <see cref="ToTxn"/> then makes one transaction from them, which
/// compares the revisions that were read.
/// </summary>
/// <remarks>A key that was not read yet counts as missing, and is added to <see cref="Unread"/>. The commands then run again.</remarks>
/// <param name="time">The node's clock. A date of expiry becomes a time to live by it.</param>
internal sealed class ComputedKeys(TimeProvider time) : Keyspace
{
    /// <summary>The most work of a call: about a second. It holds up no replica here, but its client must get the reply in time.</summary>
    private const long MaxWork = 40 * AppliedKeys.MaxCommandWork;

    private readonly Dictionary<ReadOnlyMemory<byte>, ShardResult> read = new(ByteKeys.Instance);
    private readonly Dictionary<ReadOnlyMemory<byte>, Change> changes = new(ByteKeys.Instance);
    private readonly HashSet<ReadOnlyMemory<byte>> unread = new(ByteKeys.Instance);
    private ulong date;
    private long work;

    /// <inheritdoc/>
    public override ulong Date => date;

    /// <summary>The keys that must be read before the commands can be computed.</summary>
    public IReadOnlyCollection<ReadOnlyMemory<byte>> Unread => unread;

    /// <summary>The bytes of the values that were read.</summary>
    public long ReadBytes { get; private set; }

    /// <inheritdoc/>
    public override long WorkLeft => MaxWork - work;

    /// <summary>True if the commands were refused for an expiry that a transaction of the log cannot hold.</summary>
    public bool IsExpiryTooFar { get; private set; }

    /// <summary>Drops all changes, so that the commands can be computed from the beginning.</summary>
    public void Restart()
    {
        changes.Clear();
        unread.Clear();
        (date, work, Verdict) = ((ulong)time.GetUtcNow().ToUnixTimeMilliseconds(), 0, CommandEnd.Done);
        IsExpiryTooFar = false;
    }

    /// <summary>Stores the result of a read.</summary>
    public void Know(KeyOperation step)
    {
        ReadBytes += step.Trim();
        read[step.Key] = step.Result;
    }

    /// <inheritdoc/>
    public override StoredKey Find(ReadOnlyMemory<byte> key)
    {
        if (IsRefused) return default;
        if (changes.TryGetValue(key, out Change? change))
            return change.Value is null ? default : new StoredKey(new KeyVersion(KeyVersion.Pending, 0), change.Value, change.ExpiresIn);

        if (!read.TryGetValue(key, out ShardResult found)) unread.Add(key);
        var version = new KeyVersion(found.Answer.Revision, KeyVersion.UnknownDue);
        CollectionHead? head = found is { IsUnpacked: true, Collection: { } size } ? new(size.Kind, 0, size.Count, 0, 0) : null;
        return found.Answer.Existed ? new StoredKey(version, found.Value.Span, found.ExpiresInMilliseconds) { Head = head } : default;
    }

    /// <inheritdoc/>
    public override void Put(ReadOnlyMemory<byte> key, ReadOnlySpan<byte> value, Expiry expiry)
    {
        Spend(2L * value.Length);
        if (IsRefused) return;
        bool keeps = expiry.Kind == ExpiryKind.Keep;
        ulong? expiresIn = keeps ? Find(key).ExpiresIn : expiry.RemainingAt(date);
        IsExpiryTooFar = !keeps && expiresIn > WriteOptions.MaxTtlMilliseconds;
        if (IsExpiryTooFar) Refuse(CommandEnd.Failed);
        changes[key] = new Change(value.ToArray(), expiresIn, keeps && changes.GetValueOrDefault(key) is null or { KeepsExpiry: true });
    }

    /// <inheritdoc/>
    public override void SetExpiry(ReadOnlyMemory<byte> key, Expiry expiry)
    {
        if (HasCopyOf(key) && Find(key) is { Exists: true } found) Put(key, found.Value, expiry);
    }

    /// <inheritdoc/>
    public override void Copy(ReadOnlyMemory<byte> source, ReadOnlyMemory<byte> target, Expiry expiry, bool removesSource)
    {
        if (HasCopyOf(source)) base.Copy(source, target, expiry, removesSource);
    }

    /// <inheritdoc/>
    public override bool Remove(ReadOnlyMemory<byte> key)
    {
        if (!Find(key).Exists) return false;
        changes[key] = new Change(null, null, KeepsExpiry: false);
        return true;
    }

    /// <inheritdoc/>
    public override void Spend(long bytes)
    {
        if ((work += bytes) > MaxWork) Refuse(CommandEnd.TooMuchWork);
    }

    /// <summary>Returns a transaction that makes the changes unless a key that was read has changed; null if none is needed.</summary>
    public TxnCommand? ToTxn()
    {
        // A single read shows one moment. If several keys were read, only a transaction proves that all were so at the same moment.
        if (changes.Count == 0 && read.Count <= 1) return null;
        IEnumerable<TxnCompare> compare = read.Select(static one =>
            one.Value.Answer.Existed ? new TxnCompare(one.Key, one.Value.Answer.Revision) : new TxnCompare(one.Key, null, Exists: false));
        IEnumerable<TxnOperation> operations = changes.Select(static one => one.Value is ({ } value, var expiresIn, bool keeps)
            ? new TxnOperation(TxnOperationKind.Set, one.Key, value, default, keeps ? 0 : expiresIn ?? 0, keeps)
            : new TxnOperation(TxnOperationKind.Delete, one.Key));
        return new TxnCommand([.. compare], [.. operations], []);
    }

    /// <summary>Returns false, and refuses the command, if the content of a key is only at its shard.</summary>
    private bool HasCopyOf(ReadOnlyMemory<byte> key)
    {
        if (Find(key).Head is not null) Refuse(CommandEnd.Failed);
        return !IsRefused;
    }

    /// <summary>The new state of a key. Its value is null if it is removed.</summary>
    private sealed record Change(byte[]? Value, ulong? ExpiresIn, bool KeepsExpiry);
}
