using Gache.Server.Http.Parameters;

namespace Gache.Server.Http.Cluster;

/// <summary>The parameters and the answer of <see cref="RestoreEndpoint"/>. It takes exactly these, and the documents list them.</summary>
internal static class RestoreForms
{
    public static readonly Parameter Cluster = Id("cluster", "the id of the new cluster");
    public static readonly Parameter Shard = Id("shard", "the id of the new shard");
    public static readonly Parameter Node = Id("node", "the id that this node gets");
    public static readonly Parameter Attempt = Number("attempt", "a number above that of each earlier attempt");
    public static readonly Parameter Index = Number("index", "the log index of the snapshot");
    public static readonly Parameter Bytes = Number("bytes", "the length of the snapshot");

    public static readonly Parameter Source = new("source", Place.Query, "string", "the backup or the archive, for messages")
    {
        IsRequired = true, Example = "nightly.gache",
    };

    public static readonly Parameter Backup = new("backup", Place.Query, "string", "the cluster and the time of that backup, as text")
    {
        IsRequired = true, Example = "monday",
    };

    public static readonly Parameter Downtime = new("downtime", Place.Query, "boolean", "whether the restore has --count-downtime")
    {
        IsRequired = true, Example = "true",
    };

    /// <summary>The parameters that begin an attempt.</summary>
    public static IReadOnlyList<Parameter> OfBegin { get; } = [Cluster, Shard, Node, Attempt, Index, Bytes, Source, Backup, Downtime];

    /// <summary>The parameters of each later step.</summary>
    public static IReadOnlyList<Parameter> OfStep { get; } = [Cluster];

    /// <summary>The fields of a node's report.</summary>
    public static IReadOnlyList<Field> OfReport { get; } =
    [
        new("id", "string", "the node's id") { IsRequired = true },
        new("api", "string", "its API address") { IsRequired = true },
        new("listed", "array", "the addresses of its --raft-join") { IsRequired = true },
        new("first", "string", "the API address of the first node of its shard"),
        new("createsShard", "boolean", "whether this node is the first node of its shard, which creates the shard"),
        new("createsCluster", "boolean", "whether its shard is also the first one of the cluster"),
        new("slots", "string", "the slots with which its options create a shard; missing if there are none"),
        new("clusterSlot", "string", "the slots of its --cluster-slot; missing if there are none"),
        new("spare", "boolean", "whether it runs with --spare"),
        new("open", "boolean", "whether it serves clients without a login"),
        new("featureLevel", "integer", "the highest feature level that it knows"),
        new("maxStoreBytes", "integer", "the limit of its memory for keys"),
        new("freeDiskBytes", "integer", "the disk space that it has for snapshots"),
        new("cluster", "string", "its cluster, if it belongs to one"),
        new("obstacle", "string", "why no restore may use it"),
        new("attempt", "integer", "the number of the restore that has begun here"),
        new("source", "string", "the source of that restore"),
        new("backup", "string", "the cluster and the time of its backup"),
        new("downtime", "boolean", "whether it has --count-downtime"),
    ];

    private static Parameter Id(string name, string meaning) =>
        new(name, Place.Query, "string", meaning) { IsRequired = true, Pattern = "^[0-9a-f]{32}$", Example = QueryParameters.ExampleShard };

    private static Parameter Number(string name, string meaning) =>
        new(name, Place.Query, "integer", meaning) { IsRequired = true, Minimum = 1, Maximum = 99_999_999_999_999, Example = "1" };
}
