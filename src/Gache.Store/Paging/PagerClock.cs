using Gache.Store.Blocks;

namespace Gache.Store.Paging;

/// <summary>Chooses what leaves memory. See DESIGN.md, "What leaves memory".</summary>
internal sealed class PagerClock(Pager pager)
{
    private const int MaxTrials = 8_192;
    private const int MaxMerges = 256;

    /// <summary>One trim takes so many turns at most. Each passes up to 512 leaves, so all take a few milliseconds.</summary>
    private const int MaxTurns = 64;

    private readonly List<BlockForest> forests = [];
    private readonly Queue<LeafNote> trials = new();
    private readonly Queue<(LeafNote Leaf, PageJob Read)> merges = new();
    private int turn;
    private int fruitlessLaps;
    private long restsUpToBytes = long.MinValue; // of the excess, after laps that have found nothing
    private long toleratedBytes; // of the excess, which no new data has caused

    /// <summary>The number of times that the hand has passed all leaves.</summary>
    public int Lap { get; private set; }

    /// <summary>A counter that rises when anything leaves memory.</summary>
    public long Evictions { get; private set; }

    /// <summary>Above this <see cref="Pager.LeafBytes"/>, a forest evicts leaves at the end of a change.</summary>
    public long MaxLeafBytes { get; private set; } = long.MaxValue;

    /// <summary>True while no leaf may leave memory, because a short rehearsal would have to read it again for its undo.</summary>
    public bool HoldsLeaves { get; set; }

    /// <summary>True if large values may leave memory now. Within an entry or a command they may not: code holds their bytes.</summary>
    public bool MovesValues { get; private set; }

    /// <summary>True if so few leaves are in memory that only values should go.</summary>
    public bool SparesLeaves => pager.LeafBytes <= pager.BudgetBytes / 16;

    /// <summary>True if data has come faster than it has left.</summary>
    public bool IsFarBehind => pager.Excess - toleratedBytes > pager.BudgetBytes / 8;

    /// <summary>The job for which the eviction waits; null if there is none.</summary>
    public PageJob? Obstacle => pager.WriteObstacle ?? (merges.Count >= MaxMerges ? merges.Peek().Read : null);

    /// <summary>True if more should leave memory, and can.</summary>
    public bool WantsMore => pager.Excess > -SlackBytes && !pager.IsWriteRefused && merges.Count < MaxMerges;

    /// <summary>A little more than the excess goes, or each entry would need a write.</summary>
    private long SlackBytes => Math.Min(256 << 10, pager.BudgetBytes / 32);

    /// <summary>So many leaves stay on trial. A request that is tried again must still find those of its last try.</summary>
    private long LeastTrials => Math.Min(pager.Sizes.ReadBytes, pager.BudgetBytes / 4) / BlockSizes.MaxBytes;

    public void Add(BlockForest forest) => forests.Add(forest);

    public void Remove(BlockForest forest) => forests.Remove(forest);

    /// <summary>Notes a leaf that was just read. It leaves again soon unless it is used, so a scan displaces nothing.</summary>
    public void BeginTrial(in LeafNote leaf)
    {
        if (trials.Count == MaxTrials) trials.Dequeue();
        trials.Enqueue(leaf);
    }

    /// <summary>Notes a partial leaf whose changed records can leave memory once its copy is read.</summary>
    public void AwaitMerge(in LeafNote leaf, PageJob read) => merges.Enqueue((leaf, read));

    /// <summary>Lets the present excess hold nobody up. It comes from a lower budget, or from a full disk.</summary>
    public void Tolerate() => toleratedBytes = Math.Max(0, pager.Excess);

    /// <summary>Lets the leaves that were loaded for an entry stay until its end. Its first change would evict those of the next.</summary>
    public void KeepLoaded() => MaxLeafBytes = Math.Max(MaxLeafBytes, pager.LeafBytes + (pager.BudgetBytes / 16));

    public void EndRest() => restsUpToBytes = long.MinValue;

    /// <summary>Evicts leaves and values. No code may hold a record, a path or a value of any forest.</summary>
    /// <param name="waits">True to wait for the disk until the store is within its budget.</param>
    /// <param name="movesValues">False to give no large value a stub. Bodies may still go.</param>
    /// <returns>True if blocks may have moved.</returns>
    public bool Trim(bool waits, bool movesValues)
    {
        if (pager.Folder is null) return false;
        toleratedBytes += pager.ReclaimBufferReserve();
        bool hasWork = pager.FileBytes > 0 || pager.Excess > 0;
        if (hasWork)
        {
            MovesValues = movesValues;
            foreach (BlockForest forest in forests) forest.SettleBlocks();
            Evict(only: null, waits);
            MovesValues = false;
        }

        MaxLeafBytes = pager.LeafBytes + Math.Max(0, -pager.Excess) + (pager.BudgetBytes / 8);
        return hasWork;
    }

    /// <summary>Evicts leaves of a forest at the end of a change. One large entry or command may read or write more than fits.</summary>
    public void TrimWithinChange(BlockForest forest)
    {
        if (HoldsLeaves || pager.Refuses) return;
        Evict(forest, waits: true);
        MaxLeafBytes = pager.LeafBytes + Math.Max(0, -pager.Excess) + (pager.BudgetBytes / 16);
    }

    public void Clear()
    {
        trials.Clear();
        merges.Clear();
        (MaxLeafBytes, restsUpToBytes, toleratedBytes) = (long.MaxValue, long.MinValue, 0);
    }

    private void Evict(BlockForest? only, bool waits)
    {
        long movableBytes = pager.MovableBytes;
        for (bool goesOn = true; goesOn;)
        {
            pager.ContinueWrites();
            while (merges.TryPeek(out var next) && next.Read.IsDone) End(merges.Dequeue().Leaf, only, isTrial: false);
            bool hasTurnsLeft = pager.Excess <= Math.Max(0, restsUpToBytes) || TakeTurns(only);
            pager.FlushWrites();
            PageJob? obstacle = Obstacle;
            goesOn = waits && (obstacle is not null || !hasTurnsLeft);
            if (waits) obstacle?.Finish();
            else if (obstacle is null ? !hasTurnsLeft : !obstacle.Await(pager.Wake)) pager.Wake();
            if (obstacle is null && pager.IsWriteRefused) Tolerate();
        }

        if (pager.MovableBytes < movableBytes) Evictions++;
        toleratedBytes = Math.Min(toleratedBytes, Math.Max(0, pager.Excess));
    }

    /// <summary>Evicts as much as is wanted. Returns false if that needs another call.</summary>
    private bool TakeTurns(BlockForest? only)
    {
        for (int turns = 0; WantsMore && forests.Count > 0; turns++)
        {
            if (turns == MaxTurns) return false;
            long before = pager.MovableBytes;
            for (int left = 32; left > 0 && only is null && WantsMore && pager.Values.TryDropOldest();) left--;
            for (int left = 32; left > 0 && trials.Count > LeastTrials && WantsMore; left--) End(trials.Dequeue(), only, isTrial: true);
            bool endsLap = pager.MovableBytes >= before && trials.Count <= LeastTrials && WantsMore && TurnHand(only);
            fruitlessLaps = pager.MovableBytes < before ? 0 : fruitlessLaps + (endsLap ? 1 : 0);
            if (fruitlessLaps < 3) continue;

            // Readers or a rehearsal hold the rest.
            (fruitlessLaps, restsUpToBytes) = (0, only is null && MovesValues ? pager.Excess + SlackBytes : restsUpToBytes);
            Tolerate();
            break;
        }

        return true;
    }

    /// <summary>Moves the hand on. Returns true at the end of a lap.</summary>
    private bool TurnHand(BlockForest? only)
    {
        if ((only ?? forests[turn %= forests.Count]).Sweep()) return false;
        if (only is null && ++turn < forests.Count) return false;
        Lap++;
        return true;
    }

    private static void End(in LeafNote leaf, BlockForest? only, bool isTrial)
    {
        if (only is null || leaf.Forest == only) leaf.Forest.Reduce(leaf, isTrial);
    }
}

/// <summary>Names a leaf, which may move or go meanwhile.</summary>
/// <param name="Forest">Its forest.</param>
/// <param name="Tree">Its tree.</param>
/// <param name="Key">A key that leads to it.</param>
/// <param name="Kept">A bit for each record that should stay in memory.</param>
/// <param name="IsPassed">True if the uses of its other records do not count (<see cref="Pager.IsPassed"/>).</param>
/// <param name="IsSecondTrial">True if its trial was extended.</param>
internal readonly record struct LeafNote(
    BlockForest Forest, int Tree, byte[] Key, uint Kept, bool IsPassed = false, bool IsSecondTrial = false);
