namespace Gache.Lua.Compiler;

/// <summary>The constants and names of a chunk, each once. A constant is named by its operand, the negative number ~index.</summary>
internal sealed class ConstantPool
{
    public const int Nil = ~0, False = ~1, True = ~2;

    private const int MinusZero = ~3;

    private readonly List<LuaValue> values = [LuaValue.Nil, false, true, -0.0];
    private readonly Dictionary<LuaValue, int> operands = [];

    public long SizeInBytes => values.Sum(value => Cost.ValueBytes + (value.Text is { } text ? Cost.StringBytes + (long)text.Length : 0));

    public LuaValue this[int operand] => values[~operand];

    public int Add(double number) => number == 0 && double.IsNegative(number) ? MinusZero : Add(new LuaValue(number));

    public int Add(ReadOnlySpan<byte> text) => Add(new LuaString(text.ToArray()));

    public LuaValue[] ToArray() => [.. values];

    private int Add(LuaValue value)
    {
        if (operands.TryGetValue(value, out int operand)) return operand;
        operands.Add(value, operand = ~values.Count);
        values.Add(value);
        return operand;
    }
}
