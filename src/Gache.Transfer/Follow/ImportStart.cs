using Gache.Store.Migration;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;
using Gache.Transfer.Servers;

namespace Gache.Transfer.Follow;

/// <summary>Begins an import, or takes an unfinished one over.</summary>
/// <param name="source">The source.</param>
/// <param name="target">gache.</param>
/// <param name="selection">The keys.</param>
/// <param name="report">Gets warnings.</param>
internal sealed class ImportStart(RespSession source, RespSession target, KeySelection selection, TransferReport report)
{
    private const long AdvisedBacklogBytes = 64 << 20;

    /// <summary>Returns the primaries of a source that has all its keys.</summary>
    public List<SourcePrimary> FindPrimaries(RespEndpoint endpoint, TimeProvider clock)
    {
        if (source.IsGache)
        {
            throw new TransferException(
                $"{source.Name} is gache, and --follow does not support gache as a source. Use --mirror without --follow");
        }
        if (new SourceHealth(source, clock).CheckSlots(selection.Prefix) is { } fault)
            throw new TransferException($"{source.Name} {fault}");
        if (SourceSurvey.FindReplicationError(source) is { } error)
            throw new TransferException(
                $"{source.Name} refuses replication: {error}. Allow the user to run REPLCONF, or use --mirror without --follow");
        List<SourcePrimary> all = [.. SourcePrimary.FindSlots(source).Select(slots => new SourcePrimary(endpoint, source, slots, clock))];
        if (selection is { Prefix: [], Database: null })
            report.ExpectedKeys = all.Sum(static primary => primary.Status.Databases.Values.Sum(static count => count.Keys));
        if (all.Min(static primary => primary.Status.Number("repl_backlog_size")) is < AdvisedBacklogBytes and long bytes)
            report.Warn(
                $"the source's backlog holds only {bytes >> 10} KiB of changes, so a short interruption causes a full resync. "
                + "Raise repl-backlog-size");
        return all;
    }

    /// <summary>Takes all shards over. Their notes then have the positions from which the import can go on.</summary>
    /// <param name="primaries">The primaries.</param>
    /// <param name="mayRemove">True if a new import may remove the keys that gache has.</param>
    /// <param name="limits">The limits of gache.</param>
    public List<TargetShard> TakeOver(List<SourcePrimary> primaries, bool mayRemove, TargetLimits limits)
    {
        List<TargetShard> shards = FindShards();
        string keys = ImportNote.DigestOf($"{selection.Database} {Convert.ToHexString(selection.Prefix)}");
        string layout = TargetShard.LayoutOf(shards), owner = Guid.NewGuid().ToString("N");
        List<ImportNote> notes = [.. shards.Select(static shard => ImportNote.Parse(shard.State.Note)).OfType<ImportNote>()];
        if (notes.Exists(note => note.Selection != keys || !IsOfSource(note, primaries))) throw RefusalFor(shards);
        bool resumes = notes.Count == shards.Count && notes.TrueForAll(note => note.Layout == layout);
        bool hasKeys = resumes || new KeyScanner(target).Scan(selection).Any(static page => page.Names.Count > 0);
        if (hasKeys && !resumes && !mayRemove)
            throw new TransferException(
                $"{target.Name} has keys already, but --follow needs an empty target. "
                + "Add --mirror to remove the existing keys first, or select other keys with --prefix or --db");
        foreach (SourcePrimary primary in primaries) primary.CopiedKeys = hasKeys ? 0 : null;
        foreach (TargetShard shard in shards)
        {
            shard.TakeOver(owner, new ImportNote(source.Name, keys, layout), limits);

            // Only now has the last owner stopped.
            ImportNote? earlier = resumes ? ImportNote.Parse(shard.State.Note) : null;
            Dictionary<string, SourcePosition> known = earlier?.Positions ?? [];
            (shard.Note.Samples, shard.Note.Lost) = (earlier?.Samples ?? [], earlier?.Lost ?? new LostKeys());
            foreach (SourcePrimary primary in primaries.Where(one => known.ContainsKey(one.Name)))
                shard.Note.Positions[primary.Name] = known[primary.Name];
            if (shard.State.Note.Length > 0) primaries.ForEach(static primary => primary.CopiedKeys = 0);
            shard.Commit();
        }

        return shards;
    }

    private static TransferException RefusalFor(List<TargetShard> other) => new(
        $"another import from {ImportNote.SourceOf(other)} is unfinished. To resume that import, use the same address, --prefix and --db. "
        + "To cancel it, use --abort");

    /// <summary>Returns the shards with the state of this import. An import that has begun without naming its keys stays so.</summary>
    private List<TargetShard> FindShards()
    {
        ImportedKeys own = TargetShard.KeysOf(target, selection);
        List<List<TargetShard>> imports = TargetShard.FindImports(target, out bool knowsNames);
        if (imports.Find(one => one[0].Keys?.Overlaps(own) is not false) is { } shards)
        {
            if (shards.Exists(static shard => shard.State.HasStopped))
                throw new TransferException("an import of these keys has not ended completely. Run gache import --finish or --abort again");
            return (shards[0].Keys ?? own).Name == own.Name ? shards : throw RefusalFor(shards);
        }

        if (!knowsNames)
            report.Warn(
                "this import suspends eviction and expiry dates in the whole cluster, which has an older feature level. "
                + "To avoid that, abort it, and run gache cluster upgrade");
        return TargetShard.FindAll(target, knowsNames ? own : null);
    }

    /// <summary>After a failover the source has another address, and remembers its earlier id.</summary>
    private bool IsOfSource(ImportNote note, List<SourcePrimary> primaries) => note.Source == source.Name
        || note.Positions.Values.Any(at => primaries.Exists(one => at.Id == one.Head.Id || at.Id == one.Status["master_replid2"]));
}
