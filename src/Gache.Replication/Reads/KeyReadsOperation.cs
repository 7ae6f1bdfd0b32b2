using System.Threading.Tasks.Sources;

namespace Gache.Replication.Reads;

/// <summary>Several reads on their way through the replica.</summary>
internal sealed class KeyReadsOperation(KeyReads reads) : RoundOperation, IValueTaskSource
{
    private ManualResetValueTaskSourceCore<bool> source;

    /// <summary>The keys, and later their answers.</summary>
    public KeyReads Reads => reads;

    public override bool IsRetried => reads.IsRetried;

    public override int Count => reads.Count;

    public override int QueuedBytes => reads.KeyBytes;

    /// <summary>Begins to read at a level. The task completes when all keys have an answer.</summary>
    public ValueTask Begin(ReadLevel level)
    {
        (Level, Round) = (level, 0);
        source.Reset();
        return new ValueTask(this, source.Version);
    }

    public override void Refuse(Refusal refusal) => reads.Refuse(refusal);

    public override void DropAnswer() => reads.DropAnswers();

    public override void Complete() => source.SetResult(true);

    public void GetResult(short token) => source.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => source.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        source.OnCompleted(continuation, state, token, flags);
}
