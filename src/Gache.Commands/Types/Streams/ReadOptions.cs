namespace Gache.Commands.Types.Streams;

/// <summary>The arguments of <c>XREAD</c> or <c>XREADGROUP</c>.</summary>
internal struct ReadOptions
{
    /// <summary>Reads the arguments. The command's name tells which of the two it is.</summary>
    public ReadOptions(in RespArgs args)
    {
        bool isOfGroup = args.Is(0, "XREADGROUP"u8);
        Most = long.MaxValue;
        for (int at = 1; at < args.Count && Error is null && Keys.Count == 0; at++) Error = ReadOption(args, ref at, isOfGroup);
        Error ??= Keys.Count == 0 ? CommandErrors.Syntax : isOfGroup && GroupAt == 0 ? "ERR Missing GROUP option for XREADGROUP" : null;
    }

    /// <summary>The error in the options; null if there is none.</summary>
    public string? Error { get; }

    /// <summary>The keys. As many ids follow them.</summary>
    public KeyIndexes Keys { get; private set; }

    /// <summary>The most entries from each stream.</summary>
    public long Most { get; private set; }

    /// <summary>The milliseconds of <c>BLOCK</c>; null without that option.</summary>
    public long? Timeout { get; private set; }

    /// <summary>The milliseconds of <c>CLAIM</c>; null without that option.</summary>
    public long? MinIdle { get; private set; }

    /// <summary>The index of the group's name, which the consumer's name follows; 0 if there is none.</summary>
    public int GroupAt { get; private set; }

    /// <summary>True if delivered entries do not become pending.</summary>
    public bool SkipsAcknowledgement { get; private set; }

    /// <summary>Returns the id that belongs to a key.</summary>
    public readonly ReadOnlySpan<byte> IdOf(in RespArgs args, int keyIndex) => args.Span(keyIndex + Keys.Count);

    private static string OnlyOfGroup(string option) =>
        $"ERR The {option} option is only supported by XREADGROUP. You called XREAD instead.";

    private string? ReadOption(in RespArgs args, ref int at, bool isOfGroup)
    {
        int left = args.Count - at - 1;
        if (left > 0 && args.Is(at, "BLOCK"u8))
        {
            if (!Numbers.TryParse(args.Span(++at), out long timeout)) return "ERR timeout is not an integer or out of range";
            Timeout = timeout;
            return timeout < 0 ? "ERR timeout is negative" : timeout >= long.MaxValue / 2 ? "ERR timeout is out of range" : null;
        }

        if (left > 0 && args.Is(at, "CLAIM"u8))
        {
            if (!isOfGroup) return OnlyOfGroup("CLAIM");
            if (!Numbers.TryParse(args.Span(++at), out long idle)) return "ERR min-idle-time is not an integer or out of range";
            MinIdle = idle;
            return idle < 0 ? "ERR min-idle-time must be a positive integer" : null;
        }

        if (left > 0 && args.Is(at, "COUNT"u8))
        {
            if (!Numbers.TryParse(args.Span(++at), out long count)) return CommandErrors.NotANumber;
            Most = count > 0 ? count : long.MaxValue;
            return null;
        }

        if (left > 0 && args.Is(at, "STREAMS"u8))
        {
            Keys = new KeyIndexes(at + 1, at + 1 + (left / 2));
            (string name, string ids) = isOfGroup ? ("xreadgroup", "an ID or '>'") : ("xread", "an ID, '+', or '$'");
            return left % 2 == 0
                ? null
                : $"ERR Unbalanced '{name}' list of streams: for each stream key {ids} must be specified.";
        }

        if (left > 1 && args.Is(at, "GROUP"u8))
        {
            (GroupAt, at) = (at + 1, at + 2);
            return isOfGroup ? null : OnlyOfGroup("GROUP");
        }

        if (!args.Is(at, "NOACK"u8)) return CommandErrors.Syntax;
        SkipsAcknowledgement = true;
        return isOfGroup ? null : OnlyOfGroup("NOACK");
    }
}
