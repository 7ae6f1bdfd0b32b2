using System.Collections.Concurrent;
using System.Globalization;
using Gache.Commands;
using Gache.Primitives;
using Gache.Transfer.Indexes;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Follow;

/// <summary>Runs <c>gache import --follow</c>. Only the calling thread writes to gache. DESIGN.md has the rules.</summary>
internal sealed class FollowRun : IDisposable
{
    /// <summary>Each batch carries them, so they must be few.</summary>
    private const int MaxStoredSamples = 128;

    private const int MaxWaitingDeliveries = 8;
    private const int MaxNamedLosses = 100;

    private static readonly TimeSpan PollPeriod = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan StatusPeriod = TimeSpan.FromSeconds(1);

    /// <summary>The writers count as stopped if none has written for this long.</summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromMilliseconds(250);

    private readonly BlockingCollection<(SourcePrimary Primary, List<SourceEvent> Events)> deliveries = new(MaxWaitingDeliveries);
    private readonly CancellationTokenSource stop = new();
    private readonly TaskCompletionSource failure = new();
    private readonly RespSession source;
    private readonly KeySelection selection;
    private readonly TargetLimits limits;
    private readonly TransferReport report;
    private readonly TimeProvider clock;
    private readonly List<SourcePrimary> primaries;
    private readonly List<TargetShard> shards;
    private readonly ChangeWriter writer;
    private readonly IndexCopier indexes;
    private readonly int slotChanges;
    private readonly string finish; // the command that ends this import
    private long losses;
    private long polledAt;
    private long statusAt;
    private bool hasCaughtUp;
    private QuietCheck? check;

    /// <summary>Begins the import, or takes it over. A new one removes the keys that gache has, if it may.</summary>
    public FollowRun(
        RespEndpoint from, RespSession source, RespSession target, KeySelection selection, TargetLimits limits, bool mayRemove,
        TransferReport report, TimeProvider clock)
    {
        (this.limits, finish) = (limits, $"gache import --finish{(target.Application is { } name ? $" --app {name}" : "")}");
        (this.source, this.selection, this.report, this.clock, slotChanges) = (source, selection, report, clock, source.SlotChanges);
        var start = new ImportStart(source, target, selection, report);
        primaries = start.FindPrimaries(from, clock);
        shards = start.TakeOver(primaries, mayRemove, limits);
        foreach (SourcePrimary primary in primaries) primary.InheritSamples(shards[0].Note.Samples);
        writer = new ChangeWriter(target, shards, selection, limits, report, KeepAlive);
        indexes = new IndexCopier(source, target, selection, TransferMode.Copy, report) { Overwrites = true, RemovesOthers = true };
        foreach (TargetShard shard in shards) shard.OnLoss = NameLoss;
    }

    /// <summary>Applies the source's changes until the import is finished.</summary>
    /// <exception cref="TransferException">It cannot go on, or was given up.</exception>
    public void Run()
    {
        foreach (SourcePrimary primary in primaries) StartReceiving(primary);
        try
        {
            while (true)
            {
                ApplyDeliveries();
                if (failure.Task.IsCompleted) failure.Task.GetAwaiter().GetResult();
                if (clock.GetElapsedTime(polledAt) >= PollPeriod) Poll();
            }
        }
        catch (ImportEndedException) when (shards[0].Note.IsComplete)
        {
            report.Tell(string.Create(CultureInfo.InvariantCulture, $"the import is finished, after {writer.Changes:N0} changes"));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        stop.Cancel();
        stop.Dispose();
        deliveries.Dispose();
    }

    private void StartReceiving(SourcePrimary primary)
    {
        CancellationToken cancel = stop.Token;
        SourcePosition[] known = [.. shards.Select(shard => shard.Note.Positions.GetValueOrDefault(primary.Name)).OfType<SourcePosition>()];
        bool resumes = known.Length == shards.Count && Array.TrueForAll(known, one => one.Id == known[0].Id);
        SourcePosition? from = resumes ? known.MinBy(static one => one.Offset) : null;
        Task reading = Task.CompletedTask;
        _ = Start(() => primary.Link.Receive(from, resumes ? known.Max(static one => one.Offset) : 0, BeginReading, cancel));

        void BeginReading(SourceHistory history)
        {
            Task earlier = reading;
            reading = Start(() =>
            {
                earlier.Wait(cancel); // its last events must come first
                new ChangeReader(selection, limits, events => deliveries.Add((primary, events), cancel)).Read(history);
            });
        }
    }

    private Task<bool> Start(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).ContinueWith(
            ended => ended.Exception?.InnerException is { } fault and not OperationCanceledException && failure.TrySetException(fault),
            TaskScheduler.Default);

    private void ApplyDeliveries()
    {
        HashSet<SourcePrimary> advanced = [];
        for (int i = 0; i < MaxWaitingDeliveries && deliveries.TryTake(out var next, i == 0 ? PollPeriod / 2 : TimeSpan.Zero); i++)
        {
            foreach (SourceEvent one in next.Events)
            {
                if (one is SourceEvent.IndexesChanged changed) CopyIndexes(changed.Texts);
                else writer.Add(next.Primary, one);
            }

            advanced.Add(next.Primary);
            KeepAlive();
        }

        writer.Commit();
        foreach (SourcePrimary primary in advanced) primary.Link.Acknowledge(primary.Position);
    }

    /// <summary>Runs before the change's offset is committed, so a break repeats it.</summary>
    private void CopyIndexes(IReadOnlyList<byte[]> texts)
    {
        writer.Commit();
        shards[0].Commit(); // fails if this process no longer owns the import
        foreach (string problem in indexes.Copy(texts)) report.Warn($"{problem.TrimEnd('.')}. {finish} will retry it");
    }

    private void NameLoss(LostKey key, string reason)
    {
        if (++losses <= MaxNamedLosses) report.Warn($"{key.Describe()} is skipped: {reason}. {finish} will retry this key");
        else if (losses == MaxNamedLosses + 1) report.Warn("further skipped keys are not listed");
    }

    /// <summary>Looks for a request to finish. All batches are committed when it is called.</summary>
    private void Poll()
    {
        polledAt = clock.GetTimestamp();
        ImportState state = shards[0].ReadState();
        if (state.Owner != shards[0].State.Owner) shards[0].Commit(); // it fails, and tells why
        if (state.FinishRequest > shards[0].Note.AnsweredRequest) AnswerFinish(state.FinishRequest);
        KeepAlive();
    }

    /// <summary>Once a second, shows <c>--finish</c> that this process lives, and the user how far behind it is.</summary>
    private void KeepAlive()
    {
        if (clock.GetElapsedTime(statusAt) < StatusPeriod) return;
        statusAt = clock.GetTimestamp();
        shards[0].Commit();
        bool isClose = primaries.TrueForAll(static primary => primary.HasReached(primary.Head));
        if (isClose && !hasCaughtUp)
            report.Tell($"gache has caught up. To switch over, stop all writes to the source, and run {finish}");
        hasCaughtUp |= isClose;
        _ = PollSource();
        shards[0].Note.Samples = [.. primaries.SelectMany(one => one.ChooseSamples(1 + (MaxStoredSamples / primaries.Count)))];
        report.Progress = primaries.Exists(static primary => primary.Position is null) ? null : DescribeLag();
    }

    private string DescribeLag()
    {
        long bytes = primaries.Sum(static one => Math.Max(0, one.Head.Offset - one.Position!.Offset));
        long oldest = primaries.Min(static one => one.DateOf(one.Position! with { Offset = one.Position.Offset + 1 }));
        long seconds = (clock.GetUtcNow().ToUnixTimeMilliseconds() - oldest) / 1_000;
        string size = ByteSize.Describe(bytes);
        return string.Create(CultureInfo.InvariantCulture, $"{writer.Changes:N0} changes applied, behind by {size} and {seconds} s");
    }

    /// <summary>Returns the present end of each primary's changes.</summary>
    private SourcePosition[] PollSource()
    {
        _ = source.FindShards();
        if (source.SlotChanges != slotChanges && !SourcePrimary.FindSlots(source).SequenceEqual(primaries.Select(static one => one.Slots)))
            throw new TransferException(ChangeWriter.SlotsMoved);
        primaries.ForEach(static primary => primary.Poll());
        return [.. primaries.Select(static primary => primary.Head)];
    }

    private void AnswerFinish(long request)
    {
        if (primaries.Exists(static primary => primary.Position is null || primary.Status.IsReplica))
        {
            check = null;
            return;
        }

        if (check is null || check.Request != request || primaries.Zip(check.From).Any(static one => one.First.Head.Id != one.Second.Id))
            check = new QuietCheck(request, PollSource(), clock.GetTimestamp());
        if (clock.GetElapsedTime(check.BeganAt) < QuietTime) return;
        check.To ??= PollSource();
        if (!primaries.Zip(check.To).All(static one => one.First.HasReached(one.Second) && !one.First.Status.IsReplica)) return;
        bool isQuiet = primaries.Zip(check.From).All(static one => one.First.LastWriteOffset <= one.Second.Offset);
        ImportNote note = shards[0].Note;
        note.IsComplete = false;
        note.Obstacle = isQuiet ? new LostKeyCopier(source, limits, clock, KeepAlive).Copy(shards) : "";
        if (isQuiet && note.Obstacle.Length == 0 && indexes.Copy(seenTexts: []) is [var problem, ..]) note.Obstacle = problem.TrimEnd('.');
        (note.AnsweredRequest, note.IsComplete) = (request, isQuiet && note.Obstacle.Length == 0);
        shards[0].Commit();
    }

    /// <summary>The offsets of the primaries at two moments after a request to finish. No client may have written between them.</summary>
    private sealed record QuietCheck(long Request, SourcePosition[] From, long BeganAt)
    {
        public SourcePosition[]? To { get; set; }
    }
}
