namespace Gache.Client;

/// <summary>What a failed call means for the data.</summary>
public enum GacheOutcome
{
    /// <summary>The call had no effect, and will have none.</summary>
    NotApplied,

    /// <summary>The write may have happened, or may still happen. Read the key to find out.</summary>
    Unknown,
}

/// <summary>A call has failed, after all the tries that the client could safely make.</summary>
/// <param name="code">The kind of error.</param>
/// <param name="message">What happened, and what to do.</param>
/// <param name="outcome">What it means for the data.</param>
/// <param name="isRetryable">True if the same call may succeed later and cannot do harm.</param>
/// <param name="innerException">The fault of the network, or null.</param>
public sealed class GacheException(
    string code, string message, GacheOutcome outcome = GacheOutcome.NotApplied, bool isRetryable = false, Exception? innerException = null)
    : Exception(message, innerException)
{
    /// <summary>The code for a node that could not be reached, or did not answer in time.</summary>
    public const string Unreachable = "unreachable";

    /// <summary>The code for a node whose certificate the client does not accept.</summary>
    public const string CertificateRefused = "certificate-refused";

    /// <summary>The code for an answer that is not from gache, for example from a proxy.</summary>
    public const string UnexpectedAnswer = "unexpected-answer";

    /// <summary>The kind of error: a code of the HTTP API such as <c>no-leader</c>, or one of the constants of this class.</summary>
    public string Code { get; } = code;

    /// <summary>What the failure means for the data. It is unknown if the outcome of any try is unknown.</summary>
    public GacheOutcome Outcome { get; } = outcome;

    /// <summary>True if the same call may succeed later and cannot do harm. A new call has a new Idempotency-Key.</summary>
    public bool IsRetryable { get; } = isRetryable;

    /// <summary>The HTTP status; 0 if there was no answer.</summary>
    public int Status { get; init; }

    /// <summary>The node that was asked last, as <c>host:port</c>; null if that is not known.</summary>
    public string? Address { get; init; }

    /// <summary>How long the node asked to wait; null if it did not say.</summary>
    public TimeSpan? RetryAfter { get; init; }

    /// <summary>The same, if the answer is no error of the API. A proxy has sent it then, which stands for all nodes behind it.</summary>
    internal TimeSpan? ProxyWait { get; init; }
}
