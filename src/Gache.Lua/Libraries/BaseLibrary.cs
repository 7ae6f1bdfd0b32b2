using System.Text;
using Gache.Lua.Execution;

namespace Gache.Lua.Libraries;

/// <summary>The global functions.</summary>
internal static class BaseLibrary
{
    private static readonly LuaString[] TypeNames =
        [new("nil"), new("boolean"), new("number"), new("string"), new("table"), new("function"), new("userdata")];

    private static readonly LuaString True = new("true"), False = new("false");
    private static readonly LuaFunction NextPair = new(Next), NextItem = new(NextInOrder);

    public static void Define(LuaTable globals)
    {
        globals[new LuaString("_G")] = globals;
        globals[new LuaString("_VERSION")] = new LuaString("Lua 5.1");
        globals[new LuaString("next")] = NextPair;
        globals.Define("assert", Assert);
        globals.Define("error", Error);
        globals.Define("pcall", ProtectedCall);
        globals.Define("xpcall", CallWithHandler);
        globals.Define("pairs", call => ReturnIterator(call, NextPair, default));
        globals.Define("ipairs", call => ReturnIterator(call, NextItem, 0));
        globals.Define("select", Select);
        globals.Define("unpack", Unpack);
        globals.Define("tonumber", ToNumber);
        globals.Define("tostring", ToText);
        globals.Define("type", call => call.Return(TypeNames[(int)call.Any(0).Kind]));
        globals.Define("rawequal", call => call.Return(call.Run.Operators.AreRawEqual(call.Any(0), call.Any(1))));
        globals.Define("rawget", call => call.Return(call.Table(0).Get(call.Any(1), call.Run.Budget)));
        globals.Define("rawset", RawSet);
        globals.Define("getmetatable", GetMetatable);
        globals.Define("setmetatable", SetMetatable);
        globals.Define("collectgarbage", CollectGarbage);
        globals.Define("gcinfo", call => call.Return(call.Run.Budget.BytesAllocated / 1024));
        globals.Metatable = new LuaTable();
        globals.Metatable.Define("__index", call => call.Return(call.Run.GetGlobal(call.Text(1), errorLevel: 1)));
    }

    private static void Assert(LuaCall call)
    {
        if (!call.Any(0).IsTrue) throw call[1].IsNil ? call.Run.Error("assertion failed!") : Placed(call.Run, call.Text(1), 1);
        foreach (LuaValue value in call.Arguments) call.Return(value);
    }

    private static void Error(LuaCall call)
    {
        long level = call.Integer(1, 1);
        throw level > 0 && call.Run.AsText(call[0]) is { } text ? Placed(call.Run, text, level) : new LuaErrorException(call[0]);
    }

    private static LuaErrorException Placed(LuaRun run, LuaString message, long level)
    {
        var text = new TextBuilder(run.Budget);
        text.Append(Encoding.UTF8.GetBytes(run.Errors.Place(level)));
        text.Append(message.Bytes);
        return new LuaErrorException(text.ToText());
    }

    private static void ProtectedCall(LuaCall call)
    {
        if (TryCall(call, call.Any(0), call.Arguments[1..], out LuaValue error)) return;
        call.Return(call.Run.Globals.CaughtError?.Invoke(error) ?? error);
    }

    /// <summary>The handler runs after the stack is unwound. Without the debug library a script cannot tell.</summary>
    private static void CallWithHandler(LuaCall call)
    {
        LuaValue handler = call.Any(1);
        if (TryCall(call, call[0], [], out LuaValue error)) return;
        if (handler.Function is null || !call.Run.Calls.TryCall(handler, [error], 1, out _))
            call.Return(call.Run.NewString("error in error handling"u8));
    }

    /// <summary>Gives true and the results of a call to the script, or only false.</summary>
    private static bool TryCall(LuaCall call, LuaValue function, ReadOnlySpan<LuaValue> arguments, out LuaValue error)
    {
        call.Return(true);
        if (call.Run.Calls.TryCall(function, arguments, Instruction.All, out error)) return true;
        call.Run.Stack.Top--;
        call.Return(false);
        return false;
    }

    private static void ReturnIterator(LuaCall call, LuaFunction iterator, LuaValue start)
    {
        call.Return(iterator);
        call.Return(call.Table(0));
        call.Return(start);
    }

    private static void Next(LuaCall call)
    {
        LuaTable table = call.Table(0);
        int position = table.PositionBehind(call[1], call.Run.Budget);
        if (position < 0) throw call.Run.Errors.InOperation("invalid key to 'next'");
        bool isFound = table.Next(ref position, out LuaValue key, out LuaValue value, call.Run.Budget);
        call.Return(key);
        if (isFound) call.Return(value);
    }

    private static void NextInOrder(LuaCall call)
    {
        double index = call.Integer(1) + 1.0;
        LuaValue value = call.Table(0).Get(index, call.Run.Budget);
        if (value.IsNil) return;
        call.Return(index);
        call.Return(value);
    }

    private static void Select(LuaCall call)
    {
        if (call[0].Text is { Bytes: [(byte)'#', ..] })
        {
            call.Return(call.Count - 1);
            return;
        }

        long first = (int)call.Integer(0);
        first = first < 0 ? call.Count + first : Math.Min(first, call.Count);
        if (first < 1) throw call.BadArgument(0, "index out of range");
        foreach (LuaValue value in call.Arguments[(int)first..]) call.Return(value);
    }

    private static void Unpack(LuaCall call)
    {
        LuaTable table = call.Table(0);
        long first = (int)call.Integer(1, 1), last = call[2].IsNil ? table.Border(call.Run.Budget) : (int)call.Integer(2);
        if (last - first + 1 + call.Count > ValueStack.MaxResults) throw call.Run.Error("too many results to unpack");
        for (long index = first; index <= last; index++) call.Return(table.Get(index, call.Run.Budget));
    }

    private static void ToNumber(LuaCall call)
    {
        long radix = call.Integer(1, 10);
        if (radix == 10)
        {
            call.Return(call.Run.TryAsNumber(call.Any(0), out double number) ? number : LuaValue.Nil);
            return;
        }

        LuaString text = call.Text(0);
        if (radix is < 2 or > 36) throw call.BadArgument(1, "base out of range");
        call.Run.Budget.Charge((long)text.Length * Cost.PatternStep);
        call.Return(ParseUnsigned(text.Bytes.Trim(LuaNumber.Spaces), (uint)radix));
    }

    /// <summary>Reads a number like <c>strtoul</c>: a minus wraps around, and too many digits give the largest number.</summary>
    private static LuaValue ParseUnsigned(ReadOnlySpan<byte> text, uint radix)
    {
        bool isNegative = text is [(byte)'-', ..];
        if (text is [(byte)'-' or (byte)'+', ..]) text = text[1..];
        if (radix == 16 && text is [(byte)'0', (byte)'x' or (byte)'X', ..]) text = text[2..];
        UInt128 number = 0;
        foreach (byte c in text)
        {
            uint digit = char.IsAsciiDigit((char)c) ? c - (uint)'0' : char.IsAsciiLetter((char)c) ? (c | 32u) - 'a' + 10 : radix;
            if (digit >= radix) return default;
            if (number <= ulong.MaxValue) number = (number * radix) + digit;
        }

        if (text.IsEmpty) return default;
        return number > ulong.MaxValue ? ulong.MaxValue : isNegative ? 0 - (ulong)number : (ulong)number;
    }

    private static void ToText(LuaCall call)
    {
        (LuaRun run, LuaValue value) = (call.Run, call.Any(0));
        if (value.Table is not null && run.Operators.Handler(value, Metamethods.Text) is { IsNil: false } handler)
            call.Return(run.Calls.Call(handler, value));
        else if (run.AsText(value) is { } text) call.Return(text);
        else if (value.IsNil) call.Return(TypeNames[0]);
        else if (value.Kind == LuaKind.Boolean) call.Return(value.IsTrue ? True : False);
        else if (value.Kind == LuaKind.Null) call.Return(run.NewString("userdata: (nil)"u8));
        else
        {
            run.Budget.Allocate(4 * Cost.StringBytes);
            run.Budget.Charge(Cost.Conversion);
            call.Return(run.NewString(Encoding.ASCII.GetBytes($"{value.TypeName}: 0x{run.Libraries.AddressOf(value):x8}")));
        }
    }

    private static void RawSet(LuaCall call)
    {
        call.Run.Operators.SetRaw(call.Table(0), call.Any(1), call.Any(2));
        call.Return(call[0]);
    }

    private static void GetMetatable(LuaCall call)
    {
        LuaValue substitute = call.Run.Operators.Handler(call.Any(0), Metamethods.Metatable);
        call.Return(substitute.IsNil ? call.Run.Operators.MetatableOf(call[0]) : substitute);
    }

    private static void SetMetatable(LuaCall call)
    {
        LuaTable table = call.Table(0);
        if (call.Count < 2 || call[1].Kind is not (LuaKind.Nil or LuaKind.Table)) throw call.BadArgument(1, "nil or table expected");
        if (!call.Run.Operators.Handler(table, Metamethods.Metatable).IsNil) throw call.Run.Error("cannot change a protected metatable");
        if (table.IsFrozen) throw call.Run.Errors.ReadOnly();
        table.Metatable = call[1].Table;
        call.Return(table);
    }

    /// <summary>A script cannot steer the collector of the process. "count" gives what the run has allocated.</summary>
    private static void CollectGarbage(LuaCall call)
    {
        int option = call[0].IsNil ? 2 : call.Option(0, "count", "step", "collect", "stop", "restart", "setpause", "setstepmul");
        call.Return(option switch { 0 => call.Run.Budget.BytesAllocated / 1024.0, 1 => true, _ => 0 });
    }
}
