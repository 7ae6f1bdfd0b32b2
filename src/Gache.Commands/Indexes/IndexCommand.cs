using Gache.Commands.Scripts;
using Gache.Store;

namespace Gache.Commands.Indexes;

/// <summary>A command on the indexes of one scope. Only nodes send it. Its first argument is the slot that chooses the shard.</summary>
/// <remarks>
/// The command's database names the scope. A leader of version 0.8.0 ignores that database, and would use the indexes of the ordinary
/// users. So the command has another name for applications, which such a leader does not know.
/// </remarks>
internal sealed class IndexCommand
{
    private readonly CommandRow ofUsers;
    private readonly CommandRow ofApplications;

    /// <summary>Creates the command.</summary>
    public IndexCommand(string name, int arity, KeyAccess access, CommandFunction run)
    {
        ofUsers = RowOf(name);
        ofApplications = RowOf($"APP.{name}");

        CommandRow RowOf(string sent) =>
            StoredScripts.Row(sent, arity, access, run) with { SlotWithoutKeys = static command => StoredCatalog.SlotOf(command.Args) };
    }

    /// <summary>The rows of the table.</summary>
    public IEnumerable<CommandRow> Rows => [ofUsers, ofApplications];

    /// <summary>Returns true if a row is one of <see cref="Rows"/>.</summary>
    public bool Has(CommandRow row) => ReferenceEquals(row, ofUsers) || ReferenceEquals(row, ofApplications);

    /// <summary>Returns the command for the shard of a slot, with further arguments.</summary>
    public Invocation For(Scope scope, int slot, params ReadOnlySpan<ReadOnlyMemory<byte>> args)
    {
        Invocation command = StoredScripts.Of(scope.IsApplication ? ofApplications : ofUsers, [StoredCatalog.BytesOf(slot), .. args]);
        return command with { Database = scope.DatabaseOf(0) };
    }
}
