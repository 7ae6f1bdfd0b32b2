using Gache.Json;
using Gache.Json.Edits;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.Documents.Document;

namespace Gache.Commands.Types.Documents;

/// <summary>Commands that create documents and members, or replace values.</summary>
internal static class PutCommands
{
    /// <summary>The shortcut reads its text on the thread of many sockets, and without a budget.</summary>
    private const int MaxPlainBytes = 16 * 1024;

    private enum Mode
    {
        Set,
        SetIfMissing,
        SetIfPresent,
        Merge,
    }

    /// <summary>The rows of the table.</summary>
    public static IEnumerable<CommandRow> All =>
    [
        Row("JSON.SET", "key path json [NX \\| XX]", -4, "sets values, or adds a member", ReadWrite, Set) with
        {
            HasCondition = static args => args.HasFrom(4, "NX"u8),
            Plain = new(EncodeRoot, ReplyToRoot),
        },
        Row("JSON.MSET", "(key path json)…", -4, "sets all values or none", ReadWrite, SetAll) with { Keys = new(1, -1, 3) },
        Row("JSON.MERGE", "key path json", -4, "applies a merge patch", ReadWrite, Merge),
    ];

    private static byte[]? EncodeRoot(in RespArgs args, in PlainOptions plain)
    {
        if (args.Count != 4 || args.Span(2) is not [(byte)'$' or (byte)'.'] || args.LengthOf(3) > MaxPlainBytes) return null;
        bool isValid = JsonText.TryCanonicalize(args.Span(3), out ReadOnlySpan<byte> text, out _);
        return isValid ? plain.Encode(CommandKind.SetDocument, args.Span(1), text) : null;
    }

    private static void ReplyToRoot(RespWriter reply, in ApplyResult result)
    {
        if (result.Status == ApplyStatus.Done) reply.Ok();
        else reply.Error(CommandErrors.WrongType);
    }

    private static void Set(CommandContext context, in RespArgs args) => Put(context, args, Mode.Set, "json.set"u8);

    private static void Merge(CommandContext context, in RespArgs args) => Put(context, args, Mode.Merge, "json.merge"u8);

    private static void Put(CommandContext context, in RespArgs args, Mode mode, ReadOnlySpan<byte> eventName)
    {
        if (!TryReadOptions(context, args, ref mode) || !TryPlan(context, args, 1, mode, out PlannedPut put)) return;
        if (put.TrySave(context, args[1], eventName)) context.Reply.Ok();
        else context.Reply.Null();
    }

    private static bool TryReadOptions(CommandContext context, in RespArgs args, ref Mode mode)
    {
        for (int i = 4; i < args.Count; i++)
        {
            if (mode == Mode.Set && args.Is(i, "NX"u8)) mode = Mode.SetIfMissing;
            else if (mode == Mode.Set && args.Is(i, "XX"u8)) mode = Mode.SetIfPresent;
            else if (!args.Is(i++, "FORMAT"u8)) return context.Fail(CommandErrors.Syntax);
            else if (!args.Is(i, "JSON"u8) && !args.Is(i, "STRING"u8)) return context.Fail("ERR wrong format: gache reads only JSON");
        }

        return true;
    }

    private static void SetAll(CommandContext context, in RespArgs args)
    {
        if (!context.Passes(args.Count % 3 == 1 ? null : CommandErrors.WrongCount("JSON.MSET"))) return;
        for (int i = 1; i < args.Count; i += 3)
            if (!TryPlan(context, args, i, Mode.Set, out _)) return;

        // A key may come twice, so each value is planned again. If one fails only now, the refusal takes the earlier ones back.
        for (int i = 1; i < args.Count && !context.Keys.IsRefused; i += 3)
        {
            if (TryPlan(context, args, i, Mode.Set, out PlannedPut put)) put.TrySave(context, args[i], "json.mset"u8);
            else context.Refuse(context.Reply.LastError!);
        }

        context.Reply.Ok();
    }

    /// <summary>Plans the write of the key, path and value from an index on. Returns false if it has written an error.</summary>
    private static bool TryPlan(CommandContext context, scoped in RespArgs args, int at, Mode mode, out PlannedPut put)
    {
        put = default;
        if (!TryFind(context, args[at], out ReadOnlySpan<byte> text)) return false;
        if (!TryRead(context, args.Span(at + 2), out ReadOnlySpan<byte> value)) return false;
        if (text.IsEmpty && mode == Mode.SetIfPresent) return true;
        if (!new PathArgument(context, args, at + 1).TryGet(context, out JsonPath? path)) return false;
        if (text.IsEmpty && !path.IsRoot) return context.Fail("ERR new objects must be created at the root");
        if (text.IsEmpty || (path.IsRoot && mode != Mode.Merge))
        {
            if (text.IsEmpty || mode != Mode.SetIfMissing) put = new PlannedPut { Whole = value };
            return true;
        }

        JsonEdit edit = mode == Mode.Merge ? new MergeEdit(value) : new SetEdit([.. value]);
        JsonChange? change = mode == Mode.SetIfMissing ? null : Plan(context, text, path, edit);
        if (change is null or { Matches: 0 } && mode != Mode.SetIfPresent)
        {
            if (!path.IsSingular) return context.Fail("ERR wrong static path: only single names and indexes can lead to a new member");
            if (!path.TrySplit(out JsonPath? parent, out ReadOnlyMemory<byte> name))
                return path.TryFindFirst(text, out _, context.Budget) || context.Fail("ERR array index out of range");

            change = Plan(context, text, parent, new AddMemberEdit(name, [.. value]));
        }

        put = new PlannedPut { Change = change, OldLength = text.Length };
        return context.Passes(ErrorOf(context, change!));
    }

    /// <summary>A whole new document, or a change of the old one. The default stores nothing.</summary>
    private readonly ref struct PlannedPut
    {
        public ReadOnlySpan<byte> Whole { get; init; }

        public JsonChange? Change { get; init; }

        public int OldLength { get; init; }

        /// <summary>Returns false if the write has found no place for its value.</summary>
        public bool TrySave(CommandContext context, ReadOnlyMemory<byte> key, ReadOnlySpan<byte> eventName)
        {
            if (Change is not null) Save(context, key, OldLength, Change, eventName);
            if (Whole.IsEmpty) return Change?.Accepted > 0;
            context.Keys.PutDocument(key, Whole, Expiry.Keep);
            context.Keys.Notify(KeyEvents.Modules, eventName, key);
            return true;
        }
    }
}
