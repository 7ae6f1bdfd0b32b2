using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Saves;
using Gache.Replication.Node;

namespace Gache.Server.Hosting;

/// <summary>The additions to a node that runs in place of redis-server, or is temporary. Such a node has SHUTDOWN.</summary>
/// <param name="BeforeServing">Is called when the node has its port and its data. It returns why the node must not serve, or null.</param>
/// <param name="OnReady">Is called once when the node serves keys.</param>
internal sealed record StandInParts(Func<IShard, string?> BeforeServing, Action OnReady)
{
    /// <summary>Writes Redis's files; null for <c>gache --temporary</c>.</summary>
    public SaveSchedule? Saves { get; init; }

    /// <summary>The commands that have another name or none; null if all have their own.</summary>
    public RenamedCommands? Renamed { get; init; }

    /// <summary>The users that the settings name; null if they name none.</summary>
    public ConfiguredUsers? Users { get; init; }

    /// <inheritdoc cref="RequiredPasswords.YieldsToRules"/>
    public bool PasswordYieldsToRules { get; init; }

    /// <summary>Gets the log in place of stderr.</summary>
    public Stream? LogFile { get; init; }

    /// <summary>True if keys may be evicted only while somebody has set a limit of the store, as with a policy of Redis.</summary>
    public bool EvictsOnlyAtSetLimit { get; init; }
}
