using Gache.Primitives;
using Gache.Replication.Archives;
using Gache.Replication.Past;

namespace Gache.Archive.Following;

/// <summary>A shard of a running cluster.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Members">The addresses of its members, the leader first.</param>
public sealed record RunningShard(ShardId Id, IReadOnlyList<string> Members);

/// <summary>The cluster that an <see cref="Archiver"/> copies. Calls for different shards run at once.</summary>
/// <remarks>
/// A call fails with a <see cref="PastRefusedException"/>, or with an <see cref="ArchiveException"/> if waiting cannot help.
/// </remarks>
public interface IArchivedCluster
{
    /// <summary>The cluster's id.</summary>
    ClusterId Id { get; }

    /// <summary>Returns the shards as one node knows them.</summary>
    /// <param name="asksAnother">True if the last answer did not lead to all slots. Its node may be cut off.</param>
    /// <param name="cancel">Stops it.</param>
    Task<IReadOnlyList<RunningShard>> FindShardsAsync(bool asksAnother, CancellationToken cancel);

    /// <summary>Asks the leader of a shard for a point.</summary>
    Task<ShardPoint> AskPointAsync(RunningShard shard, CancellationToken cancel);

    /// <summary>Reads the pieces of a <see cref="PastReader"/> from a member.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="member">The member.</param>
    /// <param name="wanted">The entries.</param>
    /// <param name="take">Takes a piece, which it may keep. It returns true if it wants the next.</param>
    /// <param name="cancel">Stops it.</param>
    Task ReadAsync(ShardId shard, string member, PastMoment wanted, Func<ReadOnlyMemory<byte>, Task<bool>> take, CancellationToken cancel);

    /// <summary>Tells a node how far the archive reaches.</summary>
    Task ReportAsync(ArchiveReport report, CancellationToken cancel);
}
