using Gache.Primitives;
using Gache.Replication.Requests;
using Gache.Store;

namespace Gache.Replication.Proposals;

/// <summary>Encodes the receipt of plain writes. Their results arise at apply, so each member makes this receipt itself.</summary>
/// <remarks>
/// The receipt has one part for each applied write. Format, little-endian: the write's position in its request (2 bytes), the status (1),
/// the revision (8), whether the key existed (1), the number (8), and the body as a blob.
/// </remarks>
public static class WriteResults
{
    private const int BytesOfPart = 24; // without its body

    /// <summary>Reads a receipt.</summary>
    /// <param name="content">The content of the receipt.</param>
    /// <param name="count">The number of writes in the request.</param>
    /// <returns>The answer to each write, or null for one that was not applied. Null if the bytes are malformed.</returns>
    public static WriteAnswer?[]? Read(ReadOnlySpan<byte> content, int count)
    {
        var answers = new WriteAnswer?[count];
        for (var reader = new ByteReader(content); reader.Remaining > 0;)
        {
            int position = reader.ReadUInt16();
            var result = new ApplyResult(
                (ApplyStatus)reader.ReadByte(), reader.ReadUInt64(), reader.ReadBoolean(), (long)reader.ReadUInt64());
            ReadOnlySpan<byte> body = reader.ReadBlob();
            if (!reader.IsValid || position >= count) return null;
            answers[position] = AnswerOf(body.IsEmpty ? result : result with { Body = body.ToArray() });
        }

        return answers;
    }

    /// <summary>Returns the answer to an applied write.</summary>
    internal static WriteAnswer AnswerOf(in ApplyResult result) => result.Status switch
    {
        ApplyStatus.NotServed => new WriteAnswer(Refusals.NotServed),
        ApplyStatus.Outdated => new WriteAnswer(Refusals.Outdated),
        _ => new WriteAnswer(null, result.Revision, result.Existed, result.Status, result.Number, result.Body),
    };

    /// <summary>Encodes the part of one write.</summary>
    internal static ReadOnlySpan<byte> Encode(ushort position, in ApplyResult result)
    {
        var writer = new ByteWriter(BytesOfPart + (result.Body?.Length ?? 0));
        writer.WriteUInt16(position);
        writer.WriteByte((byte)result.Status);
        writer.WriteUInt64(result.Revision);
        writer.WriteBoolean(result.Existed);
        writer.WriteUInt64((ulong)result.Number);
        writer.WriteBlob(result.Body);
        return writer.Written;
    }
}
