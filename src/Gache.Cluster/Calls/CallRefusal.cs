namespace Gache.Cluster.Calls;

/// <summary>Why a receiver has refused a call. It is the first byte of the refusal, unless either node is a released one.</summary>
public enum CallRefusal : byte
{
    /// <summary>The receiver has sent no code, only words.</summary>
    Unstated,

    /// <summary>Nothing depends on the reason.</summary>
    Other,

    /// <summary>The receiver does not know calls of this kind.</summary>
    UnknownKind,

    /// <summary>The request would not fit into the receiver's memory even without any other.</summary>
    TooLarge,
}

/// <summary>The words by which releases up to 0.2.0 tell refusals apart, as senders and as readers. They are frozen.</summary>
internal static class ReleasedRefusals
{
    /// <summary>The beginning of <see cref="CallRefusal.TooLarge"/>.</summary>
    public const string TooLarge = "its memory allows calls of at most";

    /// <summary>The beginning of <see cref="CallRefusal.UnknownKind"/>.</summary>
    public const string UnknownKind = "this node does not know calls of kind";

    /// <summary>Returns the reason of a refusal that came without a code.</summary>
    public static CallRefusal Read(string words) =>
        words.StartsWith(UnknownKind, StringComparison.Ordinal) ? CallRefusal.UnknownKind
        : words.StartsWith(TooLarge, StringComparison.Ordinal) ? CallRefusal.TooLarge
        : CallRefusal.Other;
}
