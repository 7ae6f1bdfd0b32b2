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
}
