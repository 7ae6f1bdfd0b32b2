using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;
using Gache.Lua.Execution;
using Gache.Lua.Libraries;

namespace Gache.Lua.Codecs;

/// <summary><c>cjson.decode</c>. It accepts what cjson accepts beyond JSON: any bytes in strings, and all numbers of C.</summary>
internal ref struct JsonParser(LuaRun run, JsonSettings settings, LuaString source)
{
    /// <summary>The token of a string, a number, a boolean or null. Other tokens are their character, and the end is 0.</summary>
    private const int Scalar = -1;
    private const int Invalid = -2;

    /// <summary>So many keys and values wait on the run's stack, so that a small table is made once, in its final size.</summary>
    private const int MaxPendingValues = 64;
    private const int MaxRecentKeyBytes = 32;

    private readonly ReadOnlySpan<byte> bytes = source.Bytes;
    private readonly LuaBudget budget = run.Budget;
    private RecentKeys recentKeys;
    private TextBuilder? unescaped;
    private int position;
    private int depth;
    private int token;
    private int tokenStart;
    private LuaValue scalar;
    private string? fault;

    private readonly ReadOnlySpan<byte> Rest => bytes[position..];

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

    private readonly LuaErrorException Error(string message)
    {
        budget.Charge((long)depth * Cost.UnwoundCall);
        return run.Error(message);
    }

    private readonly LuaErrorException TooDeep() => Error($"Found too many nested data structures ({depth}) at character {position}");

    private readonly LuaErrorException Unexpected(string expected)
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

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private LuaValue ParseValue() => token == Scalar ? scalar : ParseTable();

    private LuaTable ParseTable()
    {
        if (token is not ('{' or '[')) throw Unexpected("value");
        if (++depth > Math.Min(settings.DecodeDepth, JsonSettings.MaxDepth) || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            throw TooDeep();
        ValueStack stack = run.Stack;
        int first = stack.Top;
        bool isObject = token == '{', hasMore = Advance() != (isObject ? '}' : ']');
        for (; hasMore && stack.Top - first < MaxPendingValues; hasMore = SkipComma(isObject))
        {
            if (isObject) stack.Push(ParseKey());
            stack.Push(ParseValue());
        }

        LuaTable table = TableOf(stack.Values.AsSpan(first, stack.Top - first), isObject);
        stack.Top = first;
        for (int index = MaxPendingValues + 1; hasMore; hasMore = SkipComma(isObject))
            table.Set(isObject ? ParseKey() : (LuaValue)index++, ParseValue(), budget);

        depth--;
        return table;
    }

    /// <summary>Gives a table the sizes that growth would give it, because <c>#</c> depends on them once the table has holes.</summary>
    private readonly LuaTable TableOf(ReadOnlySpan<LuaValue> values, bool isObject)
    {
        if (!isObject || values.IsEmpty)
        {
            LuaTable items = run.NewTable((int)BitOperations.RoundUpToPowerOf2((uint)values.Length));
            items.SetItems(0, values, budget);
            return items;
        }

        LuaTable fields = run.NewTable(0, values.Length / 2);
        for (int i = 0; i < values.Length; i += 2) fields.SetField(values[i].Text!, values[i + 1], budget);
        fields.TrimFields(budget); // a key may have come twice
        return fields;
    }

    /// <summary>Advances to the next element. Returns false at the end of the table.</summary>
    private bool SkipComma(bool isObject)
    {
        if (!TrySkip(','))
        {
            if (Advance() == (isObject ? '}' : ']')) return false;
            if (token != ',') throw Unexpected(isObject ? "comma or object end" : "comma or array end");
        }

        Advance();
        return true;
    }

    private LuaString ParseKey()
    {
        LuaString key = token == Scalar && scalar.Text is { } text ? text : throw Unexpected("object key string");
        if (!TrySkip(':') && Advance() != ':') throw Unexpected("colon");
        Advance();
        return key;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TrySkip(char separator)
    {
        if (ByteAt(position) != separator) return false;
        budget.Charge(Cost.CodecValue / 2);
        position++;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private readonly int ByteAt(int index) => (uint)index < (uint)bytes.Length ? bytes[index] : 0;

    private int Advance()
    {
        int spaces = ByteAt(position) > ' ' ? 0 : CountSpaces();
        budget.Charge((Cost.CodecValue / 2) + spaces);
        tokenStart = position += spaces;
        int c = ByteAt(position);
        if (c == '"') return token = TokenOf(ReadText());
        if (c is '{' or '}' or '[' or ']' or ':' or ',') position++;
        else if (c != 0) return token = TokenOf(ReadWord());
        return token = c;
    }

    private readonly int CountSpaces() => Rest is [(byte)' ', > (byte)' ', ..] ? 1
        : Rest.IndexOfAnyExcept(" \t\n\r"u8) is >= 0 and int count ? count : Rest.Length;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private int TokenOf(string? wrong)
    {
        if (wrong is null) return Scalar;
        fault = wrong;
        return Invalid;
    }

    /// <summary>Reads a scalar that is no string. Returns what is wrong with it, or null.</summary>
    private string? ReadWord()
    {
        if (settings.DecodesInvalidNumbers != 0 && ShortDecimal.ParsePrefix(Rest, out double number) is > 0 and int length)
        {
            budget.Charge(LuaNumber.WorkToParseShort(length));
            (scalar, position) = (number, position + length);
            return null;
        }

        return Skip("true"u8, true) || Skip("false"u8, false) || Skip("null"u8, LuaValue.Null) ? null : ReadNumber();
    }

    private string? ReadNumber()
    {
        bool isBeyondJson = IsBeyondJson(Rest), isForbidden = isBeyondJson && settings.DecodesInvalidNumbers == 0;
        if (Rest[0] != '-' && !char.IsAsciiDigit((char)Rest[0]) && (isForbidden || !isBeyondJson)) return "invalid token";

        // A number ends at the latest where its value ends, so that is the length to charge.
        int most = Rest.IndexOfAny(",]} "u8) is >= 0 and int end ? end : Rest.Length;
        budget.Charge(LuaNumber.WorkToParse(Rest[..most]));
        int length = LuaNumber.ParsePrefix(Rest[..most], out double number);
        if (isForbidden || length == 0) return "invalid number";
        (scalar, position) = (number, position + length);
        return null;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool Skip(ReadOnlySpan<byte> word, LuaValue value)
    {
        if (!Rest.StartsWith(word)) return false;
        (scalar, position) = (value, position + word.Length);
        return true;
    }

    /// <summary>Reads a string. Returns what is wrong with it, or null.</summary>
    private string? ReadText()
    {
        int start = ++position, length = SkipPlain().Length;
        if (ByteAt(position) != '"') return ReadEscapedText(bytes.Slice(start, length));
        bool isKey = ByteAt(++position) == ':';
        scalar = isKey && length <= MaxRecentKeyBytes ? KeyAt(start, length) : run.Slice(source, start, length);
        return null;
    }

    /// <summary>Shares one string among the records that repeat a key, so that the key is allocated and hashed once.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private LuaString KeyAt(int start, int length)
    {
        ReadOnlySpan<byte> name = bytes.Slice(start, length);
        int place = (bytes[start] * 5) + (bytes[start + (length / 2)] * 3) + bytes[start + length - 1] + (length * 11);
        ref LuaString? recent = ref recentKeys[place & (RecentKeys.Count - 1)];
        return recent is not null && name.SequenceEqual(recent.Bytes) ? recent : recent = run.Slice(source, start, length);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ReadOnlySpan<byte> SkipPlain()
    {
        ReadOnlySpan<byte> rest = Rest;
        int length = rest.IndexOfAny((byte)'"', (byte)'\\', (byte)0) is >= 0 and int end ? end : rest.Length;
        budget.Charge(Cost.Lookup + length);
        position += length;
        return rest[..length];
    }

    private string? ReadEscapedText(ReadOnlySpan<byte> plain)
    {
        for (TextBuilder text = unescaped ??= new TextBuilder(budget); ByteAt(position) != 0; plain = SkipPlain())
        {
            text.Append(plain);
            if (ByteAt(position) == '"')
            {
                (scalar, position) = (text.Take(run), position + 1);
                return null;
            }

            if (ReadEscape(text) is { } wrong) return wrong;
        }

        return "unexpected end of string";
    }

    private string? ReadEscape(TextBuilder text)
    {
        if (ByteAt(position + 1) is not 'u' and int c)
        {
            int meant = c switch { '"' or '\\' or '/' => c, 'b' => '\b', 't' => '\t', 'n' => '\n', 'f' => '\f', 'r' => '\r', _ => 0 };
            if (meant == 0) return "invalid escape code";
            text.Append(meant);
            position += 2;
            return null;
        }

        budget.Charge(Cost.CodecValue);
        int unit = CodeUnit(Rest);
        if (!Rune.TryCreate(unit, out Rune rune) && (unit < 0 || !Rune.TryCreate((char)unit, (char)CodeUnit(Rest[6..]), out rune)))
            return "invalid unicode escape code";
        rune.EncodeToUtf8(text.Extend(rune.Utf8SequenceLength));
        position += 6 * rune.Utf16SequenceLength;
        return null;
    }

    /// <summary>A key replaces the one in its place. So keys that collide only lose the sharing, and the places need no secret.</summary>
    [InlineArray(Count)]
    private struct RecentKeys
    {
        public const int Count = 64;

        private LuaString? first;
    }
}
