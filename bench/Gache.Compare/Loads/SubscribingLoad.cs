using Gache.Compare.Wires;

namespace Gache.Compare.Loads;

/// <summary>Runs a load while one client of the same server subscribes and unsubscribes without a pause.</summary>
/// <remarks>Scripts may publish, so gache lets them wait for each subscription that it has read before them.</remarks>
internal sealed class SubscribingLoad(ILoad measured, string address, string password) : ILoad
{
    /// <inheritdoc/>
    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        using RespConnection subscriber = await RespConnection.OpenAsync(address, stop, password).ConfigureAwait(false);
        Task<(long Requests, double PerSecond)> running = measured.RunAsync(duration, stop);
        while (!running.IsCompleted)
        {
            await subscriber.AskAsync(["SUBSCRIBE", "reply"], stop).ConfigureAwait(false);
            await subscriber.AskAsync(["UNSUBSCRIBE", "reply"], stop).ConfigureAwait(false);
        }

        return await running.ConfigureAwait(false);
    }
}
