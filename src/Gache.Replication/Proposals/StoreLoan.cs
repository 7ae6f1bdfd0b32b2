using System.Runtime.ExceptionServices;

namespace Gache.Replication.Proposals;

/// <summary>Lends the store to another thread. Meanwhile the step only keeps the core alive, so that no election begins (P10).</summary>
/// <param name="run">Runs an action on another thread.</param>
/// <param name="signal">Starts a step.</param>
internal sealed class StoreLoan(Action<Action> run, Action signal)
{
    private volatile bool isOut;
    private ExceptionDispatchInfo? fault;

    /// <summary>True while another thread uses the store. The step must not read its records, nor change it.</summary>
    public bool IsOut => isOut;

    /// <summary>The number of ticks for which the present loan has been out. The step counts them.</summary>
    public long Ticks { get; set; }

    /// <summary>Lends the store. This must be the last thing that a step does.</summary>
    public void Begin(Action work) => Begin(run, work);

    /// <summary>Lends the store in the same way, to the thread on which <paramref name="start"/> runs an action.</summary>
    public void Begin(Action<Action> start, Action work)
    {
        (Ticks, isOut) = (0, true);
        start(() =>
        {
            try
            {
                work();
            }
            catch (Exception failure) // the step ends the node
            {
                fault = ExceptionDispatchInfo.Capture(failure);
            }

            isOut = false;
            signal();
        });
    }

    /// <summary>Throws what the other thread has thrown. The store may be in any state then.</summary>
    public void ThrowIfFailed() => fault?.Throw();
}
