using System.Diagnostics;
using Gache.Compare.Wires;

namespace Gache.Compare.Loads;

/// <summary>Publishes to many subscribers. The time ends when each of them has all messages.</summary>
internal sealed class BroadcastLoad(RedisBenchmarkLoad publishers, string address, string password) : ILoad
{
    /// <summary>The channel that the publishers must use.</summary>
    public const string Channel = "news";

    private const int Subscribers = 200;

    private static readonly int MessageBytes = RespConnection.Encode("message", Channel, LoadProgram.Value).Length;

    /// <inheritdoc/>
    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        RespConnection[] subscribers = await RespConnection.OpenManyAsync(Subscribers, address, password, stop).ConfigureAwait(false);
        try
        {
            await Task.WhenAll(subscribers.Select(one => one.AskAsync(["SUBSCRIBE", Channel], stop))).ConfigureAwait(false);
            long messages = publishers.RequestsIn(duration);
            var clock = Stopwatch.StartNew();
            Task receiving = Task.WhenAll(subscribers.Select(one => one.SkipAsync(messages * MessageBytes, stop)));
            await publishers.SendAsync(messages, stop).ConfigureAwait(false);
            await receiving.ConfigureAwait(false);
            return (messages, messages / clock.Elapsed.TotalSeconds);
        }
        finally
        {
            Array.ForEach(subscribers, static one => one.Dispose());
        }
    }
}
