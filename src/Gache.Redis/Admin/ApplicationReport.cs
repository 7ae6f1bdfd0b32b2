using Gache.Primitives;
using Gache.Redis.Metrics;
using Gache.Store.Scans;

namespace Gache.Redis.Admin;

/// <summary>The figures of one application for INFO: those of one node, or their sum.</summary>
internal sealed record ApplicationReport
{
    /// <summary>The only one of the <see cref="Totals"/> that each member of a shard counts.</summary>
    public const string ExpiredKeys = "expired_keys";

    /// <summary>The node's shard.</summary>
    public UInt128 Shard { get; init; }

    /// <summary>The index that the node has applied.</summary>
    public ulong AppliedIndex { get; init; }

    /// <summary>The memory of the keys. A sum has that of the fullest shard, because the quota is for each shard.</summary>
    public long Bytes { get; init; }

    /// <summary>The databases that have keys.</summary>
    public DatabaseSize[] Databases { get; init; } = [];

    /// <summary>The lines of the section Stats.</summary>
    public (string Name, long Count)[] Totals { get; init; } = [];

    /// <summary>The number of error replies by their first word.</summary>
    public (string Name, long Count)[] Errors { get; init; } = [];

    /// <summary>The counters of the commands that clients have sent.</summary>
    public (string Name, CommandCounts Counts)[] Commands { get; init; } = [];

    /// <summary>Adds up the reports of nodes. The keys of each shard count once, as its most advanced member has them.</summary>
    public static ApplicationReport Sum(ApplicationReport[] nodes)
    {
        ApplicationReport[] shards = [.. nodes.OrderByDescending(static one => one.AppliedIndex).DistinctBy(static one => one.Shard)];
        long expired = nodes.GroupBy(static one => one.Shard)
            .Sum(static members => members.Max(static one => Array.Find(one.Totals, static total => total.Name == ExpiredKeys).Count));
        IEnumerable<(string Name, long Count)> totals = Add(nodes.SelectMany(static one => one.Totals));
        return new ApplicationReport
        {
            Bytes = shards.Max(static one => one.Bytes),
            Databases =
            [
                .. shards.SelectMany(static one => one.Databases).OrderBy(static one => one.Database).GroupBy(static one => one.Database)
                    .Select(static all =>
                        new DatabaseSize(all.Key, all.Sum(static one => one.Keys), all.Sum(static one => one.ExpiringKeys))),
            ],
            Totals = [.. totals.Select(one => one.Name == ExpiredKeys ? (one.Name, expired) : one)],
            Errors = [.. Add(nodes.SelectMany(static one => one.Errors))],
            Commands =
            [
                .. nodes.SelectMany(static one => one.Commands).GroupBy(static one => one.Name, static one => one.Counts)
                    .Select(static all => (all.Key, new CommandCounts
                    {
                        Done = all.Sum(static one => one.Done),
                        Failed = all.Sum(static one => one.Failed),
                        Rejected = all.Sum(static one => one.Rejected),
                        Microseconds = all.Sum(static one => one.Microseconds),
                    })),
            ],
        };

        static IEnumerable<(string Name, long Count)> Add(IEnumerable<(string Name, long Count)> counts) =>
            counts.GroupBy(static one => one.Name).Select(static all => (all.Key, all.Sum(static one => one.Count)));
    }

    /// <summary>Reads the report of a node. Returns null if it is malformed. A later version may append more.</summary>
    public static ApplicationReport? Parse(ReadOnlySpan<byte> bytes)
    {
        var reader = new ByteReader(bytes);
        (UInt128 shard, ulong appliedIndex, long size) = (reader.ReadUInt128(), reader.ReadUInt64(), ReadNumber(ref reader));
        var databases = new DatabaseSize[reader.ReadByte()];
        foreach (ref DatabaseSize one in databases.AsSpan())
            one = new((int)ReadNumber(ref reader), ReadNumber(ref reader), ReadNumber(ref reader));

        ((string, long)[] totals, (string, long)[] errors) = (ReadCounts(ref reader), ReadCounts(ref reader));
        var commands = new (string, CommandCounts)[reader.ReadUInt16()];
        foreach (ref (string, CommandCounts) one in commands.AsSpan())
        {
            one = (reader.ReadText(), new CommandCounts
            {
                Done = ReadNumber(ref reader),
                Failed = ReadNumber(ref reader),
                Rejected = ReadNumber(ref reader),
                Microseconds = ReadNumber(ref reader),
            });
        }

        return !reader.IsValid ? null : new ApplicationReport
        {
            Shard = shard, AppliedIndex = appliedIndex, Bytes = size, Databases = databases, Totals = totals, Errors = errors,
            Commands = commands,
        };
    }

    /// <summary>Encodes the report of one node.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var writer = new ByteWriter();
        writer.WriteUInt128(Shard);
        writer.WriteUInt64(AppliedIndex);
        WriteNumbers(writer, Bytes);
        writer.WriteByte((byte)Databases.Length);
        foreach (DatabaseSize one in Databases) WriteNumbers(writer, one.Database, one.Keys, one.ExpiringKeys);
        WriteCounts(writer, Totals);
        WriteCounts(writer, Errors);
        writer.WriteUInt16((ushort)Commands.Length);
        foreach ((string name, CommandCounts counts) in Commands)
        {
            writer.WriteText(name);
            WriteNumbers(writer, counts.Done, counts.Failed, counts.Rejected, counts.Microseconds);
        }

        return writer.WrittenMemory;
    }

    private static long ReadNumber(ref ByteReader reader) => (long)reader.ReadVarUInt64();

    private static (string Name, long Count)[] ReadCounts(ref ByteReader reader)
    {
        var counts = new (string, long)[reader.ReadUInt16()];
        for (int i = 0; i < counts.Length; i++) counts[i] = (reader.ReadText(), ReadNumber(ref reader));
        return counts;
    }

    private static void WriteNumbers(ByteWriter writer, params ReadOnlySpan<long> numbers)
    {
        foreach (long one in numbers) writer.WriteVarUInt64((ulong)one);
    }

    private static void WriteCounts(ByteWriter writer, (string Name, long Count)[] counts)
    {
        writer.WriteUInt16((ushort)counts.Length);
        foreach ((string name, long count) in counts)
        {
            writer.WriteText(name);
            WriteNumbers(writer, count);
        }
    }
}
