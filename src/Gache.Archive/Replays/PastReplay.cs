using Gache.Primitives;
using Gache.Replication.Paging;
using Gache.Replication.Past;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Scans;
using Gache.Store.Snapshots;

namespace Gache.Archive.Replays;

/// <summary>Builds the state of one shard at a moment from the pieces of a <see cref="PastReader"/>, in a store of its own.</summary>
public sealed class PastReplay : IDisposable
{
    private const int MaxDeletions = 4;

    private readonly List<byte[]> parts = []; // of a group whose last entry has not come
    private readonly MassDeletions deletions = new();
    private readonly Dictionary<string, Queue<(string Name, ulong Date, ulong IndexBefore)>> lastDeletions = []; // by application
    private ulong lastTerm;
    private UInt128? restoring; // the checksum of the snapshot whose chunks are coming

    /// <summary>Begins with an empty store.</summary>
    /// <param name="shard">The shard.</param>
    /// <param name="scratch">The place for data beyond its memory; null to hold all in memory.</param>
    /// <param name="handed">Takes large slots that the shard hands over. A <see cref="PastBackup"/> reads them after the replay.</param>
    public PastReplay(ShardId shard, ScratchSpace? scratch = null, ScratchFile? handed = null)
    {
        (Shard, Handed) = (shard, new HandedCopies(shard, handed));
        scratch?.Attach(Store);
    }

    /// <summary>The shard.</summary>
    public ShardId Shard { get; }

    /// <summary>The state so far.</summary>
    public KeyValueStore Store { get; } = new();

    /// <summary>The share of the work that is done, 0 to 100.</summary>
    public int Percent { get; private set; }

    /// <summary>True after the last piece.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>True if the member's log reaches the moment. Otherwise the state is right only if the member lacks no entry.</summary>
    public bool IsProven { get; private set; }

    /// <summary>The date of the moment, in milliseconds since 1970. It is known after the last piece.</summary>
    public ulong Date { get; private set; }

    /// <summary>The store time of the moment.</summary>
    internal ulong StoreTime { get; private set; }

    /// <summary>If the moment lies in an outage, the milliseconds since that began. The entry that states it comes later.</summary>
    internal ulong Downtime =>
        Store.Calendar.IsSet ? Date - Math.Min(Date, Store.Calendar.DateOf(StoreTime) + PastMoment.MarginMilliseconds) : 0;

    /// <summary>The slots that the shard has handed over shortly before the moment.</summary>
    internal HandedCopies Handed { get; }

    /// <summary>Reads and checks the next piece that a member has sent.</summary>
    /// <exception cref="IOException">The stream failed or ended, or the piece is damaged.</exception>
    public static Task<ReadOnlyMemory<byte>> ReadPieceAsync(Stream stream, CancellationToken cancel) => PastPiece.ReadAsync(stream, cancel);

    /// <summary>Returns the last few replayed flushes and deletions by prefix, each with its date and the index before it.</summary>
    /// <param name="application">Only those of this application. The empty name means the keys of no application; null means all.</param>
    public IEnumerable<(string Name, ulong Date, ulong IndexBefore)> LastDeletionsOf(string? application) => lastDeletions
        .Where(one => application is null || one.Key == application)
        .SelectMany(static one => one.Value)
        .OrderBy(static one => one.IndexBefore)
        .TakeLast(MaxDeletions);

    /// <summary>Returns false if an application lived in one slot of another shard at that moment.</summary>
    public bool MayHaveKeysOf(string application) =>
        Store.Applications.All.FirstOrDefault(one => one.Name == application) is not { } known
        || Databases.SlotOfApplication(known.Id) is not { } slot
        || Store.IsServed(slot)
        || Store.RecordCountOf(slot) > 0;

    /// <summary>Takes the next piece.</summary>
    /// <exception cref="PastRefusedException">The member cannot give the moment.</exception>
    public void Take(ReadOnlySpan<byte> piece)
    {
        var body = new ByteReader(piece[(PastPiece.HeadBytes + 1)..]);
        PastPieceKind kind = PastPiece.KindOf(piece);
        Percent = body.ReadByte();
        if (kind is PastPieceKind.Entries or PastPieceKind.End) FinishRestore();
        switch (kind)
        {
            case PastPieceKind.Start:
                if (body.Remaining > 0) BeginRestore(SnapshotHead.ReadFrom(ref body));
                break;
            case PastPieceKind.Chunk:
                Store.RestoreChunk(body.ReadBytes(body.Remaining));
                break;
            case PastPieceKind.Entries:
                while (body is { IsValid: true, Remaining: > 0 }) TakeEntry(body.ReadUInt64(), body.ReadBlob());
                break;
            case PastPieceKind.End:
                (Date, StoreTime, IsProven, HasEnded) = (body.ReadUInt64(), body.ReadUInt64(), body.ReadBoolean(), true);
                if (body.Remaining > 0 && body.ReadUInt128() != Store.Checksum)
                    throw new PastRefusedException(PastFault.Unavailable, "the replayed state does not match the leader's");
                break;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Store.Dispose();
    }

    private void BeginRestore(SnapshotHead head)
    {
        Store.BeginRestore(head);
        restoring = head.Checksum;
    }

    private void FinishRestore()
    {
        if (restoring is not { } checksum) return;
        restoring = null;
        Store.FinishRestore(checksum);
        Handed.Follow(Store);
    }

    /// <summary>Applies a group only with its last entry. An entry of a later term makes the parts before it void.</summary>
    private void TakeEntry(ulong term, ReadOnlySpan<byte> command)
    {
        bool isPart = !command.IsEmpty && EffectsEntry.FollowingOf(command) > 0;
        ulong before = Store.AppliedIndex + (ulong)(term == lastTerm ? 0 : parts.Count); // the last index outside the entry's group
        if (term != lastTerm || !isPart)
        {
            foreach (byte[] part in parts) Apply(term == lastTerm ? part : [], before);
            parts.Clear();
        }

        lastTerm = term;
        if (isPart) parts.Add(command.ToArray());
        else Apply(command, before);
    }

    private void Apply(ReadOnlySpan<byte> command, ulong before)
    {
        if (command.IsEmpty)
        {
            Store.ApplyNothing(Store.AppliedIndex + 1);
            return;
        }

        Store.Apply(Store.AppliedIndex + 1, command);
        if (deletions.BegunBy(command) is { } deletion)
        {
            string owner = deletion.Application == 0 ? "" : Store.Applications.Find(deletion.Application)?.Name ?? "?";
            if (!lastDeletions.TryGetValue(owner, out var last)) lastDeletions[owner] = last = new();
            last.Enqueue((deletion.Name, Store.Calendar.DateOf(Store.StoreTimeMilliseconds), before));
            if (last.Count > MaxDeletions) last.Dequeue();
        }

        Handed.Follow(Store);
    }
}
