using System.Buffers;
using System.Runtime.CompilerServices;
using Gache.Lua.Libraries;

namespace Gache.Lua.Codecs;

/// <summary><c>cjson.encode</c>.</summary>
internal sealed class JsonWriter(LuaRun run, JsonSettings settings)
{
    private static readonly SearchValues<byte> Escaped =
        SearchValues.Create([.. Enumerable.Range(0, 32).Select(c => (byte)c), .. "\"\\/\x7f"u8]);

    private readonly TextBuilder text = new(run.Budget);
    private int depth;

    public LuaString Encode(LuaValue value)
    {
        Write(value);
        return text.ToText();
    }

    private LuaErrorException Error(string message)
    {
        run.Budget.Charge((long)depth * Cost.UnwoundCall);
        return run.Error(message);
    }

    private LuaErrorException TooDeep() => Error($"Cannot serialise, excessive nesting ({depth})");

    private void Write(LuaValue value)
    {
        run.Budget.Charge(Cost.CodecValue);
        if (value.Text is { } bytes) WriteText(bytes.Bytes);
        else if (value.IsNumber) WriteNumber(value.Number);
        else if (value.Table is { } table) WriteTable(table);
        else if (value.Function is not null) throw Error("Cannot serialise function: type not supported");
        else text.Append(value.Kind != LuaKind.Boolean ? "null"u8 : value.IsTrue ? "true"u8 : "false"u8);
    }

    private void WriteNumber(double number)
    {
        if (double.IsFinite(number)) text.AppendNumber(number, settings.Digits);
        else if (settings.EncodesInvalidNumbers == 0) throw Error("Cannot serialise number: must not be NaN or Inf");
        else if (settings.EncodesInvalidNumbers == 2) text.Append("null"u8);
        else text.Append(double.IsNaN(number) ? "nan"u8 : number > 0 ? "inf"u8 : "-inf"u8);
    }

    private void WriteText(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IndexOfAny(Escaped) is >= 0 and int plain)
        {
            WriteEscaped(bytes, plain);
            return;
        }

        Span<byte> quoted = text.Extend(bytes.Length + 2L);
        quoted[0] = quoted[^1] = (byte)'"';
        bytes.CopyTo(quoted[1..]);
    }

    private void WriteEscaped(ReadOnlySpan<byte> bytes, int plain)
    {
        text.Append('"');
        for (; plain >= 0; plain = bytes.IndexOfAny(Escaped))
        {
            run.Budget.Charge(Cost.Lookup);
            char c = (char)bytes[plain];
            char letter = c switch { '"' or '\\' or '/' => c, '\b' => 'b', '\t' => 't', '\n' => 'n', '\f' => 'f', '\r' => 'r', _ => 'u' };
            Span<byte> part = text.Extend(plain + 2L);
            bytes[..plain].CopyTo(part);
            (part[^2], part[^1]) = ((byte)'\\', (byte)letter);
            if (letter == 'u') text.Append([(byte)'0', (byte)'0', (byte)('0' + (c >> 4)), "0123456789abcdef"u8[c & 15]]);
            bytes = bytes[(plain + 1)..];
        }

        text.Append(bytes);
        text.Append('"');
    }

    private void WriteTable(LuaTable table)
    {
        if (++depth > Math.Min(settings.EncodeDepth, JsonSettings.MaxDepth) || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw TooDeep();
        int length = ArrayLength(table);
        text.Append(length > 0 ? '[' : '{');
        for (long index = 1; index <= length; index++)
        {
            if (index > 1) text.Append(',');
            Write(table.Get(index, run.Budget));
        }

        int start = text.Length;
        for (int position = 0; length == 0 && table.Next(ref position, out LuaValue key, out LuaValue value, run.Budget);)
        {
            if (text.Length > start) text.Append(',');
            WriteKey(key);
            Write(value);
        }

        text.Append(length > 0 ? ']' : '}');
        depth--;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private void WriteKey(LuaValue key)
    {
        if (key.Text is { } name) WriteText(name.Bytes);
        else WriteOtherKey(key);
        text.Append(':');
    }

    private void WriteOtherKey(LuaValue key)
    {
        if (!key.IsNumber) throw Error($"Cannot serialise {key.TypeName}: table key must be a number or string");
        text.Append('"');
        WriteNumber(key.Number);
        text.Append('"');
    }

    /// <summary>Returns the largest key if all keys are indexes, and 0 if the table is written as an object.</summary>
    private int ArrayLength(LuaTable table)
    {
        int length = 0;
        long items = 0;
        for (int position = 0; table.Next(ref position, out LuaValue key, out _, run.Budget); items++)
        {
            int index = double.ConvertToIntegerNative<int>(key.Number);
            if (index < 1 || index != key.Number) return 0;
            length = Math.Max(length, index);
        }

        if (settings.SparseRatio == 0 || length <= items * settings.SparseRatio || length <= settings.SparseSafeLength) return length;
        return settings.ConvertsSparseArrays == 1 ? 0 : throw Error("Cannot serialise table: excessively sparse array");
    }
}
