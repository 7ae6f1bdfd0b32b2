using System.Collections.Concurrent;
using Gache.Replication.Proposals;
using Gache.Replication.Waiting;

namespace Gache.Replication.Requests;

/// <summary>Collects the answers of a step and gives them after it. The code that awaits an answer runs on the thread that gives it.</summary>
/// <remarks>The step's owner collects. Any thread may give the answers that were handed over, but only one thread at a time.</remarks>
internal sealed class Answers(RequestLimits limits, ReplicaCounters counters, StageTimes stages)
{
    /// <summary>This many answers are given before the replica goes on, so that other threads can send them meanwhile.</summary>
    public const int Many = 128;

    [ThreadStatic]
    private static Answers? giving;

    private readonly ConcurrentQueue<Given> given = new();
    private readonly ConcurrentQueue<Action> afterStep = new(); // these actions may call the replica again at once
    private List<Operation> answers = [];
    private List<Operation>? spare;
    private (long AppliedAt, long ArrivedAt) batch; // of the oldest batch that this step answers

    /// <summary>True if this thread is giving answers.</summary>
    public static bool IsThisThreadGiving => giving is not null;

    /// <summary>The answers that this thread is giving; null if it gives none. It also runs what is added to them meanwhile.</summary>
    public static Answers? OfThisThread => giving;

    /// <summary>The amount that the collected answers still count in the limits.</summary>
    public RequestLoad Load { get; private set; }

    /// <summary>The number of collected answers. Each write of a pipeline counts.</summary>
    public int Count { get; private set; }

    /// <summary>True if something was handed over and not given yet.</summary>
    public bool AreAny => !given.IsEmpty || !afterStep.IsEmpty;

    /// <summary>Called for each request that had waited for a condition and is answered.</summary>
    public Action<WaitingRequest> Decided { get; set; } = static _ => { };

    /// <summary>Called with the arrival of each blocking command whose try is answered.</summary>
    public Action<long> Tried { get; set; } = static _ => { };

    /// <summary>Adds an operation that has its answer.</summary>
    public void Add(Operation operation)
    {
        Count++;
        if (operation is WriteOperation { Pipeline: { } pipeline })
        {
            if (!pipeline.CountAnswer()) return;
            operation = pipeline;
        }

        answers.Add(operation);
        Load = Load.With(operation);
        if (operation is not RequestOperation { Request: var request }) return;

        // A deferred try comes again. It keeps its wake-up, or a younger command would be woken for its item.
        for (int i = 0; i < request.Arrivals.Length - request.DeferredCount; i++) Tried(request.Arrivals[i]);
    }

    /// <summary>Answers an operation with a refusal.</summary>
    public void Refuse(Operation operation, Refusal refusal)
    {
        operation.Refuse(refusal);
        if (operation.Waiting is { } request) Decided(request);
        counters.Refusals += operation.Count;
        Add(operation);
    }

    /// <summary>Runs an action after the step.</summary>
    public void AfterStep(Action action) => afterStep.Enqueue(action);

    /// <summary>Records that a batch of writes is committed, which this step answers.</summary>
    /// <param name="arrivedAt">When the oldest of them arrived.</param>
    public void AnswerBatch(long arrivedAt)
    {
        if (batch.ArrivedAt == 0) batch.ArrivedAt = arrivedAt;
    }

    /// <summary>Records the time at which the step had applied all committed entries.</summary>
    public void Applied(long at) => batch.AppliedAt = at;

    /// <summary>Ends the collection: other threads may give these answers from now on.</summary>
    public void HandOver()
    {
        (long AppliedAt, long ArrivedAt) ofBatch = batch;
        (batch, Count) = (default, 0);
        if (answers.Count == 0) return;
        given.Enqueue(new Given(answers, Load, ofBatch.AppliedAt, ofBatch.ArrivedAt));
        Load = default;
        answers = Interlocked.Exchange(ref spare, null) ?? [];
    }

    /// <summary>Gives all answers that were handed over. Called outside the step.</summary>
    public void GiveAll()
    {
        // The code that awaits an answer may call the replica again and end up here. The outer call gives those answers too, so that the stack stays flat.
        if (giving == this) return;
        giving = this;
        while (true)
        {
            if (given.TryDequeue(out Given ready))
            {
                limits.Leave(ready.Load);
                CallerThread.Give(ready.Answers);
                if (ready.ArrivedAt != 0) stages.Answered(ready.AppliedAt, ready.ArrivedAt);
                ready.Answers.Clear();
                spare = ready.Answers;
            }
            else if (afterStep.TryDequeue(out Action? action)) action();
            else break;
        }

        giving = null;
    }

    private readonly record struct Given(List<Operation> Answers, RequestLoad Load, long AppliedAt, long ArrivedAt);
}
