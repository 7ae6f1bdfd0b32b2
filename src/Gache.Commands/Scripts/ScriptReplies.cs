using Gache.Lua;

namespace Gache.Commands.Scripts;

/// <summary>Converts replies to the values of a script, and its result to a reply, by the rules of Redis.</summary>
internal static class ScriptReplies
{
    private const int MaxDepth = 100;
    private const int WorkOfValue = 96;
    private const int WorkOfTable = 512;

    private static readonly LuaString Ok = new("OK");
    private static readonly LuaString RealField = new("double");
    private static readonly LuaString MapField = new("map");
    private static readonly LuaString SetField = new("set");
    private static readonly LuaString BigNumberField = new("big_number");
    private static readonly LuaString VerbatimField = new("verbatim_string");
    private static readonly LuaString FormatField = new("format");
    private static readonly LuaString TextField = new("string");

    /// <summary>The field of a status.</summary>
    public static LuaString StatusField { get; } = new("ok");

    /// <summary>Returns a table with one field.</summary>
    public static LuaTable Wrap(LuaRun run, LuaString field, LuaValue value)
    {
        LuaTable table = run.NewTable(0, 1);
        table[field] = value;
        return table;
    }

    /// <summary>Takes the first of the replies that a command's function has written.</summary>
    public static LuaValue Read(LuaRun run, scoped ref ReadOnlySpan<byte> replies)
    {
        run.Budget.Charge(WorkOfValue);
        ReadOnlySpan<byte> all = replies;
        char kind = (char)replies[0];
        long number = Replies.TakeHead(ref replies);
        ReadOnlySpan<byte> line = all[1..^(replies.Length + 2)];
        switch (kind)
        {
            case ':': return number;
            case '+': return Wrap(run, StatusField, line.SequenceEqual("OK"u8) ? Ok : run.NewString(line));
            case '-': return Wrap(run, ScriptErrors.Field, run.NewString(line));
            case ',': return Wrap(run, RealField, LuaNumber.TryParse(line, out double real) ? real : double.NaN);
            case '#': return line[0] == 't';
            case '_': return LuaValue.Nil;
            case '$' or '*' when number < 0: return false;
            case '$':
                LuaString text = run.NewString(replies[..(int)number]);
                replies = replies[((int)number + 2)..];
                return text;
            case '*':
                LuaTable items = run.NewTable((int)number);
                for (int i = 1; i <= number; i++) items[i] = Read(run, ref replies);
                return items;
            default:
                LuaTable pairs = run.NewTable(0, (int)number);
                for (int i = 0; i < number; i++) pairs[Read(run, ref replies)] = kind == '%' ? Read(run, ref replies) : true;
                return Wrap(run, kind == '%' ? MapField : SetField, pairs);
        }
    }

    /// <summary>Writes the result of a script as the reply. A table may contain itself, so depth and work are bounded.</summary>
    /// <param name="context">Takes the reply.</param>
    /// <param name="value">The result.</param>
    /// <param name="hasBooleans">True if the script uses version 3 of the protocol.</param>
    /// <param name="depth">The number of tables around the value.</param>
    public static void Write(CommandContext context, LuaValue value, bool hasBooleans, int depth = 0)
    {
        RespWriter reply = context.Reply;
        context.Keys.Spend(value.Table is null ? WorkOfValue + (value.Text?.Length ?? 0) : WorkOfTable);
        if (context.Keys.IsRefused) return;
        if (value.Text is { } text) reply.Bulk(text.Bytes);
        else if (value.IsNumber) reply.Number(Math.Abs(value.Number) < -(double)long.MinValue ? (long)value.Number : long.MinValue);
        else if (value.Kind == LuaKind.Boolean && hasBooleans) reply.Boolean(value.IsTrue);
        else if (value.Kind == LuaKind.Boolean && value.IsTrue) reply.Number(1);
        else if (value.Table is not { } table) reply.Null();
        else if (depth == MaxDepth) reply.Error("ERR reached lua stack limit");
        else if (!TryWriteField(context, table)) WriteElements(context, table, hasBooleans, depth + 1);
    }

    /// <summary>Writes a table that stands for one value. Returns false if it is another table.</summary>
    private static bool TryWriteField(CommandContext context, LuaTable table)
    {
        (RespWriter reply, int before) = (context.Reply, context.Replies.Length);
        if (table[ScriptErrors.Field].Text is { } error) reply.Error(ScriptErrors.Shown(error));
        else if (table[StatusField].Text is { } status) reply.Status(status.Bytes);
        else if (table[RealField] is { IsNumber: true } real) reply.Real(real.Number);
        else if (table[BigNumberField].Text is { } digits) reply.BigNumber(digits.Bytes);
        else if (table[VerbatimField].Table is { } parts && parts[FormatField].Text is { } format && parts[TextField].Text is { } text)
            reply.Verbatim(format.Bytes, text.Bytes);
        else return false;
        context.Keys.Spend(WorkOfTable + (4L * (context.Replies.Length - before)));
        return true;
    }

    private static void WriteElements(CommandContext context, LuaTable table, bool hasBooleans, int depth)
    {
        LuaTable? map = table[MapField].Table;
        int count = 0, position = 0;
        if ((map ?? table[SetField].Table) is not { } pairs)
        {
            while (!table[count + 1].IsNil) count++;
            context.Keys.Spend((long)count * WorkOfValue);
            context.Reply.Array(count);
            for (int i = 1; i <= count && !context.Keys.IsRefused; i++) Write(context, table[i], hasBooleans, depth);
            return;
        }

        while (pairs.Next(ref position, out _, out _)) count++;
        context.Keys.Spend((long)position * WorkOfValue);
        if (map is null) context.Reply.Set(count);
        else context.Reply.Map(count);
        for (position = 0; !context.Keys.IsRefused && pairs.Next(ref position, out LuaValue key, out LuaValue value);)
        {
            Write(context, key, hasBooleans, depth);
            if (map is not null) Write(context, value, hasBooleans, depth);
        }
    }
}
