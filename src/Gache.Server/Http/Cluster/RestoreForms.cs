using Gache.Server.Http.Parameters;

namespace Gache.Server.Http.Cluster;

/// <summary>The parameters and the answer of <see cref="RestoreEndpoint"/>. It takes exactly these, and the documents list them.</summary>
internal static class RestoreForms
{
    public static readonly Parameter Cluster = Id("cluster", "the id of the new cluster");
    public static readonly Parameter Shard = Id("shard", "the id of the new shard");
    public static readonly Parameter Node = Id("node", "the new id of this node");
    public static readonly Parameter Attempt = Number("attempt",
        "the number of this restore attempt. It must be higher than all earlier attempt numbers");
    public static readonly Parameter Index = Number("index", "the log index of the snapshot");
    public static readonly Parameter Bytes = Number("bytes", "the size of the snapshot");

    public static readonly Parameter Source = new("source", Place.Query, "string",
        "the name of the backup or archive, as it should appear in messages")
    {
        IsRequired = true, Example = "nightly.gache",
    };

    public static readonly Parameter Backup = new("backup", Place.Query, "string", "a description of the backup: its cluster and its time")
    {
        IsRequired = true, Example = "monday",
    };

    public static readonly Parameter Downtime = new("downtime", Place.Query, "boolean", "whether the restore uses --count-downtime")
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
        new("listed", "array", "the addresses in the node's --raft-join") { IsRequired = true },
        new("first", "string", "the API address of the node that creates this node's shard"),
        new("createsShard", "boolean", "true if this node is the first node of its shard, and therefore creates the shard"),
        new("createsCluster", "boolean", "whether this node's shard is also the first shard of the cluster"),
        new("slots", "string", "the initial slots of the shard, according to the node's options. Absent if the shard starts without slots"),
        new("overflow", "string", "present if the node has --overflow"),
        new("maxDataBytes", "integer", "the node's --max-data, if any"),
        new("clusterSlot", "string", "the slots in the node's --cluster-slot, if any"),
        new("spare", "boolean", "whether the node runs with --spare"),
        new("open", "boolean", "whether the node serves clients without a login"),
        new("featureLevel", "integer", "the highest feature level that the node supports"),
        new("maxStoreBytes", "integer", "the maximum memory that the node can use for data, in bytes"),
        new("freeDiskBytes", "integer", "the disk space that is available for snapshots"),
        new("cluster", "string", "the id of the node's cluster, if it belongs to one"),
        new("obstacle", "string", "why the node cannot be used for a restore"),
        new("attempt", "integer", "the attempt number of the restore in progress on this node"),
        new("source", "string", "the name of the backup or archive that is being restored"),
        new("backup", "string", "the cluster and the time of the backup that is being restored"),
        new("downtime", "boolean", "whether the restore in progress uses --count-downtime"),
    ];

    private static Parameter Id(string name, string meaning) =>
        new(name, Place.Query, "string", meaning) { IsRequired = true, Pattern = "^[0-9a-f]{32}$", Example = QueryParameters.ExampleShard };

    private static Parameter Number(string name, string meaning) =>
        new(name, Place.Query, "integer", meaning) { IsRequired = true, Minimum = 1, Maximum = 99_999_999_999_999, Example = "1" };
}
