using System.Text;
using Gache.Search;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Indexes;

/// <summary>Gives a target the search indexes and aliases of a backup that it lacks.</summary>
/// <param name="target">The target.</param>
/// <param name="selection">The keys. An index comes back only if they include all of its keys.</param>
/// <param name="mode">Tells whether the target is changed, or only compared.</param>
/// <param name="report">Gets warnings, failures, and a line for each change.</param>
internal sealed class IndexRestore(RespSession target, KeySelection selection, TransferMode mode, TransferReport report)
{
    private readonly ServerIndexes server = new(target);

    /// <summary>True if a different index or alias of the target is replaced. Otherwise it stays, with a warning.</summary>
    public bool Overwrites { get; init; }

    /// <summary>Restores or compares the definitions.</summary>
    public void Run(Catalog catalog)
    {
        if (catalog.Indexes.Count == 0 || !selection.MayHaveIndexes) return;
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

            if (!present.Contains(name)) Create("index", CommandOf(index));
            else if (!IndexDescription.Describes(server.Ask("FT.INFO", name), index)) ReplaceIndex(name, index);
            foreach (string alias in catalog.AliasesOf(index.Name).Select(Encoding.Latin1.GetString))
            {
                string named = server.Resolve(alias);
                if (named.Length == 0 || (named != name && MayReplace("alias", alias, "names another index")))
                    Create("alias", ["FT.ALIASUPDATE", alias, name]);
            }
        }
    }

    private static string[] CommandOf(IndexDefinition index) => [.. index.Arguments.Select(Encoding.Latin1.GetString)];

    private static string SubjectOf(string kind, string name) => $"the search {kind} {ServerIndexes.Quote(name)}";

    /// <summary>A drop removes the aliases of an index. Applications use them, so they are added again.</summary>
    private void ReplaceIndex(string name, IndexDefinition index)
    {
        if (!MayReplace("index", name, "has another definition")) return;
        string[][] aliases = [.. (server.AliasesOf(name) ?? []).Select(alias => new[] { "FT.ALIASUPDATE", alias, name })];
        Apply("index", name, "replaced", [["FT.DROPINDEX", name], CommandOf(index), .. aliases]);
    }

    /// <summary>Returns true if something that differs must be replaced. Otherwise reports the difference.</summary>
    private bool MayReplace(string kind, string name, string difference)
    {
        string sentence = $"{SubjectOf(kind, name)} {difference} in the target";
        if (mode == TransferMode.Verify) report.NameLine(0, sentence);
        else if (!Overwrites) report.Warn($"{sentence}, and stays as it is. To replace it, add --overwrite");
        return Overwrites && mode != TransferMode.Verify;
    }

    private void Create(string kind, string[] command)
    {
        if (mode == TransferMode.Verify) report.NameLine(0, $"{SubjectOf(kind, command[1])} is missing in the target");
        else Apply(kind, command[1], "created", [command]);
    }

    private void Apply(string kind, string name, string effect, string[][] commands)
    {
        foreach (string[] command in mode == TransferMode.Copy ? commands : [])
        {
            if (server.Change(command) is not { } error) continue;
            report.NameLine(0, $"{SubjectOf(kind, name)} cannot be {effect}: {error}");
            return;
        }

        report.Tell($"{SubjectOf(kind, name)} {(mode == TransferMode.Copy ? "is" : "would be")} {effect}");
    }
}
