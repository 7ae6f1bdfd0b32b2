using Gache.Commands;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Replication.History;
using Gache.Replication.Node;
using Gache.Store;

namespace Gache.Redis.Tracking;

/// <summary>Knows what the clients of this node may have cached, and queues their invalidations. Any thread may use it.</summary>
internal sealed class TrackingHub
{
    private readonly Lock gate = new();
    private readonly HashSet<Tracker> trackers = [];
    private readonly List<Tracker> toWake = [];
    private readonly Router router;
    private readonly TrackedKeys keys;
    private readonly TrackedPrefixes prefixes;
    private long maxKeys; // 0 if only the memory limits them
    private long lastTrackerId;

    /// <summary>Creates the hub. It does nothing while no client tracks.</summary>
    /// <param name="router">Finds and calls the leaders.</param>
    /// <param name="shard">Returns this node's shard; null while the node starts. A port without keys has no such function.</param>
    /// <param name="memory">The node's memory for requests.</param>
    public TrackingHub(Router router, Func<IShard?>? shard, ByteBudget memory)
    {
        (this.router, HasKeys) = (router, shard is not null);
        QueueBudget = memory.Part(MemoryBudgets.Invalidations);
        keys = new TrackedKeys(memory.Part(MemoryBudgets.TrackedKeys), (client, key) => PendingOf(client).Add(key));
        prefixes = new TrackedPrefixes(
            memory.Part(MemoryBudgets.TrackedPrefixes), (client, key, number) => PendingOf(client).Add(key, number));
        Changes = new ShardChanges(router, shard ?? (static () => null), this);
    }

    /// <summary>False at a Sentinel port. Its clients may turn tracking on, but learn of no key and reach no other node (P13).</summary>
    public bool HasKeys { get; }

    /// <summary>Limits the memory of all <see cref="Invalidations"/>.</summary>
    public ByteBudget QueueBudget { get; }

    /// <summary>Brings the changes of all shards.</summary>
    public ShardChanges Changes { get; }

    /// <summary>The figures for <c>INFO</c>.</summary>
    public (int Clients, int Keys, long Items, int Prefixes) Counts
    {
        get
        {
            lock (gate) return (trackers.Count, keys.Count, keys.Items, prefixes.Count);
        }
    }

    /// <summary>Sets the most keys in the table; 0 for no such limit. Another thread invalidates the surplus.</summary>
    public async Task LimitKeysAsync(long count)
    {
        if (Interlocked.Exchange(ref maxKeys, count) == count) return;
        await router.Yield();
        lock (gate) KeepLimit();
        Wake();
    }

    /// <summary>Adds a client, or more of its prefixes. Returns false if there is no memory for them.</summary>
    public bool TryAdd(Tracker client, List<byte[]> added)
    {
        lock (gate)
        {
            if (!prefixes.TryAdd(client, added)) return false;
            if (trackers.Add(client)) client.Id = ++lastTrackerId;
            return true;
        }
    }

    /// <summary>Forgets a client.</summary>
    public void Remove(Tracker client)
    {
        lock (gate)
        {
            trackers.Remove(client);
            keys.Remove(client);
            prefixes.Remove(client);
            client.Pending.Clear();
            client.OwnChanges.Clear();
        }
    }

    /// <summary>Notes that commands of a client begin.</summary>
    public void Begin(Tracker client)
    {
        lock (gate) (client.Began, client.HasTakenMeanwhile) = (keys.Sequence, false);
    }

    /// <summary>Invalidates what a client's call has changed, and tracks what it has read. Call <see cref="Wake"/> afterwards.</summary>
    /// <param name="client">The client.</param>
    /// <param name="call">The call.</param>
    /// <param name="result">Its result.</param>
    /// <param name="isCached">True if the client may cache the reply.</param>
    public void Ended(Tracker client, CommandCall call, in ShardResult result, bool isCached)
    {
        lock (gate)
        {
            if (result.HasChanged || result.IsUnknown) NoteChanges(client, call, result.Report);
            if (isCached && result.Kind == ShardResultKind.Replied) NoteReads(client, call, result);
        }
    }

    /// <summary>Sets <see cref="Tracker.HoldsKeys"/>.</summary>
    public void HoldKeys(Tracker client, bool isHeld)
    {
        lock (gate) client.HoldsKeys = isHeld;
    }

    /// <summary>Takes a client's invalidations; null if there are none. Clear them after they are sent.</summary>
    public Invalidations? Take(Tracker client)
    {
        lock (gate)
        {
            if (client.HoldsKeys && !client.Pending.IsAll) return null;
            client.HasTakenMeanwhile |= !client.Pending.IsEmpty;
            return client.Pending.Take();
        }
    }

    /// <summary>Invalidates the keys that a leader has reported. Call <see cref="Wake"/> afterwards.</summary>
    public void Invalidate(ChangedKeys changed, bool isOfOtherShard)
    {
        if (changed.HasGap) InvalidateAll();
        lock (gate)
        {
            for (var reader = new ByteReader(changed.Keys.Span); reader is { IsValid: true, Remaining: > 0 };)
            {
                ulong revision = reader.ReadVarUInt64();
                ReadOnlySpan<byte> key = reader.ReadBlob();
                keys.Reported(key, revision);
                prefixes.Changed(key, isOfOtherShard);
            }
        }
    }

    /// <summary>Invalidates the whole cache of each client that may have one. Call <see cref="Wake"/> afterwards.</summary>
    /// <remarks>A client's latest reads are named before the null.</remarks>
    public void InvalidateAll()
    {
        lock (gate)
        {
            keys.NoteGap();
            keys.NameLatestReads();
            foreach (Tracker client in trackers)
            {
                if (client.Reads.Count > 0) InvalidateAll(client, keepsKeys: true);
                else if (client.Prefixes.Count > 0) InvalidateAll(client);
            }
        }
    }

    /// <summary>Sends each client a null, as Redis does after a flush. Some read no key, and only listen for that.</summary>
    /// <param name="isOfOtherShard">True if only another shard was flushed. Clients in cluster mode learn of that at its nodes.</param>
    /// <param name="scope">The owner of the flushed keys. The clients of others are not told.</param>
    public void AnnounceFlush(bool isOfOtherShard, Scope scope)
    {
        lock (gate)
        {
            foreach (Tracker client in trackers)
            {
                if (client.Scope != scope) continue;
                keys.NoteGap(client);
                if (!isOfOtherShard || !client.IsRedirected) InvalidateAll(client);
            }
        }

        Wake();
    }

    /// <summary>Invalidates the caches whose prefixes cover only this node's shard. Call <see cref="Wake"/> afterwards.</summary>
    public void InvalidateRedirected()
    {
        lock (gate)
        {
            foreach (Tracker client in trackers)
                if (client is { IsRedirected: true, Prefixes.Count: > 0 }) InvalidateAll(client);
        }
    }

    /// <summary>Wakes the clients that have got invalidations. Their connections may go on in this thread. Do not hold a lock.</summary>
    public void Wake()
    {
        Tracker[] woken;
        lock (gate)
        {
            woken = [.. toWake];
            toWake.Clear();
        }

        foreach (Tracker client in woken) client.Wake();
    }

    private void InvalidateAll(Tracker client, bool keepsKeys = false)
    {
        if (keepsKeys) client.Pending.AddAllAfterKeys();
        else client.Pending.AddAll();
        toWake.Add(client); // also if it has held keys back
        client.OwnChanges.Clear(); // their reports may be among the missed ones
        keys.Remove(client);
    }

    private Invalidations PendingOf(Tracker client)
    {
        if (client.Pending.IsEmpty) toWake.Add(client);
        return client.Pending;
    }

    /// <summary>A read after the call's last write has seen the own changes. With NOLOOP they concern no read at all.</summary>
    private void NoteReads(Tracker client, CommandCall call, in ShardResult result)
    {
        KeyReport? report = result.Report;
        ulong revision = report?.Revision ?? 0;
        bool isExact = report is { Changed.IsCut: false };
        bool skipsAlways = !result.HasChanged || client.SkipsOwnChanges;
        int lastWrite = call.Commands.Length - 1;
        while (lastWrite >= 0 && !call.Commands[lastWrite].Row.IsWrite) lastWrite--;
        for (int at = 0; at < call.Commands.Length; at++)
        {
            Invocation command = call.Commands[at];
            if (command.Row is { IsWrite: false, Script: ScriptArgument.None })
            {
                foreach (int i in command.Row.Keys.In(command.Args)) Add(command.KeyAt(i), isAfterWrites: at > lastWrite);
            }
            else if (command.Row.Script != ScriptArgument.None && report is not { ReadByScripts.IsCut: false })
            {
                InvalidateAll(client);
            }
        }

        ReadOnlyMemory<byte>[] ofScripts = [.. report?.ReadByScripts.All() ?? []];
        int afterWrites = report is { ReadByScripts.IsCut: false } ? report.ReadByScripts.CountAfterWrite : 0;
        for (int i = 0; i < ofScripts.Length; i++) Add(ofScripts[i], isAfterWrites: i >= ofScripts.Length - afterWrites);
        KeepLimit();

        void Add(ReadOnlyMemory<byte> key, bool isAfterWrites) =>
            keys.Add(client, key.Span, revision, skipsOwnChanges: isExact && (skipsAlways || isAfterWrites));
    }

    private void KeepLimit() => keys.Shrink(Volatile.Read(ref maxKeys) is > 0 and long most ? most : long.MaxValue);

    /// <summary>The leader's list of changes may come after the reply. The client must not use its old value meanwhile.</summary>
    private void NoteChanges(Tracker client, CommandCall call, KeyReport? report)
    {
        bool isExact = report is { Changed.IsCut: false }, isSilent = isExact && client.SkipsOwnChanges;
        if (!isExact && call.Commands.Any(static one => one.Row.ReachWith(one.Args) == Reach.Shard)) InvalidateAll(client);
        foreach (ReadOnlyMemory<byte> key in isExact ? report!.Changed.All() : call.Keys())
        {
            if (client.Mode == TrackingMode.Broadcast) NoteChangeUnderPrefix(client, key, isSilent);
            else if (keys.Remove(client, key.Span) && !isSilent) PendingOf(client).Add(key.ToArray());
            else if (isSilent) client.Pending.Cancel(key.Span);
            keys.ChangedBy(isExact ? client : null, key.Span, report?.Revision ?? 0);
        }
    }

    /// <summary>With NOLOOP an own change cancels one report of its key. DESIGN.md says why that hides no other change.</summary>
    private void NoteChangeUnderPrefix(Tracker client, ReadOnlyMemory<byte> key, bool isSilent)
    {
        int number = client.Prefixes.FindIndex(prefix => Databases.NameOf(key.Span).StartsWith(prefix));
        if (number < 0 || client.Pending.IsAll || Databases.Of(key.Span) == Databases.None) return;
        if (!isSilent) PendingOf(client).Add(key.ToArray(), (ushort)number);
        else if (!client.HasTakenMeanwhile && !client.Pending.TryCancel(key.Span)) client.OwnChanges.Add(key.ToArray());
        if (client.OwnChanges.IsAll) client.OwnChanges.Clear();
    }
}
