namespace Gache.Compare.Loads;

/// <summary>A load tool that sends one kind of work to one server.</summary>
internal interface ILoad
{
    /// <summary>Prepares the server for a run of this length. The time of this does not count.</summary>
    Task PrepareAsync(TimeSpan duration, CancellationToken stop) => Task.CompletedTask;

    /// <summary>Sends requests for about this long. Returns their number, and how many were answered in a second.</summary>
    /// <exception cref="CompareException">An answer was an error or was missing.</exception>
    Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop);
}
