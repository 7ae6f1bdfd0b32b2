using Gache.Store;
using Gache.Store.Items;

namespace Gache.Replication.Reads;

/// <summary>The promise of a read.</summary>
public enum ReadLevel
{
    /// <summary>Sees every write that was acknowledged before the read arrived, whatever clocks do. Only a leader that a quorum confirms answers.</summary>
    Linearizable,

    /// <summary>Sees some earlier state, never one that did not exist. Any replica answers at once.</summary>
    Stale,

    /// <summary>The promise of <see cref="Linearizable"/>. A follower answers too, or names the leader if that is quicker.</summary>
    LinearizableAtAnyMember,

    /// <summary>As <see cref="Linearizable"/>, if monotonic clocks keep running. A leader that holds its lease needs no round.</summary>
    Leased,

    /// <summary>
    /// As <see cref="LinearizableAtAnyMember"/>, if monotonic clocks keep running. With <c>--redis-reads follower-lease</c>, a follower
    /// that holds a lease needs no question.
    /// </summary>
    LeasedAtAnyMember,
}

/// <summary>The answer to a read. Dispose it when the value has been sent.</summary>
public readonly struct ReadAnswer : IDisposable, IEquatable<ReadAnswer>
{
    private readonly IDisposable? owner;
    private readonly ValueKind kind; // with the count, it takes less space than a nullable size
    private readonly long count;

    /// <summary>Creates the answer to a refused read.</summary>
    public ReadAnswer(Refusal refusal) => Refusal = refusal;

    /// <summary>Creates the answer to a read that was carried out.</summary>
    /// <param name="isFound">False if there is no such key.</param>
    /// <param name="revision">The key's revision.</param>
    /// <param name="value">The bytes; valid until <paramref name="owner"/> is disposed.</param>
    /// <param name="owner">Takes the bytes back when it is disposed.</param>
    /// <param name="expiresInMilliseconds">The time until the key expires; null if it does not expire.</param>
    public ReadAnswer(bool isFound, ulong revision, ReadOnlyMemory<byte> value, IDisposable? owner, ulong? expiresInMilliseconds = null)
    {
        IsFound = isFound;
        Revision = revision;
        Value = value;
        ExpiresInMilliseconds = expiresInMilliseconds;
        this.owner = owner;
    }

    /// <summary>Why there is no answer, or null if there is one.</summary>
    public Refusal? Refusal { get; }

    /// <summary>True if the key exists.</summary>
    public bool IsFound { get; }

    /// <summary>The key's revision, if it exists.</summary>
    public ulong Revision { get; }

    /// <summary>The value, if the key exists; valid until this answer is disposed.</summary>
    public ReadOnlyMemory<byte> Value { get; }

    /// <summary>
    /// The size of a key that has a head, also of a string; else null. <see cref="Value"/> then is its packed form, or empty.
    /// </summary>
    public CollectionSize? Collection
    {
        get => kind == ValueKind.String && count == 0 ? null : new(kind, count);
        init => (kind, count) = value.GetValueOrDefault();
    }

    /// <summary>True if the value may leave the store's memory. Holding it then takes memory from other keys.</summary>
    public bool MayLeaveMemory { get; init; }

    /// <summary>True if <see cref="Dispose"/> does something.</summary>
    public bool MustDispose => owner is not null;

    /// <summary>The time until the key expires, in milliseconds, never negative. Null if the key does not expire.</summary>
    public ulong? ExpiresInMilliseconds { get; }

    /// <inheritdoc/>
    public void Dispose() => owner?.Dispose();

    /// <inheritdoc/>
    public bool Equals(ReadAnswer other) =>
        Refusal == other.Refusal && IsFound == other.IsFound && Revision == other.Revision && Collection == other.Collection
        && Value.Span.SequenceEqual(other.Value.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is ReadAnswer other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(IsFound, Revision, Value.Length);

    /// <summary>Equality by content.</summary>
    public static bool operator ==(ReadAnswer left, ReadAnswer right) => left.Equals(right);

    /// <summary>Inequality by content.</summary>
    public static bool operator !=(ReadAnswer left, ReadAnswer right) => !left.Equals(right);
}
