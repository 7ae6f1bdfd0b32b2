using Gache.Simulation.Workload;

namespace Gache.Simulation.Checker;

/// <summary>An operation, with the conclusions about it from the whole history, and not only from the answer to its own client.</summary>
public sealed class Effect(ClientOperation operation)
{
    /// <summary>The operation.</summary>
    public ClientOperation Operation => operation;

    /// <summary>
    /// The latest position in the history at which the operation can have taken effect. That is its own answer or that of the first read
    /// which saw its value, whichever came first. A stale read counts too, because a replica shows only committed data.
    /// <see cref="ClientOperation.Never"/> if nothing proves that it took effect.
    /// </summary>
    public long EffectiveBy { get; private set; } = operation.Outcome == Outcome.Done ? operation.Completed : ClientOperation.Never;

    /// <summary>The revision that the operation made, known from its answer or from a read that saw its value; 0 if not known.</summary>
    public ulong Revision { get; private set; } = operation.Outcome == Outcome.Done ? operation.Revision : 0;

    /// <summary>True if the operation surely took effect.</summary>
    public bool IsCertain => EffectiveBy != ClientOperation.Never;

    /// <summary>True if the operation surely changed the key. The revision of that change is then known.</summary>
    public bool IsKnownChange => IsCertain && (operation.WritesValue || (operation.Kind == OperationKind.Delete && operation.IsFound));

    /// <summary>Records that a read saw the operation's value. Returns a violation if that is impossible.</summary>
    public Violation? SeenBy(ClientOperation read)
    {
        if (operation.Outcome is Outcome.NotApplied or Outcome.Declined)
            return new("a refused write was applied", $"{read} saw the value of {operation}");
        if (read.Completed < operation.Invoked)
            return new("a value was read before it was written", $"{read} saw the value of {operation}");
        if (Revision != 0 && Revision != read.Revision)
            return new("one write has two revisions", $"{read} saw the value of {operation}, known with revision {Revision}");
        Revision = read.Revision;
        EffectiveBy = Math.Min(EffectiveBy, read.Completed);
        return null;
    }
}
