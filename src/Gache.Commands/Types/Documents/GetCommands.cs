using System.Runtime.InteropServices;
using Gache.Json;
using Gache.Primitives;
using static Gache.Commands.KeyAccess;
using static Gache.Commands.Types.Documents.Document;

namespace Gache.Commands.Types.Documents;

/// <summary>Commands that return the text of documents.</summary>
public static class GetCommands
{
    /// <summary>The rows of the table.</summary>
    internal static IEnumerable<CommandRow> All =>
    [
        Row("JSON.GET", "key [INDENT text] [NEWLINE text] [SPACE text] [path…]", -2, "returns values as JSON", Read, Get) with
        {
            Traits = CommandTraits.PlainRead,
        },
        Row("JSON.MGET", "key… path", -3, "returns values of several documents", Read, GetOfAll) with
        {
            Keys = new(1, -2, 1),
            Merge = ReplyMerge.ByKey,
        },
    ];

    /// <summary>Returns true if the arguments of <c>JSON.GET</c> ask only for the whole document.</summary>
    public static bool AsksForRoot(in RespArgs args) => args.Count == 2 || (args.Count == 3 && args.Span(2) is [(byte)'$' or (byte)'.']);

    /// <summary>Writes the reply to a command that <see cref="AsksForRoot"/>. The text of a missing key is empty.</summary>
    public static void ReplyWithRoot(RespWriter reply, in RespArgs args, ReadOnlySpan<byte> text)
    {
        if (text.IsEmpty) reply.Null();
        else if (!args.Is(2, "$"u8)) reply.Bulk(text);
        else
        {
            reply.BeginBulk(text.Length + 2);
            reply.Raw("["u8);
            reply.Raw(text);
            reply.Raw("]\r\n"u8);
        }
    }

    private static void Get(CommandContext context, in RespArgs args)
    {
        if (!TryFind(context, args[1], out ReadOnlySpan<byte> text)) return;
        if (AsksForRoot(args))
        {
            ReplyWithRoot(context.Reply, args, text);
            return;
        }

        List<int> paths = [];
        if (!TryReadOptions(context, args, paths, out TextLayout layout, out ValueFormat format)) return;
        if (paths.Count == 0) paths.Add(args.Count);
        if (text.IsEmpty) context.Reply.Null();
        else if (format != ValueFormat.Text) WriteExpanded(context, args, paths, text, format, layout);
        else if (paths.Count > 1) WriteByPath(context, args, paths, text, layout);
        else
        {
            var path = new PathArgument(context, args, paths[0]);
            if (path.TryGet(context, out _) && !TryWrite(context, path, text, layout)) context.Fail(path.Missing());
        }
    }

    /// <summary>Reads the options, which may stand anywhere, and lists the indexes of the paths.</summary>
    private static bool TryReadOptions(
        CommandContext context, in RespArgs args, List<int> paths, out TextLayout layout, out ValueFormat format)
    {
        (layout, format) = (default, ValueFormat.Text);
        for (int i = 2; i < args.Count; i++)
        {
            if (args.Is(i, "NOESCAPE"u8)) continue; // no character is escaped needlessly
            bool isOption = args.Is(i, "INDENT"u8) || args.Is(i, "NEWLINE"u8) || args.Is(i, "SPACE"u8) || args.Is(i, "FORMAT"u8);
            if (!isOption) paths.Add(i);
            else if (i + 1 == args.Count) return context.Fail(CommandErrors.WrongCount("JSON.GET"));
            else if (args.Is(i, "INDENT"u8)) layout = layout with { Indent = args[++i] };
            else if (args.Is(i, "NEWLINE"u8)) layout = layout with { Newline = args[++i] };
            else if (args.Is(i, "SPACE"u8)) layout = layout with { Space = args[++i] };
            else if (!ValueReplies.TryReadFormat(context, args, ++i, "STRING"u8, out format)) return false;
        }

        return true;
    }

    private static void GetOfAll(CommandContext context, in RespArgs args)
    {
        var path = new PathArgument(context, args, args.Count - 1);
        context.Reply.Array(args.Count - 2);
        for (int i = 1; i < args.Count - 1 && !context.Keys.IsRefused; i++)
        {
            ReadOnlySpan<byte> text = context.Keys.Find(args[i]).Document;
            if (text.IsEmpty || path.Parsed is null || !TryWrite(context, path, text, layout: default)) context.Reply.Null();
        }
    }

    /// <summary>Writes the matches of a path. Returns false, and writes nothing, if a legacy path has none.</summary>
    private static bool TryWrite(CommandContext context, PathArgument path, ReadOnlySpan<byte> text, in TextLayout layout)
    {
        List<JsonMatch> matches = path.Find(context, text, onlyFirst: path.IsLegacy);
        if (path.IsLegacy && matches.Count == 0) return false;
        new TextReply(context, text, layout).Write(CollectionsMarshal.AsSpan(matches), path.IsLegacy);
        return true;
    }

    /// <summary>Writes an object of all valid paths. One path with <c>$</c> gives all of them arrays.</summary>
    private static void WriteByPath(CommandContext context, RespArgs args, List<int> paths, ReadOnlySpan<byte> text, in TextLayout layout)
    {
        bool isLegacy = paths.TrueForAll(index => JsonPath.HasLegacySyntax(args.Span(index)));
        List<(byte[], JsonMatch[])> members = [];
        HashSet<string> seen = [];
        foreach (int index in paths)
        {
            if (context.Keys.IsRefused) return;
            var path = new PathArgument(context, args, index);
            if (path.Parsed is null || !seen.Add(args.Text(index))) continue;
            List<JsonMatch> matches = path.Find(context, text, onlyFirst: isLegacy);
            if (isLegacy && matches.Count == 0)
            {
                context.Fail(path.Missing());
                return;
            }

            ByteWriter name = CommandContext.BeginValue();
            JsonText.WriteString(args.Span(index), name);
            members.Add(([.. name.Written], [.. matches]));
        }

        new TextReply(context, text, layout).Write(members, isLegacy);
    }

    private static void WriteExpanded(
        CommandContext context, in RespArgs args, List<int> paths, ReadOnlySpan<byte> text, ValueFormat format, in TextLayout layout)
    {
        context.Reply.Array(paths.Count);
        for (int i = 0; i < paths.Count && !context.Keys.IsRefused; i++)
        {
            List<JsonMatch> matches = new PathArgument(context, args, paths[i]).Find(context, text, onlyFirst: false);
            context.Reply.Array(matches.Count);
            foreach (JsonMatch match in matches)
                if (!context.Keys.IsRefused) ValueReplies.Write(context, match.In(text), format, layout);
        }
    }
}
