using System.Text;

namespace Gache.Lua.Libraries;

/// <summary><c>string.format</c>, with the conversions of C's <c>printf</c>.</summary>
internal static class StringFormat
{
    private const int MaxFlags = 5;

    /// <summary>The longest number: a sign, 309 digits, a point and 99 decimals.</summary>
    private const int MaxNumberBytes = 420;

    public static void Format(LuaCall call)
    {
        ReadOnlySpan<byte> format = call.Text(0).Bytes;
        var text = new TextBuilder(call.Run.Budget);
        for (int argument = 1; format.IndexOf((byte)'%') is >= 0 and int percent;)
        {
            call.Run.Budget.Charge(Cost.Conversion);
            text.Append(format[..percent]);
            format = format[(percent + 1)..];
            if (format is [(byte)'%', ..]) text.Append('%');
            else if (argument >= call.Count) throw call.BadArgument(argument, "no value");
            else Convert(call, argument++, ReadConversion(call.Run, ref format), text);
            format = format[1..];
        }

        text.Append(format);
        call.Return(text.ToText());
    }

    /// <summary>Reads flags, width and precision, and stops at the letter.</summary>
    private static Conversion ReadConversion(LuaRun run, scoped ref ReadOnlySpan<byte> format)
    {
        int count = 0;
        while (count < format.Length && "-+ #0"u8.Contains(format[count]))
        {
            if (++count > MaxFlags) throw run.Error("invalid format (repeated flags)");
        }

        ReadOnlySpan<byte> flags = format[..count];
        format = format[count..];
        int width = ReadTwoDigits(ref format), precision = -1;
        if (format is [(byte)'.', ..])
        {
            format = format[1..];
            precision = ReadTwoDigits(ref format);
        }

        char letter = format.IsEmpty ? '\0' : (char)format[0];
        if (char.IsAsciiDigit(letter)) throw run.Error("invalid format (width or precision too long)");
        return new Conversion(flags, width, precision, letter);
    }

    private static int ReadTwoDigits(ref ReadOnlySpan<byte> format)
    {
        int number = 0;
        for (int i = 0; i < 2 && format is [>= (byte)'0' and <= (byte)'9', ..]; i++, format = format[1..])
            number = (number * 10) + format[0] - '0';
        return number;
    }

    private static void Convert(LuaCall call, int argument, Conversion conversion, TextBuilder text)
    {
        switch (conversion.Letter)
        {
            case 'd' or 'i':
                long integer = call.Integer(argument);
                AppendInteger(text, conversion, conversion.Sign(integer < 0), integer < 0 ? 0 - (ulong)integer : (ulong)integer);
                break;
            case 'o' or 'u' or 'x' or 'X':
                ulong unsigned = LuaNumber.ToUInt64(call.Number(argument));
                bool isMarked = conversion.Has('#') && unsigned != 0;
                ReadOnlySpan<byte> mark = conversion.Letter switch { 'x' => "0x"u8, 'X' => "0X"u8, _ => [] };
                AppendInteger(text, conversion, isMarked ? mark : [], unsigned);
                break;
            case 'e' or 'E' or 'f' or 'g' or 'G':
                AppendFloat(text, conversion, call.Number(argument), call.Run.Budget);
                break;
            case 'c':
                byte character = (byte)call.Integer(argument);
                Pad(text, conversion, [], character == 0 ? [] : [character], mayUseZeros: false);
                break;
            case 's':
                // C ends a string at its first zero. Lua copies a long string without C's help.
                ReadOnlySpan<byte> bytes = call.Text(argument).Bytes;
                if (conversion.Precision >= 0) bytes = bytes[..Math.Min(bytes.Length, conversion.Precision)];
                if (bytes.Length < 100 && bytes.IndexOf((byte)0) is >= 0 and int zero) bytes = bytes[..zero];
                Pad(text, conversion, [], bytes, mayUseZeros: false);
                break;
            case 'q':
                AppendQuoted(text, call.Text(argument).Bytes);
                break;
            default: throw call.Run.Error($"invalid option '%{(conversion.Letter == 0 ? "" : conversion.Letter)}' to 'format'");
        }
    }

    private static void AppendInteger(TextBuilder text, Conversion conversion, ReadOnlySpan<byte> prefix, ulong number)
    {
        uint radix = conversion.Letter switch { 'o' => 8, 'x' or 'X' => 16, _ => 10 };
        ReadOnlySpan<byte> symbols = conversion.Letter == 'X' ? "0123456789ABCDEF"u8 : "0123456789abcdef"u8;
        Span<byte> digits = stackalloc byte[100];
        int start = digits.Length, least = conversion.Precision < 0 ? 1 : conversion.Precision;
        for (; number != 0; number /= radix) digits[--start] = symbols[(int)(number % radix)];
        if (radix == 8 && conversion.Has('#')) digits[--start] = (byte)'0';
        while (digits.Length - start < least) digits[--start] = (byte)'0';
        Pad(text, conversion, prefix, digits[start..], mayUseZeros: conversion.Precision < 0);
    }

    private static void AppendFloat(TextBuilder text, Conversion conversion, double number, LuaBudget budget)
    {
        char style = char.ToLowerInvariant(conversion.Letter);
        int precision = conversion.Precision < 0 ? 6 : conversion.Precision;
        int wholeDigits = style == 'f' && double.IsNormal(number) ? Math.Max(0, Math.ILogB(number) / 3) : 0;
        budget.Charge(LuaNumber.WorkForDigits(number, precision + wholeDigits + 1));
        Span<byte> digits = stackalloc byte[MaxNumberBytes];
        int length = style == 'g'
            ? LuaNumber.FormatGeneral(Math.Abs(number), digits, Math.Max(precision, 1), keepsZeros: conversion.Has('#'))
            : LuaNumber.FormatRounded(Math.Abs(number), digits, style, precision);
        if (conversion.Has('#') && double.IsFinite(number) && !digits[..length].Contains((byte)'.'))
        {
            int point = digits[..length].IndexOf((byte)'e') is >= 0 and int exponent ? exponent : length;
            digits[point..length++].CopyTo(digits[(point + 1)..]);
            digits[point] = (byte)'.';
        }

        if (style != conversion.Letter) Ascii.ToUpperInPlace(digits[..length], out _);
        Pad(text, conversion, conversion.Sign(double.IsNegative(number)), digits[..length], mayUseZeros: double.IsFinite(number));
    }

    private static void Pad(TextBuilder text, Conversion conversion, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> body, bool mayUseZeros)
    {
        int missing = Math.Max(0, conversion.Width - prefix.Length - body.Length);
        bool isLeft = conversion.Has('-'), usesZeros = mayUseZeros && !isLeft && conversion.Has('0');
        if (!isLeft && !usesZeros) text.Extend(missing).Fill((byte)' ');
        text.Append(prefix);
        if (usesZeros) text.Extend(missing).Fill((byte)'0');
        text.Append(body);
        if (isLeft) text.Extend(missing).Fill((byte)' ');
    }

    private static void AppendQuoted(TextBuilder text, ReadOnlySpan<byte> bytes)
    {
        text.Append('"');
        foreach (byte c in bytes)
        {
            if (c is (byte)'"' or (byte)'\\' or (byte)'\n') text.Append('\\');
            if (c is 0 or (byte)'\r') text.Append(c == 0 ? "\\000"u8 : "\\r"u8);
            else text.Append(c);
        }

        text.Append('"');
    }

    private readonly ref struct Conversion(ReadOnlySpan<byte> flags, int width, int precision, char letter)
    {
        private readonly ReadOnlySpan<byte> flags = flags;

        public int Width => width;

        /// <summary>Gets the precision, or -1.</summary>
        public int Precision => precision;

        public char Letter => letter;

        public bool Has(char flag) => flags.Contains((byte)flag);

        public ReadOnlySpan<byte> Sign(bool isNegative) => isNegative ? "-"u8 : Has('+') ? "+"u8 : Has(' ') ? " "u8 : [];
    }
}
