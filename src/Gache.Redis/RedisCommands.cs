using Gache.Commands;
using Gache.Redis.Admin;
using Gache.Redis.Cluster;
using Gache.Redis.Connections;
using Gache.Redis.Keyspace;
using Gache.Redis.PubSub;
using Gache.Redis.Scripts;
using Gache.Redis.Search;
using Gache.Redis.Transactions;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis;

/// <summary>All commands of the Redis protocol that gache knows: those on keys, and those that the client's node answers.</summary>
internal static class RedisCommands
{
    /// <summary>The commands, in the order of the manual.</summary>
    public static IReadOnlyList<RedisCommand> All { get; } =
    [
        .. CommandTable.All.Select(OnKeys)
            .Concat([.. ScanCommands.All, .. FlushCommands.All, .. TransactionCommands.All, ScriptCommand.Row, FunctionCommand.Row])
            .Concat([.. SearchCommands.All, SearchSettings.Command, .. SubscribeCommands.All, .. ClusterCommands.All])
            .Append(new RedisCommand(Imports.Row)
            {
                Applications = FromLevel(Store.Commands.FeatureGates.NamedImports), NeedsInManual = "`--read ''`, `--write ''`",
            })
            .Concat(ConnectionCommands.All)
            .Concat(ServerCommands.All)
            .Concat(Dumps.SyncCommands.All)
            .Select(static (command, i) => Subcommands.WithHelp(command) with { Index = i })
            .Select(LocalPubSub.AddTo),
    ];

    /// <summary>Finds the commands by their names.</summary>
    public static CommandIndex<RedisCommand> ByName { get; } = new(All); // after All, which it needs

    /// <summary>Finds a command by its name, in upper or lower case.</summary>
    public static RedisCommand? Find(ReadOnlySpan<byte> name) => ByName.Find(name);

    /// <summary>Returns the error for a subcommand that gache does not have.</summary>
    public static RespError UnknownSubcommand(in RespArgs args) => Find(args.Span(0))!.UnknownSubcommand(args);

    /// <summary>A command's function reaches keys and channels only through the database of its caller.</summary>
    private static RedisCommand OnKeys(CommandRow row) =>
        new(row) { Applications = row.Script == ScriptArgument.Function ? ScriptLookup.WithOwnCode : ForApplications };
}
