using System.Text;
using Gache.Commands.Acl;

namespace Gache.Commands;

/// <summary>Hints for Redis commands that gache does not have: what to use instead.</summary>
public static class MissingCommands
{
    /// <summary>The hint for a replica of Redis.</summary>
    public const string NoReplicas = "gache cannot be the primary of a Redis replica. To copy the keys, use gache export";

    /// <summary>The hint for commands of modules.</summary>
    public const string NoModules = "gache loads no modules, and does not have this command built in";

    /// <summary>The hint for commands and documents that need the setting <c>json</c>.</summary>
    public const string JsonIsOff = "JSON and search are off in this cluster. To turn them on, send CONFIG SET json yes";

    private static readonly (string Instead, string Names)[] Table =
    [
        (NoModules, "VADD VCARD VDIM VEMB VGETATTR VINFO VISMEMBER VLINKS VRANDMEMBER VREM VSETATTR VSIM"),
        ("gache stores the database number in each key, so databases cannot be swapped. Let clients SELECT the other database",
            "SWAPDB"),
        ("use gache backup and restore", "SAVE BGSAVE BGREWRITEAOF"),
        ("use DUMP and RESTORE, or gache export --to", "MIGRATE"),
        ("send Sentinel commands to a node's --sentinel-port", "SENTINEL"),
        ("gache manages replication and failover itself. Clients can connect to any node", "REPLICAOF SLAVEOF FAILOVER"),
        (NoReplicas, "PSYNC"),
        ("this command works on Redis's internals, which gache does not have. Use MONITOR, SLOWLOG or /metrics", "DEBUG"),
        ("stop the process instead. Only gache --temporary and gache redis-server support this command", "SHUTDOWN"),
    ];

    private static readonly Dictionary<string, string> ByName =
        Table.SelectMany(static row => row.Names.Split(' ').Select(name => (name, row.Instead))).ToDictionary();

    /// <summary>Further commands of Redis 7 and 8, and of Valkey, that gache does not have.</summary>
    private static readonly string[] WithoutHint =
    [
        "LOLWUT", "PFDEBUG", "PFSELFTEST", "RESTORE-ASKING", "XNACK", "XCFGSET", "XIDMPRECORD",
    ];

    /// <summary>Returns the name of a missing command that a Redis server would execute; null for any other name.</summary>
    /// <param name="name">The name in upper case. It is never returned unless it is in a table here.</param>
    public static string? FindInRedis(string name) => name.Contains('.', StringComparison.Ordinal) ? "a module's command"
        : name != "SENTINEL" && (ByName.ContainsKey(name) || WithoutHint.Contains(name)) ? name // libraries probe for a Sentinel
        : null;

    /// <summary>Returns the names of the commands that have a hint.</summary>
    public static IEnumerable<string> Names => ByName.Keys;

    /// <summary>Returns the error for a command that gache does not have. Clients look for its first words.</summary>
    public static RespError ErrorOf(in RespArgs args, bool isTurnedOff = false) =>
        HintFor(args, isTurnedOff, out string name) is { } instead
        ? Unknown(name, $"ERR unknown command '{name}': {instead}")
        : Unknown(name, $"ERR unknown command '{name}'; COMMAND lists the supported commands");

    /// <summary>Returns the error for a command that a script cannot call. Clients look for the phrases of Redis.</summary>
    internal static RespError ErrorInScript(in RespArgs args, bool isTurnedOff = false) =>
        HintFor(args, isTurnedOff, out string name) is { } instead
        ? Unknown(name, $"ERR Unknown Redis command called from script: '{name}': {instead}.")
        : Unknown(name, $"ERR Unknown Redis command called from script, or this command is not allowed from script: '{name}'");

    private static RespError Unknown(string name, string text) => new(ErrorKind.UnknownCommand, text) { Command = name };

    private static string? HintFor(in RespArgs args, bool isTurnedOff, out string name)
    {
        ReadOnlySpan<byte> given = args.Span(0).TrimEnd(RenamedCommands.OffMark);
        name = Encoding.UTF8.GetString(given[..Math.Min(given.Length, CommandErrors.ShownNameBytes)]);
        if (isTurnedOff) return JsonIsOff;
        if (given.Length < args.Span(0).Length) return "this command name is turned off by rename-command in the server's settings";
        if (name.StartsWith("FT.", StringComparison.OrdinalIgnoreCase))
        {
            bool isMissing = AclCommand.Find(name) is null;
            return isMissing ? Search.Catalog.RefusalOf(given)["ERR ".Length..] : "scripts cannot search. Send it from the client";
        }

        return name.Contains('.', StringComparison.Ordinal) ? NoModules : ByName.GetValueOrDefault(name.ToUpperInvariant()); // as BF.ADD
    }
}
