using Gache.Archive;
using Gache.Archive.Replays;
using Gache.Cli.Archives;
using Gache.Cli.Backups;
using Gache.Replication.Paging;
using Gache.Replication.Past;
using Gache.Server.Hosting;
using Gache.Store.Backups;
using Gache.Store.Settings;
using Gache.Store.Slots;

namespace Gache.Cli.Past;

/// <summary>Replays the past of one shard after the other, and writes a backup of that moment.</summary>
/// <param name="typed">The moment.</param>
/// <param name="clock">The clock and the zone of the user.</param>
/// <param name="tell">Shows a line.</param>
/// <param name="showProgress">Gets the progress, very often.</param>
internal sealed class PastRun(TypedMoment typed, TimeProvider clock, Action<string> tell, Action<string> showProgress)
{
    private const int BarColumns = 20;

    /// <summary>The user probably wants to get before a deletion that is so close to the moment.</summary>
    private const ulong CloseDeletionMilliseconds = 60_000;

    private readonly Dictionary<IPastShard, PastRefusedException> leftOut = [];

    /// <summary>The place for large values.</summary>
    public ScratchSpace Scratch { get; init; } = ScratchSpace.Temporary;

    /// <summary>All settings of the moment. They are known after <see cref="WriteAsync"/>.</summary>
    public ClusterSettings Settings { get; private set; } = ClusterSettings.None;

    /// <summary>Writes the backup, and returns its number of keys.</summary>
    /// <exception cref="BackupFailedException">The moment cannot be had for all slots. The backup then lacks its end.</exception>
    public async Task<long> WriteAsync(
        IReadOnlyList<IPastShard> shards, Func<ReadOnlyMemory<byte>, ValueTask> write, CancellationToken stop)
    {
        if (shards.Count(shard => typed.PlaceOf(shard.Id) is not null) != typed.Places.Count)
        {
            string known = string.Join(", ", shards.Select(NameOf));
            throw new BackupFailedException(ServerExitCode.Usage, $"--as-of names an unknown shard. The known shards are {known}");
        }

        if (typed.Time is { } time) tell($"as of {TypedMoment.Describe(time, clock)}");
        else if (typed.Application is null or "") WarnOfMissingPlaces(shards); // only a replay shows the shard of an application
        ulong date = (ulong?)typed.Time?.ToUnixTimeMilliseconds() ?? ulong.MaxValue;
        using var handed = new ScratchFile(Scratch);

        // A moment that one shard cannot give is refused before the long replay of another.
        foreach (IPastShard shard in shards.Count > 1 && typed.Time is not null ? shards : [])
            (await ReplayAsync(shard, date, handed, isProbe: true, stop).ConfigureAwait(false))?.Dispose();

        ThrowIfNeededIsLeftOut();
        PastBackup? backup = null;
        foreach (IPastShard shard in shards.Except(leftOut.Keys).OrderBy(shard => typed.PlaceOf(shard.Id) is null).ToArray())
        {
            using PastReplay? replay = await ReplayAsync(shard, date, handed, isProbe: false, stop).ConfigureAwait(false);
            ThrowIfNeededIsLeftOut();
            if (replay is null) continue;
            if (typed.Time is null) date = Math.Min(date, replay.Date);
            Describe(shard, replay);
            backup ??= new PastBackup(new BackupWriter(shard.Cluster, DateTimeOffset.FromUnixTimeMilliseconds((long)date)), write);
            await backup.AddAsync(replay).ConfigureAwait(false);
        }

        SlotSet missing = backup is null ? SlotSet.All : await backup.FinishAsync().ConfigureAwait(false);
        if (backup is null || missing.Count > 0) throw shards[0] is ArchivePast ? NotArchived(missing) : Incomplete(missing);
        if (backup.Overlapping.Count > 0)
            tell($"warning: slots {backup.Overlapping} were moving at that time, "
                + "so a multi-slot transaction may be incomplete in the result");
        Settings = backup.Settings;
        return backup.Keys;
    }

    private static string NameOf(IPastShard shard) => PastMoment.NameShard(shard.Id);

    /// <summary>Returns the refusal that helps most.</summary>
    private static PastRefusedException Best(List<PastRefusedException> refusals) =>
        refusals.OrderByDescending(static one => one.Fault).ThenBy(static one => one.EarliestDate).FirstOrDefault()
        ?? new PastRefusedException(PastFault.Unavailable, "none of its members is reachable");

    /// <summary>A shard may be left out if it may have had no slots at the moment. The end shows whether that is so.</summary>
    private void ThrowIfNeededIsLeftOut()
    {
        PastRefusedException? latest = leftOut
            .Where(one => typed.PlaceOf(one.Key.Id) is not null || (one.Key.HasSlots && one.Value.Fault != PastFault.Undated))
            .Select(static one => one.Value)
            .MaxBy(static refusal => refusal.EarliestDate);
        if (latest is not null) throw new BackupFailedException(BackupCommand.NotDone, latest.Message);
    }

    private BackupFailedException NotArchived(SlotSet missing) => new(
        BackupCommand.NotDone,
        string.Join("; ", leftOut.Values.Select(static one => one.Message).Prepend($"the archive lacks slots {missing} "
            + "for that point in time")));

    private BackupFailedException Incomplete(SlotSet missing) => new(
        BackupCommand.NotDone,
        leftOut.Count > 0
            ? DescribeEarliest()
            : $"slots {missing} cannot be restored to that point in time. If their shard is stopped or retired, "
                + "add --raft-dir with the directory of one of its members. If the slots were moving at that time, try one second earlier");

    /// <summary>A shard that was added later is not needed for the moments before it had slots. So the oldest past counts.</summary>
    private string DescribeEarliest()
    {
        PastRefusedException oldest = leftOut.Values.MinBy(static one => one.EarliestDate == 0 ? ulong.MaxValue : one.EarliestDate)!;
        (IPastShard shard, PastRefusedException newest) = leftOut.MaxBy(static one => one.Value.EarliestDate);
        return newest.EarliestDate == oldest.EarliestDate ? oldest.Message
            : $"{oldest.Message}. If other shards had slots at that time, you may need a later restore point. "
                + $"The history of shard {NameOf(shard)} begins at {PastMoment.NameDate(newest.EarliestDate)}";
    }

    private void WarnOfMissingPlaces(IReadOnlyList<IPastShard> shards)
    {
        foreach (IPastShard shard in shards.Where(shard => shard.HasSlots && typed.PlaceOf(shard.Id) is null))
        {
            tell($"warning: --as-of has no log position for shard {NameOf(shard)}, so the writes of its last second may be missing. "
                + "To include them, add that shard's log position to --as-of, after a comma");
        }
    }

    private void Describe(IPastShard shard, PastReplay replay)
    {
        string place = PastMoment.NamePlace(replay.Shard, replay.Store.AppliedIndex);
        if (typed.Time is null)
            tell($"as of {place}: {TypedMoment.Describe(DateTimeOffset.FromUnixTimeMilliseconds((long)replay.Date), clock)}");
        if (shard is FolderPast && !replay.IsProven) // it may be an old copy
        {
            ulong last = replay.Store.Calendar.DateOf(replay.Store.StoreTimeMilliseconds);
            tell($"warning: the directory of shard {NameOf(shard)} has no write after {PastMoment.NameDate(last)}. "
                + "If the directory is an old copy, later writes are missing");
        }

        if (typed.PlaceOf(shard.Id) is not null) return;
        if (typed.Application is [_, ..] application)
        {
            if (!replay.MayHaveKeysOf(application)) return;
            if (typed.Time is null) WarnOfMissingPlaces([shard]);
        }

        foreach ((string name, ulong date, ulong before) in replay.LastDeletionsOf(typed.Application))
        {
            if (date + CloseDeletionMilliseconds < replay.Date) continue;
            tell($"warning: {name} began shortly before that point in time, at {PastMoment.NameDate(date)}. "
                + $"To get the data from before that command, use --as-of {PastMoment.NamePlace(shard.Id, before)}");
        }
    }

    /// <summary>Asks one member after the other. Returns null if none gives the moment.</summary>
    private async Task<PastReplay?> ReplayAsync(IPastShard shard, ulong date, ScratchFile handed, bool isProbe, CancellationToken stop)
    {
        PastMoment moment = typed.PlaceOf(shard.Id) ?? new PastMoment(date);
        List<PastRefusedException> refusals = [];
        foreach (string member in shard.MembersFor(moment).TakeWhile(_ => Best(refusals).Fault != PastFault.Ambiguous))
        {
            var replay = new PastReplay(shard.Id, Scratch, handed);
            try
            {
                bool hasAll = await shard.ReadAsync(member, moment, piece => Take(replay, piece) && !isProbe, stop).ConfigureAwait(false);
                if (isProbe || hasAll || replay.IsProven) return replay;
                string last = PastMoment.NamePlace(shard.Id, replay.Store.AppliedIndex);
                refusals.Add(new(PastFault.Unavailable, $"{member} may lack the last writes before that point. "
                    + $"To restore everything that this member has, use --as-of {last}"));
            }
            catch (PastRefusedException refusal)
            {
                refusals.Add(refusal);
            }

            replay.Dispose();
        }

        PastRefusedException best = Best(refusals);
        string text = $"shard {NameOf(shard)} cannot be restored to that point in time: {best.Message}";
        if (best.Fault == PastFault.OutOfReach && refusals.Find(static one => one.Fault == PastFault.Unavailable) is { } other)
            text += $". Another member may have a longer history, so try again: {other.Message}";
        leftOut[shard] = new PastRefusedException(best.Fault, text, best.EarliestDate);
        return null;

        bool Take(PastReplay replay, ReadOnlyMemory<byte> piece)
        {
            replay.Take(piece.Span);
            string bar = new string('#', replay.Percent * BarColumns / 100).PadRight(BarColumns, '.');
            showProgress($"replaying shard {NameOf(shard)} [{bar}] {replay.Percent} %");
            return !replay.HasEnded;
        }
    }
}
