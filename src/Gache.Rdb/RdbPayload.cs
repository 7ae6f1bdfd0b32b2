using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Gache.Rdb.Reading;
using Gache.Rdb.Writing;

namespace Gache.Rdb;

/// <summary>Reads and writes the replies of <c>DUMP</c> and <c>FUNCTION DUMP</c>. Each ends with a version and a checksum.</summary>
public static class RdbPayload
{
    /// <summary>The length of the version and the checksum.</summary>
    internal const int FootBytes = sizeof(ushort) + sizeof(ulong);

    /// <summary>The space for the type, a date and a count. They are known last, and stand before the items.</summary>
    private const int MaxHeadBytes = 32;

    /// <summary>A payload up to this size needs no new memory.</summary>
    private const int PooledBytes = 256 * 1024;

    /// <summary>Returns true if a payload has a known version and the right checksum. Call it before reading one.</summary>
    /// <remarks>A checksum of 0 stands for none, as in Redis 8. Redis 8.10 sends such payloads to its replicas.</remarks>
    public static bool IsIntact(ReadOnlySpan<byte> payload) => payload.Length >= FootBytes
        && (VersionOf(payload) <= RdbVersions.LatestOfRedis || RdbVersions.IsOfValkey(VersionOf(payload)))
        && (BinaryPrimitives.ReadUInt64LittleEndian(payload[^sizeof(ulong)..]) == 0 || RdbChecksum.Of(payload) == 0);

    /// <summary>Begins to read the value of a key. Like a server, it ignores bytes behind the value.</summary>
    /// <param name="payload">The payload. It must not change until the items are read.</param>
    /// <param name="mayUse">
    /// Is asked before each number and string, with the bytes that it takes when unpacked. False causes an <see cref="RdbException"/>.
    /// </param>
    /// <exception cref="RdbException">The payload is damaged.</exception>
    public static RdbValue Read(ReadOnlyMemory<byte> payload, Func<long, bool>? mayUse = null)
    {
        RdbInput input = Open(payload, mayUse);
        var code = (RdbCode)input.ReadByte();
        while (code is RdbCode.Attachment or RdbCode.NoEviction)
        {
            if (code == RdbCode.Attachment) ForeignValues.SkipAttachments(input);
            code = (RdbCode)input.ReadByte();
        }

        // Migration tools label every payload with an old version. No released Redis writes the encoding that both families have.
        int version = VersionOf(payload.Span);
        bool isValkey = RdbVersions.IsOfValkey(version) || (code == RdbCode.HashWithWholeDates && version < RdbVersions.WithFieldExpiry);
        return new ValueDecoder(input, isValkey).Open(code) ?? throw input.Fault($"the value has the unknown type {(int)code}");
    }

    /// <summary>Returns the code of each library in a payload of functions.</summary>
    /// <param name="payload">The payload.</param>
    /// <param name="maxBytes">The most memory that all libraries may take when unpacked.</param>
    /// <exception cref="RdbException">The payload is damaged, too large, or holds something else.</exception>
    public static List<byte[]> ReadLibraries(ReadOnlyMemory<byte> payload, long maxBytes)
    {
        RdbInput input = Open(payload, bytes => (maxBytes -= bytes) >= 0);
        List<byte[]> libraries = [];
        while (input.HasMore())
            libraries.Add((RdbCode)input.ReadByte() == RdbCode.Library
                ? input.ReadString()
                : throw input.Fault("the data is not a function library"));

        return libraries;
    }

    /// <summary>Returns the payload of a value, in the oldest version that holds its counters and the expiry of its fields.</summary>
    /// <param name="value">The value. The items of a hash that may have expiring fields are enumerated twice.</param>
    public static byte[] Write(RdbValue value)
    {
        byte[] payload = [];
        Write(value, written => payload = written.ToArray());
        return payload;
    }

    /// <summary>Gives the same payload to a function. The bytes are valid only during that call.</summary>
    public static void Write(RdbValue value, Action<ReadOnlySpan<byte>> take)
    {
        byte[] pooled = ArrayPool<byte>.Shared.Rent(PooledBytes);
        (RdbOutput head, RdbOutput body) = (new(), new(pooled));
        body.Reserve(MaxHeadBytes);
        var encoder = new ValueEncoder(value.Kind, body, ValueEncoder.EarliestExpiryOf(value));
        if (value.Items is RdbPages pages) pages.CopyTo(encoder);
        else foreach (RdbItem item in value.Items) encoder.Add(item);
        RdbCode code = encoder.Finish(keepsCounters: true);
        head.Write(code);
        encoder.WriteHead(head);
        int start = MaxHeadBytes - head.Written.Length;
        head.Written.CopyTo(body.Written[start..]);
        take(Seal(body, start, ValueEncoder.VersionOf(code)));
        ArrayPool<byte>.Shared.Return(pooled);
    }

    /// <summary>Returns the payload that holds the code of these libraries.</summary>
    public static byte[] WriteLibraries(IEnumerable<byte[]> libraries)
    {
        var body = new RdbOutput();
        foreach (byte[] code in libraries)
        {
            body.Write(RdbCode.Library);
            body.WriteString(code);
        }

        return Seal(body, start: 0, RdbVersions.WithFunctions).ToArray();
    }

    /// <summary>Returns the version of a payload.</summary>
    internal static int VersionOf(ReadOnlySpan<byte> payload) => BinaryPrimitives.ReadUInt16LittleEndian(payload[^FootBytes..]);

    private static RdbInput Open(ReadOnlyMemory<byte> payload, Func<long, bool>? mayUse)
    {
        if (payload.Length < FootBytes) throw new RdbException(payload.Length, "the data ends too early");
        if (!MemoryMarshal.TryGetArray(payload, out ArraySegment<byte> bytes)) bytes = payload.ToArray();
        return new RdbInput(bytes[..^FootBytes], mayUse);
    }

    /// <summary>Appends the version and the checksum to a payload that begins within an output, and returns the payload.</summary>
    private static ReadOnlySpan<byte> Seal(RdbOutput output, int start, int version)
    {
        BinaryPrimitives.WriteUInt16LittleEndian(output.Reserve(sizeof(ushort)), (ushort)version);
        output.WriteInt64((long)RdbChecksum.Of(output.Written[start..]));
        return output.Written[start..];
    }
}
