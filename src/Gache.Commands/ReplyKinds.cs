using Gache.Primitives;

namespace Gache.Commands;

/// <summary>The kinds of the errors in the encoded reply of a call. The reply itself has only their texts.</summary>
/// <remarks>
/// An error has a place: <see cref="WholeReply"/>, or the index of its command in a transaction. Ordinary errors are left out.
/// The encoding is the number of errors (4 bytes), and for each its place (4), its kind (1) and the name of its command as a blob.
/// </remarks>
public sealed class ReplyKinds
{
    /// <summary>The place of an error that is the whole reply.</summary>
    public const int WholeReply = -1;

    /// <summary>Further errors count as ordinary ones, so that the largest reply still fits into an answer with its kinds (P10).</summary>
    private const int MaxBytes = 256 * 1024;

    private const int BytesOfError = sizeof(int) + sizeof(ErrorKind) + sizeof(uint);

    private readonly Dictionary<int, (ErrorKind Kind, string? Command)> byPlace = [];

    private ReplyKinds()
    {
    }

    /// <summary>The size of the encoding, in bytes.</summary>
    public int Bytes { get; private set; } = sizeof(uint);

    /// <summary>Adds an error to the kinds of a reply. Returns them; null as long as all errors are ordinary.</summary>
    public static ReplyKinds? Add(ReplyKinds? kinds, int place, RespError error)
    {
        if (error.Kind == ErrorKind.Ordinary) return kinds;
        kinds ??= new ReplyKinds();
        kinds.Add(place, error.Kind, error.Command);
        return kinds;
    }

    /// <summary>Reads the bytes of <see cref="WriteTo"/>.</summary>
    public static ReplyKinds Read(ref ByteReader reader)
    {
        var kinds = new ReplyKinds();
        for (uint left = reader.ReadUInt32(); left > 0 && reader.IsValid; left--)
            kinds.Add((int)reader.ReadUInt32(), (ErrorKind)reader.ReadByte(), reader.ReadText() is { Length: > 0 } name ? name : null);

        return kinds;
    }

    /// <summary>Returns the error that has this text in a place of the reply.</summary>
    public RespError ErrorAt(int place, string text)
    {
        (ErrorKind kind, string? command) = byPlace.GetValueOrDefault(place);
        return new RespError(kind, text) { Command = command };
    }

    /// <summary>Encodes the kinds.</summary>
    public void WriteTo(ByteWriter writer)
    {
        writer.WriteUInt32((uint)byPlace.Count);
        foreach ((int place, (ErrorKind kind, string? command)) in byPlace)
        {
            writer.WriteUInt32((uint)place);
            writer.WriteByte((byte)kind);
            writer.WriteText(command ?? "");
        }
    }

    private void Add(int place, ErrorKind kind, string? command)
    {
        if (Bytes < MaxBytes && byPlace.TryAdd(place, (kind, command)))
            Bytes += BytesOfError + System.Text.Encoding.UTF8.GetByteCount(command ?? "");
    }
}
