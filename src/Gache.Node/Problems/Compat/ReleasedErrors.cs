using Gache.Commands;

namespace Gache.Node.Problems.Compat;

/// <summary>Finds the kind of an error that came as mere text: from a released leader, or to a tool over the Redis protocol.</summary>
/// <remarks>These texts are frozen. They are what the releases up to 0.2.0 say, so they never follow a change of today's errors.</remarks>
internal static class ReleasedErrors
{
    /// <summary>The first row that matches counts.</summary>
    private static readonly (ErrorKind Kind, string[] Beginnings)[] Rows =
    [
        (ErrorKind.ValueTooLarge,
            ["ERR a value has at most", "ERR string exceeds maximum", "ERR this list is one value", "ERR this hash is one value"]),
        (ErrorKind.NameLength, ["ERR a key has at", "ERR a channel has at most"]),
        (ErrorKind.TooMuchWork, ["ERR these commands take too long", "ERR the script takes too long", "ERR these strings are too long"]),
        (ErrorKind.TooMuchMemory, ["ERR a command, a script or a transaction may allocate", "ERR this call needs more memory"]),
        (ErrorKind.ScriptTooLarge, ["ERR the script needs more than", "ERR all libraries together"]),
        (ErrorKind.TransactionTooLarge, ["ERR a command or a transaction stores"]),
        (ErrorKind.ReplyTooLarge, ["ERR a reply has at most"]),
        (ErrorKind.Unsupported,
            ["ERR access time and frequency", "ERR this bound lies between", "ERR the new value would have the form"]),
        (ErrorKind.WrongCount, ["ERR wrong number of arguments"]),
        (ErrorKind.EndedLeader, ["ERR the shard's leader failed while it ran this command"]),
        (ErrorKind.OutcomeUnknown, ["ERR outcome unknown", "UNKNOWN "]),
        (ErrorKind.ImportEnded, ["ERR no import is unfinished"]),
        (ErrorKind.ImportTakenOver, ["ERR another command has taken the import over"]),
    ];

    /// <summary>Returns the error with this text. A script that imitates a text cannot be told apart here.</summary>
    public static RespError Read(string text)
    {
        if (Begins("ERR unknown command") || Begins("ERR Unknown Redis command"))
            return new RespError(ErrorKind.UnknownCommand, text) { Command = text.Split('\'') is [_, var quoted, ..] ? quoted : null };

        foreach ((ErrorKind kind, string[] beginnings) in Rows)
            if (Array.Exists(beginnings, Begins)) return new RespError(kind, text);

        if (!Begins("ERR ")) return RespError.FromString(text); // NOPERM may quote any words as a key
        if (Has("cluster upgrade")) return new RespError(ErrorKind.FeatureLevel, text); // after the rows: a limit may name the upgrade
        bool isUnsupported = (Begins("ERR unknown subcommand") && !Has(" Try ")) || Has("nonexistent global variable 'coroutine'");
        return new RespError(isUnsupported ? ErrorKind.Unsupported : ErrorKind.Ordinary, text);

        bool Begins(string words) => text.StartsWith(words, StringComparison.Ordinal);
        bool Has(string words) => text.Contains(words, StringComparison.Ordinal);
    }
}
