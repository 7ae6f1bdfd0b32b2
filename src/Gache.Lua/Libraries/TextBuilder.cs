using System.Runtime.CompilerServices;

namespace Gache.Lua.Libraries;

/// <summary>Builds a string, and charges before each growth.</summary>
internal sealed class TextBuilder(LuaBudget budget)
{
    private const int MinCapacity = 32;
    private const int MaxReusedCapacity = 1024;

    private byte[] bytes = [];

    public int Length { get; private set; }

    /// <summary>Appends zeros and returns them, for the caller to fill.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Span<byte> Extend(long count)
    {
        if (count > bytes.Length - Length) Grow(count);
        budget.Charge(Cost.Instruction + count);
        Length += (int)count;
        return bytes.AsSpan(Length - (int)count, (int)count);
    }

    public void Append(ReadOnlySpan<byte> text) => text.CopyTo(Extend(text.Length));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Append(int character) => Extend(1)[0] = (byte)character;

    public void AppendNumber(double number, int digits = LuaNumber.Digits)
    {
        budget.Charge(LuaNumber.WorkToFormat(number, digits));
        Span<byte> text = stackalloc byte[LuaNumber.MaxLength];
        Append(text[..LuaNumber.Format(number, text, digits)]);
    }

    /// <summary>Appends a string or a number. Returns false for another type.</summary>
    public bool TryAppend(LuaValue value)
    {
        if (value.IsNumber) AppendNumber(value.Number);
        else if (value.Text is { } text) Append(text.Bytes);
        else return false;
        return true;
    }

    public LuaString ToText()
    {
        budget.Allocate(Cost.StringBytes);
        budget.Charge(Cost.Object);
        return new LuaString(bytes, 0, Length);
    }

    /// <summary>Returns the string, and begins the next one. A short string is copied, so that the next one needs no growth.</summary>
    public LuaString Take(LuaRun run)
    {
        bool isReused = bytes.Length <= MaxReusedCapacity;
        LuaString text = isReused ? run.NewString(bytes.AsSpan(0, Length)) : ToText();
        if (isReused) bytes.AsSpan(0, Length).Clear();
        else bytes = [];
        Length = 0;
        return text;
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Grow(long count)
    {
        long capacity = Math.Max(Length + count, Math.Max(MinCapacity, 2L * bytes.Length));
        budget.Allocate(Cost.ArrayBytes + capacity);
        Array.Resize(ref bytes, (int)capacity);
    }
}
