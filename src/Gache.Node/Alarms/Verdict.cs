using Gache.Replication;
using Gache.Store.Slots;

namespace Gache.Node.Alarms;

/// <summary>The worst thing that is known about a cluster. Worse findings come first.</summary>
internal enum Finding
{
    /// <summary>A shard with slots has no leader.</summary>
    NoLeader,

    /// <summary>No shard has some slots.</summary>
    NoOwner,

    /// <summary>The leader of a shard with slots is not reachable.</summary>
    LeaderSilent,

    /// <summary>A voter does not answer. It may have an alarm, too.</summary>
    VoterSilent,

    /// <summary>The node did not tell the alarms.</summary>
    AlarmsUnknown,

    /// <summary>An alarm needs action.</summary>
    Alarm,

    /// <summary>A member without a vote does not answer. It is usually a replaced machine. If it matters, an alarm says so.</summary>
    LearnerSilent,

    /// <summary>Nothing is wrong.</summary>
    Well,
}

/// <summary>A member, as far as a <see cref="Verdict"/> depends on it.</summary>
/// <param name="Name">Its API address, if it has one.</param>
/// <param name="IsVoter">True if it votes.</param>
/// <param name="IsReachable">False if the others do not hear it; null if that is not known.</param>
internal sealed record JudgedMember(string Name, bool IsVoter, bool? IsReachable);

/// <summary>A shard, as far as a <see cref="Verdict"/> depends on it.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Slots">The number of its slots.</param>
/// <param name="Leader">The API address of its leader; empty if it has none.</param>
/// <param name="Members">Its members.</param>
internal sealed record JudgedShard(string Id, int Slots, string Leader, JudgedMember[] Members);

/// <summary>The health of a cluster. <c>cluster show</c>, its <c>--check</c> and <c>/ui</c> only put this into words.</summary>
/// <param name="Finding">The worst finding.</param>
/// <param name="Slots">The number of slots that are not served, or may not be.</param>
/// <param name="Shard">The id of a shard that has some of these; else empty.</param>
/// <param name="Silent">The names of all members that do not answer, sorted.</param>
/// <param name="Codes">The codes of the alarms that need action.</param>
internal sealed record Verdict(Finding Finding, int Slots, string Shard, string[] Silent, string[] Codes)
{
    /// <summary>True if somebody must act.</summary>
    public bool NeedsAction => Finding < Finding.LearnerSilent;

    /// <summary>Judges a cluster.</summary>
    /// <param name="shards">Its shards.</param>
    /// <param name="raised">The codes of the alarms of all nodes; null if they are not known.</param>
    /// <param name="missing">The API addresses of the nodes that did not tell their alarms.</param>
    public static Verdict Of(IReadOnlyList<JudgedShard> shards, IEnumerable<string>? raised, IEnumerable<string> missing)
    {
        JudgedMember[] silent =
            [.. shards.SelectMany(static shard => shard.Members).Where(one => one.IsReachable is false || missing.Contains(one.Name))];
        string[] codes = [.. (raised ?? []).Where(AlarmCodes.NeedsAction).Distinct()];
        JudgedShard[] leaderless = [.. shards.Where(static shard => shard is { Slots: > 0, Leader: "" })];
        JudgedShard[] doubtful = [.. shards.Where(HasSilentLeader)];
        int unowned = Slot.Count - SlotsOf(shards);
        (Finding finding, int slots, string shard) = leaderless.Length > 0 ? (Finding.NoLeader, SlotsOf(leaderless), leaderless[0].Id)
            : unowned > 0 ? (Finding.NoOwner, unowned, "")
            : doubtful.Length > 0 ? (Finding.LeaderSilent, SlotsOf(doubtful), doubtful[0].Id)
            : (OfServing(), 0, "");
        return new Verdict(finding, slots, shard, [.. silent.Select(static one => one.Name).Order(StringComparer.Ordinal)], codes);

        Finding OfServing() => silent.Any(static one => one.IsVoter) ? Finding.VoterSilent
            : raised is null ? Finding.AlarmsUnknown
            : codes.Length > 0 ? Finding.Alarm
            : silent.Length > 0 ? Finding.LearnerSilent
            : Finding.Well;
    }

    private static int SlotsOf(IEnumerable<JudgedShard> shards) => shards.Sum(static shard => shard.Slots);

    private static bool HasSilentLeader(JudgedShard shard) =>
        shard.Slots > 0 && shard.Members.Any(member => member.Name == shard.Leader && member.IsReachable is false);
}
