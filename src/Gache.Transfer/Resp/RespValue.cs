using System.Globalization;
using System.Text;
using Gache.Transfer.Model;

namespace Gache.Transfer.Resp;

/// <summary>A reply in version 2 of Redis's protocol. The default value is the null reply.</summary>
internal readonly struct RespValue
{
    /// <summary>The error that stands for a reply which was dropped because of its size.</summary>
    public const string TooLarge = "a value is larger than gache can store";

    private readonly object? content; // bytes, an array, or the text of an error

    /// <summary>Creates a number.</summary>
    public RespValue(long number) => Number = number;

    /// <summary>Creates a string.</summary>
    public RespValue(byte[] bytes) => content = bytes;

    /// <summary>Creates an array.</summary>
    public RespValue(RespValue[] items) => content = items;

    /// <summary>Creates an error.</summary>
    public RespValue(string error) => content = error;

    /// <summary>The number, or null if the reply is something else.</summary>
    public long? Number { get; }

    /// <summary>The error, or null if the reply is something else.</summary>
    public string? Error => content as string;

    /// <summary>True for the null reply.</summary>
    public bool IsNull => content is null && Number is null;

    /// <summary>The bytes of a string, or the digits of a number. Empty for other replies.</summary>
    public byte[] Bytes => content as byte[] ?? (Number is { } number ? KeyItem.Digits(number) : []);

    /// <summary>The <see cref="Bytes"/> as text.</summary>
    public string Text => Encoding.UTF8.GetString(Bytes);

    /// <summary>The items of an array. Empty for other replies.</summary>
    public RespValue[] Items => content as RespValue[] ?? [];

    /// <summary>Returns the value behind a name in an array of names and values, or the null reply.</summary>
    public RespValue this[string name]
    {
        get
        {
            RespValue[] items = Items;
            for (int i = 0; i + 1 < items.Length; i += 2)
                if (Ascii.Equals(items[i].Bytes, name)) return items[i + 1];

            return default;
        }
    }

    /// <summary>Returns the number that a string holds, or null.</summary>
    public long? ParseNumber() => long.TryParse(Bytes, CultureInfo.InvariantCulture, out long number) ? number : null;

    /// <summary>Returns this reply, unless it is an error.</summary>
    /// <exception cref="BadKeyException">It is an error.</exception>
    public RespValue OrBadKey() => Error switch
    {
        null => this,
        TooLarge => throw new BadKeyException(TooLarge),
        _ => throw new BadKeyException($"the key cannot be read: {Error}"),
    };
}
