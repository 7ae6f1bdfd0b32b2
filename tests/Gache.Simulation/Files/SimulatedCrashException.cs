namespace Gache.Simulation.Files;

/// <summary>The simulated machine stopped during an operation. Nothing works until it is restarted.</summary>
public sealed class SimulatedCrashException(long operation) : Exception($"the simulated machine stopped at disk operation {operation}")
{
    /// <summary>The number of the operation that did not finish.</summary>
    public long Operation { get; } = operation;
}
