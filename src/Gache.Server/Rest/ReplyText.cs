using System.Buffers;
using System.Globalization;
using Gache.Primitives;

namespace Gache.Server.Rest;

/// <summary>Turns replies of version 2 of the Redis protocol into a body, piece by piece. So it never holds a large reply (P10).</summary>
internal abstract class ReplyText
{
    private readonly Stack<long> arrays = new(); // the number of missing items of each open array
    private long? missingBytes; // of the open string

    /// <summary>The text that was not sent yet.</summary>
    public ByteWriter Text { get; } = new();

    /// <summary>True when the body needs no further reply.</summary>
    public bool IsComplete { get; protected set; }

    /// <summary>True if no reply is half read.</summary>
    public bool IsBetweenReplies => Depth == 0 && missingBytes is null;

    /// <summary>The number of arrays around the present value.</summary>
    protected int Depth => arrays.Count;

    /// <summary>Adds the text of some bytes. Returns the position of the first byte that must come again, with more after it.</summary>
    public virtual SequencePosition Add(in ReadOnlySequence<byte> replies)
    {
        var reader = new SequenceReader<byte>(replies);
        for (bool hasRead = true; hasRead && !IsComplete;)
            hasRead = missingBytes is { } missing ? TryReadPiece(ref reader, missing) : TryReadLine(ref reader);

        return reader.Position;
    }

    /// <summary>Begins a value.</summary>
    /// <param name="kind">Its first byte, or <c>_</c> for null.</param>
    /// <param name="line">The rest of its first line.</param>
    protected abstract void Begin(char kind, ReadOnlySpan<byte> line);

    /// <summary>Takes the next bytes of a string.</summary>
    protected abstract void AddPiece(ReadOnlySpan<byte> piece, bool isLast);

    /// <summary>Ends the innermost open value.</summary>
    protected abstract void End(char kind);

    private bool TryReadLine(ref SequenceReader<byte> reader)
    {
        if (!reader.TryReadTo(out ReadOnlySpan<byte> line, (byte)'\n')) return false;
        long count = (char)line[0] is '$' or '*' ? long.Parse(line[1..^1], CultureInfo.InvariantCulture) : 0;
        char kind = count < 0 ? '_' : (char)line[0];
        Begin(kind, line[1..^1]);
        if (kind == '$') missingBytes = count;
        else if (count > 0) arrays.Push(count);
        else EndValue(kind);
        return true;
    }

    private bool TryReadPiece(ref SequenceReader<byte> reader, long missing)
    {
        if (missing > 0)
        {
            int count = (int)Math.Min(missing, reader.UnreadSpan.Length);
            if (count == 0) return false;
            AddPiece(reader.UnreadSpan[..count], isLast: false);
            reader.Advance(count);
            missingBytes -= count;
            return true;
        }

        if (!reader.IsNext("\r\n"u8, advancePast: true)) return false;
        AddPiece([], isLast: true);
        missingBytes = null;
        EndValue('$');
        return true;
    }

    /// <summary>Ends a value, and each array whose last item it is.</summary>
    private void EndValue(char kind)
    {
        End(kind);
        long missing;
        while (arrays.TryPop(out missing) && missing == 1) End('*');
        if (missing > 1) arrays.Push(missing - 1);
    }
}

/// <summary>Writes each reply as a server-sent event, with commas between its items: <c>data: message,chat,hello</c>.</summary>
internal sealed class EventReplies : ReplyText
{
    private bool hasItem;
    private byte previous;

    /// <inheritdoc/>
    protected override void Begin(char kind, ReadOnlySpan<byte> line)
    {
        Text.WriteBytes(Depth == 0 ? "data: "u8 : hasItem ? ","u8 : []);
        (hasItem, previous) = (Depth > 0, 0);
        if (kind is '+' or '-' or ':') Text.WriteBytes(line);
    }

    /// <inheritdoc/>
    protected override void AddPiece(ReadOnlySpan<byte> piece, bool isLast)
    {
        foreach (byte next in piece)
        {
            if ((char)next is not ('\r' or '\n')) Text.WriteByte(next);
            else if (next == '\r' || previous != '\r') Text.WriteBytes("\ndata: "u8); // a message must not end its own event
            previous = next;
        }
    }

    /// <inheritdoc/>
    protected override void End(char kind)
    {
        if (Depth == 0) Text.WriteBytes("\n\n"u8);
    }
}
