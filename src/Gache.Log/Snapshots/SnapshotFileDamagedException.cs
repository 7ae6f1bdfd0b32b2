namespace Gache.Log.Snapshots;

/// <summary>A snapshot's file is not what was written, so it is not used. An older snapshot, or another node's, may be whole.</summary>
public sealed class SnapshotFileDamagedException(string file, long offset, string what) : Exception(
    $"{file} is damaged at offset {offset}: {what}. The node does not use this snapshot. It needs an older snapshot and the log "
    + "since then. If those are missing, move this data directory away and start the node with an empty one. The node then rejoins")
{
    /// <summary>The damaged file.</summary>
    public string File { get; } = file;

    /// <summary>The offset of the damage, in bytes from the start of the file.</summary>
    public long Offset { get; } = offset;
}
