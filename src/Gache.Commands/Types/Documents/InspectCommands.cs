using Gache.Json;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.Documents.Document;

namespace Gache.Commands.Types.Documents;

/// <summary>Commands that describe each match of a path, or the first match of a legacy path.</summary>
/// <remarks>RedisJSON has no common rule for a missing key or a missing match, and libraries depend on each case.</remarks>
internal static class InspectCommands
{
    private const int WorkOfValue = 128;

    private delegate void Describe(CommandContext context, ReadOnlySpan<byte> value);

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("JSON.TYPE", "key [path]", -2, "returns the types of values", Read, Type),
        Row("JSON.STRLEN", "key [path]", -2, "counts the bytes of strings", Read, OnValuesOf(JsonKind.Text, WriteLength)),
        Row("JSON.ARRLEN", "key [path]", -2, "counts the elements of arrays", Read, OnValuesOf(JsonKind.List, WriteCount)),
        Row("JSON.ARRINDEX", "key path json [start [stop]]", -4, "finds a value in arrays", Read, IndexOf),
        Row("JSON.OBJLEN", "key [path]", -2, "counts the members of objects", Read, OnValuesOf(JsonKind.Map, WriteCount)),
        Row("JSON.OBJKEYS", "key [path]", -2, "returns the names in objects", Read, OnValuesOf(JsonKind.Map, WriteNames)),
        Row("JSON.RESP", "key [path]", -2, "returns values as nested replies", Read, AsReplies),
        Row("JSON.DEBUG", "MEMORY key [path] \\| HELP", -2, "returns the bytes of values", Read, Debug) with { Keys = new(2, 2, 1) },
    ];

    private static string NameOf(JsonKind kind) => kind switch
    {
        JsonKind.Null => "null",
        JsonKind.Boolean => "boolean",
        JsonKind.Whole => "integer",
        JsonKind.Fraction => "number",
        JsonKind.Text => "string",
        JsonKind.List => "array",
        JsonKind.Map => "object",
    };

    private static CommandFunction OnValuesOf(JsonKind kind, Describe describe) => (context, in args) =>
    {
        if (!TryFind(context, args[1], out ReadOnlySpan<byte> text)) return;
        var path = new PathArgument(context, args, 2);
        if (!text.IsEmpty) WriteAll(context, path, text, describe, kind, mayBeMissing: kind == JsonKind.Map);
        else if (path.IsLegacy) context.Reply.Null();
        else context.Fail(NoKey);
    };

    private static void Type(CommandContext context, in RespArgs args)
    {
        if (!TryFind(context, args[1], out ReadOnlySpan<byte> text)) return;
        var path = new PathArgument(context, args, 2);
        if (!text.IsEmpty && !path.IsLegacy && !path.TryGet(context, out _)) return;
        if (context.Reply.IsVersion3) context.Reply.Array(1);
        if (text.IsEmpty) context.Reply.Null();
        else WriteAll(context, path, text, WriteType, mayBeMissing: true);
    }

    private static void AsReplies(CommandContext context, in RespArgs args)
    {
        if (!TryFind(context, args[1], out ReadOnlySpan<byte> text)) return;
        var path = new PathArgument(context, args, 2);
        if (text.IsEmpty) context.Reply.Null();
        else WriteAll(context, path, text, static (context, value) => ValueReplies.Write(context, value, ValueFormat.Bracketed));
    }

    private static void Debug(CommandContext context, in RespArgs args)
    {
        if (args.Is(1, "HELP"u8))
        {
            context.Reply.Array(2);
            context.Reply.Bulk("MEMORY <key> [path] - returns the bytes of the values' text"u8);
            context.Reply.Bulk("HELP                - returns this text"u8);
        }
        else if (!args.Is(1, "MEMORY"u8)) context.Fail("ERR unknown subcommand: JSON.DEBUG supports MEMORY and HELP");
        else if (args.Count < 3) context.Fail(CommandErrors.WrongCount("JSON.DEBUG"));
        else if (TryFind(context, args[2], out ReadOnlySpan<byte> text))
        {
            var path = new PathArgument(context, args, 3);
            if (!text.IsEmpty) WriteAll(context, path, text, static (context, value) => context.Reply.Number(value.Length));
            else if (path.IsLegacy) context.Reply.Number(0);
            else context.Reply.Array(0);
        }
    }

    private static void IndexOf(CommandContext context, in RespArgs args)
    {
        if (!context.Passes(args.Count <= 6 ? null : CommandErrors.WrongCount("JSON.ARRINDEX"))) return;
        if (!EditCommands.TryReadIndex(context, args, 4, out long start)) return;
        if (!EditCommands.TryReadIndex(context, args, 5, out long stop)) return;
        if (!TryFind(context, args[1], out ReadOnlySpan<byte> text)) return;
        if (!TryRead(context, args.Span(3), out ReadOnlySpan<byte> value)) return;
        byte[] wanted = [.. value];
        var path = new PathArgument(context, args, 2);
        if (text.IsEmpty) context.Fail(NoKey);
        else WriteAll(context, path, text, WriteIndex, JsonKind.List);

        void WriteIndex(CommandContext context, ReadOnlySpan<byte> array) =>
            context.Reply.Number(IndexIn(array, wanted, start, stop, context.Budget));
    }

    /// <summary>Searches up to the element before the stop. A stop of 0 is the end, and a start behind it is the last element.</summary>
    private static int IndexIn(ReadOnlySpan<byte> array, ReadOnlySpan<byte> wanted, long start, long stop, JsonBudget budget)
    {
        int length = JsonChildren.Count(array, budget);
        long first = start < 0 ? length + start : Math.Min(start, length - 1);
        long end = stop <= 0 ? length + stop : stop;
        var elements = new JsonChildren(array);
        for (int i = 0; i < end && budget.TrySpend(0) && elements.MoveNext(); i++)
            if (i >= first && JsonComparison.AreEqual(elements.Value, wanted, isStrict: true, budget)) return i;

        return -1;
    }

    /// <summary>Describes the matches. A match of another type is null, or the error of a legacy path.</summary>
    private static void WriteAll(
        CommandContext context, PathArgument path, ReadOnlySpan<byte> text, Describe describe, JsonKind? kind = null,
        bool mayBeMissing = false)
    {
        if (!(path.IsLegacy && mayBeMissing) && !path.TryGet(context, out _)) return;
        List<JsonMatch> matches = path.Find(context, text, onlyFirst: path.IsLegacy);
        if (!path.IsLegacy) context.Reply.Array(matches.Count);
        else if (matches.Count == 0 && mayBeMissing) context.Reply.Null();
        else if (matches.Count == 0) context.Fail(path.Missing());

        for (int i = 0; i < matches.Count && !context.Keys.IsRefused; i++)
        {
            context.Keys.Spend(WorkOfValue);
            ReadOnlySpan<byte> value = matches[i].In(text);
            JsonKind found = JsonText.KindOf(value);
            if (kind is not { } wanted || found == wanted) describe(context, value);
            else if (!path.IsLegacy) context.Reply.Null();
            else context.Fail($"WRONGTYPE wrong type of path value - expected {NameOf(wanted)} but found {NameOf(found)}");
        }
    }

    private static void WriteType(CommandContext context, ReadOnlySpan<byte> value) => context.Reply.Bulk(NameOf(JsonText.KindOf(value)));

    private static void WriteLength(CommandContext context, ReadOnlySpan<byte> value)
    {
        context.Keys.Spend(value.Length);
        context.Reply.Number(JsonText.StringOf(value).Length);
    }

    private static void WriteCount(CommandContext context, ReadOnlySpan<byte> value) =>
        context.Reply.Number(JsonChildren.Count(value, context.Budget));

    private static void WriteNames(CommandContext context, ReadOnlySpan<byte> value)
    {
        context.Reply.Array(JsonChildren.Count(value, context.Budget));
        for (var members = new JsonChildren(value); !context.Keys.IsRefused && members.MoveNext();)
            ValueReplies.Write(context, members.Name, ValueFormat.Expanded);
    }
}
