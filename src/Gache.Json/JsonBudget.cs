namespace Gache.Json;

/// <summary>Limits the work of a search or an edit. After a refusal the result is incomplete, and the caller must drop it.</summary>
public abstract class JsonBudget
{
    /// <summary>The work for one value, beside its bytes.</summary>
    internal const int ValueCost = 32;

    /// <summary>Allows all work.</summary>
    public static JsonBudget Unlimited { get; } = new NoLimit();

    /// <summary>Counts work, as the bytes of text that could be skipped in the same time. Returns false from the limit on.</summary>
    public abstract bool TrySpend(long bytes);

    /// <summary>Asks to run a regular expression. It cannot be stopped for up to a second.</summary>
    public virtual bool TryBeginSlowWork() => TrySpend(1 << 16);

    /// <summary>Reports that the work has met a limit of this library: a second for one regular expression, or the stack.</summary>
    public virtual void Exceed()
    {
    }

    private sealed class NoLimit : JsonBudget
    {
        public override bool TrySpend(long bytes) => true;
    }
}
