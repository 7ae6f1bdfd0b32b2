using System.Runtime.CompilerServices;

namespace Gache.Primitives;

/// <summary>An awaitable that always continues through the given action, never on the caller's stack.</summary>
/// <remarks>It moves only the method that awaits it. That method may end before its caller awaits it, and the caller then stays.</remarks>
public readonly struct HandOver(Action<Action> handOver) : INotifyCompletion
{
    /// <summary>Always false, so that the caller suspends.</summary>
    public bool IsCompleted => handOver is null;

    /// <summary>Returns the awaiter.</summary>
    public HandOver GetAwaiter() => this;

    /// <inheritdoc/>
    public void OnCompleted(Action continuation) => handOver(continuation);

    /// <summary>Ends the await.</summary>
    public void GetResult()
    {
    }
}
