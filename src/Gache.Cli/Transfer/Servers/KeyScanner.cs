using System.Globalization;
using System.Text.RegularExpressions;
using Gache.Cli.Transfer.Model;
using Gache.Cli.Transfer.Resp;
using Gache.Store;

namespace Gache.Cli.Transfer.Servers;

/// <summary>Lists the keys of a server. A key may come twice.</summary>
internal sealed partial class KeyScanner(RespSession session)
{
    private const int KeysPerPage = 1_000;

    /// <summary>Returns the selected keys, page by page.</summary>
    /// <exception cref="TransferException">The server refuses that, or keys may have been missed.</exception>
    public IEnumerable<(int Database, List<byte[]> Names)> Scan(KeySelection selection)
    {
        int[] shards = session.FindShards();
        int changes = session.SlotChanges;
        foreach (int slot in shards)
        {
            foreach (int database in selection.Database is { } only ? [only] : FindDatabases(slot))
            {
                foreach (List<byte[]> names in ScanShard(slot, database, selection)) yield return (database, names);
            }
        }

        // A failover keeps the slots of each shard, and the scan of that shard has begun again. A move may hide keys from the scan.
        int[] after = session.FindShards();
        if (session.SlotChanges != changes)
        {
            string what = after.AsSpan().SequenceEqual(shards) ? "failed over or moved slots" : "moved slots";
            throw new TransferException($"{session.Name} has {what} meanwhile, so keys may be missing. Run the command again");
        }
    }

    /// <summary>Returns the number of keys in the server's statistics, and of its hashes with fields that expire.</summary>
    public (long Keys, long HashesWithFieldExpiry) Count()
    {
        string text = string.Concat(session.FindShards().Select(slot => Keyspace(slot).Text));
        return (NumbersOf(KeyCount(), text, "count").Sum(), NumbersOf(FieldExpiryCount(), text, "count").Sum());
    }

    private static IEnumerable<long> NumbersOf(Regex pattern, string text, string group) =>
        pattern.Matches(text).Select(match => long.Parse(match.Groups[group].Value, CultureInfo.InvariantCulture));

    [GeneratedRegex("db(?<database>[0-9]{1,9}):keys=(?<count>[0-9]{1,15})")]
    private static partial Regex KeyCount();

    [GeneratedRegex("(subexpiry|keys_with_volatile_items)=(?<count>[0-9]{1,15})")]
    private static partial Regex FieldExpiryCount();

    private RespValue Keyspace(int slot) => session.Run(new RespCommand(null, "INFO", "keyspace") { Slot = slot });

    private IEnumerable<int> FindDatabases(int slot)
    {
        // The statistics of a gache node cover only its shard, and a user of Redis may lack the right to INFO.
        if (!session.IsGache && Keyspace(slot) is { Error: null } keyspace)
            return NumbersOf(KeyCount(), keyspace.Text, "database").Select(static number => (int)number);
        return Enumerable.Range(0, session.IsGache ? Databases.Count : ushort.MaxValue).TakeWhile(Has);

        bool Has(int database)
        {
            string? error = session.Run(new RespCommand(null, "PING") { Slot = slot, Database = database }).Error;
            if (error is null || RespErrors.CodeOf(error) != RespErrors.NoDatabase) return true;
            if (!error.Contains("NOPERM", StringComparison.Ordinal)) return false;
            throw new TransferException($"{session.Name} lets this user neither list nor select databases. Choose one with --db");
        }
    }

    private IEnumerable<List<byte[]>> ScanShard(int slot, int database, KeySelection selection)
    {
        byte[] pattern = selection.ToPattern();
        byte[] cursor = [(byte)'0'];
        while (true)
        {
            int disruptions = session.Disruptions;
            var scan = new RespCommand(null, "SCAN", cursor, "MATCH", pattern, "COUNT", KeysPerPage) { Slot = slot, Database = database };
            if (session.Run(scan).Items is not [var next, var names])
                throw new TransferException($"{session.Name} does not list the keys: {scan.Reply.Error}");
            if (names.Items.Length > 0) yield return [.. names.Items.Select(static name => name.Bytes)];
            cursor = next.Bytes;

            // Another process of Redis has another order, so the cursor of the lost one would skip keys.
            if (!session.IsGache && session.Disruptions != disruptions) cursor = [(byte)'0'];
            else if (cursor is [(byte)'0']) yield break;
        }
    }
}
