using System.Buffers;
using System.Text;
using System.Text.Json;
using Gache.Node.Json;
using Gache.Server.Http;

namespace Gache.Server.Rest;

/// <summary>Writes each reply as an object with <c>result</c> or <c>error</c>. Those of several commands form an array.</summary>
internal sealed class JsonReplies : ReplyText, IDisposable
{
    private readonly Utf8JsonWriter json;
    private readonly bool isBase64, isPipeline, isTransaction;
    private readonly int expected;
    private int ended;

    /// <summary>Begins the answer to so many commands at a <see cref="RedisPath"/>.</summary>
    public JsonReplies(string route, int commands, bool isBase64)
    {
        (this.isBase64, isPipeline, isTransaction) = (isBase64, route == RedisPath.Pipeline, route == RedisPath.Transaction);
        expected = isTransaction ? commands + 2 : commands; // with MULTI and EXEC
        json = new Utf8JsonWriter(Text, JsonText.Options with { MaxDepth = int.MaxValue }); // the interpreter limits a script's reply
        if (isPipeline) json.WriteStartArray();
    }

    /// <summary>True if the whole body is one error.</summary>
    public bool IsError { get; private set; }

    /// <inheritdoc cref="RestCommands.Faults"/>
    public Queue<(int Place, string Why)> Faults { get; init; } = new();

    private bool IsBeforeExec => isTransaction && ended < expected - 1;

    /// <summary>True if the present value is the reply of one of the client's commands.</summary>
    private bool IsResult => Depth == (isTransaction ? 1 : 0);

    /// <inheritdoc/>
    public override SequencePosition Add(in ReadOnlySequence<byte> replies)
    {
        if (ended == 0) PassFaults();
        SequencePosition end = base.Add(replies);
        json.Flush();
        if (IsComplete) Text.WriteByte((byte)'\n');
        return end;
    }

    /// <summary>Gives an error in place of the next reply, which will never come. In a transaction it stands for that of EXEC.</summary>
    public void AddMissing(ReadOnlyMemory<byte> error)
    {
        if (isTransaction) ended = expected - 1;
        Add(new ReadOnlySequence<byte>(error));
    }

    /// <inheritdoc/>
    public void Dispose() => json.Dispose();

    /// <inheritdoc/>
    protected override void Begin(char kind, ReadOnlySpan<byte> line)
    {
        if (kind == '-') WriteError(Encoding.UTF8.GetString(line));
        if (kind == '-' || IsBeforeExec) return;
        if (IsResult)
        {
            json.WriteStartObject();
            json.WritePropertyName("result"u8);
        }

        if (kind == '*') json.WriteStartArray();
        else if (kind == '_') json.WriteNullValue();
        else if (kind == ':') json.WriteRawValue(line);
        else if (kind == '+' && IsResult && line.SequenceEqual("OK"u8)) json.WriteStringValue(line); // clients never decode it
        else if (kind == '+') AddPiece(line, isLast: true);
    }

    /// <inheritdoc/>
    protected override void AddPiece(ReadOnlySpan<byte> piece, bool isLast)
    {
        if (isBase64) json.WriteBase64StringSegment(piece, isLast);
        else json.WriteStringValueSegment(piece, isLast);
    }

    /// <inheritdoc/>
    protected override void End(char kind)
    {
        if (kind == '*') json.WriteEndArray();
        if (kind != '-' && IsResult) json.WriteEndObject();
        if (Depth > 0) return;
        ended++;
        PassFaults();
    }

    /// <summary>Writes the errors of the next commands that never reached the session. Ends the answer after the last command.</summary>
    private void PassFaults()
    {
        for (; Faults.Count > 0 && Faults.Peek().Place == ended; ended++) WriteError($"ERR {Faults.Dequeue().Why}");
        IsComplete = ended == expected || IsError;
        if (IsComplete && isPipeline) json.WriteEndArray();
    }

    private void WriteError(string error)
    {
        IsError = Depth == 0 && !isPipeline;
        if (IsBeforeExec && ended > 0) error = $"EXECABORT Transaction discarded because of command {ended}: {error}";
        json.WriteStartObject();
        json.WriteString("error"u8, error);
        json.WriteEndObject();
    }
}
