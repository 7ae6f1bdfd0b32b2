using System.Text;
using Gache.Cli.Transfer.Model;
using Gache.Cli.Transfer.Resp;
using Gache.Search;

namespace Gache.Cli.Transfer.Indexes;

/// <summary>Gives a target the search indexes and aliases of a backup that it lacks. Those that it has stay as they are.</summary>
/// <param name="target">The target.</param>
/// <param name="selection">The keys. An index comes back only if they include all of its keys.</param>
/// <param name="mode">Tells whether the target is changed, or only compared.</param>
/// <param name="report">Gets warnings, failures, and a line for each change.</param>
internal sealed class IndexRestore(RespSession target, KeySelection selection, TransferMode mode, TransferReport report)
{
    private readonly ServerIndexes server = new(target);

    /// <summary>Restores or compares the definitions.</summary>
    public void Run(Catalog catalog)
    {
        if (catalog.Indexes.Count == 0 || selection.Database is not (null or 0)) return;
        if (server.List(report) is not { } present)
        {
            report.Warn($"the search indexes of the backup are not imported: {server.Ask("FT._LIST").Error}");
            return;
        }

        foreach (IndexDefinition index in catalog.Indexes)
        {
            string name = Encoding.Latin1.GetString(index.Name);
            if (!index.Prefixes.All(prefix => prefix.AsSpan().StartsWith(selection.Prefix)))
            {
                bool hasSome = index.Covers(selection.Prefix) || index.Prefixes.Any(prefix => prefix.AsSpan().StartsWith(selection.Prefix));
                if (hasSome && !present.Contains(name))
                    report.Warn($"the search index {ServerIndexes.Quote(name)} is not imported, because --prefix leaves out keys of it");
                continue;
            }

            if (!present.Contains(name)) Create("index", [.. index.Arguments.Select(Encoding.Latin1.GetString)]);
            foreach (string alias in catalog.AliasesOf(index.Name).Select(Encoding.Latin1.GetString))
                if (server.Resolve(alias).Length == 0) Create("alias", ["FT.ALIASUPDATE", alias, name]);
        }
    }

    private void Create(string kind, string[] command)
    {
        string subject = $"the search {kind} {ServerIndexes.Quote(command[1])}";
        if (mode == TransferMode.Verify) report.NameLine(0, $"{subject} is missing in the target");
        else if (mode == TransferMode.Copy && server.Change(command) is { } error)
            report.NameLine(0, $"{subject} cannot be created: {error}");
        else report.Tell($"{subject} {(mode == TransferMode.Copy ? "is" : "would be")} created");
    }
}
