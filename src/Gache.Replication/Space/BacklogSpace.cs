using Gache.Store;
using Gache.Store.Backlogs;
using Gache.Store.Scans;
using Gache.Store.WriteLimits;

namespace Gache.Replication.Space;

/// <summary>Gives each batch its limits, and names the groups that fill them. See DESIGN.md, "Backlogs". Owned by the step.</summary>
internal sealed class BacklogSpace(StepState state, SpaceWatch space)
{
    private const long LeastDiskReserveBytes = 1 << 20;
    private const long EstimateEveryTicks = 1_000;
    private const long RefusalTicks = 1_000; // the alarm names a group for this long after a refusal
    private const int MaxRefusedGroups = 8;
    private const int MaxNames = 3;
    private const double LeastNamedShare = 0.05; // of one group, or of all applications together

    private readonly KeyValueStore store = state.Store;
    private readonly Queue<(ulong Term, ulong Index, long Bytes)> pending = new(); // the growth by entries that are not applied yet
    private readonly Dictionary<(int Application, KeyGroup Group), long> refusedTicks = [];
    private long pendingBytes;
    private (long Tick, (string, string) Texts)? largest;

    /// <inheritdoc cref="ReplicaStatus.IsAtLimit"/>
    public bool IsAtLimit => space.Tightest is var limit && limit.HasReached(Limit.AtLimitPercent) && !IsEvicting(limit);

    /// <summary>Returns the limits of the next batch. Call this before its rehearsal begins.</summary>
    public BatchLimits LimitsWith(IndexedWrites? indexed)
    {
        while (pending.TryPeek(out var first) && (first.Index <= state.AppliedIndex || first.Term != state.Core.Term))
            pendingBytes -= pending.Dequeue().Bytes;

        Limit limit = space.Tightest;
        var limits = new BatchLimits(limit, space.IsLow, indexed)
        {
            MakesSpaceFor = state.Evictor?.MakesSpaceFor,
            IsEvicting = IsEvicting(limit),

            // All live members must still have the part of the log's reserve that a group of entries may take.
            HasDiskReserve = space.IsLow && limit.Kind == LimitKind.Disk && space.MaxGroupBytes >= LeastDiskReserveBytes,
        }.After(pendingBytes);
        if (limits.FarBytes <= 0 && limits.Node.IsNear) store.Groups.Want(GroupCensus.AllKeys);
        store.Groups.Refused ??= NoteRefusal;
        store.Groups.Sample();
        return limits;
    }

    /// <summary>Records that the entries proposed last grow the store. Later batches count that until they are applied.</summary>
    public void Proposed(long growthBytes)
    {
        if (growthBytes <= 0) return;
        pending.Enqueue((state.Core.Term, state.Core.LastIndex, growthBytes));
        pendingBytes += growthBytes;
    }

    /// <summary>Keeps the sizes of groups known near each limit, also at a follower. Call this only if the step has the store.</summary>
    /// <param name="isLow">True if the alarm about the memory is raised.</param>
    /// <returns>The sentences of that alarm that name the largest groups and applications; empty if there are none.</returns>
    public (string Groups, string Applications) Look(bool isLow)
    {
        if (isLow) store.Groups.Want(GroupCensus.AllKeys);
        else store.Groups.Follow(GroupCensus.AllKeys, space.Tightest);
        store.Groups.FollowQuotas(store);
        store.Groups.Sample();
        if (!isLow) largest = null;
        else if (largest is not { } last || state.Since(last.Tick) >= EstimateEveryTicks) return DescribeLargest();
        return largest?.Texts ?? ("", "");
    }

    /// <summary>Returns an alarm for each group that was refused lately. A short disk raises one even without a refusal.</summary>
    public Alarm[] DescribeAlarms()
    {
        Limit limit = space.Tightest;
        foreach (((int application, KeyGroup group), long tick) in refusedTicks)
        {
            bool isNear = application == GroupCensus.AllKeys ? limit.IsNear : IsNearQuota(application);
            if (!isNear || state.Since(tick) > RefusalTicks) refusedTicks.Remove((application, group));
        }

        bool isDiskShort = limit is { Kind: LimitKind.Disk, IsReached: true } && !space.IsLow;
        if (refusedTicks.Count == 0) return isDiskShort ? [AlarmOf(GroupCensus.AllKeys, limit.Kind)] : [];
        return
        [
            .. refusedTicks.Keys.GroupBy(static one => one.Application, static one => one.Group).Select(groups =>
                AlarmOf(groups.Key, limit.Kind) with
                {
                    Subject = groups.Key == GroupCensus.AllKeys ? limit.Kind.ToString() : NameOf(groups.Key),
                    KeyDetail = $"The refused keys are {string.Join(", ", groups.Select(one => $"{NameOf(one)} ({TypeOf(one)})"))}",
                }),
        ];
    }

    private static string Percent(double share) => FormattableString.Invariant($"{100 * share:F0} %");

    private static string TypeOf(KeyGroup group) => group.Kind == ValueKind.SortedSet ? "sorted set" : $"{group.Kind}".ToLowerInvariant();

    private bool IsEvicting(in Limit limit) => limit.Kind != LimitKind.Disk && state.Evictor is { WillFreeMemory: true };

    private bool IsNearQuota(int application) => store.Applications.Find(application) is { MaxBytes: > 0 } owner
        && Limit.OfQuota(store.ApplicationSizes().GetValueOrDefault(application)?.Bytes ?? 0, owner.MaxBytes).IsNear;

    /// <summary>A long request calls this on the thread that has borrowed the store. The step reads the table after that.</summary>
    private void NoteRefusal(int application, KeyGroup group)
    {
        if (refusedTicks.Count < MaxRefusedGroups || refusedTicks.ContainsKey((application, group)))
            refusedTicks[(application, group)] = state.NowTick;
    }

    private Alarm AlarmOf(int application, LimitKind kind)
    {
        (string cause, string cure) = application != GroupCensus.AllKeys
            ? ($"the application {NameOf(application)} has reached its quota", $"run gache app set {NameOf(application)} --memory SIZE")
            : kind == LimitKind.Disk ? ("a voter needs its free disk space for the next snapshot and for a drain", "free some disk space")
            : ("the store has reached its limit", "raise the limit");
        return new Alarm(
            AlarmCode.BacklogFull,
            $"writes that grow the largest keys are refused, because {cause}. Other keys may use a reserve. "
            + $"Delete keys, or {cure}. If the refused keys are jobs, check that their workers run");
    }

    private string NameOf(int application) => store.Applications.Find(application)?.Name ?? "a removed one";

    private string NameOf(KeyGroup group)
    {
        if (group.Database == Databases.None) return "gache's own keys";
        (int application, int number) = (Databases.ApplicationOf(group.Database), Databases.NumberOf(group.Database));
        string name = group.Name.Length > 0 ? group.Name : "keys without a common prefix";
        if (number != 0) name = FormattableString.Invariant($"db{number}/{name}");
        return application == 0 ? name : $"{name} of {NameOf(application)}";
    }

    private (string Groups, string Applications) DescribeLargest()
    {
        IReadOnlyDictionary<int, ApplicationSize> sizes = store.ApplicationSizes();
        double ofApplications = sizes.Values.Sum(static one => one.Bytes);
        double all = Math.Max(1, Math.Max(ofApplications, store.EstimateSlotBytes().Sum()));
        IEnumerable<string> names = sizes.OrderByDescending(static one => one.Value.Bytes).ThenBy(static one => one.Key).Take(MaxNames)
            .Select(one => $"{NameOf(one.Key)} (about {Percent(one.Value.Bytes / all)})");
        string applications = ofApplications / all < LeastNamedShare ? ""
            : $"The largest applications are {string.Join(", ", names)}. To see their keys, run gache top --app NAME";
        if (store.Groups.FindLargest() is not { } found) return ("", applications);

        (KeyGroup Group, double Share)[] groups = [.. found.TakeWhile(static one => one.Share >= LeastNamedShare).Take(MaxNames)];
        string list = string.Join(", ", groups.Select(one => $"{NameOf(one.Group)} (about {Percent(one.Share)}, {TypeOf(one.Group)})"));
        string others = Percent(Math.Max(0, 1 - groups.Sum(static one => one.Share)));
        string sentences = list.Length == 0 ? "" : $"The largest key prefixes are {list}. Other keys have about {others}";
        largest = (state.NowTick, (sentences, applications));
        return largest.Value.Texts;
    }
}
