using System.Globalization;
using Gache.Cluster.Calls;
using Gache.Primitives;
using Gache.Store;

namespace Gache.Node.Requests;

/// <summary>A client's request as nodes send it over the cluster port.</summary>
/// <param name="Hops">How many nodes have forwarded the request, including this one.</param>
/// <param name="Method">The method.</param>
/// <param name="Target">The raw target, as the client sent it, in origin form.</param>
/// <param name="Headers">The headers that decide what the request does.</param>
/// <param name="Body">The whole body.</param>
internal sealed record ForwardedRequest(
    int Hops, string Method, string Target, IReadOnlyList<KeyValuePair<string, string>> Headers, ReadOnlyMemory<byte> Body)
{
    /// <summary>The header with the milliseconds that a forwarded request may still wait.</summary>
    public const string WaitLeftHeader = "Gache-Wait-Left";

    private const int MaxHeaders = 64;

    /// <summary>The scope of the keys that the request names.</summary>
    /// <remarks>
    /// An application's id follows the method, as in <c>PUT@17</c>. An earlier version would ignore a header, and use the ordinary keys.
    /// It refuses such a method with 405.
    /// </remarks>
    public Scope Scope { get; init; }

    /// <summary>Encodes the request as the body of a <see cref="CallKind.Forward"/>.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter(Target.Length + Body.Length + 1024);
        writer.WriteByte((byte)Hops);
        writer.WriteText(Scope.IsApplication ? string.Create(CultureInfo.InvariantCulture, $"{Method}@{Scope.Application}") : Method);
        writer.WriteText(Target);
        WriteHeaders(writer, Headers);
        writer.WriteBlob(Body.Span);
        return writer.WrittenMemory;
    }

    /// <summary>Reads a request. Returns null if it is malformed. The body is a part of <paramref name="bytes"/>.</summary>
    public static ForwardedRequest? Parse(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes.Span);
        int hops = reader.ReadByte();
        string method = reader.ReadText();
        string target = reader.ReadText();
        if (!TryReadHeaders(ref reader, out List<KeyValuePair<string, string>> headers)) return null;
        ReadOnlyMemory<byte> body = ReadLastBlob(ref reader, bytes);
        bool isGood = reader.IsValid && reader.Remaining == 0 && hops > 0 && target.StartsWith('/') && method.Length is > 0 and < 16;
        int mark = method.IndexOf('@', StringComparison.Ordinal);
        if (mark < 0) return isGood ? new ForwardedRequest(hops, method, target, headers, body) : null;
        return isGood && int.TryParse(method.AsSpan(mark + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int id)
            && id <= Databases.MaxApplication
            ? new ForwardedRequest(hops, method[..mark], target, headers, body) { Scope = Scope.Of(id) }
            : null;
    }

    /// <summary>Reads the last blob of a message without copying it.</summary>
    internal static ReadOnlyMemory<byte> ReadLastBlob(ref ByteReader reader, ReadOnlyMemory<byte> bytes)
    {
        int length = reader.ReadBlob().Length;
        return bytes.Slice(bytes.Length - reader.Remaining - length, length);
    }

    internal static void WriteHeaders(ByteWriter writer, IReadOnlyCollection<KeyValuePair<string, string>> headers)
    {
        writer.WriteUInt16((ushort)headers.Count);
        foreach ((string name, string value) in headers)
        {
            writer.WriteText(name);
            writer.WriteText(value);
        }
    }

    internal static bool TryReadHeaders(ref ByteReader reader, out List<KeyValuePair<string, string>> headers)
    {
        headers = [];
        int count = reader.ReadUInt16();
        if (count > MaxHeaders) return false;
        for (int i = 0; i < count && reader.IsValid; i++) headers.Add(new(reader.ReadText(), reader.ReadText()));
        return reader.IsValid;
    }
}

/// <summary>The owner's answer to a forwarded request.</summary>
/// <param name="Status">The HTTP status.</param>
/// <param name="Headers">All headers of the answer.</param>
/// <param name="Body">The whole body.</param>
internal sealed record ForwardedAnswer(int Status, IReadOnlyList<KeyValuePair<string, string>> Headers, ReadOnlyMemory<byte> Body)
{
    /// <summary>The header with the revision of an answer.</summary>
    public const string RevisionHeader = "Gache-Revision";

    /// <summary>Starts to encode an answer. The bytes of its body must follow.</summary>
    /// <returns>Where to write the length of the body when it is known.</returns>
    public static int WriteHead(ByteWriter writer, int status, IReadOnlyCollection<KeyValuePair<string, string>> headers)
    {
        writer.WriteUInt16((ushort)status);
        ForwardedRequest.WriteHeaders(writer, headers);
        int lengthAt = writer.Length;
        writer.WriteUInt32(0);
        return lengthAt;
    }

    /// <summary>Reads an answer. Returns null if it is malformed. The body is a part of <paramref name="bytes"/>.</summary>
    public static ForwardedAnswer? Parse(ReadOnlyMemory<byte> bytes)
    {
        var reader = new ByteReader(bytes.Span);
        int status = reader.ReadUInt16();
        if (!ForwardedRequest.TryReadHeaders(ref reader, out List<KeyValuePair<string, string>> headers)) return null;
        ReadOnlyMemory<byte> body = ForwardedRequest.ReadLastBlob(ref reader, bytes);
        return reader.IsValid && status is >= 200 and < 600 ? new ForwardedAnswer(status, headers, body) : null;
    }
}
