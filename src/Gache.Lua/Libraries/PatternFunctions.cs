using System.Buffers;

namespace Gache.Lua.Libraries;

/// <summary><c>find</c>, <c>match</c>, <c>gmatch</c> and <c>gsub</c>.</summary>
internal static class PatternFunctions
{
    private static readonly SearchValues<byte> Specials = SearchValues.Create("^$*+?.([%-"u8);

    public static void Find(LuaCall call, bool returnsPlace)
    {
        LuaString text = call.Text(0);
        ReadOnlySpan<byte> pattern = call.Text(1).Bytes;
        int start = (int)Math.Clamp(StringLibrary.Position(call.Integer(2, 1), text.Length) - 1, 0, text.Length);
        call.Run.Budget.Charge(pattern.Length);
        if (returnsPlace && (call[3].IsTrue || !pattern.ContainsAny(Specials)))
        {
            start = IndexOf(text.Bytes, pattern, start, call.Run.Budget);
            call.Return(start < 0 ? LuaValue.Nil : start + 1);
            if (start >= 0) call.Return(start + pattern.Length);
            return;
        }

        bool isAnchored = pattern is [(byte)'^', ..];
        var matcher = new PatternMatcher(call.Run, text, isAnchored ? pattern[1..] : pattern);
        int end;
        while ((end = matcher.MatchAt(start)) < 0 && !isAnchored && start < text.Length) start++;
        if (end < 0) call.Return(LuaValue.Nil);
        else if (returnsPlace)
        {
            call.Return(start + 1);
            call.Return(end);
            if (matcher.Captures > 0) ReturnCaptures(call, matcher, start, end);
        }
        else ReturnCaptures(call, matcher, start, end);
    }

    public static void Iterate(LuaCall call)
    {
        (LuaString text, LuaString pattern) = (call.Text(0), call.Text(1));
        int next = 0;
        call.Run.Budget.Allocate(3 * Cost.FunctionBytes);
        call.Return(new LuaFunction(step =>
        {
            var matcher = new PatternMatcher(step.Run, text, pattern.Bytes);
            for (int start = next; start <= text.Length; start++)
            {
                int end = matcher.MatchAt(start);
                if (end < 0) continue;
                next = Math.Max(end, start + 1);
                ReturnCaptures(step, matcher, start, end);
                return;
            }
        }));
    }

    public static void Replace(LuaCall call)
    {
        LuaString text = call.Text(0);
        ReadOnlySpan<byte> pattern = call.Text(1).Bytes;
        long most = call.Integer(3, text.Length + 1L);
        LuaValue replacement = call[2].IsNumber ? call.Text(2) : call[2];
        if (replacement.Kind is not (LuaKind.Text or LuaKind.Table or LuaKind.Function))
            throw call.BadArgument(2, "string/function/table expected");
        bool isAnchored = pattern is [(byte)'^', ..];
        var matcher = new PatternMatcher(call.Run, text, isAnchored ? pattern[1..] : pattern);
        var result = new TextBuilder(call.Run.Budget);
        int copied = 0, count = 0;
        for (int start = 0; count < most && start <= (isAnchored ? 0 : text.Length); start++)
        {
            int end = matcher.MatchAt(start);
            if (end < 0) continue;
            count++;
            result.Append(text.Bytes[copied..start]);
            if (replacement.Text is { } template) AppendTemplate(result, template.Bytes, matcher, text, start, end);
            else
            {
                LuaValue value = Compute(call.Run, replacement, matcher, start, end);
                if (!value.IsTrue) result.Append(text.Bytes[start..end]);
                else if (!result.TryAppend(value)) throw call.Run.Error($"invalid replacement value (a {value.TypeName})");
            }

            (copied, start) = (end, Math.Max(start, end - 1));
        }

        if (count > 0) result.Append(text.Bytes[copied..]);
        call.Return(count > 0 ? result.ToText() : text);
        call.Return(count);
    }

    /// <summary>Searches without the runtime's search for spans, whose quadratic worst case could not be charged.</summary>
    private static int IndexOf(ReadOnlySpan<byte> text, ReadOnlySpan<byte> wanted, int start, LuaBudget budget)
    {
        for (; !wanted.IsEmpty; start++)
        {
            int skipped = text[start..].IndexOf(wanted[0]);
            budget.Charge(Cost.Lookup + (skipped < 0 ? text.Length - start : skipped));
            if (skipped < 0) return -1;
            int common = text[(start += skipped)..].CommonPrefixLength(wanted);
            budget.Charge(common);
            if (common == wanted.Length) break;
        }

        return start;
    }

    private static void ReturnCaptures(LuaCall call, in PatternMatcher matcher, int start, int end)
    {
        for (int i = 0; i < Math.Max(1, matcher.Captures); i++) call.Return(matcher.Capture(i, start, end));
    }

    private static LuaValue Compute(LuaRun run, LuaValue replacement, in PatternMatcher matcher, int start, int end)
    {
        LuaValue first = matcher.Capture(0, start, end);
        if (replacement.Table is not null) return run.Operators.Get(replacement, first);
        if (matcher.Captures <= 1) return run.Calls.Call(replacement, first);
        var captures = new LuaValue[matcher.Captures];
        for (int i = 0; i < captures.Length; i++) captures[i] = i == 0 ? first : matcher.Capture(i, start, end);
        return run.Calls.Call(replacement, captures);
    }

    private static void AppendTemplate(
        TextBuilder result, ReadOnlySpan<byte> template, in PatternMatcher matcher, LuaString text, int start, int end)
    {
        for (int i = 0; i < template.Length; i++)
        {
            bool isEscaped = template[i] == '%';
            int c = !isEscaped ? template[i] : ++i < template.Length ? template[i] : 0;
            if (!isEscaped || c is < '0' or > '9') result.Append(c);
            else if (c == '0') result.Append(text.Bytes[start..end]);
            else result.TryAppend(matcher.Capture(c - '1', start, end));
        }
    }
}
