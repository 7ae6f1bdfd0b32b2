using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Node.Commands;

namespace Gache.Simulation.Redis;

/// <summary>A reply in version 2 of the protocol, as a client gets it.</summary>
/// <param name="Wire">The bytes of the reply.</param>
internal sealed record RedisReply(string Wire)
{
    private static readonly string[] Refusals =
    [
        "TRYAGAIN", "CLUSTERDOWN", "LOADING", "CROSSSLOT", "ERR the shard's leader failed",
        "MISCONF the disk of a voter", // it could not create a scratch file
        "ERR invalid expire time: 10 years", // only below feature level 3
    ];

    /// <summary>The positions of the request and of its replies in the order of all events. A pipeline is one request.</summary>
    public (long Sent, long Answered) Places { get; init; }

    /// <summary>True if the command may have had an effect, or may still have one.</summary>
    public bool IsUnknown => IsError && Wire.Contains(RedisErrors.Unknown, StringComparison.Ordinal);

    /// <summary>True if the node says that the command had no effect.</summary>
    public bool IsRefused =>
        NeedsUpgrade || (IsError && Array.Exists(Refusals, code => Wire.AsSpan(1).StartsWith(code, StringComparison.Ordinal)))
        || (IsError && Wire.Contains(Gache.Commands.MissingCommands.JsonIsOff, StringComparison.Ordinal));

    /// <summary>True if the command was refused because its shard is below feature level 3.</summary>
    /// <remarks>A spare that waits for an upgrade names it in <c>LOADING</c>. That says nothing about the command.</remarks>
    public bool NeedsUpgrade =>
        IsError && Wire.Contains("cluster upgrade", StringComparison.Ordinal) && !Wire.StartsWith("-LOADING", StringComparison.Ordinal);

    /// <summary>True if the command was refused because its keys are in several shards.</summary>
    public bool IsCrossSlot => Wire.StartsWith("-CROSSSLOT", StringComparison.Ordinal);

    /// <summary>True for an invalidation, which answers no command.</summary>
    public bool IsPush => Wire[0] == '>';

    /// <summary>True for any error.</summary>
    public bool IsError => Wire[0] == '-';

    /// <summary>True if the command was executed. Its reply may be an error of its own.</summary>
    public bool IsExecuted => !IsUnknown && !IsRefused;

    /// <summary>True for a missing value, and for a transaction whose watched key has changed.</summary>
    public bool IsNull => Wire is "$-1\r\n" or "*-1\r\n";

    /// <summary>The text of a number or of a string; empty for null.</summary>
    public string Text => IsNull ? "" : Wire[0] switch
    {
        ':' or '+' => Wire[1..^2],
        '$' => Wire[(Wire.IndexOf('\n', StringComparison.Ordinal) + 1)..^2],
        _ => throw new InvalidOperationException($"a client expected a value, and got {this}"),
    };

    /// <summary>The number, also that in a string; 0 for null.</summary>
    public long Number => IsNull ? 0 : long.Parse(Text, CultureInfo.InvariantCulture);

    /// <summary>Creates an error.</summary>
    public static RedisReply Error(string text) => new($"-{text}\r\n");

    /// <summary>Creates a reply from its bytes.</summary>
    public static RedisReply Of(ReadOnlySpan<byte> bytes) => new(Encoding.Latin1.GetString(bytes));

    /// <summary>Returns the elements of an array.</summary>
    public RedisReply[] Items()
    {
        if (Wire[0] != '*' || IsNull) throw new InvalidOperationException($"a client expected an array, and got {this}");
        ReadOnlySpan<byte> rest = Encoding.Latin1.GetBytes(Wire);
        var items = new RedisReply[Replies.TakeHead(ref rest)];
        for (int i = 0; i < items.Length; i++) items[i] = Of(Replies.Take(ref rest)) with { Places = Places };
        return items;
    }

    /// <inheritdoc/>
    public override string ToString() => Wire.Replace("\r\n", " ", StringComparison.Ordinal).TrimEnd();
}
