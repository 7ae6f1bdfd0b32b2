using System.Runtime.CompilerServices;

namespace Gache.Lua.Execution;

/// <summary>A call that has not returned.</summary>
internal struct CallFrame
{
    /// <summary>The slot of the function. Its results go there.</summary>
    public int Slot;

    /// <summary>The slot of register 0. The extra arguments of a function with "..." are right below it.</summary>
    public int Base;

    /// <summary>The place of the next instruction.</summary>
    public int Next;

    /// <summary>The number of results that the caller takes.</summary>
    public int Wanted;

    /// <summary>The number of frames that this one has replaced.</summary>
    public int TailCalls;
}

/// <summary>The values and frames of all calls. They are on the heap, so a script's recursion needs no stack of the thread.</summary>
internal sealed class ValueStack(LuaBudget budget)
{
    /// <summary>The most values that a library function returns, as in C Lua.</summary>
    public const int MaxResults = 8000;

    private const int MaxFrames = 20_000;
    private const int InitialSlots = 512;
    private const int InitialFrames = 32;

    private CallFrame[] frames = new CallFrame[InitialFrames];
    private Upvalue? attached;
    private int usedSlots;

    /// <summary>Gets the values. The array changes when the stack grows.</summary>
    public LuaValue[] Values { get; private set; } = new LuaValue[InitialSlots];

    /// <summary>Gets or sets the slot behind the last value of a list whose length was not known to the compiler.</summary>
    public int Top { get; set; }

    public int Depth { get; set; }

    public bool IsFull => Depth == MaxFrames;

    public ref CallFrame Current => ref frames[Depth - 1];

    public ref CallFrame this[int depth] => ref frames[depth];

    /// <summary>Gets the code of a frame, or null for a host function.</summary>
    public Prototype? PrototypeAt(int depth) => Values[frames[depth].Slot].Function!.Prototype;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Push(LuaValue value)
    {
        budget.Charge(Cost.CopiedValue);
        Reserve(Top + 1);
        Values[Top++] = value;
    }

    /// <summary>Makes sure that the slots below an end exist.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Reserve(int end)
    {
        if (end > usedSlots) Grow(end);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void PushFrame(int slot, int firstRegister, int wanted)
    {
        if (Depth == frames.Length) GrowFrames();
        frames[Depth++] = new CallFrame { Slot = slot, Base = firstRegister, Wanted = wanted };
    }

    /// <summary>Ends the current call, and moves its results to where the caller expects them.</summary>
    public void PopFrame(int firstResult, int count)
    {
        ref CallFrame frame = ref frames[--Depth];
        Copy(firstResult, count, frame.Slot, frame.Wanted);
    }

    /// <summary>Copies values down, or to slots that do not overlap. It cuts them or fills them with nil, and sets the top.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Copy(int from, int count, int to, int wanted)
    {
        if (wanted == Instruction.All) wanted = count;
        budget.Charge((long)wanted * Cost.CopiedValue);
        Reserve(Top = to + wanted);
        LuaValue[] values = Values;
        for (int i = 0; i < wanted; i++) values[to + i] = i < count ? values[from + i] : default;
    }

    /// <summary>Returns the one upvalue of a slot.</summary>
    public Upvalue Capture(int slot)
    {
        Upvalue? above = null, below = attached;
        for (; below is not null && below.Slot > slot; below = below.Below)
        {
            budget.Charge(Cost.CopiedValue);
            above = below;
        }

        if (below?.Slot == slot) return below;
        budget.Allocate(Cost.UpvalueBytes);
        var upvalue = new Upvalue(slot, below);
        return above is null ? attached = upvalue : above.Below = upvalue;
    }

    /// <summary>Gives the upvalues from a slot on their own copies.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Detach(int slot)
    {
        while (attached is { } upvalue && upvalue.Slot >= slot)
        {
            attached = upvalue.Below;
            upvalue.Detach(Values);
        }
    }

    /// <summary>Forgets all values. It also gives up grown arrays, so that the charges of a run do not depend on earlier runs.</summary>
    public void Clear()
    {
        if (Values.Length > InitialSlots) Values = new LuaValue[InitialSlots];
        else Values.AsSpan(0, usedSlots).Clear();
        if (frames.Length > InitialFrames) frames = new CallFrame[InitialFrames];
        (Top, Depth, usedSlots, attached) = (0, 0, 0, null);
    }

    private void Grow(int end)
    {
        if (end > Values.Length)
        {
            long length = Math.Max(end, 2L * Values.Length);
            budget.Allocate(length * Cost.ValueBytes);
            var larger = new LuaValue[length];
            Values.CopyTo(larger, 0);
            Values = larger;
        }

        usedSlots = end;
    }

    private void GrowFrames()
    {
        budget.Allocate(2L * frames.Length * Unsafe.SizeOf<CallFrame>());
        Array.Resize(ref frames, 2 * frames.Length);
    }
}
