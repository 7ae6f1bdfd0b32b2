using Gache.Primitives;
using Gache.Raft.Log;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Effects;

namespace Gache.Replication.Proposals;

/// <summary>Finds the outcome of requests that were forwarded to a leader, in the entries that this member applies (P11).</summary>
/// <remarks>
/// It waits for the receipts of this member's own requests, and keeps those for nodes of other shards until they ask.
/// Redis commands have their whole receipt in their entry. Plain writes have an entry each, so their receipt comes in parts.
/// A part that is missing when the term is over will never come.
/// </remarks>
/// <param name="process">Differs between all processes, and between the members that one process is in turn.</param>
/// <param name="applied">The index that is applied when the replica starts.</param>
/// <param name="maxKeptBytes">The most bytes of the receipts that are kept for other nodes. Writes that wait get a quarter more.</param>
/// <param name="afterStep">Runs an action after the step.</param>
internal sealed class Receipts(ulong process, ulong applied, long maxKeptBytes, Action<Action> afterStep)
{
    private readonly Lock gate = new();
    private readonly SortedDictionary<ulong, ReceiptWait> waits = []; // one for each call under way, so the bound on calls limits them
    private readonly ReceiptRing kept = new(maxKeptBytes, applied);

    // A ring cannot tell about a request once it has dropped a later one of its sender. So writes that wait have a ring of their own.
    private readonly ReceiptRing keptOfWaits = new(maxKeptBytes / 4, applied);
    private TaskCompletionSource? nextTerm; // only while somebody waits
    private ulong lastNumber;
    private ulong lastIndex = applied;
    private ulong lastTerm;

    /// <summary>Begins to look for the receipt of a request, before it is sent. Any thread may call this.</summary>
    /// <param name="term">The only term in which the leader may execute the request.</param>
    /// <param name="parts">The number of parts of a whole receipt.</param>
    /// <returns>The wait. If that term is over already, the wait says so, and the request must not be sent.</returns>
    public ReceiptWait Expect(ulong term, int parts)
    {
        lock (gate)
        {
            var wait = new ReceiptWait(new ReceiptId(process, ++lastNumber), term, parts, Forget);
            if (lastTerm > term) wait.EndTerm();
            else waits.Add(lastNumber, wait);
            return wait;
        }
    }

    /// <summary>Looks for the outcome of a request of a node of another shard. Any thread may call this.</summary>
    /// <param name="request">The request.</param>
    /// <param name="later">Null if the result is final. Otherwise it completes when this member applies an entry of a new term.</param>
    public Receipt Find(in ForeignRequest request, out Task? later)
    {
        later = null;
        lock (gate)
        {
            ReceiptRing ring = RingOf(request.Id);
            ReceiptParts found = ring.Find(request);
            if (found.IsWhole) return found.Final;
            if (!ring.Covers(request) || lastTerm == ulong.MaxValue) return default;
            if (lastTerm > request.Term) return found.Final;
            later = (nextTerm ??= new TaskCompletionSource()).Task;
            return default;
        }
    }

    /// <summary>Looks at an applied entry, given its result and the applied index before it or its group. Called in the step.</summary>
    public void Applied(in Entry entry, in ApplyResult result, ulong before)
    {
        bool hasGap = before != lastIndex; // a snapshot was loaded, and may hide any receipt
        lastIndex = entry.Index;
        if (hasGap)
        {
            using Lock.Scope locked = gate.EnterScope();
            kept.NoteGap(before);
            keptOfWaits.NoteGap(before);
        }

        if (hasGap || entry.Term != lastTerm) EndWaits(entry.Term, hasGap);
        if (entry.Kind != EntryKind.Command) return;
        if (EffectsEntry.TryOpen(entry.Payload.Span, out EffectsEntry effects))
        {
            while (effects.TryReadReceipt(out ReceiptId id, out ReadOnlySpan<byte> content))
                if (IsWanted(id)) AddPart(entry, id, position: 0, content);
        }
        else if (WriteTag.Of(entry.Payload.Span) is { } tag && IsWanted(tag.Request))
        {
            bool waitsOn = tag.IsTry && result.Status == ApplyStatus.ConditionFailed;
            if (!waitsOn) AddPart(entry, tag.Request, tag.Position, WriteResults.Encode(tag.Position, result));
        }
    }

    /// <summary>Ends all waits, because the replica has ended. Called in the step.</summary>
    public void End() => EndWaits(ulong.MaxValue, hasGap: true);

    private static bool IsKept(ReceiptId id) => (id.Number & ForeignRequest.KeptFlag) != 0;

    private ReceiptRing RingOf(ReceiptId id) => (id.Number & ForeignRequest.WaitsFlag) == 0 ? kept : keptOfWaits;

    private bool IsWanted(ReceiptId id) => IsKept(id) || id.Process == process;

    private void AddPart(in Entry entry, ReceiptId id, int position, ReadOnlySpan<byte> part)
    {
        if (IsKept(id))
        {
            lock (gate) RingOf(id).Add(id, position, entry.Index, part);
            return;
        }

        ReceiptWait? wait;
        lock (gate) wait = waits.GetValueOrDefault(id.Number);
        if (wait?.Term != entry.Term) return;
        wait.Parts.Add(part);
        if (wait.Parts.IsWhole && wait.TryDecide(wait.Parts.Final)) afterStep(wait.Complete);
    }

    private void EndWaits(ulong term, bool hasGap)
    {
        lock (gate)
        {
            lastTerm = Math.Max(lastTerm, term);
            if (nextTerm is not null) afterStep(nextTerm.SetResult);
            nextTerm = null;
            foreach (ReceiptWait wait in waits.Values)
            {
                bool isOver = wait.Term < term;
                if ((hasGap || isOver) && wait.TryDecide(hasGap ? default : wait.Parts.Final)) afterStep(wait.Complete);
                if (isOver) afterStep(wait.EndTerm);
            }
        }
    }

    private void Forget(ReceiptWait wait)
    {
        lock (gate) waits.Remove(wait.Id.Number);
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
    private readonly Action<ReceiptWait> forget;
    private Receipt? decided;

    internal ReceiptWait(ReceiptId id, ulong term, int parts, Action<ReceiptWait> forget) =>
        (Id, Term, Parts, this.forget) = (id, term, new ReceiptParts(parts), forget);

    /// <summary>The id that the request must carry.</summary>
    public ReceiptId Id { get; }

    /// <summary>The term that the request must name.</summary>
    public ulong Term { get; }

    /// <summary>Completes when the log has told the outcome, on the thread that ran the step. Do not block after awaiting it.</summary>
    public Task<Receipt> Outcome => outcome.Task;

    /// <summary>Cancelled when an entry of a later term is applied. The old leader's answer is not needed any more.</summary>
    public CancellationToken TermOver => termOver.Token;

    /// <summary>The parts that were applied so far. Owned by the step.</summary>
    internal ReceiptParts Parts { get; }

    /// <inheritdoc/>
    public void Dispose() => forget(this);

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

    /// <summary>The request has changed nothing, and never will: its term is over.</summary>
    NotExecuted,
}
