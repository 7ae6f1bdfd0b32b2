using Gache.Archive.Following;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.Archives;
using Gache.Replication.Past;
using Gache.Store;

namespace Gache.Simulation.Archives;

/// <summary>A running member.</summary>
/// <param name="Shard">Its shard.</param>
/// <param name="Name">Its address.</param>
/// <param name="Replica">Its replica.</param>
/// <param name="Latest">Its store, if it leads and has applied all that is committed.</param>
/// <param name="Now">Its clock.</param>
internal sealed record DirectMember(ShardId Shard, string Name, Replica Replica, KeyValueStore? Latest, DateTimeOffset Now);

/// <summary>Lets an archiver read from replicas without HTTP.</summary>
internal sealed class DirectCluster(Func<IEnumerable<DirectMember>> members, Action<ArchiveReport> note) : IArchivedCluster
{
    public ClusterId Id { get; } = new(1);

    public Task<IReadOnlyList<RunningShard>> FindShardsAsync(bool asksAnother, CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<RunningShard>>(
            [.. members().GroupBy(static one => one.Shard, static one => one.Name, static (id, all) => new RunningShard(id, [.. all]))]);

    public Task<ShardPoint> AskPointAsync(RunningShard shard, CancellationToken cancel)
    {
        DirectMember leader = Find(one => one.Shard == shard.Id && one.Latest is not null);
        byte[] answer =
            ShardPoint.EncodeAnswer(leader.Latest!, (ulong)leader.Now.ToUnixTimeMilliseconds(), leader.Replica.Status.KeepsPast);
        return Task.FromResult(ShardPoint.DecodeAnswer(answer, leader.Name));
    }

    public async Task ReadAsync(
        ShardId shard, string member, PastMoment wanted, Func<ReadOnlyMemory<byte>, Task<bool>> take, CancellationToken cancel)
    {
        Replica replica = Find(one => one.Name == member && one.Replica.AppliedIndex >= wanted.Value).Replica;
        foreach (ReadOnlyMemory<byte> piece in replica.OpenPast(wanted, replica.AppliedIndex).Read())
            if (!await take(piece.ToArray()).ConfigureAwait(false)) return;
    }

    public Task ReportAsync(ArchiveReport report, CancellationToken cancel)
    {
        note(report);
        return Task.CompletedTask;
    }

    private DirectMember Find(Func<DirectMember, bool> fits) =>
        members().FirstOrDefault(fits) ?? throw new PastRefusedException(PastFault.Unavailable, "no member answers");
}
