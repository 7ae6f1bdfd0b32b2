using System.Buffers;
using System.Buffers.Binary;
using System.Formats.Cbor;
using System.Globalization;
using System.Text;
using Gache.Json;

namespace Gache.Rdb.Reading;

/// <summary>Turns a document of Redis 8.8 into the text that its <c>JSON.GET</c> gives.</summary>
/// <remarks>An array whose numbers have one type is a tagged string of little-endian numbers (RFC 8746).</remarks>
internal sealed class CborDocument(RdbInput input, byte[] bytes)
{
    private const ulong Float16 = 84, Float32 = 85, Float64 = 86, BrainFloat16 = 0x10000;

    /// <summary>The reader's caller refuses a deep document by its key. Only a much deeper one ends the file.</summary>
    private const int MaxDepth = 4 * JsonText.MaxDepth;

    private const int BytesOfValue = 32;

    private readonly CborReader reader = new(bytes, CborConformanceMode.Lax);
    private readonly ArrayBufferWriter<byte> text = new();

    /// <summary>Returns the text.</summary>
    /// <exception cref="RdbException">The bytes are no document.</exception>
    public byte[] ToText()
    {
        try
        {
            CopyValue();
            return text.WrittenSpan.ToArray();
        }
        catch (Exception fault) when (fault is CborContentException or InvalidOperationException or OverflowException)
        {
            throw Damaged();
        }
    }

    /// <summary>Returns the number with the fewest digits that a 16-bit float reads as this one.</summary>
    private static double Shortest(double number, Func<double, double> narrow)
    {
        for (int digits = 1; digits <= 5 && double.IsNormal(number); digits++)
        {
            int exponent = (int)Math.Floor(Math.Log10(Math.Abs(number))) + 1 - digits;
            double scaled = exponent < 0 ? number * Math.Pow(10, -exponent) : number / Math.Pow(10, exponent);
            double rounded = Parse($"{Math.Round(scaled, MidpointRounding.AwayFromZero)}e{exponent}");
            if (narrow(rounded) == number) return rounded;
        }

        return number;
    }

    private static double Parse(FormattableString number) =>
        double.Parse(FormattableString.Invariant(number), CultureInfo.InvariantCulture);

    /// <summary>Rounds to the upper 16 bits of a float. A tie goes to the even one.</summary>
    private static double ToBrainFloat(double number)
    {
        uint bits = BitConverter.SingleToUInt32Bits((float)number);
        return BitConverter.UInt32BitsToSingle((bits + 0x7FFF + ((bits >> 16) & 1)) & 0xFFFF_0000);
    }

    private static double FloatOf(ulong tag, ReadOnlySpan<byte> number) => tag switch
    {
        Float64 => BinaryPrimitives.ReadDoubleLittleEndian(number),
        Float32 => Parse($"{BinaryPrimitives.ReadSingleLittleEndian(number)}"),
        Float16 => Shortest((double)BinaryPrimitives.ReadHalfLittleEndian(number), static wide => (double)(Half)wide),
        _ => Shortest(BitConverter.Int32BitsToSingle(BinaryPrimitives.ReadUInt16LittleEndian(number) << 16), ToBrainFloat),
    };

    private RdbException Damaged() => input.Damaged("a JSON document");

    private void CopyValue()
    {
        input.Use(BytesOfValue);
        switch (reader.PeekState())
        {
            case CborReaderState.StartArray when reader.CurrentDepth < MaxDepth:
                reader.ReadStartArray();
                CopyChildren("[]"u8, CborReaderState.EndArray);
                reader.ReadEndArray();
                break;
            case CborReaderState.StartMap when reader.CurrentDepth < MaxDepth:
                reader.ReadStartMap();
                CopyChildren("{}"u8, CborReaderState.EndMap);
                reader.ReadEndMap();
                break;
            case CborReaderState.Tag:
                CopyNumbers((ulong)reader.ReadTag(), reader.ReadDefiniteLengthByteString().Span);
                break;
            case CborReaderState.TextString:
                CopyString();
                break;
            case CborReaderState.UnsignedInteger:
                WriteInteger(reader.ReadUInt64());
                break;
            case CborReaderState.NegativeInteger:
                WriteInteger(reader.ReadInt64());
                break;
            case CborReaderState.HalfPrecisionFloat or CborReaderState.SinglePrecisionFloat or CborReaderState.DoublePrecisionFloat:
                JsonText.WriteNumber(reader.ReadDouble(), text);
                break;
            case CborReaderState.Boolean:
                text.Write(reader.ReadBoolean() ? "true"u8 : "false"u8);
                break;
            case CborReaderState.Null:
                reader.ReadNull();
                text.Write("null"u8);
                break;
            default:
                throw Damaged();
        }
    }

    private void CopyChildren(ReadOnlySpan<byte> brackets, CborReaderState end)
    {
        text.Write(brackets[..1]);
        for (bool isFirst = true; reader.PeekState() != end; isFirst = false)
        {
            if (!isFirst) text.Write(","u8);
            if (end == CborReaderState.EndMap)
            {
                CopyString();
                text.Write(":"u8);
            }

            CopyValue();
        }

        text.Write(brackets[1..]);
    }

    private void CopyString()
    {
        ReadOnlySpan<byte> plain = reader.ReadDefiniteLengthTextStringBytes().Span;
        input.Use((plain.ContainsAnyInRange((byte)0, (byte)31) ? 6L : 2L) * plain.Length); // with its escapes
        JsonText.WriteString(plain, text);
    }

    private void CopyNumbers(ulong tag, ReadOnlySpan<byte> numbers)
    {
        const ulong SignedBit = 8;
        int width = tag switch
        {
            64 or 72 => 1,
            69 or 77 or Float16 or BrainFloat16 => 2,
            70 or 78 or Float32 => 4,
            71 or 79 or Float64 => 8,
            _ => throw Damaged(),
        };
        if (numbers.Length % width != 0) throw Damaged();
        text.Write("["u8);
        for (int at = 0; at < numbers.Length; at += width)
        {
            input.Use(BytesOfValue);
            if (at > 0) text.Write(","u8);
            ReadOnlySpan<byte> number = numbers.Slice(at, width);
            if (tag >= Float16) JsonText.WriteNumber(FloatOf(tag, number), text);
            else WriteInteger(IntegerOf(number, isSigned: (tag & SignedBit) != 0));
        }

        text.Write("]"u8);
    }

    private static Int128 IntegerOf(ReadOnlySpan<byte> number, bool isSigned)
    {
        Int128 value = isSigned && (sbyte)number[^1] < 0 ? -1 : 0;
        for (int i = number.Length - 1; i >= 0; i--) value = (value << 8) | number[i];
        return value;
    }

    private void WriteInteger(Int128 number) => Encoding.UTF8.GetBytes(number.ToString(CultureInfo.InvariantCulture), text);
}
