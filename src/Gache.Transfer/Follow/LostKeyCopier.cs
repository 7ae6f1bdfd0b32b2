using Gache.Store;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;
using Gache.Transfer.Servers;

namespace Gache.Transfer.Follow;

/// <summary>Reads the lost keys from a source whose writers have stopped, and copies those that gache can store by now.</summary>
/// <param name="source">The source.</param>
/// <param name="limits">Finds the keys that gache cannot store.</param>
/// <param name="clock">The clock for reading keys.</param>
/// <param name="keepAlive">Is called now and then. It may commit.</param>
internal sealed class LostKeyCopier(RespSession source, TargetLimits limits, TimeProvider clock, Action keepAlive)
{
    private const int MaxNamedKeys = 10;

    private readonly KeyReader reader = new(source, clock);
    private readonly List<string> problems = [];

    /// <summary>Returns a text that names the keys which the source still has and gache lacks. It is empty if there are none.</summary>
    public string Copy(List<TargetShard> shards)
    {
        foreach (TargetShard shard in shards)
        {
            foreach (IGrouping<int, LostKey> ofDatabase in shard.Note.Lost.All.GroupBy(static key => key.Database))
            {
                foreach (byte[][] names in ofDatabase.Select(static key => key.Name).OfType<byte[]>().Chunk(KeyPart.MaxItems))
                    Copy(shard, ofDatabase.Key, names);
            }

            shard.Commit();
        }

        IEnumerable<(LostKey Key, TargetShard Shard)> unnamed =
            shards.SelectMany(static shard => shard.Note.Lost.All.Where(static key => key.Name is null).Select(key => (key, shard)));
        foreach (IGrouping<int, (LostKey Key, TargetShard Shard)> ofDatabase in unnamed.GroupBy(static one => one.Key.Database))
            Search(ofDatabase.Key, ofDatabase.DistinctBy(static one => one.Key).ToDictionary());

        string more = problems.Count > MaxNamedKeys ? $"; and {problems.Count - MaxNamedKeys} more" : "";
        return string.Join("; ", problems.Take(MaxNamedKeys)).ReplaceLineEndings(" ") + more;
    }

    private void Copy(TargetShard shard, int database, byte[][] names)
    {
        foreach ((byte[] name, SourceKey? found) in names.Zip(reader.Read(database, names)))
        {
            SourceCommand removal = SourceCommand.Removal(database, name) with { IsCopy = true };
            shard.Add(removal);
            foreach (KeyPart part in found is null ? [] : KeyPart.Split(limits.Check(found), Fail))
            {
                foreach (SourceCommand command in SourceCommand.Writing(part)) shard.Add(command with { IsCopy = true });
                if (shard.IsFull) shard.Commit();
                keepAlive();
            }

            if (shard.IsFull) shard.Commit();
            keepAlive();

            void Fail(SourceKey key, string reason)
            {
                shard.Add(removal);
                problems.Add($"{LostKey.Of(database, name).Describe()}: {reason}");
            }
        }
    }

    /// <summary>A note has only the digest of a long name. So a scan must find such a key.</summary>
    private void Search(int database, Dictionary<LostKey, TargetShard> keys)
    {
        using IEnumerator<KeyPage> pages = new KeyScanner(source).Scan(new KeySelection([], database)).GetEnumerator();
        while (keys.Count > 0 && MoveNext())
        {
            foreach (byte[] name in pages.Current.Names)
            {
                if (name.Length <= StoreLimits.MaxKeyBytes || !keys.Remove(LostKey.Of(database, name), out TargetShard? shard)) continue;
                if (limits.FaultOfName(database, name) is { } fault)
                    problems.Add($"{LostKey.Of(database, name).Describe()}: {fault}");
                else Copy(shard, database, [name]);
                shard.Commit();
            }

            keepAlive();
        }

        bool MoveNext()
        {
            try
            {
                return pages.MoveNext();
            }
            catch (TransferException failure)
            {
                problems.AddRange(keys.Keys.Select(key =>
                    $"{key.Describe()}: finding a key with such a long name needs a scan, but the scan failed: {failure.Message}"));
                return false;
            }
        }
    }
}
