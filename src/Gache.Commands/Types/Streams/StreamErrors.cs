using System.Text;

namespace Gache.Commands.Types.Streams;

/// <summary>Errors of commands on streams, with the texts of Redis.</summary>
internal static class StreamErrors
{
    /// <summary>The command needs the key.</summary>
    public const string NoKey = "ERR no such key";

    /// <summary><c>XREADGROUP</c> got the id <c>$</c>.</summary>
    public const string LastIdInGroup = "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this "
        + "consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.";

    /// <summary><c>XREAD</c> got the id <c>&gt;</c>.</summary>
    public const string NewIdWithoutGroup =
        "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.";

    /// <summary>No error has room for more of an argument.</summary>
    private const int MaxShownBytes = 1_024;

    /// <summary>Returns the error for a missing key or group, given their indexes.</summary>
    public static string NoKeyOrGroup(in RespArgs args, int keyAt, int groupAt) =>
        $"NOGROUP No such key '{Shown(args, keyAt)}' or consumer group '{Shown(args, groupAt)}'";

    /// <summary>Returns the error of a subcommand whose key lacks the group.</summary>
    public static string NoGroup(in RespArgs args) => $"NOGROUP No such consumer group '{Shown(args, 3)}' for key name '{Shown(args, 2)}'";

    /// <summary>Returns the error for wrong options of a subcommand.</summary>
    public static string WrongOptions(in RespArgs args) =>
        $"ERR unknown subcommand or wrong number of arguments for '{Shown(args, 1)}'. Try {args.Text(0).ToUpperInvariant()} HELP.";

    /// <summary>Returns an argument as an error quotes it.</summary>
    public static string Shown(in RespArgs args, int index) =>
        Encoding.UTF8.GetString(args.Span(index)[..Math.Min(args.Span(index).Length, MaxShownBytes)]);
}
