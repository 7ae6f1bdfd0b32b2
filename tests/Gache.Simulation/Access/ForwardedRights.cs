using System.Net;
using Gache.Cluster.Calls;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Primitives;

namespace Gache.Simulation.Access;

/// <summary>Takes the place of the HTTP server. Simulated nodes forward only their requests on the key with the rights.</summary>
internal sealed class ForwardedRights(AccessKey key) : ICallHandler
{
    private const int MostHops = 4;

    /// <inheritdoc/>
    public void Handle(
        Caller from, CallKind kind, ReadOnlyMemory<byte> body, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned) =>
        _ = AnswerAsync(ForwardedRequest.Parse(body)!, answer, abandoned);

    private async Task AnswerAsync(ForwardedRequest request, Action<ReadOnlyMemory<byte>> answer, CancellationToken abandoned)
    {
        ForwardedAnswer? done = request.Hops > MostHops
            ? new((int)HttpStatusCode.ServiceUnavailable, [], default)
            : await key.AskAsync(request with { Hops = request.Hops + 1 }, abandoned).ConfigureAwait(false);
        if (done is null) return;
        var writer = new ByteWriter();
        writer.WriteUInt16((ushort)done.Status);
        ForwardedRequest.WriteHeaders(writer, done.Headers);
        writer.WriteBlob(done.Body.Span);
        answer(writer.WrittenMemory);
    }
}
