using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Paging;

namespace Gache.Replication.Proposals;

/// <summary>Finds the outcome of requests that were forwarded to a leader, in the entries that this member applies (P11).</summary>
/// <remarks>
/// It waits for the receipts of this member's own requests, and keeps those for nodes of other shards until they ask.
/// Redis commands have their whole receipt in their entry. Plain writes have an entry each, so their receipt comes in parts.
/// A missing part will never come once the term is over, or the index at which the leader has closed the request is applied.
/// </remarks>
/// <param name="process">Differs between all processes, and between the members that one process is in turn.</param>
/// <param name="store">Has the values that receipts name.</param>
/// <param name="applied">The index that is applied when the replica starts.</param>
/// <param name="maxKeptBytes">The most bytes of the receipts that are kept for other nodes. Writes that wait get a quarter more.</param>
/// <param name="inStep">Runs an action in the step, and ends a long read that would delay it.</param>
/// <param name="afterStep">Runs an action after the step.</param>
internal sealed class Receipts(
    ulong process, KeyValueStore store, ulong applied, long maxKeptBytes, Action<Action> inStep, Action<Action> afterStep)
{
    private readonly Lock gate = new();
    private readonly SortedDictionary<ulong, ReceiptWait> waits = []; // one for each call under way, so the bound on calls limits them
    private readonly PriorityQueue<ulong, ulong> closed = new(); // numbers of waits, by the last index that may have a part
    private readonly ReceiptRing kept = new(maxKeptBytes, applied);

    // A ring cannot tell about a request once it has dropped a later one of its sender. So writes that wait have a ring of their own.
    private readonly ReceiptRing keptOfWaits = new(maxKeptBytes / 4, applied);
    private TaskCompletionSource? progress; // only while a node of another shard waits for a new term, or for the awaited index
    private ulong awaitedIndex = ulong.MaxValue;
    private ulong lastNumber;
    private ulong lastIndex = applied; // set after the entry's parts were added
    private ulong lastTerm;

    /// <summary>The bytes of all receipts that were taken from entries with effects. They may be far more than the log has.</summary>
    public long RestoredBytes { get; private set; }

    /// <summary>True while a request has lost its answer, and waits until an index is applied. Owned by the step.</summary>
    public bool AreAwaited => closed.Count > 0 && closed.UnorderedItems.Any(one => WaitFor(one.Element) is not null);

    /// <summary>Begins to look for the receipt of a request, before it is sent. Any thread may call this.</summary>
    /// <param name="term">The only term in which the leader may execute the request.</param>
    /// <param name="parts">The number of parts of a whole receipt.</param>
    /// <returns>The wait. If that term is over already, the wait says so, and the request must not be sent.</returns>
    public ReceiptWait Expect(ulong term, int parts)
    {
        lock (gate)
        {
            var wait = new ReceiptWait(new ReceiptId(process, ++lastNumber), term, parts, this);
            if (lastTerm > term) wait.EndTerm();
            else waits.Add(lastNumber, wait);
            return wait;
        }
    }

    /// <summary>Looks for the outcome of a request of a node of another shard. Any thread may call this.</summary>
    /// <param name="request">The request.</param>
    /// <param name="later">Null if the result is final. Otherwise it completes when it is worth asking again.</param>
    public Receipt Find(in ForeignRequest request, out Task? later)
    {
        later = null;
        lock (gate)
        {
            ReceiptRing ring = RingOf(request.Id);
            ReceiptParts found = ring.Find(request);
            if (found.IsWhole) return found.Final;
            if (!ring.Covers(request) || lastTerm == ulong.MaxValue) return default;
            bool isClosed = request.LastIndex != 0;
            if (lastTerm > request.Term || (isClosed && Volatile.Read(ref lastIndex) >= request.LastIndex)) return found.Final;
            if (isClosed) awaitedIndex = Math.Min(awaitedIndex, request.LastIndex);
            later = (progress ??= new TaskCompletionSource()).Task;
            return default;
        }
    }

    /// <summary>Looks at an applied entry, given its result and the applied index before it or its group. Called in the step.</summary>
    public void Applied(in Entry entry, in ApplyResult result, ulong before)
    {
        bool hasGap = before != lastIndex; // a snapshot was loaded, and may hide any receipt
        if (hasGap)
        {
            using Lock.Scope locked = gate.EnterScope();
            kept.NoteGap(before);
            keptOfWaits.NoteGap(before);
        }

        if (hasGap || entry.Term != lastTerm) EndWaits(entry.Term, hasGap);
        if (entry.Kind == EntryKind.Command) AddParts(entry, result);
        Volatile.Write(ref lastIndex, entry.Index);
        if (closed.Count > 0) EndClosedWaits();
        if (entry.Index < Volatile.Read(ref awaitedIndex)) return;
        lock (gate) ReportProgress();
    }

    /// <inheritdoc cref="ReceiptWait.EndAt"/>
    public void EndAt(ReceiptWait wait, ulong index) => inStep(() =>
    {
        closed.Enqueue(wait.Id.Number, index);
        EndClosedWaits();
    });

    /// <summary>Stops looking for a receipt. Any thread may call this.</summary>
    public void Forget(ReceiptWait wait)
    {
        lock (gate) waits.Remove(wait.Id.Number);
    }

    /// <summary>Ends all waits, because the replica has ended. Called in the step.</summary>
    public void End() => EndWaits(ulong.MaxValue, hasGap: true);

    private static bool IsKept(ReceiptId id) => (id.Number & ForeignRequest.KeptFlag) != 0;

    private ReceiptRing RingOf(ReceiptId id) => (id.Number & ForeignRequest.WaitsFlag) == 0 ? kept : keptOfWaits;

    /// <summary>Returns true if a receipt is needed. The wait is null if it is kept for a node of another shard.</summary>
    /// <summary>Loads the values that the wanted receipts of a command name, before it is applied.</summary>
    public void Load(ReadOnlySpan<byte> command, ref Loads loads)
    {
        if (!EffectsEntry.TryOpen(command, out EffectsEntry effects)) return;
        while (effects.TryReadReceipt(out ReceiptId logged, out ReadOnlySpan<byte> content))
        {
            ReceiptId id = NamedValues.PlainIdOf(logged);
            if (id != logged && IsWanted(id, out _)) NamedValues.Load(store, logged, content, ref loads);
        }
    }

    private bool IsWanted(ReceiptId id, out ReceiptWait? wait)
    {
        wait = !IsKept(id) && id.Process == process ? WaitFor(id.Number) : null;
        return IsKept(id) || wait is not null;
    }

    private ReceiptWait? WaitFor(ulong number)
    {
        lock (gate) return waits.GetValueOrDefault(number);
    }

    /// <summary>Makes the outcome of a request unknown, because its receipt cannot be read.</summary>
    private void Lose(ReceiptId id, ReceiptWait? wait, ulong index)
    {
        if (wait is null)
        {
            lock (gate) RingOf(id).NoteGap(index);
        }
        else if (wait.TryDecide(default))
        {
            afterStep(wait.Complete);
        }
    }

    private void AddParts(in Entry entry, in ApplyResult result)
    {
        if (EffectsEntry.TryOpen(entry.Payload.Span, out EffectsEntry effects))
        {
            while (effects.TryReadReceipt(out ReceiptId logged, out ReadOnlySpan<byte> content))
            {
                ReceiptId id = NamedValues.PlainIdOf(logged);
                if (!IsWanted(id, out ReceiptWait? wait)) continue;
                if (NamedValues.TryRestore(store, logged, ref content)) AddPart(entry, id, wait, position: 0, content);
                else Lose(id, wait, entry.Index);
                RestoredBytes += content.Length;
            }
        }
        else if (WriteTag.Of(entry.Payload.Span) is { } tag && IsWanted(tag.Request, out ReceiptWait? wait))
        {
            bool waitsOn = tag.IsTry && result.Status == ApplyStatus.ConditionFailed;
            if (!waitsOn) AddPart(entry, tag.Request, wait, tag.Position, WriteResults.Encode(tag.Position, result));
        }
    }

    private void AddPart(in Entry entry, ReceiptId id, ReceiptWait? wait, int position, ReadOnlySpan<byte> part)
    {
        if (wait is null)
        {
            lock (gate) RingOf(id).Add(id, position, entry.Index, part);
            return;
        }

        if (wait.Term != entry.Term) return;
        wait.Parts.Add(part);
        if (wait.Parts.IsWhole && wait.TryDecide(wait.Parts.Final)) afterStep(wait.Complete);
    }

    private void EndWaits(ulong term, bool hasGap)
    {
        lock (gate)
        {
            lastTerm = Math.Max(lastTerm, term);
            ReportProgress();
            foreach (ReceiptWait wait in waits.Values)
            {
                bool isOver = wait.Term < term;
                if ((hasGap || isOver) && wait.TryDecide(hasGap ? default : wait.Parts.Final)) afterStep(wait.Complete);
                if (isOver) afterStep(wait.EndTerm);
            }
        }
    }

    private void ReportProgress()
    {
        if (progress is not null) afterStep(progress.SetResult);
        (progress, awaitedIndex) = (null, ulong.MaxValue);
    }

    private void EndClosedWaits()
    {
        bool isEarly = Planted.Is(PlantedFault.ClosedRequestEndsEarly);
        while (closed.TryPeek(out ulong number, out ulong index) && (index <= lastIndex || isEarly))
        {
            closed.Dequeue();
            if (WaitFor(number) is { } wait && wait.TryDecide(wait.Parts.Final)) afterStep(wait.Complete);
        }
    }
}

/// <summary>
/// Waits for the outcome of one forwarded request in this member's log. Dispose of it when the outcome is known otherwise.
/// </summary>
public sealed class ReceiptWait : IDisposable
{
    private readonly TaskCompletionSource<Receipt> outcome = new();
#pragma warning disable CA2213 // The step may cancel it after the end. A source without a timer holds nothing that must be disposed.
    private readonly CancellationTokenSource termOver = new();
#pragma warning restore CA2213
    private readonly Receipts owner;
    private Receipt? decided;
    private volatile bool isDisposed;

    internal ReceiptWait(ReceiptId id, ulong term, int parts, Receipts owner) =>
        (Id, Term, Parts, this.owner) = (id, term, new ReceiptParts(parts), owner);

    /// <summary>The id that the request must carry.</summary>
    public ReceiptId Id { get; }

    /// <summary>The term that the request must name.</summary>
    public ulong Term { get; }

    /// <summary>Completes when the log has told the outcome, on the thread that ran the step. Do not block after awaiting it.</summary>
    public Task<Receipt> Outcome => outcome.Task;

    /// <summary>Cancelled when an entry of a later term is applied. The old leader's answer is not needed any more.</summary>
    public CancellationToken TermOver => termOver.Token;

    /// <summary>True while the outcome is unknown and somebody waits for it.</summary>
    public bool IsPending => !isDisposed && !outcome.Task.IsCompleted;

    /// <summary>The parts that were applied so far. Owned by the step.</summary>
    internal ReceiptParts Parts { get; }

    /// <summary>Makes the outcome final once an index is applied. Any thread may call this.</summary>
    /// <param name="index">The leader's last index when it closed the request.</param>
    public void EndAt(ulong index) => owner.EndAt(this, index);

    /// <inheritdoc/>
    public void Dispose()
    {
        isDisposed = true;
        owner.Forget(this);
    }

    /// <summary>Sets the outcome, unless there is one. Called in the step.</summary>
    internal bool TryDecide(Receipt receipt)
    {
        if (decided is not null) return false;
        decided = receipt;
        return true;
    }

    internal void Complete() => outcome.SetResult(decided!.Value);

    internal void EndTerm() => termOver.Cancel();
}

/// <summary>Collects the parts of a receipt.</summary>
/// <param name="missing">The number of parts of the whole receipt.</param>
internal sealed class ReceiptParts(int missing)
{
    private ByteWriter? content;

    /// <summary>True if no part is missing.</summary>
    public bool IsWhole => missing == 0;

    /// <summary>The receipt, if no further part can come.</summary>
    public Receipt Final => content is null || (!IsWhole && Planted.Is(PlantedFault.PartOfRequestForgotten))
        ? new Receipt(ReceiptKind.NotExecuted)
        : new Receipt(ReceiptKind.Executed, content.WrittenMemory);

    /// <summary>Adds a copy of a part.</summary>
    public void Add(ReadOnlySpan<byte> part)
    {
        (content ??= new ByteWriter(part.Length)).WriteBytes(part);
        missing--;
    }
}

/// <summary>The outcome of a forwarded request, as the log tells it.</summary>
/// <param name="Kind">What happened to the request.</param>
/// <param name="Content">The replies that the leader left, or the <see cref="WriteResults"/>, if the request was executed.</param>
public readonly record struct Receipt(ReceiptKind Kind, ReadOnlyMemory<byte> Content = default);

/// <summary>The kinds of <see cref="Receipt"/>.</summary>
public enum ReceiptKind
{
    /// <summary>The log cannot tell: this member has loaded a snapshot, has dropped the receipt, or has ended.</summary>
    Unknown,

    /// <summary>The request was applied, or some of its plain writes were. The others never will be.</summary>
    Executed,

    /// <summary>The request has changed nothing, and never will: its term is over, or its leader has closed it.</summary>
    NotExecuted,
}
