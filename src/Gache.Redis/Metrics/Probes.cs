using Gache.Commands;

namespace Gache.Redis.Metrics;

/// <summary>Knows the commands with which libraries find out, on each new connection, what a server offers.</summary>
/// <remarks>They expect an error, and hide it from the program. So the alert on errors must not count it.</remarks>
internal static class Probes
{
    /// <summary>Returns true for a subcommand of <c>CLIENT</c> that libraries try, and that Redis 7 lacks, too.</summary>
    public static bool IsOfNewerServers(in RespArgs args) => args.Is(1, "MAINT_NOTIFICATIONS"u8) || args.Is(1, "CAPA"u8);

    /// <summary>Returns true if an error only tells a library that it must do without something.</summary>
    public static bool Expect(in RespArgs args, RespError error)
    {
        if (error.IsTemporary || error.Kind == ErrorKind.WrongCount) return false;
        if (args.Is(0, "HELLO"u8)) return error.Code is "NOAUTH" or "NOPROTO"; // AUTH, or an older protocol, follows
        if (args.Count == 1) return args.Is(0, "COMMAND"u8);
        if (args.Is(0, "CLIENT"u8)) return IsOfNewerServers(args) || args.Is(1, "SETINFO"u8);
        if (args.Is(0, "CLUSTER"u8))
            return args.Is(1, "SLOTS"u8) || args.Is(1, "SHARDS"u8) || args.Is(1, "NODES"u8) || args.Is(1, "INFO"u8);
        return (args.Is(0, "SENTINEL"u8) && args.Is(1, "MASTERS"u8))
            || (args.Is(0, "CONFIG"u8) && args.Is(1, "GET"u8))
            || (args.Is(0, "COMMAND"u8) && args.Is(1, "DOCS"u8));
    }
}
