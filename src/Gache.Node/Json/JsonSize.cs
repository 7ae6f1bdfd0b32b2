using System.Text.Json;
using Gache.Commands.Types;
using Gache.Store;
using Gache.Store.Items;

namespace Gache.Node.Json;

/// <summary>The type and the size of a collection in JSON.</summary>
internal static class JsonSize
{
    /// <summary>Writes the properties <c>type</c> and <c>count</c>.</summary>
    public static void Write(Utf8JsonWriter json, CollectionSize size)
    {
        json.WriteString("type"u8, DataType.Of(size.Kind).Utf8Name);
        json.WriteNumber("count"u8, size.Count);
    }

    /// <summary>Writes these properties if a key holds a collection, packed or not.</summary>
    /// <param name="json">Where they are written.</param>
    /// <param name="head">The size of a collection that has a head, or null.</param>
    /// <param name="value">The key's value.</param>
    public static void Write(Utf8JsonWriter json, CollectionSize? head, ReadOnlySpan<byte> value)
    {
        if ((head ?? CollectionSize.Of(new PackedValue(value))) is { } size) Write(json, size);
    }
}
