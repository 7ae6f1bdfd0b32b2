using System.Diagnostics.CodeAnalysis;

namespace Gache.Commands;

/// <summary>An error for a Redis client. The client gets the text, and gache decides by the kind. See DESIGN.md.</summary>
/// <param name="Kind">The kind.</param>
/// <param name="Text">The text. Its first word is the code that clients look at.</param>
public sealed record RespError(ErrorKind Kind, string Text)
{
    /// <summary>For <see cref="ErrorKind.UnknownCommand"/>: the beginning of the name that the client gave. Otherwise null.</summary>
    public string? Command { get; init; }

    /// <summary>The first word, such as <c>MOVED</c>. It is empty if a script has made the error.</summary>
    public ReadOnlySpan<char> Code => Kind == ErrorKind.OfScript ? default : CodeOf(Text);

    /// <summary>True if the command was not executed, and may succeed later.</summary>
    public bool IsTemporary => AsksToRepeat(Code);

    /// <summary>Makes an error from a mere text, as <see cref="FromString"/> does. Null stays null.</summary>
    [return: NotNullIfNotNull(nameof(text))]
    public static implicit operator RespError?(string? text) => text is null ? null : FromString(text);

    /// <summary>Returns the error whose kind follows from its code alone. With the code <c>ERR</c> it is an ordinary one.</summary>
    public static RespError FromString(string text)
    {
        ErrorKind kind = CodeOf(text) switch
        {
            "OOM" => ErrorKind.MemoryFull,
            "MISCONF" => ErrorKind.DiskFull,
            "CROSSSLOT" => ErrorKind.CrossShard,
            "TRYAGAIN" or "CLUSTERDOWN" => ErrorKind.Unavailable,
            _ => ErrorKind.Ordinary,
        };
        return new RespError(kind, text);
    }

    /// <summary>Returns the first word of an error's text.</summary>
    public static ReadOnlySpan<char> CodeOf(string text) =>
        text.AsSpan(0, text.IndexOf(' ', StringComparison.Ordinal) is var end and >= 0 ? end : text.Length);

    /// <summary>Returns the same error with more words at its end.</summary>
    public RespError FollowedBy(string words) => this with { Text = Text + words };

    /// <summary>Returns the text.</summary>
    public override string ToString() => Text;

    /// <summary>Returns true for a code after which clients send a command again.</summary>
    internal static bool AsksToRepeat(ReadOnlySpan<char> code) => code is "TRYAGAIN" or "CLUSTERDOWN" or "LOADING";
}
