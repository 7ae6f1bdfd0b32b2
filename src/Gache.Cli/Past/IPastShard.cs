using Gache.Primitives;
using Gache.Replication.Past;

namespace Gache.Cli.Past;

/// <summary>A shard whose past can be read: from its running members, from the folders of stopped ones, or from an archive.</summary>
internal interface IPastShard
{
    /// <summary>The shard's id.</summary>
    ShardId Id { get; }

    /// <summary>The shard's cluster.</summary>
    ClusterId Cluster { get; }

    /// <summary>False if the shard is known to own no slot now.</summary>
    bool HasSlots { get; }

    /// <summary>Returns the addresses or folders of its members, the best first.</summary>
    IReadOnlyList<string> MembersFor(PastMoment moment);

    /// <summary>Reads the pieces that lead to a moment from one member.</summary>
    /// <param name="member">One of <see cref="MembersFor"/>.</param>
    /// <param name="moment">The moment.</param>
    /// <param name="take">Takes a piece, and returns true if it wants the next.</param>
    /// <param name="stop">Stops it.</param>
    /// <returns>True if the member's log is known to have all acknowledged writes.</returns>
    /// <exception cref="PastRefusedException">The member cannot give the moment.</exception>
    Task<bool> ReadAsync(string member, PastMoment moment, Func<ReadOnlyMemory<byte>, bool> take, CancellationToken stop);
}
