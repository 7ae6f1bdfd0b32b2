using System.Diagnostics.CodeAnalysis;
using Gache.Json;
using Gache.Json.Edits;
using Gache.Primitives;
using Gache.Store;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.Documents.Document;

namespace Gache.Commands.Types.Documents;

/// <summary>Commands that change values of a document. A legacy path changes all its matches, and replies with the last result.</summary>
internal static class EditCommands
{
    private const string NoArray = "not an array";

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Removing(Row("JSON.DEL", "key [path]", -2, "removes values, or the key", ReadWrite, Delete)),
        Removing(Row("JSON.FORGET", "key [path]", -2, "is `JSON.DEL`", ReadWrite, Delete)),
        Removing(Row("JSON.CLEAR", "key [path]", -2, "empties arrays and objects, and sets numbers to 0", ReadWrite, Clear)),
        Row("JSON.TOGGLE", "key path", 3, "negates booleans", ReadWrite, Toggle),
        Row("JSON.NUMINCRBY", "key path number", 4, "adds to numbers", ReadWrite,
            static (context, in args) => Compute(context, args, Arithmetic.Add, "json.numincrby"u8)),
        Row("JSON.NUMMULTBY", "key path number", 4, "multiplies numbers", ReadWrite,
            static (context, in args) => Compute(context, args, Arithmetic.Multiply, "json.nummultby"u8)),
        Row("JSON.NUMPOWBY", "key path number", 4, "raises numbers to a power", ReadWrite,
            static (context, in args) => Compute(context, args, Arithmetic.Power, "json.numpowby"u8)),
        Row("JSON.STRAPPEND", "key [path] json", -3, "appends to strings", ReadWrite, AppendText),
        Row("JSON.ARRAPPEND", "key path json…", -4, "appends to arrays", ReadWrite,
            static (context, in args) => Insert(context, args, index: null, "json.arrappend"u8)),
        Row("JSON.ARRINSERT", "key path index json…", -5, "inserts into arrays", ReadWrite, InsertAt),
        Removing(Row("JSON.ARRPOP", "key [path [index]]", -2, "removes and returns an element of arrays", ReadWrite, Pop)),
        Removing(Row("JSON.ARRTRIM", "key path start stop", 5, "keeps a range of arrays", ReadWrite, Trim)),
    ];

    /// <summary>Reads an integer, or writes the error. A missing argument stands for the default.</summary>
    public static bool TryReadIndex(CommandContext context, in RespArgs args, int at, out long index, long byDefault = 0)
    {
        index = byDefault;
        return at >= args.Count || Numbers.TryParse(args.Span(at), out index) || context.Fail(CommandErrors.NotANumber);
    }

    private static CommandRow Removing(CommandRow row) => row with { Traits = CommandTraits.Removes };

    private static void Delete(CommandContext context, in RespArgs args)
    {
        if (!TryFind(context, args[1], out ReadOnlySpan<byte> text)) return;
        var path = new PathArgument(context, args, 2);
        if (text.IsEmpty) context.Reply.Number(0);
        else if (path.Parsed is { IsRoot: true })
        {
            context.Keys.Remove(args[1]);
            context.Keys.Notify(KeyEvents.Modules, "json.del"u8, args[1]);
            context.Reply.Number(1);
        }
        else if (TryEdit(context, args, path, new RemoveEdit(), "json.del"u8, out JsonChange? change))
        {
            context.Reply.Number(change.Accepted);
        }
    }

    private static void Clear(CommandContext context, in RespArgs args)
    {
        var path = new PathArgument(context, args, 2);
        if (TryEdit(context, args, path, new ClearEdit(), "json.clear"u8, out JsonChange? change)) context.Reply.Number(change.Accepted);
    }

    private static void Toggle(CommandContext context, in RespArgs args)
    {
        var path = new PathArgument(context, args, 2);
        if (!TryEdit(context, args, path, new ToggleEdit(), "json.toggle"u8, out JsonChange? change)) return;
        if (path.IsLegacy)
        {
            WriteResults(context, path, change, "not a bool", ValueFormat.Text);
            return;
        }

        context.Reply.Array(change.Matches);
        for (int i = 0; i < change.Matches; i++)
        {
            if (change.ResultOf(i) is [var letter, ..]) context.Reply.Number(letter == 't' ? 1 : 0);
            else context.Reply.Null();
        }
    }

    private static void Compute(CommandContext context, in RespArgs args, Arithmetic operation, ReadOnlySpan<byte> eventName)
    {
        var path = new PathArgument(context, args, 2);
        var edit = new NumberEdit(operation, OperandOf(context, args.Span(3)));
        if (!TryEdit(context, args, path, edit, eventName, out JsonChange? change)) return;
        if (context.Reply.IsVersion3) WriteAllResults(context, change, ValueFormat.Expanded);
        else if (path.IsLegacy) WriteResults(context, path, change, "not a number", ValueFormat.Text);
        else
        {
            ByteWriter array = CommandContext.BeginValue();
            array.WriteBytes("["u8);
            for (int i = 0; i < change.Matches; i++)
            {
                if (i > 0) array.WriteBytes(","u8);
                array.WriteBytes(change.ResultOf(i) is { IsEmpty: false } number ? number : "null"u8);
            }

            array.WriteBytes("]"u8);
            context.Reply.Bulk(array.Written);
        }
    }

    private static void AppendText(CommandContext context, in RespArgs args)
    {
        bool hasPath = args.Count > 3;
        var path = new PathArgument(context, args, hasPath ? 2 : args.Count);
        var edit = new AppendTextEdit(OperandOf(context, args.Span(hasPath ? 3 : 2)));
        if (TryEdit(context, args, path, edit, "json.strappend"u8, out JsonChange? change))
            WriteResults(context, path, change, "not a string");
    }

    private static void InsertAt(CommandContext context, in RespArgs args)
    {
        if (TryReadIndex(context, args, 3, out long index)) Insert(context, args, index, "json.arrinsert"u8);
    }

    private static void Insert(CommandContext context, in RespArgs args, long? index, ReadOnlySpan<byte> eventName)
    {
        int first = index is null ? 3 : 4;
        ByteWriter elements = CommandContext.BeginValue();
        for (int i = first; i < args.Count; i++)
        {
            if (!TryRead(context, args.Span(i), out ReadOnlySpan<byte> value) || !context.Fits(elements.Length + value.Length)) return;
            if (i > first) elements.WriteBytes(","u8);
            elements.WriteBytes(value);
        }

        var path = new PathArgument(context, args, 2);
        var edit = new InsertEdit(index, [.. elements.Written], args.Count - first);
        if (TryEdit(context, args, path, edit, eventName, out JsonChange? change)) WriteResults(context, path, change, NoArray);
    }

    private static void Pop(CommandContext context, in RespArgs args)
    {
        ValueFormat format = ValueFormat.Text;
        bool hasFormat = args.Count > 3 && args.Is(2, "FORMAT"u8);
        if (hasFormat && !ValueReplies.TryReadFormat(context, args, 3, "STRINGS"u8, out format)) return;
        int pathAt = hasFormat ? 4 : 2;
        if (!TryReadIndex(context, args, pathAt + 1, out long index, byDefault: -1)) return;
        var path = new PathArgument(context, args, pathAt);
        if (path.IsLegacy && format != ValueFormat.Text) context.Fail("ERR legacy paths are supported only with FORMAT STRINGS");
        else if (TryEdit(context, args, path, new PopEdit(index), "json.arrpop"u8, out JsonChange? change))
            WriteResults(context, path, change, NoArray, format);
    }

    private static void Trim(CommandContext context, in RespArgs args)
    {
        if (!TryReadIndex(context, args, 3, out long start) || !TryReadIndex(context, args, 4, out long stop)) return;
        var path = new PathArgument(context, args, 2);
        if (TryEdit(context, args, path, new TrimEdit(start, stop), "json.arrtrim"u8, out JsonChange? change))
            WriteResults(context, path, change, NoArray);
    }

    /// <summary>Returns canonical text; empty for invalid JSON. That is an error only if a match needs the operand.</summary>
    private static byte[] OperandOf(CommandContext context, ReadOnlySpan<byte> input) =>
        JsonText.TryCanonicalize(input, out ReadOnlySpan<byte> text, out _, context.Budget) ? [.. text] : [];

    /// <summary>Edits the command's key, which must exist. Returns false if it has written an error.</summary>
    private static bool TryEdit(
        CommandContext context, in RespArgs args, PathArgument path, JsonEdit edit, ReadOnlySpan<byte> eventName,
        [NotNullWhen(true)] out JsonChange? change)
    {
        change = null;
        if (!TryFind(context, args[1], out ReadOnlySpan<byte> text)) return false;
        if (text.IsEmpty) return context.Fail(NoKey);
        return path.TryGet(context, out JsonPath? parsed) && TryChange(context, args[1], text, parsed, edit, eventName, out change);
    }

    private static void WriteResults(
        CommandContext context, PathArgument path, JsonChange change, string wrongType, ValueFormat format = ValueFormat.Expanded)
    {
        if (!path.IsLegacy) WriteAllResults(context, change, format);
        else if (change.Accepted > 0) ValueReplies.Write(context, change.LastResult, format);
        else context.Fail($"{path.Missing()} or {wrongType}");
    }

    private static void WriteAllResults(CommandContext context, JsonChange change, ValueFormat format)
    {
        context.Reply.Array(change.Matches);
        for (int i = 0; i < change.Matches && !context.Keys.IsRefused; i++) ValueReplies.Write(context, change.ResultOf(i), format);
    }
}
