using Gache.Replication.Proposals;
using Gache.Replication.Requests;

namespace Gache.Replication.Tests.Replicas;

/// <summary>Sends the requests of tests to a member.</summary>
internal static class SeatRequests
{
    /// <summary>Runs a request, and returns its refusal or null.</summary>
    public static async Task<Refusal?> RunAtAsync(this StoreRequest request, Seat seat)
    {
        await seat.Replica.RunAsync(request).ConfigureAwait(false);
        return request.Refusal;
    }

    /// <summary>Sends plain writes as the pipeline of a Redis client, and returns their answers.</summary>
    public static async Task<WriteAnswer[]> WritePipelineAsync(this Seat seat, params byte[][] commands)
    {
        var writes = new KeyWrites();
        Array.ForEach(commands, writes.Add);
        await seat.Replica.WriteThroughFailoverAsync(writes).ConfigureAwait(false);
        return [.. Enumerable.Range(0, writes.Count).Select(i => writes[i])];
    }
}
