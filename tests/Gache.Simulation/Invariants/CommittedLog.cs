using Gache.Primitives;
using Gache.Raft;
using Gache.Raft.Log;
using Gache.Raft.Membership;
using Gache.Replication.Apply;
using Gache.Simulation.Checker;

namespace Gache.Simulation.Invariants;

/// <summary>
/// The one log on which all replicas must agree: all entries that any of them ever called committed. Checks that the same index has the
/// same entry everywhere, that a later leader has every committed entry, and that a majority has them on disk (paper figure 3, P1).
/// </summary>
internal sealed class CommittedLog
{
    private readonly List<Committed> entries = [new(0, 0, 0)]; // index 0 has no entry
    private readonly Dictionary<ulong, ulong> groupEnds = []; // the last index of the group, for each committed part

    /// <summary>The highest index that any replica called committed.</summary>
    public ulong LastIndex => (ulong)entries.Count - 1;

    /// <summary>
    /// Returns the term of the committed entry at an index. Returns null if there is none, or if only a snapshot included it.
    /// </summary>
    public ulong? TermAt(ulong index) => index <= LastIndex && entries[(int)index].Term is > 0 and ulong term ? term : null;

    /// <summary>Checks the entries that a replica calls committed.</summary>
    /// <param name="core">The replica's core.</param>
    /// <param name="from">The first index that the replica did not call committed at the last check.</param>
    public Violation? See(RaftCore core, ulong from)
    {
        for (ulong index = from; index <= core.CommitIndex; index++)
        {
            if (core.TermAt(index) is not ulong term) continue; // it is in the replica's snapshot
            ulong hash = core.TryGetCached(index, out Entry entry) ? HashOf(entry) : 0;
            if (hash != 0 && EntryGroups.LastIndexOf(entry) is var last && last != index) groupEnds[index] = last;
            if (index < (ulong)entries.Count)
            {
                Committed known = entries[(int)index];
                if (known.Term != 0 && known.Term != term)
                    return new(
                        "state machine safety",
                        $"{core.Id} has entry {index} of term {term} committed, another replica one of term {known.Term}");
                if (known.Hash != 0 && hash != 0 && known.Hash != hash)
                    return new(
                        "state machine safety", $"{core.Id} has another entry {index} of term {term} committed than another replica");
                if (known.Term == 0 || known.Hash == 0) entries[(int)index] = new Committed(term, hash, Math.Min(known.ByTerm, core.Term));
                continue;
            }

            while ((ulong)entries.Count < index) entries.Add(new Committed(0, 0, core.Term)); // only a snapshot included these
            entries.Add(new Committed(term, hash, core.Term));
        }

        return null;
    }

    /// <summary>Checks that a replica stands inside a group of entries only if a committed entry has made the group void.</summary>
    public Violation? SeeApplied(ulong index, string who) =>
        groupEnds.TryGetValue(index, out ulong last) && TermAt(Math.Min(last, LastIndex)) == TermAt(index)
            ? new("a group is applied in part", $"{who} applied up to {index}, in a group that ends at {last} and is not void")
            : null;

    /// <summary>Checks that a new leader has everything that was committed in an earlier term (paper §5.4.3).</summary>
    public Violation? SeeNewLeader(RaftCore core)
    {
        for (ulong index = core.FirstIndex; index <= LastIndex; index++)
        {
            Committed known = entries[(int)index];
            if (known.Term == 0 || known.ByTerm >= core.Term || core.TermAt(index) == known.Term) continue;
            return new(
                "leader completeness",
                $"{core.Id} leads term {core.Term} and has term {core.TermAt(index)?.ToString() ?? "none"} at {index}, "
                + $"where an entry of term {known.Term} was committed in term {known.ByTerm}");
        }

        return null;
    }

    /// <summary>
    /// Checks an index that a leader calls committed. A majority of each half of its configuration must have the entry on disk.
    /// </summary>
    public static Violation? SeeQuorum(RaftCore leader, ulong index, Func<NodeId, RaftCore?> coreOf)
    {
        if (leader.TermAt(index) is not ulong term) return null;
        Configuration configuration = leader.Configuration; // a configuration is in force as soon as it is in the log
        return HasMajority(configuration.Voters) && (!configuration.IsJoint || HasMajority(configuration.Outgoing)) ? null : new(
            "committed without a majority's disks",
            $"{leader.Id} calls {index} of term {term} committed; "
            + $"on disk at {string.Join(", ", configuration.Members.Where(m => Has(m.Id)).Select(m => m.RaftAddress))} of {configuration}");

        bool HasMajority(IReadOnlyCollection<NodeId> voters) => voters.Count(Has) > voters.Count / 2;

        // The core of a dead process shows what was on its disk when it died.
        bool Has(NodeId id) => coreOf(id) is RaftCore core
            && (core.DurableIndex >= index ? core.TermAt(index) is not ulong own || own == term : core.SnapshotIndex >= index);
    }

    private static ulong HashOf(in Entry entry) =>
        ((ulong)Crc32C.Compute(entry.Payload.Span) << 8 | (byte)entry.Kind) + 1; // never 0, which means unknown

    /// <param name="Term">The entry's term; 0 if unknown.</param>
    /// <param name="Hash">The hash of kind and payload; 0 if unknown.</param>
    /// <param name="ByTerm">The lowest term of a node that called the entry committed.</param>
    private readonly record struct Committed(ulong Term, ulong Hash, ulong ByTerm);
}
