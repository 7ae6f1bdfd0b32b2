namespace Gache.Lua.Execution;

/// <summary>The operator <c>..</c>. A long string grows in place, so that <c>s = s .. x</c> in a loop stays linear.</summary>
internal sealed class Concatenation(LuaRun run, ValueStack stack, LuaBudget budget)
{
    private const int MinGrowingBytes = 256;
    private const int ShortBytes = 128;

    // The array of the last long result. No string includes the bytes behind the used ones.
    private byte[] growing = [];
    private int used = -1;

    /// <summary>Joins the values of a range of slots from the right, and overwrites the slots.</summary>
    public LuaValue Join(int first, int last)
    {
        while (last > first)
        {
            LuaValue[] values = stack.Values;
            int start = last;
            while (IsText(values[last]) && start > first && IsText(values[start - 1])) start--;
            LuaValue joined = start < last ? JoinTexts(values.AsSpan(start..(last + 1))) : JoinByHandler(--start);
            stack.Values[last = start] = joined;
        }

        return stack.Values[first];
    }

    public void Clear() => (growing, used) = ([], -1);

    private static bool IsText(LuaValue value) => value.IsNumber || value.Text is not null;

    private LuaValue JoinByHandler(int slot)
    {
        (LuaValue left, LuaValue right) = (stack.Values[slot], stack.Values[slot + 1]);
        LuaValue handler = run.Operators.Handler(left, right, Metamethods.Concat);
        return handler.IsNil ? throw run.Errors.NotJoinable(IsText(left) ? slot + 1 : slot) : run.Calls.Call(handler, left, right);
    }

    /// <summary>Joins a short result without a string for each of its numbers. Returns null if the result may be longer.</summary>
    private LuaString? JoinShort(ReadOnlySpan<LuaValue> parts)
    {
        long most = 0;
        foreach (LuaValue part in parts) most += part.Text?.Length ?? LuaNumber.MaxLength;
        if (most > ShortBytes) return null;
        Span<byte> joined = stackalloc byte[ShortBytes];
        int length = 0;
        foreach (LuaValue part in parts)
        {
            budget.Charge(Cost.Lookup + (part.IsNumber ? LuaNumber.WorkToFormat(part.Number) : 0));
            part.Text?.Bytes.CopyTo(joined[length..]);
            length += part.Text?.Length ?? LuaNumber.Format(part.Number, joined[length..]);
        }

        return run.NewString(joined[..length]);
    }

    private LuaString JoinTexts(Span<LuaValue> parts)
    {
        if (JoinShort(parts) is { } joined) return joined;
        long length = 0;
        foreach (ref LuaValue part in parts)
        {
            if (part.IsNumber) part = run.AsText(part);
            length += part.Text!.Length;
        }

        budget.Charge(Cost.Object + (parts.Length * Cost.Lookup));
        budget.Allocate(Cost.StringBytes);
        LuaString head = parts[0].Text!;
        bool isGrowing = head.EndsAt(growing, used);
        if (isGrowing && length - head.Length <= growing.Length - used)
        {
            budget.Charge(length - head.Length);
            used = Copy(parts[1..], growing, used);
            return new LuaString(growing, used - (int)length, (int)length);
        }

        long capacity = isGrowing ? length + (head.Length / 2) : length;
        budget.Allocate(capacity);
        byte[] bytes = new byte[capacity];
        Copy(parts, bytes, 0);
        if (head.Length >= MinGrowingBytes) (growing, used) = (bytes, (int)length);
        return new LuaString(bytes, 0, (int)length);
    }

    private static int Copy(ReadOnlySpan<LuaValue> parts, byte[] target, int offset)
    {
        foreach (LuaValue part in parts)
        {
            part.Text!.Bytes.CopyTo(target.AsSpan(offset));
            offset += part.Text.Length;
        }

        return offset;
    }
}
