using Gache.Archive;
using Gache.Archive.Following;
using Gache.Replication.Archives;
using Gache.Simulation.Clock;
using Gache.Simulation.Nodes;

namespace Gache.Simulation.Archives;

/// <summary>Runs one or two archivers, which are killed and pause, on a bucket that fails and sometimes loses a piece of log.</summary>
internal sealed class Archivers
{
    private static readonly TimeSpan MostPause = TimeSpan.FromSeconds(2);

    private readonly World world;
    private readonly SeededRandom random;
    private readonly MemoryBucket bucket = new();
    private readonly ArchiverParts parts;
    private readonly bool losesObjects;

    public Archivers(World world, SeededRandom random)
    {
        (this.world, this.random, losesObjects) = (world, random, random.Chance(0.3));
        var cluster = new DirectCluster(Members, Note);
        var time =
            new ProcessTime(world.Scheduler, new MachineClock(world.Scheduler), new SimulatedProcess(world.Scheduler, "archiver", 0));
        var keep = new KeepOption(TimeSpan.FromSeconds(random.Next(4, 40)));
        parts = new(cluster, ClusterArchive.Of(bucket, cluster.Id, time), keep, time, random, static _ => { }) { Address = "bucket" };
    }

    /// <summary>The archive.</summary>
    public ClusterArchive Archive => parts.Archive;

    /// <summary>True while the bucket has lost nothing.</summary>
    public bool IsIntact { get; private set; } = true;

    /// <summary>Returns the process of a machine whose files can be read now; else null.</summary>
    public static SimulatedNode? Readable(Machine machine) =>
        machine is { IsUp: true, HasLostPower: false, Run: { IsSilent: false, Replica.IsLoading: false } run } ? run : null;

    /// <summary>Starts the archivers.</summary>
    public void Begin()
    {
        for (int left = random.Next(1, 3); left > 0; left--) Continue(null);
    }

    private void Continue(Archiver? before) => world.Scheduler.After(random.Between(TimeSpan.Zero, MostPause), () =>
    {
        Archiver archiver = before is null || random.Chance(0.1) ? Archiver.OpenAsync(parts, default).Now() : before;
        bucket.Fails = _ => random.Chance(0.04);
        IReadOnlyList<ArchiveException> troubles = archiver.RunRoundAsync(default).Now();
        bucket.Fails = static _ => false;
        foreach (ArchiveException refusal in troubles.Where(static trouble => trouble.Fault != ArchiveFault.Unavailable))
            world.Fail(new("the archive", refusal.Message));

        string[] pieces = [.. bucket.Objects.Keys.Where(static name => name.EndsWith(".log", StringComparison.Ordinal))];
        if (losesObjects && pieces.Length > 0 && random.Chance(0.2)) IsIntact = !bucket.Objects.Remove(random.Pick(pieces));
        if (!world.IsHealed) Continue(archiver);
        else if (IsIntact && Archive.Check().Faults is [var fault, ..]) world.Fail(new("the archive", fault));
    });

    private IEnumerable<DirectMember> Members() =>
        from shard in world.Shards
        from machine in shard.Machines
        let run = Readable(machine)
        where run?.Replica!.Status.Shard == shard.Id
        let isLatest = machine.IsLeader && run.Store!.AppliedIndex == shard.LastCommitted && run.Store.Calendar.IsSet
            && run.Core!.Term == shard.LastLedTerm && shard.HasCommitted(shard.LastCommitted, run.Core.Term)
            && run.Replica!.AppliedIndex == shard.LastCommitted && run.Replica.Status.KeepsPast
        select new DirectMember(shard.Id, machine.Name, run.Replica!, isLatest ? run.Store : null, machine.Clock.UtcNow);

    private void Note(ArchiveReport report)
    {
        Machine machine = random.Pick(world.Machines);
        Readable(machine)?.Settings?.NoteArchive(report, machine.Clock.UtcNow);
    }
}
