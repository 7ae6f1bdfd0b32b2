using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Compares the keys of a source with those of a server. It writes nothing.</summary>
/// <param name="target">The server.</param>
/// <param name="clock">Tells which keys have expired.</param>
/// <param name="report">Gets the outcomes.</param>
internal sealed class KeyComparison(RespSession target, TimeProvider clock, TransferReport report)
{
    private const string Missing = "the key is missing in the target";

    private const string Unreplicated =
        "some streams differ only in delivery counts, or in consumers that have no pending entries. "
        + "Redis does not replicate all of these details, so the streams are treated as equal. To copy the details too, use --mirror";

    private readonly KeyReader reader = new(target, clock);

    /// <summary>True if the target may have got its keys as a replica of Redis does. Then it may lack what Redis does not send.</summary>
    public bool MayFollowRedis { get; init; }

    /// <summary>Returns how a stored key differs from the source's one, or null. It reads the stored key's items.</summary>
    public static string? Compare(KeyDigest source, SourceKey? stored) => Compare(source, stored, out _);

    /// <summary>Compares the next keys of the source.</summary>
    public void Compare(List<KeyDigest> digests)
    {
        foreach (IGrouping<int, KeyDigest> ofDatabase in digests.GroupBy(static digest => digest.Key.Database))
        {
            IEnumerable<SourceKey?> found = reader.Read(ofDatabase.Key, [.. ofDatabase.Select(static digest => digest.Key.Name)]);
            foreach ((KeyDigest digest, SourceKey? stored) in ofDatabase.Zip(found))
            {
                string? difference = Compare(digest with { IgnoresUnreplicated = MayFollowRedis }, stored, out KeyDigest? ofTarget);
                if (difference is null && digest.UnreplicatedSum != ofTarget?.UnreplicatedSum) report.Warn(Unreplicated);
                if (difference is null) report.Count(KeyOutcome.Equal);
                else if (difference != Missing) report.Name(KeyOutcome.Different, digest.Key, difference);
                else if (digest.EndsAt <= clock.GetUtcNow().ToUnixTimeMilliseconds()) report.Count(KeyOutcome.Expired);
                else report.Name(KeyOutcome.Missing, digest.Key, difference);
            }
        }
    }

    /// <summary>Counts the selected keys that only the target has. Call it after all keys of the source were compared.</summary>
    /// <param name="selection">The keys.</param>
    /// <param name="source">The source if it is a server, which can tell their names; null for a file.</param>
    public void FindExtraKeys(KeySelection selection, RespSession? source)
    {
        var scanner = new KeyScanner(target);
        if (source is null)
        {
            long stored = scanner.Scan(selection).Sum(static page => (long)page.Names.Count);
            report.Count(KeyOutcome.Extra, Math.Max(0, stored - report[KeyOutcome.Equal] - report[KeyOutcome.Different]));
            return;
        }

        foreach (KeyPage page in scanner.Scan(selection))
        {
            int database = page.Place.Database;
            RespCommand[] questions = [.. page.Names.Select(name => RespCommand.On(database, "EXISTS", name))];
            source.Run(questions);
            foreach (RespCommand exists in questions.Where(static exists => exists.Reply.Number != 1))
                report.Name(KeyOutcome.Extra, new SourceKey(database, exists.Key!, default, null, []), "the key is only in the target");
        }
    }

    private static string? Compare(KeyDigest source, SourceKey? stored, out KeyDigest? digest)
    {
        try
        {
            digest = stored is null ? null : KeyDigest.Of(stored with { ReadAt = source.Key.ReadAt });
            return digest is { Count: > 0 } ? source.DifferenceTo(digest) : Missing;
        }
        catch (BadKeyException bad)
        {
            digest = null;
            return $"in the target, {bad.Message}";
        }
    }
}
