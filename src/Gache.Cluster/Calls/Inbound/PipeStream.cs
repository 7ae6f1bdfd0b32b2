using System.IO.Pipelines;
using Gache.Primitives;

namespace Gache.Cluster.Calls.Inbound;

/// <summary>Both directions of a connection as one stream, which <see cref="System.Net.Security.SslStream"/> needs.</summary>
internal sealed class PipeStream(IDuplexPipe connection) : SequentialStream(FileAccess.ReadWrite)
{
    private readonly Stream input = connection.Input.AsStream(leaveOpen: true);
    private readonly Stream output = connection.Output.AsStream(leaveOpen: true);

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => input.ReadAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) => output.WriteAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => output.FlushAsync(cancellationToken);
}
