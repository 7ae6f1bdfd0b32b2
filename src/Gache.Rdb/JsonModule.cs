using Gache.Rdb.Reading;
using Gache.Rdb.Writing;
using Gache.Store;

namespace Gache.Rdb;

/// <summary>Reads and writes the values of RedisJSON: the id of the type, one tagged string, and an end tag.</summary>
internal static class JsonModule
{
    /// <summary>The name <c>ReJSON-RL</c>, with six bits for each character. The lowest ten bits of an id hold its version.</summary>
    private const ulong Name = 0x45E2_5238_DF91_2C00;

    private const ulong EarlyText = Name | 2, Text = Name | 3, Cbor = Name | 4;
    private const int EndTag = 0, StringTag = 5;

    /// <summary>Begins the value of any module. It passes over all but documents.</summary>
    public static RdbValue Open(RdbInput input)
    {
        ulong id = input.ReadNumber();
        if (id is EarlyText or Text or Cbor) return new(ValueKind.Json, Read(input, isCbor: id == Cbor));
        string name = ForeignValues.SkipModule(input, id);
        return new(null, [], (id ^ Name) < 1 << 10 ? $"{name} in version {id ^ Name}" : name);
    }

    /// <summary>Writes a document as text, which RedisJSON 2.0 and all later versions read.</summary>
    public static void Write(RdbOutput output, ReadOnlySpan<byte> text)
    {
        output.WriteNumber((long)Text);
        output.WriteNumber(StringTag);
        output.WriteString(text);
        output.WriteNumber(EndTag);
    }

    private static IEnumerable<RdbItem> Read(RdbInput input, bool isCbor)
    {
        if (input.ReadCount() != StringTag) throw input.Damaged("a JSON document");
        byte[] bytes = input.ReadString();
        ForeignValues.SkipTagged(input);
        yield return new RdbElement(isCbor ? new CborDocument(input, bytes).ToText() : bytes);
    }
}
