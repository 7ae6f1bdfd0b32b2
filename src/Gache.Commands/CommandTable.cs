using Gache.Commands.Channels;
using Gache.Commands.Indexes;
using Gache.Commands.Scripts;
using Gache.Commands.Scripts.Functions;
using Gache.Commands.Types;
using Gache.Commands.Types.Documents;
using Gache.Commands.Types.Dumps;
using Gache.Commands.Types.Hashes;
using Gache.Commands.Types.Sorting;
using Gache.Commands.Types.Streams;

namespace Gache.Commands;

/// <summary>All commands on keys.</summary>
public static class CommandTable
{
    /// <summary>The version of Redis that gache reports, because some clients need one. Its commands are those of this version.</summary>
    public const string RedisVersion = "7.4.0";

    /// <summary>The commands, in the order of the manual.</summary>
    public static IReadOnlyList<CommandRow> All { get; } =
    [
        .. DataType.All.SelectMany(static type => type.Rows),
        .. KeyCommands.All, .. CopyCommands.All, .. DumpCommands.All, .. ObjectCommands.All, .. SortCommands.All,
        .. ScriptCommands.All, .. ChannelCommands.All,
    ];

    private static readonly CommandIndex<CommandRow> Index = new( // after All
    [
        .. All, WatchCommand.Row, ReadCommands.PinRow, ShardFlushCommand.Row, Imports.Row, .. StoredScripts.All, .. StoredLibraries.All,
        ShardFlushCommand.CheckRow, ShardFlushCommand.QueuedRow,
        .. StoredCatalog.All, .. SearchPart.Command.Rows, .. DocumentRemoval.Command.Rows, HashAddition.Row,
        .. DocumentWrite.Rows,
    ]);

    /// <summary>Finds a command by its name, in upper or lower case.</summary>
    public static CommandRow? Find(ReadOnlySpan<byte> name) => Index.Find(name);
}
