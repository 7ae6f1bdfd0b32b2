using Gache.Commands;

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

    /// <summary>Applications may send these subcommands, and no others.</summary>
    public static ApplicationUse Only(params string[] subcommands) => new(subcommands);

    /// <summary>Returns the error if an application may not send a command with these arguments; else null.</summary>
    public RespError? ErrorOf(RedisCommand command, in RespArgs args, string application)
    {
        if (subcommands is null) return null;
        string name = command.NameWith(args);

        // Libraries try subcommands that gache does not have when they connect, and expect this error.
        if (name == command.Name && subcommands.Length > 0) return command.UnknownSubcommand(args);
        return name.Split('|') is [_, var subcommand] && (subcommand == "HELP" || subcommands.Contains(subcommand))
            ? null
            : $"NOPERM User {application} has no permissions to run the '{name.ToLowerInvariant()}' command: it is not for applications";
    }
}
