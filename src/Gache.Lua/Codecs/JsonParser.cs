using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using Gache.Lua.Libraries;

namespace Gache.Lua.Codecs;

/// <summary><c>cjson.decode</c>. It accepts what cjson accepts beyond JSON: any bytes in strings, and all numbers of C.</summary>
internal sealed class JsonParser(LuaRun run, JsonSettings settings, LuaString source)
{
    /// <summary>The token of a string, a number, a boolean or null. Other tokens are their character, and the end is 0.</summary>
    private const int Scalar = -1;
    private const int Invalid = -2;

    private int position;
    private int depth;
    private int token;
    private int tokenStart;
    private LuaValue scalar;
    private string? fault;

    private ReadOnlySpan<byte> Rest => source.Bytes[position..];

    public LuaValue Decode()
    {
        if (Rest is [0, _, ..] or [_, 0, ..]) throw run.Error("JSON parser does not support UTF-16 or UTF-32");
        Advance();
        LuaValue value = ParseValue();
        return Advance() == 0 ? value : throw Unexpected("the end");
    }

    /// <summary>Tells whether a text begins with a number of C that JSON does not have.</summary>
    private static bool IsBeyondJson(ReadOnlySpan<byte> text)
    {
        if (text[0] == '+') return true;
        if (text[0] == '-') text = text[1..];
        return text is [(byte)'0', (byte)'x' or (byte)'X' or (>= (byte)'0' and <= (byte)'9'), ..]
            || (text.Length >= 3 && (Ascii.EqualsIgnoreCase(text[..3], "inf"u8) || Ascii.EqualsIgnoreCase(text[..3], "nan"u8)));
    }

    private static int CodeUnit(ReadOnlySpan<byte> text) =>
        text is [(byte)'\\', (byte)'u', _, _, _, not 0, ..]
        && ushort.TryParse(text[2..6], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ushort unit) ? unit : -1;

    private LuaErrorException Error(string message)
    {
        run.Budget.Charge((long)depth * Cost.UnwoundCall);
        return run.Error(message);
    }

    private LuaErrorException Unexpected(string expected)
    {
        string? found = token switch
        {
            '{' => "T_OBJ_BEGIN",
            '}' => "T_OBJ_END",
            '[' => "T_ARR_BEGIN",
            ']' => "T_ARR_END",
            ':' => "T_COLON",
            ',' => "T_COMMA",
            0 => "T_END",
            Scalar => scalar == LuaValue.Null ? "T_NULL" : $"T_{scalar.TypeName.ToUpperInvariant()}",
            _ => fault,
        };
        return Error($"Expected {expected} but found {found} at character {(token == Invalid ? position : tokenStart) + 1}");
    }

    private LuaValue ParseValue()
    {
        if (token == Scalar) return scalar;
        if (token is not ('{' or '[')) throw Unexpected("value");
        if (++depth > Math.Min(settings.DecodeDepth, JsonSettings.MaxDepth) || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw Error($"Found too many nested data structures ({depth}) at character {position}");
        LuaTable table = run.NewTable();
        char closing = token == '{' ? '}' : ']';
        bool hasMore = Advance() != closing;
        for (int index = 1; hasMore; index++)
        {
            table.Set(closing == '}' ? ParseKey() : index, ParseValue(), run.Budget);
            hasMore = Advance() != closing;
            if (hasMore && token != ',') throw Unexpected(closing == '}' ? "comma or object end" : "comma or array end");
            if (hasMore) Advance();
        }

        depth--;
        return table;
    }

    private LuaValue ParseKey()
    {
        LuaString key = token == Scalar && scalar.Text is { } text ? text : throw Unexpected("object key string");
        if (Advance() != ':') throw Unexpected("colon");
        Advance();
        return key;
    }

    private int Advance()
    {
        int spaces = Rest.IndexOfAnyExcept(" \t\n\r"u8) is >= 0 and int count ? count : Rest.Length;
        run.Budget.Charge((Cost.CodecValue / 2) + spaces);
        tokenStart = position += spaces;
        int c = Rest.IsEmpty ? 0 : Rest[0];
        if (c is '{' or '}' or '[' or ']' or ':' or ',') position++;
        else if (c != 0) return token = (fault = c == '"' ? ReadText() : ReadWord()) is null ? Scalar : Invalid;
        return token = c;
    }

    /// <summary>Reads a scalar that is no string. Returns what is wrong with it, or null.</summary>
    private string? ReadWord()
    {
        if (Skip("true"u8, true) || Skip("false"u8, false) || Skip("null"u8, LuaValue.Null)) return null;
        bool isBeyondJson = IsBeyondJson(Rest), isForbidden = isBeyondJson && settings.DecodesInvalidNumbers == 0;
        if (Rest[0] != '-' && !char.IsAsciiDigit((char)Rest[0]) && (isForbidden || !isBeyondJson)) return "invalid token";

        // A number ends at the latest where its value ends, so that is the length to charge.
        int most = Rest.IndexOfAny(",]} "u8) is >= 0 and int end ? end : Rest.Length;
        run.Budget.Charge(LuaNumber.WorkToParse(Rest[..most]));
        int length = LuaNumber.ParsePrefix(Rest[..most], out double number);
        if (isForbidden || length == 0) return "invalid number";
        (scalar, position) = (number, position + length);
        return null;
    }

    private bool Skip(ReadOnlySpan<byte> word, LuaValue value)
    {
        if (!Rest.StartsWith(word)) return false;
        (scalar, position) = (value, position + word.Length);
        return true;
    }

    /// <summary>Reads a string. Returns what is wrong with it, or null.</summary>
    private string? ReadText()
    {
        TextBuilder? text = null;
        for (position++; ;)
        {
            int start = position, plain = Rest.IndexOfAny((byte)'"', (byte)'\\', (byte)0) is >= 0 and int end ? end : Rest.Length;
            run.Budget.Charge(Cost.Lookup + plain);
            position += plain;
            if (Rest is [] or [0, ..]) return "unexpected end of string";
            if (Rest[0] == '\\') text ??= new TextBuilder(run.Budget);
            text?.Append(source.Bytes[start..position]);
            if (Rest[0] == '"')
            {
                (scalar, position) = (text?.ToText() ?? run.Slice(source, start, plain), position + 1);
                return null;
            }

            if (ReadEscape(text!) is { } wrong) return wrong;
        }
    }

    private string? ReadEscape(TextBuilder text)
    {
        if (Rest is not [_, (byte)'u', ..])
        {
            if (Rest.Length < 2 || "\"\\/btnfr"u8.IndexOf(Rest[1]) is not (>= 0 and int index)) return "invalid escape code";
            text.Append("\"\\/\b\t\n\f\r"u8[index]);
            position += 2;
            return null;
        }

        run.Budget.Charge(Cost.CodecValue);
        int unit = CodeUnit(Rest);
        if (!Rune.TryCreate(unit, out Rune rune) && (unit < 0 || !Rune.TryCreate((char)unit, (char)CodeUnit(Rest[6..]), out rune)))
            return "invalid unicode escape code";
        rune.EncodeToUtf8(text.Extend(rune.Utf8SequenceLength));
        position += 6 * rune.Utf16SequenceLength;
        return null;
    }
}
