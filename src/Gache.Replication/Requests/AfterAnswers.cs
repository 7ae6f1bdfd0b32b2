using System.Runtime.CompilerServices;

namespace Gache.Replication.Requests;

/// <summary>Continues a method when the calling thread has given the other answers that it has at hand. No thread is woken.</summary>
/// <remarks>The answers of one batch can then share a packet. A thread that gives no batch continues at once.</remarks>
public readonly struct AfterAnswers : ICriticalNotifyCompletion
{
    private readonly Answers? giving;
    private readonly CallerThread? caller;

    private AfterAnswers(Answers? giving, CallerThread? caller) => (this.giving, this.caller) = (giving, caller);

    /// <summary>The wait of the calling thread. Await it at once.</summary>
    public static AfterAnswers OfThisThread => new(Answers.OfThisThread, CallerThread.Current);

    /// <summary>True if the thread has no other answers.</summary>
    public bool IsCompleted => giving is null && caller is null;

    /// <summary>Makes this value awaitable.</summary>
    public AfterAnswers GetAwaiter() => this;

    /// <summary>Ends the wait.</summary>
    public void GetResult()
    {
    }

    /// <inheritdoc/>
    public void OnCompleted(Action continuation) => UnsafeOnCompleted(continuation);

    /// <inheritdoc/>
    public void UnsafeOnCompleted(Action continuation)
    {
        if (giving is not null) giving.AfterStep(continuation);
        else caller!.HandBack(continuation);
    }
}
