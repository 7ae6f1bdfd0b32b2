using System.Text;
using System.Text.Json.Serialization;

namespace Gache.Client;

/// <summary>A key, a prefix or a value. gache stores bytes; a string converts to its UTF-8 bytes.</summary>
/// <param name="memory">The bytes. They are not copied, so do not change them while a call uses them.</param>
[JsonConverter(typeof(GacheBytesJsonConverter))]
public readonly struct GacheBytes(ReadOnlyMemory<byte> memory) : IEquatable<GacheBytes>
{
    // A lenient encoder would turn different strings into the same key.
    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>The bytes.</summary>
    public ReadOnlyMemory<byte> Memory { get; } = memory;

    /// <summary>The bytes.</summary>
    public ReadOnlySpan<byte> Span => Memory.Span;

    /// <summary>The number of bytes.</summary>
    public int Length => Memory.Length;

    /// <summary>Converts a text to UTF-8.</summary>
    /// <exception cref="ArgumentException">The text is null, or has half of a surrogate pair.</exception>
    public static implicit operator GacheBytes(string text) => new(Strict.GetBytes(text));

    /// <summary>Wraps bytes without a copy.</summary>
    public static implicit operator GacheBytes(byte[] bytes) => new(bytes ?? throw new ArgumentNullException(nameof(bytes)));

    /// <summary>Wraps bytes without a copy.</summary>
    public static implicit operator GacheBytes(ReadOnlyMemory<byte> bytes) => new(bytes);

    /// <summary>Compares the bytes.</summary>
    public static bool operator ==(GacheBytes left, GacheBytes right) => left.Equals(right);

    /// <summary>Compares the bytes.</summary>
    public static bool operator !=(GacheBytes left, GacheBytes right) => !left.Equals(right);

    /// <summary>Compares the bytes.</summary>
    public bool Equals(GacheBytes other) => Span.SequenceEqual(other.Span);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is GacheBytes other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        var hash = default(HashCode);
        hash.AddBytes(Span);
        return hash.ToHashCode();
    }

    /// <summary>Returns the bytes as UTF-8 text. Bytes that are not valid UTF-8 become U+FFFD.</summary>
    public override string ToString() => Encoding.UTF8.GetString(Span);
}
