using System.Threading.Tasks.Sources;
using Gache.Replication.Requests;

namespace Gache.Bench.Bare.Limit;

/// <summary>A request that waits for a sync or a round that it shares with others.</summary>
internal sealed class Waiter : IValueTaskSource<ulong>, IAnswered
{
    private ManualResetValueTaskSourceCore<ulong> core;

    /// <summary>The waiter that came before this one.</summary>
    public Waiter? Next { get; set; }

    /// <inheritdoc/>
    public CallerThread? Caller { get; } = CallerThread.Current;

    /// <summary>The command, if this is a write.</summary>
    public byte[] Command { get; init; } = [];

    /// <summary>The revision that the write created.</summary>
    public ulong Revision { get; set; }

    /// <summary>Completes with the revision.</summary>
    public ValueTask<ulong> Task => new(this, core.Version);

    /// <summary>Completes this waiter and all that came before it.</summary>
    public static void CompleteAll(Waiter? newest)
    {
        List<Waiter> all = [];
        for (; newest is not null; newest = newest.Next) all.Add(newest);
        CallerThread.Give(all);
    }

    /// <inheritdoc/>
    public void Complete() => core.SetResult(Revision);

    /// <summary>Adds this waiter to a list. Any thread may call this.</summary>
    public void PushOn(ref Waiter? newest)
    {
        Waiter? seen;
        do Next = seen = Volatile.Read(ref newest);
        while (Interlocked.CompareExchange(ref newest, this, seen) != seen);
    }

    ulong IValueTaskSource<ulong>.GetResult(short token) => core.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<ulong>.GetStatus(short token) => core.GetStatus(token);

    void IValueTaskSource<ulong>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        core.OnCompleted(continuation, state, token, flags);
}
