using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Unicode;

namespace Gache.Json;

/// <summary>Checks JSON in one pass. It copies nothing before it meets the first bytes that are not canonical.</summary>
[SkipLocalsInit]
internal ref struct Canonicalizer(ReadOnlySpan<byte> text, Span<uint> hashes, JsonBudget budget)
{
    private const int MaxHashes = 512;
    private const int BytesPerCharge = 16 * 1024;
    private const int CostOfByte = 4;
    private const string OverBudget = "the text takes too long to read";

    private readonly ReadOnlySpan<byte> input = text;

    /// <summary>A stack with the hashes of the names in all open objects.</summary>
    private readonly Span<uint> names = hashes;

    private ArrayBufferWriter<byte>? output;
    private int at;
    private int copied; // the output stands for the input before this index
    private int charged;
    private int nameCount;
    private bool mayRepeatNames;
    private string? mistake;

    private readonly char Next => (uint)at < (uint)input.Length ? (char)input[at] : '\0';

    /// <summary>Returns the error, or null if the input is valid. Then the output is null if the input is canonical.</summary>
    public static string? Run(ReadOnlySpan<byte> input, JsonBudget budget, out ArrayBufferWriter<byte>? output)
    {
        var reader = new Canonicalizer(input, stackalloc uint[MaxHashes], budget);
        bool isValid = reader.ReadAll();
        output = reader.output;
        if (isValid) return null;
        ReadOnlySpan<byte> before = input[..reader.at];
        return $"{reader.mistake} at line {before.Count((byte)'\n') + 1} column {reader.at - before.LastIndexOf((byte)'\n')}";
    }

    private bool ReadAll()
    {
        if (!Utf8.IsValid(input))
        {
            while (Rune.DecodeFromUtf8(input[at..], out _, out int length) == OperationStatus.Done) at += length;
            return Fail("invalid UTF-8");
        }

        if (input.StartsWith(Encoding.UTF8.Preamble))
        {
            at = Encoding.UTF8.Preamble.Length;
            Replace(0, default);
        }

        if (!ReadValue(depth: 0)) return false;
        SkipBlanks();
        if (at < input.Length) return Fail("trailing characters");
        output?.Write(input[copied..]);
        if (mayRepeatNames)
        {
            ReadOnlySpan<byte> minified = output is null ? input : output.WrittenSpan;
            output = new ArrayBufferWriter<byte>(minified.Length);
            MembersByName.WriteWithUniqueNames(minified, output, budget);
        }

        return Charge();
    }

    private bool ReadValue(int depth)
    {
        if (at - charged > BytesPerCharge && !Charge()) return false;
        return SkipBlanks() switch
        {
            '"' => ReadString(),
            '{' => ReadContainer('}', depth + 1),
            '[' => ReadContainer(']', depth + 1),
            '-' or (>= '0' and <= '9') => ReadNumber(),
            _ => Take("true"u8) || Take("false"u8) || Take("null"u8) || Fail("expected value"),
        };
    }

    private bool ReadContainer(char closing, int depth)
    {
        if (depth > JsonText.MaxDepth) return Fail("recursion limit exceeded: more than 128 levels");
        at++;
        if (TakeToken(closing)) return true;
        int firstName = nameCount;
        do
        {
            if (closing == '}' && !ReadName(firstName)) return false;
            if (!ReadValue(depth)) return false;
        }
        while (TakeToken(','));

        nameCount = firstName;
        return TakeToken(closing) || Fail(closing == '}' ? "expected `,` or `}`" : "expected `,` or `]`");
    }

    private bool ReadName(int firstName)
    {
        if (SkipBlanks() != '"') return Fail("key must be a string");
        int start = at;
        if (!ReadString()) return false;

        // The hash is of the input, so it says nothing about a name that got another spelling.
        uint hash = HashOf(start);
        if (mayRepeatNames || copied > start || nameCount == MaxHashes || names[firstName..nameCount].Contains(hash)) mayRepeatNames = true;
        else names[nameCount++] = hash;
        return TakeToken(':') || Fail("expected `:`");
    }

    private readonly uint HashOf(int start)
    {
        uint hash = 0;
        ReadOnlySpan<byte> rest = input[(start + 1)..(at - 1)];
        for (; rest.Length >= sizeof(uint); rest = rest[sizeof(uint)..])
            hash = BitOperations.Crc32C(hash, BinaryPrimitives.ReadUInt32LittleEndian(rest));

        foreach (byte one in rest) hash = BitOperations.Crc32C(hash, one);
        return hash;
    }

    private bool ReadString()
    {
        for (at++; ;)
        {
            at = ValueEnds.OfPlainBytes(input, at);
            if (Take('"')) return true;
            if (Next != '\\') return Fail(at == input.Length ? "expected `\"`" : "control character in a string");
            if (!ReadEscape()) return false;
        }
    }

    private bool ReadEscape()
    {
        int start = at;
        at += Escapes.Read(input[at..], out Rune character);
        if (at == start) return Fail("invalid escape");
        Replace(start, Escapes.Spell(character, stackalloc byte[Escapes.MaxBytes]));
        return at - charged <= BytesPerCharge || Charge();
    }

    private bool ReadNumber()
    {
        int start = at;
        bool isNegative = Take('-');
        bool startsWithZero = Next == '0';
        int digits = SkipDigits();
        if (digits == 0 || (startsWithZero && digits > 1)) return Fail("invalid number");
        bool isCanonical = digits <= 18 && !(isNegative && startsWithZero);
        if (Take('.'))
        {
            bool isTiny = startsWithZero && input[at..].StartsWith("00000"u8);
            int decimals = SkipDigits();
            if (decimals == 0) return Fail("invalid number");

            // A double keeps any 15 digits.
            isCanonical = digits + decimals <= 15 && !isTiny && (decimals == 1 || input[at - 1] != '0');
        }

        if (!Take('e') && !Take('E')) return isCanonical || Respell(start);
        if (Next is '+' or '-') at++;
        return SkipDigits() > 0 ? Respell(start) : Fail("invalid number");
    }

    private bool Respell(int start)
    {
        ReadOnlySpan<byte> number = input[start..at];
        if (JsonText.TryGetInteger(number, out long integer) && integer != 0) return true;
        if (ulong.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out _)) return true;
        double value = JsonText.NumberOf(number);
        if (!double.IsFinite(value)) return Fail("number out of range");
        Replace(start, NumberText.Of(value, stackalloc byte[NumberText.MaxBytes]));
        return budget.TrySpend(8 * JsonBudget.ValueCost) || Fail(OverBudget);
    }

    private int SkipDigits()
    {
        int start = at;
        while (char.IsAsciiDigit(Next)) at++;
        return at - start;
    }

    /// <summary>Drops white space, and returns the next character.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private char SkipBlanks() => Next is > ' ' and char next ? next : DropBlanks();

    private char DropBlanks()
    {
        int start = at;
        while (Next is ' ' or '\t' or '\r' or '\n') at++;
        if (at > start) Drop(start);
        return Next;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool TakeToken(char wanted) => Take(wanted) || (SkipBlanks() == wanted && Take(wanted));

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool Take(char wanted)
    {
        if (Next != wanted) return false;
        at++;
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private bool Take(ReadOnlySpan<byte> word)
    {
        if (!input[at..].StartsWith(word)) return false;
        at += word.Length;
        return true;
    }

    /// <summary>Replaces the input from an index to the present one.</summary>
    private void Replace(int start, scoped ReadOnlySpan<byte> canonical)
    {
        if (!input[start..at].SequenceEqual(canonical)) Drop(start).Write(canonical);
    }

    private ArrayBufferWriter<byte> Drop(int start)
    {
        output ??= new ArrayBufferWriter<byte>(input.Length);
        input[copied..start].CopyTo(output.GetSpan(start - copied));
        output.Advance(start - copied);
        copied = at;
        return output;
    }

    private bool Charge()
    {
        long bytes = at - charged;
        charged = at;
        return budget.TrySpend(JsonBudget.ValueCost + (CostOfByte * bytes)) || Fail(OverBudget);
    }

    private bool Fail(string why)
    {
        mistake = why;
        return false;
    }
}
