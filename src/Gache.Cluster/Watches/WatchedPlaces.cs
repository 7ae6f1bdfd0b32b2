using Gache.Primitives;
using Gache.Replication.History;

namespace Gache.Cluster.Watches;

/// <summary>The place of some slots, and the shard whose history continues there. The shard is none while it is searched for.</summary>
internal readonly record struct ShardPlace(SlotPlace Place, ShardId Shard)
{
    /// <summary>Adds this place to a list in the order of slots. Neighbouring slots that continue at the same place become one run.</summary>
    public void AddTo(List<ShardPlace> runs)
    {
        if (runs.Count > 0 && runs[^1] is { } last && last.Place.Last + 1 == Place.First && last.Shard == Shard && (last.Place.Epoch, last.Place.Revision) == (Place.Epoch, Place.Revision))
            runs[^1] = last with { Place = last.Place with { Last = Place.Last } };
        else runs.Add(this);
    }
}

/// <summary>The answer of a shard's history, matched to the places that were asked about.</summary>
/// <param name="Shard">The shard that answered.</param>
/// <param name="Asked">The shard whose places were asked about, besides those without a shard. None if only those were.</param>
/// <param name="Pieces">The answer.</param>
/// <param name="Parts">The places, split where the pieces end. Null if each piece moves one place forward as it is. Most answers are like this.</param>
internal readonly record struct MatchedAnswer(ShardId Shard, ShardId Asked, IReadOnlyList<HistoryPiece> Pieces, List<(ShardPlace Run, HistoryPiece? Piece)>? Parts);

/// <summary>How far a watch has read each slot, and in which shard's history it continues. Only the running watch uses it.</summary>
internal sealed class WatchedPlaces(IEnumerable<ShardPlace> places)
{
    private readonly List<SlotPlace> lost = [];
    private List<ShardPlace> runs = [.. places];

    /// <summary>The places in order of their slots.</summary>
    public IEnumerable<SlotPlace> All => runs.Select(run => run.Place);

    /// <summary>The shards that are known to have some place.</summary>
    public IEnumerable<ShardId> Shards => runs.Select(run => run.Shard).Where(shard => !shard.IsNone).Distinct();

    /// <summary>True if some place has no known shard.</summary>
    public bool IsAnyHomeless => runs.Exists(run => run.Shard.IsNone);

    /// <summary>True if a history no longer has the changes after a place that still has no shard.</summary>
    public bool IsAnyLost => runs.Exists(run => run.Shard.IsNone && lost.Exists(place => Overlap(place, run.Place)));

    /// <summary>Forgets what histories said about lost changes, before they are asked again.</summary>
    public void ForgetLost() => lost.Clear();

    /// <summary>Returns the shard in whose history a watched slot continues; none while it is searched for.</summary>
    public ShardId ShardOf(int slot) => runs.Find(run => run.Place.Last >= slot).Shard;

    /// <summary>Returns true if each slot was read up to its goal. The goals have the same slots, in order.</summary>
    public bool HaveReached(SlotPlace[] goals) => !ShardsBehind(goals).Any();

    /// <summary>Returns the shard of each place that is before its goal. It is none for a place that is searched for.</summary>
    public IEnumerable<ShardId> ShardsBehind(SlotPlace[] goals)
    {
        for (int run = 0, next = 0; run < runs.Count && next < goals.Length;)
        {
            (SlotPlace place, SlotPlace goal) = (runs[run].Place, goals[next]);
            if ((place.Epoch, place.Revision).CompareTo((goal.Epoch, goal.Revision)) < 0) yield return runs[run].Shard;
            if (place.Last <= goal.Last) run++;
            if (goal.Last <= place.Last) next++;
        }
    }

    /// <summary>Returns the places without a shard, and those of one shard if it is not none.</summary>
    public List<SlotPlace> Homeless(ShardId andOf = default) => [.. runs.Where(run => IsAsked(run, andOf)).Select(run => run.Place)];

    /// <summary>Returns the earliest revision among the places of a shard, or the largest number if it has none.</summary>
    public ulong EarliestOf(ShardId shard)
    {
        ulong earliest = ulong.MaxValue;
        foreach (ShardPlace run in runs)
        {
            if (run.Shard == shard) earliest = Math.Min(earliest, run.Place.Revision);
        }

        return earliest;
    }

    /// <summary>Moves the places of a shard past changes that did not concern the watch.</summary>
    public void SkipTo(ShardId shard, ulong revision)
    {
        for (int i = 0; i < runs.Count; i++)
        {
            if (runs[i].Shard == shard && runs[i].Place.Revision < revision) runs[i] = runs[i] with { Place = runs[i].Place with { Revision = revision } };
        }
    }

    /// <summary>Matches an answer to the places. Moves none of them yet.</summary>
    public MatchedAnswer Match(ShardId shard, ShardId asked, IReadOnlyList<HistoryPiece> pieces) => new(shard, asked, pieces, IsInStep(asked, pieces) ? null : Split(asked, pieces));

    /// <summary>Returns all places before an answer, and whether the changes after them are in it.</summary>
    public IEnumerable<(SlotPlace Place, bool IsRead)> Before(MatchedAnswer answer) =>
        answer.Parts?.Select(part => (part.Run.Place, part.Piece?.IsRead == true)) ?? runs.Select(run => (run.Place, run.Shard == answer.Shard));

    /// <summary>Moves the places to where an answer ends.</summary>
    /// <returns>True if a slot found its shard or reached the end of an epoch.</returns>
    public bool MoveOn(MatchedAnswer answer)
    {
        if (answer.Parts is { } parts) return MoveOn(answer, parts);
        for (int i = 0, next = 0; i < runs.Count; i++)
        {
            if (runs[i].Shard == answer.Shard) runs[i] = runs[i] with { Place = runs[i].Place with { Revision = answer.Pieces[next++].RevisionAfter } };
        }

        return false;
    }

    private static bool IsAsked(ShardPlace run, ShardId asked) => run.Shard.IsNone || run.Shard == asked;

    private static bool Overlap(SlotPlace lost, SlotPlace place) =>
        lost.First <= place.Last && place.First <= lost.Last && (lost.Epoch, lost.Revision) == (place.Epoch, place.Revision);

    /// <summary>Returns true if an answer moves each run of a shard forward as it is: none is split, joined or given to another shard.</summary>
    private bool IsInStep(ShardId asked, IReadOnlyList<HistoryPiece> pieces)
    {
        if (asked.IsNone) return false;
        int next = 0;
        for (int i = 0; i < runs.Count; i++)
        {
            ShardPlace run = runs[i];
            if (run.Shard.IsNone) return false;
            if (run.Shard != asked) continue;
            if (next == pieces.Count) return false;
            HistoryPiece piece = pieces[next++];
            bool isSame = new SlotPlace(piece.First, piece.Last, piece.Epoch, piece.Revision) == run.Place && piece.IsRead && piece.EpochAfter == piece.Epoch;
            bool joins = i > 0 && runs[i - 1] is { } before && before.Shard == asked && before.Place.Epoch == run.Place.Epoch; // they may have to be joined
            if (!isSame || joins) return false;
        }

        return next == pieces.Count;
    }

    /// <summary>Returns the runs, split where the pieces of an answer end.</summary>
    private List<(ShardPlace Run, HistoryPiece? Piece)> Split(ShardId asked, IReadOnlyList<HistoryPiece> pieces)
    {
        var parts = new List<(ShardPlace, HistoryPiece?)>(Math.Max(runs.Count, pieces.Count));
        int next = 0;
        foreach (ShardPlace run in runs)
        {
            int first = run.Place.First;
            while (next < pieces.Count && pieces[next].First <= run.Place.Last)
            {
                // Runs at the same place are sent as one in the question. So one piece of the answer may belong to several runs.
                HistoryPiece piece = pieces[next];
                (int from, int to) = (Math.Max(first, piece.First), Math.Min(run.Place.Last, piece.Last));

                // A read with all places may also move slots that were taken for another shard's.
                // That happens after a restart: a replica claims all slots until it has applied its log.
                bool counts = IsAsked(run, asked) || (piece.EpochAfter, piece.RevisionAfter) != (piece.Epoch, piece.Revision);
                if (counts && from <= to && (piece.Epoch, piece.Revision) == (run.Place.Epoch, run.Place.Revision))
                {
                    if (from > first) parts.Add((run with { Place = run.Place with { First = first, Last = from - 1 } }, null));
                    parts.Add((run with { Place = run.Place with { First = from, Last = to } }, piece));
                    first = to + 1;
                }

                if (piece.Last > run.Place.Last) break; // the rest of the piece belongs to the next run
                next++;
            }

            if (first <= run.Place.Last) parts.Add((run with { Place = run.Place with { First = first } }, null));
        }

        return parts;
    }

    private bool MoveOn(MatchedAnswer answer, List<(ShardPlace Run, HistoryPiece? Piece)> parts)
    {
        bool isFound = false;
        var now = new List<ShardPlace>(parts.Count);
        foreach ((ShardPlace run, HistoryPiece? piece) in parts)
        {
            ShardPlace next = run;
            if (piece is { IsRead: true } read)
            {
                bool isOver = read.EpochAfter != read.Epoch;
                next = new ShardPlace(run.Place with { Epoch = read.EpochAfter, Revision = read.RevisionAfter }, isOver ? default : answer.Shard);
                isFound |= isOver || run.Shard != answer.Shard;
            }
            else if (IsAsked(run, answer.Asked))
            {
                next = run with { Shard = default };
                if (piece is { Fate: PieceFate.Compacted or PieceFate.Passed }) lost.Add(run.Place);
            }

            next.AddTo(now);
        }

        runs = now;
        return isFound;
    }
}
