namespace Gache.Node.Problems;

/// <summary>One kind of error that a client can get, with everything that is the same each time.</summary>
/// <param name="Code">The stable name of the error.</param>
/// <param name="Status">The HTTP status.</param>
/// <param name="Title">A few words that are the same for every occurrence.</param>
/// <param name="Outcome">The outcome of the request: see <see cref="Outcomes"/>.</param>
/// <param name="IsRetryable">True if the same request may succeed later and does no harm.</param>
internal sealed record Problem(string Code, int Status, string Title, string Outcome, bool IsRetryable)
{
    /// <summary>The URN that names this kind.</summary>
    public string Type { get; } = "urn:gache:problem:" + Code;
}

/// <summary>The outcomes of a refused request.</summary>
internal static class Outcomes
{
    /// <summary>The request surely had no effect (P11).</summary>
    public const string NotApplied = "not-applied";

    /// <summary>The request may or may not have had an effect.</summary>
    public const string Unknown = "unknown";
}
