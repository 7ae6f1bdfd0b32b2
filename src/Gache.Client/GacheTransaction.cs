namespace Gache.Client;

/// <summary>Compares keys and then changes them, all or nothing. The keys must be in one shard: give them the same <c>{tag}</c>.</summary>
public sealed class GacheTransaction
{
    /// <summary>The comparisons.</summary>
    public IReadOnlyList<GacheComparison> If { get; init; } = [];

    /// <summary>The operations that run if all comparisons hold.</summary>
    public IReadOnlyList<GacheOperation> Then { get; init; } = [];

    /// <summary>The operations that run otherwise.</summary>
    public IReadOnlyList<GacheOperation> Else { get; init; } = [];
}

/// <summary>A comparison of a transaction.</summary>
/// <param name="key">The key.</param>
/// <param name="condition">What must be true of it.</param>
public sealed class GacheComparison(GacheBytes key, GacheCondition condition)
{
    /// <summary>The key.</summary>
    public GacheBytes Key { get; } = key;

    /// <summary>What must be true of it.</summary>
    public GacheCondition Condition { get; } = condition.MustExist is not null
        ? condition
        : throw new ArgumentException("A comparison needs a condition: IfExists, IfMissing or IfRevision.", nameof(condition));
}

/// <summary>The result of a transaction.</summary>
/// <param name="succeeded">True if all comparisons held.</param>
/// <param name="results">The results of the operations that ran.</param>
public sealed class GacheTransactionResult(bool succeeded, IReadOnlyList<GacheResult> results)
{
    /// <summary>True if all comparisons held and <see cref="GacheTransaction.Then"/> ran; false if the other branch ran.</summary>
    public bool Succeeded { get; } = succeeded;

    /// <summary>The results of the operations that ran, in their order.</summary>
    public IReadOnlyList<GacheResult> Results { get; } = results;
}
