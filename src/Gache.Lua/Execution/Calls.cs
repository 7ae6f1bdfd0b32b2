using System.Runtime.CompilerServices;

namespace Gache.Lua.Execution;

/// <summary>Begins calls. Only a call from C#, as by <c>pcall</c> or for a metamethod, nests on the stack of the thread.</summary>
internal sealed class Calls(LuaRun run, ValueStack stack, LuaBudget budget)
{
    private const int MaxNesting = 200;

    private static readonly LuaString CountKey = new("n");

    private int nesting;

    /// <summary>Calls the function in a slot. A host function runs at once; a script's function gets a frame for the interpreter.</summary>
    public void Begin(int slot, int arguments, int wanted)
    {
        budget.Charge(Cost.Call);
        LuaFunction function = stack.Values[slot].Function ?? InsertCallHandler(slot, arguments++);
        if (stack.IsFull) throw run.Errors.InOperation("stack overflow");
        int first = slot + 1, end = first + arguments;
        if (function.Prototype is not { } code)
        {
            stack.PushFrame(slot, first, wanted);
            stack.Top = end;
            function.Body!(new LuaCall(run, stack.Values.AsSpan(first, arguments)));
            stack.PopFrame(end, stack.Top - end);
        }
        else if (code.HasVarargs)
        {
            stack.Reserve(end + code.Registers);
            stack.Copy(first, Math.Min(arguments, code.Parameters), end, Math.Min(code.Parameters + 1, code.Registers));
            if (code.NeedsArgTable) stack.Values[end + code.Parameters] = ArgTable(Math.Min(first + code.Parameters, end), end);
            stack.PushFrame(slot, end, wanted);
        }
        else
        {
            stack.Reserve(first + code.Registers);
            if (arguments < code.Parameters) stack.Copy(0, 0, end, code.Parameters - arguments);
            stack.PushFrame(slot, first, wanted);
        }
    }

    /// <summary>Calls a script's function in place of the current one. A host function is called as usual.</summary>
    public void BeginInPlace(int slot, int arguments)
    {
        LuaFunction function = stack.Values[slot].Function ?? InsertCallHandler(slot, arguments++);
        if (function.Prototype is null)
        {
            Begin(slot, arguments, Instruction.All);
            return;
        }

        CallFrame replaced = stack.Current;
        stack.Detach(replaced.Base);
        stack.Depth--;
        stack.Copy(slot, arguments + 1, replaced.Slot, Instruction.All);
        Begin(replaced.Slot, arguments, replaced.Wanted);
        stack.Current.TailCalls = Math.Min(replaced.TailCalls + 1, short.MaxValue);
    }

    /// <summary>Calls a function to its end, and returns its first result.</summary>
    public LuaValue Call(LuaValue function, params ReadOnlySpan<LuaValue> arguments)
    {
        if (stack.Depth > 0 && stack.PrototypeAt(stack.Depth - 1) is { } code) stack.Top = stack.Current.Base + code.Registers;
        CallAtTop(function, arguments, 1);
        return stack.Values[--stack.Top];
    }

    /// <summary>Calls a function for a host function, and pushes its results. After an error it pushes nothing.</summary>
    public bool TryCall(LuaValue function, ReadOnlySpan<LuaValue> arguments, int wanted, out LuaValue error)
    {
        (int top, int depth, int outerNesting) = (stack.Top, stack.Depth, nesting);
        try
        {
            CallAtTop(function, arguments, wanted);
            error = default;
            return true;
        }
        catch (LuaErrorException e)
        {
            error = e.Value;
        }

        budget.Charge(Cost.Throw + ((long)(nesting - outerNesting) * Cost.UnwoundCall));
        stack.Detach(top);
        (stack.Top, stack.Depth, nesting) = (top, depth, outerNesting);
        return false;
    }

    public void Clear() => nesting = 0;

    private void CallAtTop(LuaValue function, ReadOnlySpan<LuaValue> arguments, int wanted)
    {
        budget.Charge(Cost.NestedCall);
        if (++nesting >= MaxNesting || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw run.Errors.InOperation("C stack overflow");
        (int slot, int depth) = (stack.Top, stack.Depth);
        stack.Push(function);
        foreach (LuaValue argument in arguments) stack.Push(argument);
        Begin(slot, arguments.Length, wanted);
        while (stack.Depth > depth) run.Interpreter.Continue();
        nesting--;
    }

    /// <summary>Makes a value that is no function the first argument of its <c>__call</c>.</summary>
    private LuaFunction InsertCallHandler(int slot, int arguments)
    {
        LuaValue value = stack.Values[slot];
        LuaFunction handler = run.Operators.Handler(value, Metamethods.Call).Function ?? throw run.Errors.NotCallable(value, slot);
        budget.Charge((long)arguments * Cost.CopiedValue);
        stack.Reserve(slot + arguments + 2);
        Array.Copy(stack.Values, slot, stack.Values, slot + 1, arguments + 1);
        stack.Values[slot] = handler;
        return handler;
    }

    private LuaTable ArgTable(int first, int end)
    {
        LuaTable table = run.NewTable(end - first, 1);
        table.SetItems(0, stack.Values.AsSpan(first..end), budget);
        table.Set(CountKey, end - first, budget);
        return table;
    }
}
