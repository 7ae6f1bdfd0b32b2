using Gache.Json;

namespace Gache.Commands.Types.Documents;

/// <summary>The ways to reply with a JSON value.</summary>
internal enum ValueFormat
{
    /// <summary>Its text.</summary>
    Text,

    /// <summary><c>FORMAT EXPAND1</c>: the types of RESP3 for null, booleans and numbers, and text for all others.</summary>
    Scalars,

    /// <summary><c>FORMAT EXPAND</c>: the types of RESP3.</summary>
    Expanded,

    /// <summary><c>JSON.RESP</c>: arrays that begin with their bracket.</summary>
    Bracketed,
}

/// <summary>Writes JSON values with the types of the Redis protocol.</summary>
internal static class ValueReplies
{
    private const int WorkOfValue = 256;

    /// <summary>Reads the name that follows <c>FORMAT</c>, or writes the error. Commands have different names for text.</summary>
    public static bool TryReadFormat(CommandContext context, in RespArgs args, int at, ReadOnlySpan<byte> ofText, out ValueFormat format)
    {
        format = args.Is(at, "EXPAND"u8) ? ValueFormat.Expanded : args.Is(at, "EXPAND1"u8) ? ValueFormat.Scalars : ValueFormat.Text;
        if (!context.Reply.IsVersion3) return context.Fail("ERR FORMAT argument is not supported on RESP2");
        return format != ValueFormat.Text || args.Is(at, ofText) || context.Fail("ERR wrong reply format");
    }

    /// <summary>Writes a canonical value, or null for an empty one.</summary>
    public static void Write(CommandContext context, ReadOnlySpan<byte> value, ValueFormat format, in TextLayout layout = default)
    {
        RespWriter reply = context.Reply;
        context.Keys.Spend(WorkOfValue + value.Length);
        switch (value.IsEmpty ? JsonKind.Null : JsonText.KindOf(value))
        {
            case var _ when format == ValueFormat.Text && !value.IsEmpty:
            case JsonKind.Text or JsonKind.List or JsonKind.Map when format == ValueFormat.Scalars:
                new TextReply(context, value, layout).Write([new JsonMatch(0, value.Length)], isLegacy: true);
                break;
            case JsonKind.Null:
                reply.Null();
                break;
            case JsonKind.Boolean:
                if (format == ValueFormat.Bracketed) reply.Status(value);
                else reply.Boolean(value[0] == 't');
                break;
            case JsonKind.Whole or JsonKind.Fraction:
                if (JsonText.TryGetInteger(value, out long integer)) reply.Number(integer);
                else reply.Real(JsonText.NumberOf(value));
                break;
            case JsonKind.Text:
                reply.Bulk(JsonText.StringOf(value));
                break;
            case JsonKind.List or JsonKind.Map:
                WriteChildren(context, value, format);
                break;
        }
    }

    private static void WriteChildren(CommandContext context, ReadOnlySpan<byte> value, ValueFormat format)
    {
        RespWriter reply = context.Reply;
        bool isObject = value[0] == '{';
        int count = JsonChildren.Count(value, context.Budget);
        if (format == ValueFormat.Bracketed)
        {
            reply.Array(1 + (isObject ? 2 * count : count));
            reply.Status(value[..1]);
        }
        else if (isObject) reply.Map(count);
        else reply.Array(count);

        for (var children = new JsonChildren(value); !context.Keys.IsRefused && children.MoveNext();)
        {
            if (isObject) reply.Bulk(JsonText.StringOf(children.Name));
            Write(context, children.Value, format);
        }
    }
}
