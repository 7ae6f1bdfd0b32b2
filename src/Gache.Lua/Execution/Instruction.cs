namespace Gache.Lua.Execution;

/// <summary>The operations of the interpreter. [x] is register x. (x) is register x, or the constant ~x if x is negative.</summary>
internal enum OpCode
{
    Move, // [A] = (B)
    GetUpvalue, // [A] = upvalue B
    SetUpvalue, // upvalue A = (B)
    GetGlobal, // [A] = the global with the name (B)
    SetGlobal, // the global with the name (A) = (B)
    GetIndex, // [A] = (B)[(C)]
    SetIndex, // (A)[(B)] = (C)
    GetMethod, // [A + 1] = (B), and [A] = (B)[(C)]
    NewTable, // [A] = a table for B items and C fields
    SetItems, // the B registers behind [A] become its items behind the first C
    Add, // [A] = (B) + (C), and likewise up to LessOrEqual
    Subtract,
    Multiply,
    Divide,
    Modulo,
    Power,
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Negate, // [A] = -(B), and likewise up to Length
    Not,
    Length,
    Concat, // [A] = [B] .. [B + 1] .. and so on up to [C]
    Jump, // go to B
    JumpIfTrue, // go to B if (A) is true
    JumpIfFalse,
    Call, // call [A] with the B registers behind it, and put C results from [A] on
    TailCall,
    Return, // return B registers from [A] on
    ForPrepare, // check the counter [A], the limit and the step behind it, and go to B
    ForLoop, // count, and go to B unless the limit is passed
    Iterate, // call the iterator [A] with state and control, and put C results from [A + 3] on
    IterateLoop, // go to B unless [A + 3] is nil
    Closure, // [A] = a function of the prototype B
    Close, // detach the upvalues from [A] on
    Varargs, // put C values of "..." from [A] on
}

internal record struct Instruction(OpCode Op, int A, int B, int C)
{
    /// <summary>A count of values that is known only at run time. They end at the top of the stack.</summary>
    public const int All = -1;
}

internal enum VariableKind
{
    None,
    Local,
    Upvalue,
    Global,
    Field,
    Method,
}

/// <summary>Says in an error message where a value came from. The name is the operand of a constant.</summary>
internal readonly record struct VariableName(VariableKind Kind, int Name);

/// <summary>The line of an instruction, and the names of its operands.</summary>
internal readonly record struct SourceSite(int Line, VariableName First, VariableName Second);

/// <summary>The name of one of the many operands of a concatenation.</summary>
internal readonly record struct ConcatName(int Place, int Register, VariableName Name);
