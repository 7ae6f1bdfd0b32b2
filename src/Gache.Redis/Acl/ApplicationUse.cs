using Gache.Commands;
using Gache.Node.Commands;

namespace Gache.Redis.Acl;

/// <summary>Says whether applications may send a command (P13). Each row of the table must have one.</summary>
/// <remarks>Allow a command only if it shows and changes nothing outside the caller's <see cref="Store.Scope"/>.</remarks>
internal sealed class ApplicationUse
{
    private readonly string[]? subcommands; // null for all

    private ApplicationUse(string[]? subcommands) => this.subcommands = subcommands;

    /// <summary>Applications may send the command, with all its subcommands.</summary>
    public static ApplicationUse ForApplications { get; } = new(null);

    /// <summary>Applications may not send the command.</summary>
    public static ApplicationUse NotForApplications { get; } = new([]);

    /// <summary>The feature level from which on a leader keeps the command within the caller's scope; 0 for any.</summary>
    public uint Level { get; private init; }

    /// <summary>Applications may send the command once all shards have a feature level.</summary>
    public static ApplicationUse FromLevel(uint level) => new(null) { Level = level };

    /// <summary>Applications may send these subcommands, and no others.</summary>
    public static ApplicationUse Only(params string[] subcommands) => new(subcommands);

    /// <summary>Returns true if applications may send a command or subcommand, such as <c>ACL|WHOAMI</c>.</summary>
    public bool Allows(string name) => subcommands is null
        || (name.Split('|') is [_, var subcommand] ? subcommand == "HELP" || subcommands.Contains(subcommand) : subcommands.Length > 0);

    /// <summary>Returns the error if a session is an application's, and some shard is below <see cref="Level"/>; else null.</summary>
    public RespError? ErrorOfLevel(RedisSession session, RedisCommand command)
    {
        // An application in one slot exists only at the latest of these levels.
        if (Level == 0 || session.Login.Scope is not { IsApplication: true, Slot: null }) return null;
        RedisHost host = session.Host;
        if (host.Router.LowestFeatureLevel(host.Shard) >= Level) return null;
        bool isBehind = host.Shard is not { Status.HasCaughtUp: true } && host.Router.Cluster is not { RoutesOnly: true };
        return isBehind
            ? RedisErrors.Starting
            : $"ERR {command.Name} in an application needs a newer feature level: upgrade all nodes, and run gache cluster upgrade";
    }

    /// <summary>Returns the error if an application may not send a command with these arguments; else null.</summary>
    public RespError? ErrorOf(RedisCommand command, in RespArgs args, string application)
    {
        if (subcommands is null) return null;
        string name = command.NameWith(args);

        // Libraries try subcommands that gache does not have when they connect, and expect this error.
        if (name == command.Name && subcommands.Length > 0) return command.UnknownSubcommand(args);
        return Allows(name)
            ? null
            : $"NOPERM User {application} has no permissions to run the '{name.ToLowerInvariant()}' command: it is not for applications";
    }
}
