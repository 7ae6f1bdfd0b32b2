using Gache.Primitives.Files;
using Gache.Rdb;
using Gache.Transfer.Model;

namespace Gache.Transfer.Files;

/// <summary>Writes keys as an RDB file, and says what that cannot hold.</summary>
internal static class RdbExport
{
    /// <summary>Writes the whole file. If the source throws, the file gets no end, so that no server loads a part.</summary>
    public static void Write(IEnumerable<SourceKey> keys, Action<ReadOnlySpan<byte>> write, TransferReport report, TimeProvider clock)
    {
        var writer = new RdbWriter(write, NamelessFile.CreateStream);
        long now = clock.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (SourceKey key in keys)
        {
            try
            {
                RdbLoss? loss = writer.Write(new RdbKey(key.Database, key.Name, key.ExpiresAt, RdbItems.ToValue(key.Type, key.Items, now)));
                if (loss is not null) report.Count(KeyOutcome.Copied);
                if (WarningOf(loss) is { } warning)
                    report.Warn($"{warning}. To avoid this, use gache export --to with Redis 7.4, Valkey 9 or later");
            }
            catch (BadKeyException bad)
            {
                report.Name(KeyOutcome.Failed, key, bad.Message);
            }
        }

        writer.Finish();
    }

    private static string? WarningOf(RdbLoss? loss) => loss switch
    {
        RdbLoss.FieldExpiry => "the file cannot store the expiry of hash fields, so those fields will never expire",
        RdbLoss.StreamCounters =>
            "the file cannot store a stream's counters of added and read entries, so the lag of a consumer group may be unknown",
        RdbLoss.NewerServers =>
            "do not load this file in Redis 8.8 or later, or in Valkey 9.1 or later. "
            + "Those versions use a different length encoding for a string in one of the streams",
        _ => null,
    };
}
