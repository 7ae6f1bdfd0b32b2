using Gache.Primitives;
using Gache.Replication.Node.Recovery;

namespace Gache.Lifecycle.Recovery;

/// <summary>The lost shards that a member's shard has replaced, and the search for a shard that replaced the member's own.</summary>
internal sealed class ShardLineage
{
    private readonly ShardNodeOptions options;
    private readonly RecoveryFiles files;
    private volatile IReadOnlyList<SucceededShard> succeeded;

    public ShardLineage(ShardNodeOptions options, DataFolder folder, FolderIdentity who, ulong process, Action<string> report)
    {
        (this.options, Who, files) = (options, who, new RecoveryFiles(folder));
        succeeded = files.ReadSucceeded(who.Shard);
        files.KeepSucceeded(who.Shard, succeeded);
        Successors = new SuccessorWatch(options, files, who, process, report);
        SucceededShard[] recovered = [.. succeeded.Where(old => !old.IsAdopted)];
        Predecessors = recovered.Length > 0 ? new PredecessorWatch(options, files, who, recovered, () => Successors.Times) : null;
    }

    /// <summary>The member.</summary>
    public FolderIdentity Who { get; }

    /// <summary>The shards that the member's shard was recovered from, or took slots over from.</summary>
    public IReadOnlyList<SucceededShard> Succeeded => succeeded;

    /// <summary>Looks for a shard that replaced the member's own.</summary>
    public SuccessorWatch Successors { get; }

    /// <summary>Looks whether a shard that this one was recovered from still serves; null if there is none.</summary>
    public PredecessorWatch? Predecessors { get; }

    /// <summary>
    /// Remembers that the member's shard took over slots of a lost shard. Members of the lost shard learn this if they come back.
    /// </summary>
    /// <returns>False if that was known already.</returns>
    public bool TryRemember(ShardId lost)
    {
        if (succeeded.Any(old => old.Shard == lost)) return false;
        IReadOnlyList<SucceededShard> all =
            [new SucceededShard(lost, options.Time.GetUtcNow(), [], IsAdopted: true), .. succeeded.Take(SucceededShard.Most - 1)];
        files.WriteSucceeded(Who.Shard, all);
        succeeded = all;
        return true;
    }
}
