namespace Gache.Cli.Playground;

/// <summary>The options of a playground.</summary>
internal sealed record PlaygroundOptions
{
    public const int DefaultShards = 3;
    public const int DefaultReplicas = 3;
    public const int DefaultPort = 8001;
    public const int MaxShards = 16;
    public const int MaxReplicas = 7;

    /// <summary>The number of shards. Each has a part of the slots.</summary>
    public required int Shards { get; init; }

    /// <summary>The number of nodes in each shard.</summary>
    public required int Replicas { get; init; }

    /// <summary>The API port of the first node. Null means the default port, or a free one if that is in use.</summary>
    public int? Port { get; init; }

    /// <summary>The folder for the nodes' folders. Null means a temporary one.</summary>
    public string? Folder { get; init; }

    /// <summary>True if the cluster gets a key.</summary>
    public bool IsSecure { get; init; }

    /// <summary>True to print every line that the nodes log.</summary>
    public bool ShowsLogs { get; init; }

    /// <summary>The path of the server's executable.</summary>
    public required string Server { get; init; }

    /// <summary>The total number of nodes. Each is a process.</summary>
    public int Nodes => Shards * Replicas;
}
