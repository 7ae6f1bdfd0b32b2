using System.Text;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Indexes;

/// <summary>Gives a target the search indexes and aliases that a source has at present. A copy may be repeated.</summary>
/// <param name="source">The source.</param>
/// <param name="target">The target.</param>
/// <param name="selection">The keys. Indexes are copied only with all keys of database 0.</param>
/// <param name="mode">Tells whether the target is changed, or only compared.</param>
/// <param name="report">Gets warnings, and a line for each change.</param>
internal sealed class IndexCopier(RespSession source, RespSession target, KeySelection selection, TransferMode mode, TransferReport report)
{
    private const string AddOverwrite = "To replace it, add --overwrite";

    private readonly ServerIndexes from = new(source);
    private readonly ServerIndexes to = new(target);

    // gache 0.6 answers FT.INFO only when the index is built. A live import must not wait for that at each copy.
    private readonly Dictionary<string, string[]> created = [];
    private HashSet<string> possibleAliases = [];

    /// <summary>True if a different index or alias of the target is replaced.</summary>
    public bool Overwrites { get; init; }

    /// <summary>True if the target loses the indexes and aliases that the source does not have.</summary>
    public bool RemovesOthers { get; init; }

    /// <summary>Copies or compares, and returns a sentence for each failure.</summary>
    /// <param name="seenTexts">
    /// Texts from replication since the last copy. They include the name of each new alias. Null if the caller does not replicate.
    /// </param>
    public List<string> Copy(IEnumerable<byte[]>? seenTexts = null)
    {
        if (!selection.MayHaveIndexes) return [];
        if (selection.Prefix is not []) return LeaveOut("--prefix selects only some keys");
        possibleAliases.UnionWith((seenTexts ?? []).Select(Encoding.Latin1.GetString));
        if (from.List(report) is not { } wanted || (wanted is [] && !RemovesOthers)) return [];
        string[]? present = to.List(report);
        if (present is null && !target.IsGache) return LeaveOut("the target has no search");
        if (present is null) return wanted is [] ? [] : [$"search indexes cannot be created: {to.Ask("FT._LIST").Error}"];

        // Dropping an index drops its aliases, so they are noted first.
        possibleAliases.UnionWith(present.SelectMany(index => to.AliasesOf(index) ?? []));
        List<string> problems = [];
        foreach (string index in RemovesOthers ? present.Except(wanted) : []) Note("index", index, Remove("index", "FT.DROPINDEX", index));
        foreach (string index in wanted) Note("index", index, CopyIndex(index, present.Contains(index)));

        Dictionary<string, string> aliases = FindAliases(from, wanted, warns: seenTexts is null);
        possibleAliases = [.. aliases.Keys];
        Dictionary<string, string> known = FindAliases(to, to.List(report) ?? [], warns: false);
        foreach (string alias in RemovesOthers ? known.Keys.Except(aliases.Keys) : [])
            Note("alias", alias, Remove("alias", "FT.ALIASDEL", alias));

        foreach ((string alias, string index) in aliases) Note("alias", alias, CopyAlias(alias, index, known.GetValueOrDefault(alias)));
        return problems;

        void Note(string kind, string name, string? problem)
        {
            if (problem is not null) problems.Add($"the search {kind} {ServerIndexes.Quote(name)} {problem}");
        }
    }

    private List<string> LeaveOut(string reason)
    {
        from.WarnOfAll(selection, reason, report);
        return [];
    }

    private string? CopyIndex(string index, bool exists)
    {
        RespValue info = from.Ask("FT.INFO", index);
        if (IndexDescription.ToArguments(info) is not { } wanted)
            return $"cannot be read: {info.Error ?? "the source's FT.INFO does not show its whole schema"}";
        if (!source.IsGache && from.Ask("FT.SYNDUMP", index).Items is [_, ..])
            report.Warn($"the synonyms of the search index {ServerIndexes.Quote(index)} are not copied, because gache has no synonyms");
        if (exists)
        {
            string[]? present = created.GetValueOrDefault(index) ?? IndexDescription.ToArguments(to.Ask("FT.INFO", index));
            if (present is not null && Enumerable.SequenceEqual(present, wanted)) return null;
            if (mode == TransferMode.Verify) return "has another definition in the target";
            if (!Overwrites) return $"has another definition in the target. {AddOverwrite}";
        }

        if (mode == TransferMode.Verify) return "is missing in the target";
        if (target.IsGache && IndexDescription.FindUnsupported(index, wanted) is { } fault) return $"cannot be created: {fault}";
        if (exists && Remove("index", "FT.DROPINDEX", index) is { } stays) return stays;
        string? problem = Apply("index", "created", ["FT.CREATE", index, .. wanted]);
        if (problem is null) created[index] = wanted;
        return problem;
    }

    private string? CopyAlias(string alias, string index, string? presentIndex)
    {
        if (presentIndex == index) return null;
        if (mode == TransferMode.Verify) return presentIndex is null ? "is missing in the target" : "names another index in the target";
        if (presentIndex is not null && !Overwrites) return $"names another index in the target. {AddOverwrite}";
        return Apply("alias", "created", ["FT.ALIASUPDATE", alias, index]);
    }

    /// <summary>Returns the index of each alias. A server that cannot list its aliases is asked for each possible one.</summary>
    private Dictionary<string, string> FindAliases(ServerIndexes server, string[] indexes, bool warns)
    {
        Dictionary<string, string> found = [];
        bool isListed = true;
        foreach (string index in indexes)
        {
            string[]? aliases = server.AliasesOf(index);
            isListed &= aliases is not null;
            foreach (string alias in aliases ?? []) found[alias] = index;
        }

        if (isListed) return found;
        if (warns) report.Warn("the source cannot list the aliases of its search indexes. Add them with FT.ALIASADD, or use --follow");
        foreach (string name in possibleAliases.Except(indexes))
            if (server.Resolve(name) is [_, ..] index && index != name) found[name] = index;

        return found;
    }

    private string? Remove(string kind, string command, string name) =>
        mode == TransferMode.Verify ? "is only in the target" : Apply(kind, "removed", [command, name]);

    private string? Apply(string kind, string effect, string[] command)
    {
        if (mode == TransferMode.Copy && to.Change(command) is { } error) return $"cannot be {effect}: {error}";
        report.Tell($"the search {kind} {ServerIndexes.Quote(command[1])} {(mode == TransferMode.Copy ? "is" : "would be")} {effect}");
        return null;
    }
}
