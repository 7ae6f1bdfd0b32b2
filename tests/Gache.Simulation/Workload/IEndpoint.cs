using Gache.Replication.Proposals;
using Gache.Replication.Reads;
using Gache.Simulation.Clock;

namespace Gache.Simulation.Workload;

/// <summary>A node as its clients see it: an address that may or may not answer.</summary>
public interface IEndpoint
{
    /// <summary>The node's API address, as a refusal names it.</summary>
    string ApiAddress { get; }

    /// <summary>The process that is listening there; null if connections are refused.</summary>
    SimulatedProcess? Process { get; }

    /// <summary>Writes. Runs inside the process.</summary>
    /// <param name="write">The operation.</param>
    /// <param name="value">The value; empty for a delete.</param>
    ValueTask<WriteAnswer> WriteAsync(ClientOperation write, byte[] value);

    /// <summary>Reads. Runs inside the process.</summary>
    ValueTask<ReadAnswer> ReadAsync(string key, ReadLevel level);

    /// <summary>Writes, and waits if the operation says so. Runs inside the process.</summary>
    /// <param name="write">The operation.</param>
    /// <param name="value">The value; empty for a delete.</param>
    /// <param name="gone">Cancelled when the client closes the connection.</param>
    ValueTask<WriteAnswer> WriteAsync(ClientOperation write, byte[] value, CancellationToken gone) => WriteAsync(write, value);

    /// <summary>Reads, and waits if the operation says so. Runs inside the process.</summary>
    ValueTask<ReadAnswer> ReadAsync(ClientOperation read, CancellationToken gone) =>
        ReadAsync(read.Key, read.Kind == OperationKind.StaleRead ? ReadLevel.Stale : ReadLevel.Linearizable);

    /// <summary>Called when a write was answered as surely not applied.</summary>
    void Refused(ClientOperation write);

    /// <summary>Called when a request ended with an exception, which is a defect of the node.</summary>
    void Failed(Exception exception);
}
