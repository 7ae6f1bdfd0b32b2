using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Finds the keys that <c>--mirror</c> must write, and removes those that only the target has.</summary>
/// <param name="target">gache.</param>
/// <param name="clock">The clock for reading keys.</param>
/// <param name="report">Gets the outcomes.</param>
internal sealed class KeyMirror(RespSession target, TimeProvider clock, TransferReport report)
{
    /// <summary>A date that was computed from a time to live differs a little at each pass.</summary>
    private const long EstimateToleranceMilliseconds = 500;

    private readonly KeyReader reader = new(target, clock);

    /// <summary>Counts the equal keys of a database, and returns the names of the others.</summary>
    public List<byte[]> FindChanged(int database, List<KeyDigest> digests)
    {
        List<byte[]> changed = [];
        IEnumerable<SourceKey?> found = reader.Read(database, [.. digests.Select(static digest => digest.Key.Name)]);
        foreach ((KeyDigest digest, SourceKey? stored) in digests.Zip(found))
        {
            long tolerance = digest.Key.IsExpiryEstimated ? EstimateToleranceMilliseconds : 0; // a renewed key must not expire early
            bool isEqual = KeyComparison.Compare(digest with { ExpiryToleranceMilliseconds = tolerance }, stored) is null;
            if (isEqual) report.Count(KeyOutcome.Equal);
            else changed.Add(digest.Key.Name);
        }

        return changed;
    }

    /// <summary>Removes each selected key of which the source says that it does not exist.</summary>
    /// <param name="selection">The keys.</param>
    /// <param name="source">The session in which <see cref="WholeSource"/> has just found the source complete.</param>
    /// <param name="isDryRun">True to name the keys instead.</param>
    public void RemoveExtraKeys(KeySelection selection, RespSession source, bool isDryRun)
    {
        (int, int) checkedAt = (source.Disruptions, source.SlotChanges);
        foreach (KeyPage page in new KeyScanner(target).Scan(selection))
        {
            RespCommand[] questions = [.. page.Names.Select(name => RespCommand.On(page.Place.Database, "EXISTS", name))];
            source.Run(questions);
            if (checkedAt != (source.Disruptions, source.SlotChanges)) // it may have restarted without its keys
                throw new TransferException(
                    $"the connection to {source.Name} was lost, or its slots have moved. Check the source, and run the command again");
            List<RespCommand> removals = [];
            foreach (RespCommand exists in questions.Where(static one => one.Reply.Number != 1))
            {
                if (exists.Reply.Number != 0)
                    Name(KeyOutcome.Failed, exists, $"the key was not removed, because the source returned an error: {exists.Reply.Error}");
                else if (isDryRun) Name(KeyOutcome.Removed, exists, "the key would be removed");
                else removals.Add(RespCommand.On(exists.Database, "DEL", exists.Key!));
            }

            target.Run(removals);
            foreach (RespCommand removal in removals)
            {
                if (removal.Reply.Error is { } error) Name(KeyOutcome.Failed, removal, $"the key cannot be removed: {error}");
                else report.Count(KeyOutcome.Removed);
            }
        }
    }

    private void Name(KeyOutcome outcome, RespCommand command, string reason) =>
        report.Name(outcome, new SourceKey(command.Database, command.Key!, default, null, []), reason);
}
