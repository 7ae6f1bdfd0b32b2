namespace Gache.Store.Effects;

/// <summary>The part of a command from <see cref="Keyspace.BeginMove"/> on.</summary>
public readonly ref struct MoveScope
{
    private readonly Rehearsal? rehearsal;
    private readonly long growthBefore;

    internal MoveScope(Rehearsal rehearsal, long growthBefore) => (this.rehearsal, this.growthBefore) = (rehearsal, growthBefore);

    /// <summary>Ends the part.</summary>
    public void Dispose() => rehearsal?.EndMove(growthBefore);
}
