using Gache.Json;

namespace Gache.Commands.Types.Documents;

/// <summary>The white space that <c>JSON.GET</c> adds. The default adds none.</summary>
internal readonly record struct TextLayout(ReadOnlyMemory<byte> Indent, ReadOnlyMemory<byte> Newline, ReadOnlyMemory<byte> Space)
{
    public bool IsMinified => Indent.IsEmpty && Newline.IsEmpty && Space.IsEmpty;
}

/// <summary>Writes parts of a document as one bulk string.</summary>
/// <remarks>A reply may be far larger than its document. So a first pass counts its bytes, and only the bounded reply holds them.</remarks>
internal ref struct TextReply(CommandContext context, ReadOnlySpan<byte> text, TextLayout layout = default)
{
    private const int WorkOfPiece = 32;

    private readonly ReadOnlySpan<byte> document = text;
    private bool isCounting;
    private long length;

    /// <summary>Writes the matches of one path as an array, or the only match of a legacy path.</summary>
    public void Write(scoped ReadOnlySpan<JsonMatch> matches, bool isLegacy)
    {
        (isCounting, length) = (true, 0);
        PutMatches(matches, isLegacy, depth: 0);
        BeginWriting();
        PutMatches(matches, isLegacy, depth: 0);
        Put("\r\n"u8);
    }

    /// <summary>Writes an object with a member for each path. The names are canonical strings.</summary>
    public void Write(List<(byte[] Name, JsonMatch[] Matches)> paths, bool isLegacy)
    {
        (isCounting, length) = (true, 0);
        PutPaths(paths, isLegacy);
        BeginWriting();
        PutPaths(paths, isLegacy);
        Put("\r\n"u8);
    }

    private void BeginWriting()
    {
        context.Reply.BeginBulk((int)Math.Min(length, int.MaxValue));
        isCounting = false;
    }

    private void PutPaths(List<(byte[] Name, JsonMatch[] Matches)> paths, bool isLegacy)
    {
        Put("{"u8);
        for (int i = 0; i < paths.Count && TryBeginChild(i, paths[i].Name, depth: 1); i++) PutMatches(paths[i].Matches, isLegacy, depth: 1);
        PutEnd("}"u8, paths.Count, depth: 0);
    }

    private void PutMatches(scoped ReadOnlySpan<JsonMatch> matches, bool isLegacy, int depth)
    {
        if (isLegacy)
        {
            PutValue(matches[0].In(document), depth);
            return;
        }

        Put("["u8);
        for (int i = 0; i < matches.Length && TryBeginChild(i, default, depth + 1); i++) PutValue(matches[i].In(document), depth + 1);
        PutEnd("]"u8, matches.Length, depth);
    }

    private void PutValue(ReadOnlySpan<byte> value, int depth)
    {
        if (layout.IsMinified || JsonText.KindOf(value) is not (JsonKind.List or JsonKind.Map))
        {
            Put(value);
            return;
        }

        context.Keys.Spend(value.Length);
        Put(value[..1]);
        int count = 0;
        for (var children = new JsonChildren(value); children.MoveNext() && TryBeginChild(count++, children.Name, depth + 1);)
            PutValue(children.Value, depth + 1);

        PutEnd(value[^1..], count, depth);
    }

    /// <summary>Writes all that precedes a child's value. Returns false if the command is refused, or will be for its reply.</summary>
    private bool TryBeginChild(int index, ReadOnlySpan<byte> name, int depth)
    {
        if (index > 0) Put(","u8);
        PutLineBreak(depth);
        if (!name.IsEmpty)
        {
            Put(name);
            Put(":"u8);
            Put(layout.Space.Span);
        }

        return !context.Keys.IsRefused && !(isCounting && length > context.Replies.Capacity);
    }

    private void PutEnd(ReadOnlySpan<byte> bracket, int children, int depth)
    {
        if (children > 0) PutLineBreak(depth);
        Put(bracket);
    }

    private void PutLineBreak(int depth)
    {
        if (layout.IsMinified) return;
        Put(layout.Newline.Span);
        for (int i = 0; i < depth; i++) Put(layout.Indent.Span);
    }

    private void Put(ReadOnlySpan<byte> bytes)
    {
        context.Keys.Spend(WorkOfPiece);
        if (isCounting) length += bytes.Length;
        else if (!context.Keys.IsRefused) context.Reply.Raw(bytes);
    }
}
