using Gache.Primitives;

namespace Gache.Log;

/// <summary>A write or sync failed earlier. The log accepts nothing more until the process has restarted (P3).</summary>
public sealed class LogFailedException(string message, Exception? cause) : Exception(message, cause)
{
    internal static LogFailedException Because(Exception cause) =>
        new($"the log accepts no more writes, because the state of the disk is unknown: {cause.Message}", cause);
}

/// <summary>Bytes in stable storage are not what was written (P4). The process must not start with them.</summary>
public sealed class LogDamagedException(string file, long offset, string what) : Exception(
    $"{file} is damaged at offset {offset}: {what}. {WayOut}")
{
    private const string WayOut =
        "Nothing was changed. Check the disk. If the other nodes of the shard are healthy, move this data directory away "
        + "and start the node with an empty one. The node then rejoins. Otherwise restore the directory from a copy";

    /// <summary>The damaged file.</summary>
    public string File { get; } = file;

    /// <summary>The offset of the first record that cannot be right, in bytes from the start of the file.</summary>
    public long Offset { get; } = offset;
}

/// <summary>The file has a format, or commands, that this version does not know. It was not changed.</summary>
public sealed class LogFormatException(string file, uint found, uint known, string kind = "format version") : Exception(
    $"{file} has {kind} {found}, but this version of gache supports only {known}. Start the version that wrote the file, or a newer one")
{
    /// <summary>Creates the exception for a file that needs a later feature level.</summary>
    public static LogFormatException OfLevel(string file, uint found, uint known) => new(file, found, known, "feature level");

    /// <summary>The path of the file.</summary>
    public string File { get; } = file;

    /// <summary>The format version or the feature level of the file.</summary>
    public uint Found { get; } = found;
}

/// <summary>The folder belongs to another shard or another node (P7). It was not changed.</summary>
public sealed class LogForeignException(string file, ShardId shard, NodeId node, ShardId ownShard, NodeId ownNode) : Exception(
    $"{file} belongs to node {node} of shard {shard}, but this is node {ownNode} of shard {ownShard}: each node needs "
        + "its own data directory")
{
    /// <summary>The shard that the file belongs to.</summary>
    public ShardId Shard { get; } = shard;

    /// <summary>The node that the file belongs to.</summary>
    public NodeId Node { get; } = node;
}
