using System.Runtime.InteropServices;
using Gache.Lua.Execution;

namespace Gache.Lua.Compiler;

/// <summary>Writes the instructions of one function. Its registers are a stack: the local variables, then temporary values.</summary>
internal sealed class CodeWriter(Lexer lexer, ConstantPool constants)
{
    private const int MaxRegisters = 250;

    private readonly List<Instruction> code = [];
    private readonly List<SourceSite> sites = [];

    /// <summary>Gets the place of the next instruction.</summary>
    public int Here => code.Count;

    /// <summary>Gets or sets the number of registers that hold local variables.</summary>
    public int Locals { get; set; }

    /// <summary>Gets or sets the first unused register.</summary>
    public int Free { get; set; }

    public int Registers { get; private set; }

    public List<ConcatName> ConcatNames { get; } = [];

    public ref Instruction this[int place] => ref CollectionsMarshal.AsSpan(code)[place];

    public (Instruction[] Code, SourceSite[] Sites) ToArrays() => ([.. code], [.. sites]);

    public int Emit(OpCode op, int a, int b = 0, int c = 0, VariableName first = default, VariableName second = default, int line = 0)
    {
        code.Add(new Instruction(op, a, b, c));
        sites.Add(new SourceSite(line > 0 ? line : lexer.PreviousLine, first, second));
        return code.Count - 1;
    }

    public void SetLastLine(int line) => sites[^1] = sites[^1] with { Line = line };

    /// <summary>Lets a jump lead to the next instruction.</summary>
    public void Land(int jump) => this[jump].B = Here;

    /// <summary>Takes registers and returns the first.</summary>
    public int Reserve(int count = 1)
    {
        Free += count;
        if (Free >= MaxRegisters) throw lexer.Error("function or expression too complex");
        Registers = Math.Max(Registers, Free);
        return Free - count;
    }

    public void Release(int operand)
    {
        if (operand >= Locals) Free--;
    }

    /// <summary>Makes an operand a constant or a register. A local variable stays in its own register.</summary>
    public Operand ToValue(Operand operand) =>
        operand.Kind is OperandKind.Value or OperandKind.Local ? Operand.Value(operand.Index, operand.Name) : Push(operand);

    /// <summary>Makes an operand a constant or a register for the very next instruction, and releases the register.</summary>
    public int Consume(Operand operand)
    {
        int value = ToValue(operand).Index;
        Release(value);
        return value;
    }

    /// <summary>Puts an operand into the next free register.</summary>
    public Operand Push(Operand operand)
    {
        operand = Load(operand);
        if (operand.Kind != OperandKind.Result) Release(operand.Index);
        int register = Reserve();
        MoveTo(register, operand);
        return Operand.Value(register, operand.Name);
    }

    /// <summary>Puts so many values of a call or of "..." into the next free registers.</summary>
    public void PushMany(Operand operand, int count)
    {
        if (operand.Kind == OperandKind.Varargs) this[operand.Index].A = Reserve();
        this[operand.Index].C = count;
        if (count != Instruction.All) Reserve(count - 1);
    }

    /// <summary>Ends a list of expressions, whose last one is not pushed yet, so that it fills so many registers.</summary>
    public void PushExactly(int first, int wanted, int count, Operand last)
    {
        int end = first + wanted;
        if (last.HasManyValues) PushMany(last, Math.Max(0, wanted - count + 1));
        else Push(last);
        while (Free < end) Push(Operand.Value(ConstantPool.Nil));
        Free = end;
    }

    public void Assign(Operand target, Operand value)
    {
        if (target.Kind == OperandKind.Local)
        {
            value = Load(value);
            if (value.Kind != OperandKind.Result) Release(value.Index);
            MoveTo(target.Index, value);
        }
        else if (target.Kind == OperandKind.Indexed) Emit(OpCode.SetIndex, target.Index, target.Key, Consume(value), target.Name);
        else Emit(target.Kind == OperandKind.Global ? OpCode.SetGlobal : OpCode.SetUpvalue, target.Index, Consume(value));
    }

    /// <summary>Writes an operator. The left operand is a value already.</summary>
    public Operand Operate(OpCode op, Operand left, Operand right, bool isSwapped = false)
    {
        right = ToValue(right);
        Release(left.Index);
        Release(right.Index);
        if (isSwapped) (left, right) = (right, left);
        return new Operand(OperandKind.Result, Emit(op, 0, left.Index, right.Index, left.Name, right.Name));
    }

    public Operand Operate(OpCode op, Operand operand)
    {
        operand = ToValue(operand);
        if (op == OpCode.Negate && operand.Index < 0 && constants[operand.Index] is { IsNumber: true } constant)
            return Operand.Value(constants.Add(-constant.Number));
        return new Operand(OperandKind.Result, Emit(op, 0, Consume(operand), operand.Index, operand.Name));
    }

    /// <summary>Writes a concatenation. The left operand is pushed already. A chain becomes one operation, which copies once.</summary>
    public Operand Concat(Operand left, Operand right)
    {
        if (right.Kind == OperandKind.Result && this[right.Index].Op == OpCode.Concat) this[right.Index].B = left.Index;
        else
        {
            right = Push(right);
            ConcatNames.Add(new ConcatName(Emit(OpCode.Concat, 0, left.Index, right.Index), right.Index, right.Name));
        }

        ConcatNames.Add(new ConcatName(Here - 1, left.Index, left.Name));
        Free = left.Index;
        return new Operand(OperandKind.Result, Here - 1);
    }

    /// <summary>Makes an operand a value, a local variable or the result of the last instruction.</summary>
    private Operand Load(Operand operand)
    {
        switch (operand.Kind)
        {
            case OperandKind.Upvalue or OperandKind.Global:
                OpCode op = operand.Kind == OperandKind.Global ? OpCode.GetGlobal : OpCode.GetUpvalue;
                return new Operand(OperandKind.Result, Emit(op, 0, operand.Index), operand.Name);
            case OperandKind.Indexed:
                Release(operand.Index);
                Release(operand.Key);
                int place = Emit(OpCode.GetIndex, 0, operand.Index, operand.Key, operand.Name);
                return new Operand(OperandKind.Result, place, new VariableName(VariableKind.Field, operand.Key));
            case OperandKind.Call: return Operand.Value(this[operand.Index].A);
            case OperandKind.Varargs: return new Operand(OperandKind.Result, operand.Index);
            default: return operand;
        }
    }

    private void MoveTo(int register, Operand loaded)
    {
        if (loaded.Kind == OperandKind.Result) this[loaded.Index].A = register;
        else if (loaded.Index != register) Emit(OpCode.Move, register, loaded.Index);
    }
}
