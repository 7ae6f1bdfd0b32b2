using System.Text;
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

/// <summary>Finds rows by their names.</summary>
/// <typeparam name="TRow">The type of the rows.</typeparam>
/// <param name="rows">The rows. The constructor throws if two names have the same hash.</param>
public sealed class CommandIndex<TRow>(IReadOnlyList<TRow> rows)
    where TRow : CommandRow
{
    private readonly Dictionary<long, TRow> byHash = rows.ToDictionary(static row => HashOf(Encoding.ASCII.GetBytes(row.Name)));
    private readonly int longestName = rows.Max(static row => row.Name.Length);

    /// <summary>Finds a row by its name, in upper or lower case.</summary>
    public TRow? Find(ReadOnlySpan<byte> name) =>
        name.Length <= longestName && byHash.TryGetValue(HashOf(name), out TRow? row) && Ascii.EqualsIgnoreCase(name, row.Name)
            ? row
            : null;

    private static long HashOf(ReadOnlySpan<byte> name)
    {
        long hash = 0;
        foreach (byte letter in name) hash = unchecked((hash * 131) + (letter | 0x20)); // the bit makes a letter lower case
        return hash;
    }
}
