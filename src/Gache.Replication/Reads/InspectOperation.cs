using Gache.Store;
using Gache.Store.Time;

namespace Gache.Replication.Reads;

/// <summary>A request to look at the latest state, on its way through the replica.</summary>
internal abstract class InspectOperation : RoundOperation
{
    public override int QueuedBytes => 0;

    /// <summary>Looks at the state. Called by the store's owner.</summary>
    public abstract void Look(KeyValueStore store, Func<Moment> now);
}

/// <inheritdoc/>
internal sealed class InspectOperation<T>(Func<KeyValueStore, Func<Moment>, T> look, bool continuesInline) : InspectOperation
{
    // Operators ask rarely, and do much work with the result. That work must not run on the thread that gives the other answers.
    private readonly TaskCompletionSource<Inspected<T>> source =
        new(continuesInline ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);
    private Inspected<T> answer;

    public Task<Inspected<T>> Answer => source.Task;

    public override void Look(KeyValueStore store, Func<Moment> now) => answer = new Inspected<T>(look(store, now), null);

    public override void Refuse(Refusal refusal) => answer = new Inspected<T>(default, refusal);

    public override void Complete() => source.SetResult(answer);
}
