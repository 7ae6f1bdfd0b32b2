namespace Gache.Simulation.Checker;

/// <summary>A broken promise.</summary>
/// <param name="Rule">The name of the broken rule, which is the same in every run.</param>
/// <param name="Words">The details of what happened.</param>
public sealed record Violation(string Rule, string Words)
{
    /// <inheritdoc/>
    public override string ToString() => $"{Rule}: {Words}";
}
