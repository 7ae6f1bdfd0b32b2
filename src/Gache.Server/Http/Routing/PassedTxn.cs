using Gache.Node.Requests;
using Gache.Primitives;

namespace Gache.Server.Http.Routing;

/// <summary>
/// A transaction that may be forwarded. Its answer is kept here instead of being sent at once. So its body is released before the client,
/// which may be slow, reads the answer.
/// </summary>
/// <param name="reads">True if the answer may be large.</param>
internal sealed class PassedTxn(bool reads) : IDisposable
{
    /// <summary>True if the answer may be large.</summary>
    public bool Reads => reads;

    /// <summary>The share that the answer takes; null if the transaction was not forwarded.</summary>
    public BudgetShare? Share { get; set; }

    /// <summary>The owner's answer; null if the transaction was not forwarded, or if this node answered with an error.</summary>
    public ForwardedAnswer? Answer { get; private set; }

    /// <summary>Keeps the answer, and counts it with its real size.</summary>
    public void Keep(ForwardedAnswer answer)
    {
        Answer = answer;
        Share?.Become(answer.Body.Length);
    }

    /// <inheritdoc/>
    public void Dispose() => Share?.Dispose();
}
