using Gache.Store.Slots;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;
using Gache.Transfer.Servers;

namespace Gache.Transfer.Follow;

/// <summary>A single server, or one shard of a cluster: how far it is, and how far gache has followed it.</summary>
internal sealed class SourcePrimary
{
    /// <summary>The samples of about a day. Without further ones, the dates of changes are taken too late.</summary>
    private const int MaxSamples = 100_000;

    private readonly RespSession session;
    private readonly TimeProvider clock;
    private readonly int slot;
    private Queue<OffsetSample> samples = new();

    /// <summary>Asks the primary of some slots for its status.</summary>
    public SourcePrimary(RespEndpoint endpoint, RespSession session, SlotSet slots, TimeProvider clock)
    {
        (this.session, this.clock, slot) = (session, clock, slots.Slots.First());
        (Slots, Name) = (slots, ImportNote.DigestOf(slots.ToString()));
        Link = new ReplicaLink(endpoint, () => session.AddressOf(slot), clock);
        Poll();
    }

    /// <summary>The slots of its keys.</summary>
    public SlotSet Slots { get; }

    /// <summary>Its name in an <see cref="ImportNote"/>. It outlasts a failover, but not a move of slots.</summary>
    public string Name { get; }

    /// <summary>Receives its changes.</summary>
    public ReplicaLink Link { get; }

    /// <summary>Its status at the last poll.</summary>
    public ShardStatus Status { get; private set; } = null!;

    /// <summary>The end of its changes at the last poll.</summary>
    public SourcePosition Head { get; private set; } = null!;

    /// <summary>The end of the changes that are committed, or in the next batches; null until its snapshot is.</summary>
    public SourcePosition? Position { get; set; }

    /// <summary>The offset after its last change that only a client can have caused.</summary>
    public long LastWriteOffset { get; set; }

    /// <summary>The number of keys from its present snapshot; null while gache surely has none of its keys.</summary>
    public long? CopiedKeys { get; set; }

    /// <summary>Returns the slots of each primary of a source.</summary>
    public static IEnumerable<SlotSet> FindSlots(RespSession session) => Enumerable.Range(0, Slot.Count).GroupBy(session.AddressOf)
        .Select(static ofNode =>
        {
            var slots = new SlotSet();
            foreach (int one in ofNode) slots.Add(one);
            return slots;
        });

    /// <summary>Asks how far the primary is.</summary>
    public void Poll()
    {
        Status = new ShardStatus(session, slot);
        if (Status.IsReplica && session.Mode != ServerMode.Cluster)
            throw new TransferException($"{session.Name} is a replica: run the command with the address of its primary");
        if (Status["master_replid"] is not { } id || Status.Number("master_repl_offset") is not { } offset)
            throw new TransferException(
                $"{session.Name} does not report its replication offset. Allow the user to run INFO, or use --mirror without --follow");
        var head = new SourcePosition(id, offset, 0);
        if (head != Head && samples.Count < MaxSamples) samples.Enqueue(new(id, offset, clock.GetUtcNow().ToUnixTimeMilliseconds()));
        Head = head;
    }

    /// <summary>Returns a date by which the primary had surely reached a position. It forgets the dates of earlier positions.</summary>
    public long DateOf(SourcePosition position)
    {
        while (samples.TryPeek(out var oldest) && (oldest.Id != position.Id || oldest.Offset < position.Offset)) samples.Dequeue();
        return samples.TryPeek(out var next) ? next.Date : clock.GetUtcNow().ToUnixTimeMilliseconds();
    }

    /// <summary>Returns at most so many samples, evenly spread. Leaving one out only makes dates later.</summary>
    public IEnumerable<OffsetSample> ChooseSamples(int most) => samples.Chunk(1 + (samples.Count / most)).Select(static some => some[^1]);

    /// <summary>Adds the samples that an earlier process has taken of this primary.</summary>
    public void InheritSamples(IEnumerable<OffsetSample> earlier) =>
        samples = new(earlier.Where(one => one.Id == Head.Id && one.Offset <= Head.Offset).Concat(samples));

    /// <summary>Returns true if <see cref="Position"/> is at or behind another one of the same history.</summary>
    public bool HasReached(SourcePosition goal) => Position is { } own && own.Id == goal.Id && own.Offset >= goal.Offset;
}
