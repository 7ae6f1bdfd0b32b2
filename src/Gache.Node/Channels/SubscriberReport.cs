using Gache.Cluster.Calls;
using Gache.Primitives;

namespace Gache.Node.Channels;

/// <summary>The body of <see cref="CallKind.Subscribers"/>: topics whose number of subscribers has changed at the caller.</summary>
/// <remarks>
/// Little-endian: the number (8), the lease (4), whether it is the first (1), then a blob and a count (4) for each topic. The answer is
/// one byte: 1 if the report was taken, 0 if the receiver has no list of this process and needs a first report.
/// </remarks>
/// <param name="Number">Rises with each report of a process. A late report must not overwrite a newer one.</param>
/// <param name="LeaseMilliseconds">The receiver forgets the caller's list if no report follows within this time.</param>
/// <param name="IsFirst">True if the receiver must begin an empty list.</param>
/// <param name="Topics">The topics with their present number of subscribers. So a report may be repeated.</param>
internal sealed record SubscriberReport(ulong Number, uint LeaseMilliseconds, bool IsFirst, IReadOnlyList<(byte[] Topic, int Count)> Topics)
{
    /// <summary>The answer to a report that was taken.</summary>
    public static ReadOnlyMemory<byte> Taken { get; } = new byte[] { 1 };

    /// <summary>The answer of a receiver that needs a first report.</summary>
    public static ReadOnlyMemory<byte> Unknown { get; } = new byte[] { 0 };

    /// <summary>Reads a report. Returns null if it is malformed.</summary>
    public static SubscriberReport? Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        List<(byte[], int)> topics = [];
        var report = new SubscriberReport(reader.ReadUInt64(), reader.ReadUInt32(), reader.ReadBoolean(), topics);
        while (reader.IsValid && reader.Remaining > 0)
        {
            ReadOnlySpan<byte> topic = reader.ReadBlob();
            int count = (int)reader.ReadUInt32();
            if (!Gache.Commands.Channels.Topics.IsValid(topic) || count < 0) return null;
            topics.Add((topic.ToArray(), count));
        }

        return reader.IsValid ? report : null;
    }

    /// <summary>Encodes the report.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter();
        writer.WriteUInt64(Number);
        writer.WriteUInt32(LeaseMilliseconds);
        writer.WriteBoolean(IsFirst);
        foreach ((byte[] topic, int count) in Topics)
        {
            writer.WriteBlob(topic);
            writer.WriteUInt32((uint)count);
        }

        return writer.WrittenMemory;
    }
}
