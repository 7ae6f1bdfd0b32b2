using Gache.Replication;
using Gache.Simulation.Checker;
using Gache.Simulation.Nodes;
using Gache.Simulation.Shards;

namespace Gache.Simulation.Invariants;

/// <summary>When all is calm, each member has a redundancy alarm exactly if the shard tolerates fewer failures than it should.</summary>
internal static class RedundancyAlarms
{
    /// <summary>Returns the time after which a shard has repaired what it can, and has raised its alarms.</summary>
    public static TimeSpan SettlesWithin(ReplicaOptions options) => options.ReplaceAfter + TimeSpan.FromSeconds(70);

    /// <summary>Checks a shard whose machines are all up. The dead ones do not belong to it any more.</summary>
    public static Violation? Check(SimulatedShard shard)
    {
        if (shard.Leader?.Run?.Core?.Configuration is not { } present) return new("a calm shard has no leader", shard.Describe());
        int living = present.Voters.Count(voter => shard.Machines.Exists(machine => machine.Folder?.Node == voter));
        int tolerated = living - ((present.Voters.Length / 2) + 1);
        bool isWeak = tolerated < Math.Max(present.Size, 3) / 2;
        return shard.Machines.Find(machine => HasAlarm(machine) != isWeak) is { } wrong
            ? new(isWeak ? "a weak shard has no alarm" : "a whole shard has an alarm", $"at {wrong.Name}: {shard.Describe()}")
            : null;
    }

    private static bool HasAlarm(Machine machine) =>
        machine.Run!.Parts!.Alarms.Read().Any(static alarm => alarm.Code is AlarmCode.MemberMissing or AlarmCode.VotersLacking);
}
