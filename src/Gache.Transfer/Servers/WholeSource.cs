using Gache.Store.Slots;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Reads the selected keys of a server, and makes sure that it has seen them all. See DESIGN.md, "The whole source".</summary>
/// <param name="session">The server.</param>
/// <param name="selection">The keys.</param>
/// <param name="isVerifying">True if the keys are compared. Keys that clients write meanwhile then count as missed.</param>
/// <param name="report">Gets the doubts.</param>
/// <param name="clock">The clock for expiry and waits.</param>
internal sealed class WholeSource(RespSession session, KeySelection selection, bool isVerifying, TransferReport report, TimeProvider clock)
{
    /// <summary>A server may still count a key that has just expired. So a count that is too high is read again.</summary>
    private const int Recounts = 3;
    private static readonly TimeSpan RecountPause = TimeSpan.FromMilliseconds(150);

    private readonly KeyScanner scanner = new(session);
    private readonly SourceHealth health = new(session, clock);
    private readonly Dictionary<ShardDatabase, (long Keys, long Expiring)> listed = [];

    /// <summary>A scan of gache skips no key, also under load. Only a comparison counts there, and only without a prefix.</summary>
    private bool CountsKeys => !session.IsGache || (isVerifying && selection.Prefix is []);

    /// <summary>Returns the keys. The enumeration checks the server before the first key, and after the last.</summary>
    /// <exception cref="TransferException">Keys may be missing.</exception>
    public IEnumerable<SourceKey> ReadAll()
    {
        int[] shards = session.FindShards();
        (int slotChanges, int disruptions) = (session.SlotChanges, session.Disruptions);
        Doubt(health.CheckSlots(selection.Prefix));
        Dictionary<int, ShardStatus> before = session.IsGache ? [] : shards.ToDictionary(static slot => slot, Begin);
        if (selection is { Prefix: [], Database: null })
            report.ExpectedKeys = before.Values.Sum(static status => status.Databases.Values.Sum(static count => count.Keys));

        foreach (SourceKey key in ReadAndCount()) yield return key;

        Doubt(health.CheckSlots(selection.Prefix));
        _ = session.FindShards();
        if (session.SlotChanges != slotChanges)
        {
            Doubt("failed over or moved slots while it was being read. Run the command again");
            yield break;
        }

        foreach (int slot in shards)
        {
            ShardStatus? first = before.GetValueOrDefault(slot);
            if (first is not null) Doubt(CompareNode(first, new ShardStatus(session, slot), session.Disruptions != disruptions));
            if (!CountsKeys) continue;
            foreach (ShardDatabase place in scanner.FindDatabases(slot, selection)) CompareCount(place, first);
        }
    }

    private static string? CompareNode(ShardStatus first, ShardStatus last, bool hasReconnected)
    {
        if (first["run_id"] != last["run_id"] || first.Role != last.Role)
            return "restarted or failed over while it was being read. Check its data, and run the command again";
        if (first["run_id"] is null && hasReconnected)
            return "may have restarted while it was being read: the connection broke, and the server does not report its run_id. "
                + "Allow the user to run INFO, or run the command again";
        return SourceHealth.CheckNode(last) ?? (last.IsReplica && last.CountChangesSince(first) > 0
            ? "is a replica whose data changed while it was being read, so it may be behind its primary. Give the address of the primary"
            : null);
    }

    private ShardStatus Begin(int slot)
    {
        var status = new ShardStatus(session, slot);
        Doubt(SourceHealth.CheckNode(status) ?? health.AwaitPrimary(slot, status));
        return status;
    }

    private IEnumerable<SourceKey> ReadAndCount()
    {
        var reader = new KeyReader(session, clock);
        bool hasStrayKeys = false;
        foreach (KeyPage page in scanner.Scan(selection))
        {
            if (!hasStrayKeys && page.Names.Exists(name => !session.HaveOneOwner(Slot.Of(name), page.Place.Slot)))
            {
                hasStrayKeys = true; // no command reaches them, so they would pass for deleted
                Doubt("has keys on a node that does not own their slot. Repair the cluster with redis-cli --cluster fix");
            }

            (long keys, long expiring) = page.IsFirst ? default : listed[page.Place];
            foreach (SourceKey key in reader.Read(page.Place.Database, page.Names).OfType<SourceKey>())
            {
                if (key.ExpiresAt is not null) expiring++;
                yield return key;
            }

            listed[page.Place] = (keys + page.Listed, expiring);
        }
    }

    /// <summary>Compares the number of listed keys with the server's own count.</summary>
    /// <param name="place">The database.</param>
    /// <param name="first">The status of its node before the scan; null for gache.</param>
    private void CompareCount(ShardDatabase place, ShardStatus? first)
    {
        (long keys, long expiring) = listed.GetValueOrDefault(place);
        RespValue size = Count();
        for (int i = 0; i < Recounts && size.Number > keys; i++)
        {
            Task.Delay(RecountPause, clock).Wait();
            size = Count();
        }

        ShardStatus? last = first is null ? null : new ShardStatus(session, place.Slot);
        if (size.Number is null && last is not { HasKeyspace: true })
        {
            Doubt($"does not report its number of keys: {size.Error?.TrimEnd('.')}. Allow the user to run DBSIZE or INFO");
            return;
        }

        (long Keys, long Expiring) own = last is { HasKeyspace: true } ? last.Databases.GetValueOrDefault(place.Database) : (0, expiring);
        long counted = Math.Max(size.Number ?? 0, own.Keys), changes = last?.CountChangesSince(first!) ?? 0;
        if (changes > 0)
        {
            report.Warn(
                $"clients have written to {session.Name} while it was being read. Stop the clients before the final run of the import");
        }
        if (counted <= keys) return;

        // A replica and a paused primary count expired keys, but do not list them.
        long missedWithoutExpiry = (counted - own.Expiring) - (keys - expiring);
        string gap = $"reports {counted} keys in database {place.Database}, but the scan found only {keys}";
        if (isVerifying ? missedWithoutExpiry > 0 || changes > 0 : missedWithoutExpiry > changes)
            Doubt($"{gap}. Stop all writes to the source. Check whether a proxy or a missing permission hides keys");
        else
            report.Warn($"{session.Name} {gap}. The missing keys may have expired, or may have been written during the scan");

        RespValue Count() => session.Run(new RespCommand(null, "DBSIZE") { Slot = place.Slot, Database = place.Database });
    }

    private void Doubt(string? reason)
    {
        if (reason is not null) report.Doubt($"{session.Name} {reason}");
    }
}
