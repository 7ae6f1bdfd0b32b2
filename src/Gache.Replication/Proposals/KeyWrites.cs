using System.Threading.Tasks.Sources;
using Gache.Replication.Requests;
using Gache.Store.Commands;

namespace Gache.Replication.Proposals;

/// <summary>The plain writes of a pipeline, which keep their order (P14). Its owner can use it again and again.</summary>
/// <remarks>
/// They enter the replica's queue together, or not at all, and their owner waits once for all answers. In between, each write is admitted
/// or refused by itself.
/// </remarks>
public sealed class KeyWrites
{
    private WriteOperation?[] writes = []; // those behind the count are kept for later commands

    /// <summary>Creates an empty object.</summary>
    public KeyWrites() => Operation = new KeyWritesOperation(this);

    /// <summary>The most writes whose objects are kept after <see cref="Clear"/>.</summary>
    public int MostKeptWrites { get; init; } = 64;

    /// <summary>The number of writes.</summary>
    public int Count { get; private set; }

    /// <summary>The sum of the commands' lengths.</summary>
    internal int Bytes { get; private set; }

    /// <summary>The request that counts in the replica's limits, and is answered.</summary>
    internal KeyWritesOperation Operation { get; }

    /// <summary>The answer to a write, once the replica has answered.</summary>
    public ref WriteAnswer this[int index] => ref writes[index]!.Result;

    /// <summary>Returns the command of a write.</summary>
    public byte[] CommandAt(int index) => writes[index]!.Command;

    /// <summary>Adds a write.</summary>
    /// <param name="command">Encoded by <see cref="Command"/>. Do not change it after this call.</param>
    public void Add(byte[] command)
    {
        ArgumentNullException.ThrowIfNull(command);
        if (Count == writes.Length) Array.Resize(ref writes, Math.Max(16, 2 * Count));
        (writes[Count++] ??= new WriteOperation { Pipeline = Operation }).Begin(command);
        Bytes += command.Length;
    }

    /// <summary>Makes a refusal the answer to all writes.</summary>
    public void Refuse(Refusal refusal)
    {
        for (int i = 0; i < Count; i++) writes[i]!.Refuse(refusal);
    }

    /// <summary>Removes all writes.</summary>
    public void Clear()
    {
        for (int i = 0; i < Count; i++) writes[i]!.Forget();
        (Count, Bytes) = (0, 0);
        if (writes.Length > MostKeptWrites) writes = [];
    }

    /// <summary>Queues the writes with the deadline of their request. No other operation comes between them.</summary>
    internal void PushTo(OperationQueue queue)
    {
        WriteOperation? earlier = null;
        foreach (WriteOperation? write in writes.AsSpan(0, Count))
        {
            (write!.Next, write.DeadlineTick) = (earlier, Operation.DeadlineTick);
            earlier = write;
        }

        queue.Push(first: writes[0]!, last: earlier!);
    }
}

/// <summary>Stands for the writes of a pipeline in the limits and among the answers. The step handles the writes themselves.</summary>
internal sealed class KeyWritesOperation(KeyWrites writes) : Operation, IValueTaskSource
{
    private ManualResetValueTaskSourceCore<bool> source;
    private int unanswered;

    /// <summary>The writes, and later their answers.</summary>
    public KeyWrites Writes => writes;

    public override bool IsWrite => true;

    public override bool IsRetried => true;

    public override int Count => writes.Count;

    public override int QueuedBytes => writes.Bytes;

    /// <summary>Begins the request. The task completes when all writes have an answer.</summary>
    public ValueTask Begin()
    {
        unanswered = writes.Count;
        source.Reset();
        return new ValueTask(this, source.Version);
    }

    /// <summary>Counts the answer to one write. Returns true for the last one. Called by the step.</summary>
    public bool CountAnswer() => --unanswered == 0;

    public override void Refuse(Refusal refusal) => writes.Refuse(refusal);

    public override void Complete() => source.SetResult(true);

    public void GetResult(short token) => source.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => source.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        source.OnCompleted(continuation, state, token, flags);
}
