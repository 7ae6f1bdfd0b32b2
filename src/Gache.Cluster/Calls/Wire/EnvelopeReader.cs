using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using Gache.Primitives;
using Gache.Replication.Transport.Wire;

namespace Gache.Cluster.Calls.Wire;

/// <summary>Receives a preamble or its answer.</summary>
internal static class EnvelopeReader
{
    /// <summary>Receives the body of an envelope. Returns null and the reason if there is no valid one.</summary>
    public static async ValueTask<(byte[]? Body, string Fault)> ReadAsync(PipeReader input, uint magic, CancellationToken deadline)
    {
        try
        {
            byte[]? header = await TakeAsync(input, PreambleEnvelope.HeaderLength, deadline).ConfigureAwait(false);
            if (header is null) return (null, PreambleEnvelope.ClosedEarly);
            if (!PreambleEnvelope.TryReadHeader(header, magic, out int length, out uint crc)) return (null, Stranger(header));
            byte[]? body = await TakeAsync(input, length, deadline).ConfigureAwait(false);
            if (body is null) return (null, PreambleEnvelope.ClosedEarly);
            return Crc32C.Compute(body) == crc ? (body, "") : (null, "the peer's handshake has a wrong checksum");
        }
        catch (OperationCanceledException)
        {
            return (null, "the peer did not identify itself in time");
        }
        catch (Exception broken) when (broken is IOException or SocketException or ObjectDisposedException)
        {
            return (null, PreambleEnvelope.ClosedEarly);
        }
    }

    private static string Stranger(byte[] header)
    {
        bool isRaft = PreambleEnvelope.TryReadHeader(header, PreambleEnvelope.DiallerMagic, out _, out _)
            || PreambleEnvelope.TryReadHeader(header, PreambleEnvelope.AcceptorMagic, out _, out _);
        if (HttpStranger.Is(header.AsSpan(0, sizeof(uint)))) return HttpStranger.Fault;
        return isRaft
            ? "the peer speaks the protocol of gache's raft port, not that of the cluster port"
            : "the peer does not speak gache's cluster protocol";
    }

    private static async ValueTask<byte[]?> TakeAsync(PipeReader input, int count, CancellationToken deadline)
    {
        ReadResult result = await input.ReadAtLeastAsync(count, deadline).ConfigureAwait(false);
        if (result.Buffer.Length < count) return null;
        ReadOnlySequence<byte> taken = result.Buffer.Slice(0, count);
        byte[] bytes = taken.ToArray();
        input.AdvanceTo(taken.End);
        return bytes;
    }
}
