using System.Runtime.CompilerServices;

namespace Gache.Lua.Execution;

/// <summary>Executes instructions, and charges for each.</summary>
internal sealed class Interpreter(LuaRun run, ValueStack stack, LuaBudget budget, Calls calls, Operators operators)
{
    /// <summary>Runs the current frame until it calls a script's function, returns, or has run a rarer instruction.</summary>
    public void Continue()
    {
        ref CallFrame frame = ref stack.Current;
        LuaFunction function = stack.Values[frame.Slot].Function!;
        Instruction[] code = function.Prototype!.Code;
        LuaValue[] constants = function.Prototype.Chunk.Constants;
        Span<LuaValue> registers = stack.Values.AsSpan(frame.Base);
        for (int next = frame.Next; ;)
        {
            ref readonly Instruction i = ref code[next++];
            frame.Next = next;
            budget.Charge(Cost.Instruction);
            switch (i.Op)
            {
                case OpCode.Move:
                    registers[i.A] = Read(registers, constants, i.B);
                    continue;
                case OpCode.GetUpvalue:
                    registers[i.A] = function.Upvalues[i.B].Value(stack.Values);
                    continue;
                case OpCode.SetUpvalue:
                    function.Upvalues[i.A].Value(stack.Values) = Read(registers, constants, i.B);
                    continue;
                case OpCode.GetGlobal:
                    registers[i.A] = run.GetGlobal(constants[~i.B]);
                    continue;
                case OpCode.GetIndex when Read(registers, constants, i.B).Table is { Metatable: null } table:
                    registers[i.A] = table.Get(Read(registers, constants, i.C), budget);
                    continue;
                case OpCode.SetIndex when Read(registers, constants, i.A).Table is { Metatable: null } table:
                    operators.SetRaw(table, Read(registers, constants, i.B), Read(registers, constants, i.C));
                    continue;
                case OpCode.NewTable:
                    budget.Charge(Cost.GeneralInstruction);
                    registers[i.A] = run.NewTable(i.B, i.C);
                    continue;
                case OpCode.SetItems:
                    budget.Charge(Cost.GeneralInstruction);
                    registers[i.A].Table!.SetItems(i.C, registers.Slice(i.A + 1, Count(i.B, frame.Base + i.A + 1)), budget);
                    continue;
                case OpCode.Add or OpCode.Subtract or OpCode.Multiply or OpCode.Divide or OpCode.Modulo or OpCode.Negate:
                    // A value that is no number reads as NaN. So only a result of NaN needs a look at the types.
                    double left = Read(registers, constants, i.B).Number, right = Read(registers, constants, i.C).Number;
                    double result = Operators.Calculate(i.Op, left, right);
                    if (double.IsNaN(result)) break;
                    registers[i.A] = result;
                    continue;
                case OpCode.Less or OpCode.LessOrEqual:
                    (left, right) = (Read(registers, constants, i.B).Number, Read(registers, constants, i.C).Number);
                    if (double.IsNaN(left) || double.IsNaN(right)) break;
                    registers[i.A] = i.Op == OpCode.Less ? left < right : left <= right;
                    continue;
                case OpCode.Equal or OpCode.NotEqual when Read(registers, constants, i.B).Table?.Metatable is null:
                    bool isEqual = operators.AreRawEqual(Read(registers, constants, i.B), Read(registers, constants, i.C));
                    registers[i.A] = isEqual == (i.Op == OpCode.Equal);
                    continue;
                case OpCode.Not:
                    registers[i.A] = !Read(registers, constants, i.B).IsTrue;
                    continue;
                case OpCode.Jump:
                    next = i.B;
                    continue;
                case OpCode.JumpIfTrue:
                    if (Read(registers, constants, i.A).IsTrue) next = i.B;
                    continue;
                case OpCode.JumpIfFalse:
                    if (!Read(registers, constants, i.A).IsTrue) next = i.B;
                    continue;
                case OpCode.ForPrepare:
                    PrepareLoop(registers[i.A..]);
                    next = i.B;
                    continue;
                case OpCode.ForLoop:
                    double step = registers[i.A + 2].Number, limit = registers[i.A + 1].Number, counter = registers[i.A].Number + step;
                    if (!(step > 0 ? counter <= limit : counter >= limit)) continue;
                    registers[i.A] = counter;
                    registers[i.A + 3] = counter;
                    next = i.B;
                    continue;
                case OpCode.IterateLoop:
                    if (registers[i.A + 3].IsNil) continue;
                    registers[i.A + 2] = registers[i.A + 3];
                    next = i.B;
                    continue;
                case OpCode.Close:
                    stack.Detach(frame.Base + i.A);
                    continue;
                case OpCode.Call:
                    int depth = stack.Depth;
                    calls.Begin(frame.Base + i.A, Count(i.B, frame.Base + i.A + 1), i.C);
                    if (stack.Depth != depth) return;

                    // A host function has returned already. It may have moved the frames and the stack.
                    frame = ref stack.Current;
                    registers = stack.Values.AsSpan(frame.Base);
                    continue;
                case OpCode.Return:
                    stack.Detach(frame.Base);
                    stack.PopFrame(frame.Base + i.A, Count(i.B, frame.Base + i.A));
                    return;
            }

            ExecuteGeneral(i, function, registers, frame.Base + i.A);
            return;
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static ref readonly LuaValue Read(ReadOnlySpan<LuaValue> registers, LuaValue[] constants, int operand) =>
        ref operand >= 0 ? ref registers[operand] : ref constants[~operand];

    private int Count(int operand, int firstSlot) => operand == Instruction.All ? stack.Top - firstSlot : operand;

    /// <summary>Executes the rarer instructions, and the cases that need a conversion or a metamethod.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void ExecuteGeneral(in Instruction i, LuaFunction function, Span<LuaValue> registers, int slot)
    {
        budget.Charge(Cost.GeneralInstruction);
        Prototype code = function.Prototype!;
        LuaValue[] constants = code.Chunk.Constants;
        switch (i.Op)
        {
            case OpCode.SetGlobal: throw run.Errors.ReadOnly();
            case OpCode.SetIndex:
                operators.Set(Read(registers, constants, i.A), Read(registers, constants, i.B), Read(registers, constants, i.C));
                break;
            case OpCode.Concat:
                Store(slot, run.Concatenation.Join(slot - i.A + i.B, slot - i.A + i.C));
                break;
            case OpCode.TailCall:
                calls.BeginInPlace(slot, Count(i.B, slot + 1));
                break;
            case OpCode.Iterate:
                stack.Copy(slot, 3, slot + 3, 3);
                calls.Begin(slot + 3, 2, i.C);
                break;
            case OpCode.Closure:
                registers[i.A] = NewClosure(code.Children[i.B], function);
                break;
            case OpCode.Varargs:
                int first = stack.Current.Slot + 1 + code.Parameters;
                stack.Copy(first, Math.Max(0, stack.Current.Base - first), slot, i.C);
                break;
            default:
                (LuaValue left, LuaValue right) = (Read(registers, constants, i.B), Read(registers, constants, i.C));
                if (i.Op == OpCode.GetMethod) registers[i.A + 1] = left;
                Store(slot, operators.Apply(i.Op, left, right));
                break;
        }
    }

    /// <summary>Reads the stack's array only after the value was computed, because a metamethod may have moved it.</summary>
    private void Store(int slot, LuaValue value) => stack.Values[slot] = value;

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void PrepareLoop(Span<LuaValue> loop)
    {
        budget.Charge(Cost.GeneralInstruction);
        if (!run.TryAsNumber(loop[0], out double first)) throw run.Errors.InOperation("'for' initial value must be a number");
        if (!run.TryAsNumber(loop[1], out double limit)) throw run.Errors.InOperation("'for' limit must be a number");
        if (!run.TryAsNumber(loop[2], out double step)) throw run.Errors.InOperation("'for' step must be a number");
        (loop[0], loop[1], loop[2]) = (first - step, limit, step);
    }

    private LuaFunction NewClosure(Prototype code, LuaFunction outer)
    {
        budget.Allocate(Cost.FunctionBytes + (8 * code.Captures.Length));
        budget.Charge(Cost.Object);
        Upvalue[] upvalues = code.Captures.Length == 0 ? [] : new Upvalue[code.Captures.Length];
        for (int i = 0; i < upvalues.Length; i++)
        {
            int source = code.Captures[i];
            upvalues[i] = source >= 0 ? stack.Capture(stack.Current.Base + source) : outer.Upvalues[~source];
        }

        return new LuaFunction(code, upvalues);
    }
}
