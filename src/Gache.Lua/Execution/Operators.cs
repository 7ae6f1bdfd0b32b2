using System.Runtime.CompilerServices;

namespace Gache.Lua.Execution;

/// <summary>Lua's operators on all types, with their conversions and metamethods.</summary>
internal sealed class Operators(LuaRun run, LuaBudget budget, Calls calls)
{
    private const int MaxIndexChain = 100;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static double Calculate(OpCode op, double left, double right) => op switch
    {
        OpCode.Add => left + right,
        OpCode.Subtract => left - right,
        OpCode.Multiply => left * right,
        OpCode.Divide => left / right,
        OpCode.Modulo => left - (Math.Floor(left / right) * right),
        _ => -left,
    };

    public LuaValue Apply(OpCode op, LuaValue left, LuaValue right) => op switch
    {
        OpCode.GetIndex or OpCode.GetMethod => Get(left, right),
        OpCode.Equal => AreEqual(left, right),
        OpCode.NotEqual => !AreEqual(left, right),
        OpCode.Less => IsLess(left, right),
        OpCode.LessOrEqual => IsLessOrEqual(left, right),
        OpCode.Length => left.Text?.Length ?? left.Table?.Border(budget) ?? throw run.Errors.WrongOperand("get length of", left, 0),
        _ => Arithmetic(op, left, right),
    };

    public LuaTable? MetatableOf(LuaValue value) => value.Text is not null ? run.Globals.StringMetatable : value.Table?.Metatable;

    public LuaValue Handler(LuaValue value, LuaString name) => MetatableOf(value) is { } metatable ? metatable.Get(name, budget) : default;

    public LuaValue Handler(LuaValue left, LuaValue right, LuaString name) =>
        Handler(left, name) is { IsNil: false } handler ? handler : Handler(right, name);

    public LuaValue Get(LuaValue target, LuaValue key)
    {
        for (int link = 0; link < MaxIndexChain; link++)
        {
            if (target.Table?.Get(key, budget) is { IsNil: false } value) return value;
            LuaValue handler = Handler(target, Metamethods.Index);
            if (handler.IsNil) return target.Table is not null ? default : throw run.Errors.WrongOperand("index", target, -link);
            if (handler.Function is not null) return calls.Call(handler, target, key);
            target = handler;
        }

        throw run.Errors.InOperation("loop in gettable");
    }

    public void Set(LuaValue target, LuaValue key, LuaValue value)
    {
        for (int link = 0; link < MaxIndexChain; link++)
        {
            LuaValue handler = Handler(target, Metamethods.NewIndex);
            if (target.Table is { } table && (handler.IsNil || !LuaTable.IsKey(key) || !table.Get(key, budget).IsNil))
            {
                SetRaw(table, key, value);
                return;
            }

            if (handler.IsNil) throw run.Errors.WrongOperand("index", target, -link);
            if (handler.Function is not null)
            {
                calls.Call(handler, target, key, value);
                return;
            }

            target = handler;
        }

        throw run.Errors.InOperation("loop in settable");
    }

    /// <summary>Sets a key without metamethods. Every write of a script to an existing table comes here.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void SetRaw(LuaTable table, LuaValue key, LuaValue value)
    {
        if (table.IsFrozen) throw run.Errors.ReadOnly();
        if (!LuaTable.IsKey(key)) throw run.Errors.InOperation(key.IsNil ? "table index is nil" : "table index is NaN");
        budget.Charge(Cost.StoredValue);
        table.Set(key, value, budget);
    }

    public bool AreRawEqual(LuaValue left, LuaValue right)
    {
        if (left.Text is { } text && text.Length == right.Text?.Length) budget.Charge(Cost.Instruction + text.Length);
        return left == right;
    }

    public bool IsLess(LuaValue left, LuaValue right)
    {
        if (left.IsNumber && right.IsNumber) return left.Number < right.Number;
        if (left.Text is { } first && right.Text is { } second) return Compare(first, second) < 0;
        return CompareByHandler(left, right, Metamethods.Less) ?? throw run.Errors.NotComparable(left, right);
    }

    private bool IsLessOrEqual(LuaValue left, LuaValue right)
    {
        if (left.IsNumber && right.IsNumber) return left.Number <= right.Number;
        if (left.Text is { } first && right.Text is { } second) return Compare(first, second) <= 0;
        return CompareByHandler(left, right, Metamethods.LessOrEqual)
            ?? !CompareByHandler(right, left, Metamethods.Less)
            ?? throw run.Errors.NotComparable(left, right);
    }

    private bool AreEqual(LuaValue left, LuaValue right) =>
        AreRawEqual(left, right) || (left.Table is not null && CompareByHandler(left, right, Metamethods.Equal) == true);

    private int Compare(LuaString left, LuaString right)
    {
        budget.Charge(Cost.Lookup + Math.Min(left.Length, right.Length));
        return left.Bytes.SequenceCompareTo(right.Bytes);
    }

    /// <summary>Returns null unless both values have the same metamethod.</summary>
    private bool? CompareByHandler(LuaValue left, LuaValue right, LuaString name) =>
        Handler(left, name) is { IsNil: false } handler && AreRawEqual(handler, Handler(right, name))
            ? calls.Call(handler, left, right).IsTrue
            : null;

    private LuaValue Arithmetic(OpCode op, LuaValue left, LuaValue right)
    {
        bool isLeftNumber = run.TryAsNumber(left, out double first);
        if (isLeftNumber && run.TryAsNumber(right, out double second))
        {
            budget.Charge(op == OpCode.Power ? Cost.MathFunction : Cost.GeneralInstruction);
            return op == OpCode.Power ? Math.Pow(first, second) : Calculate(op, first, second);
        }

        if (Handler(left, right, Metamethods.OfArithmetic(op)) is { IsNil: false } handler) return calls.Call(handler, left, right);
        throw run.Errors.WrongOperand("perform arithmetic on", isLeftNumber ? right : left, isLeftNumber ? 1 : 0);
    }
}
