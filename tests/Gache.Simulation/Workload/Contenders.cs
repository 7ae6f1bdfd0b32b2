using System.Text;
using Gache.Raft.Log;
using Gache.Replication;
using Gache.Replication.Requests;
using Gache.Simulation.Invariants;
using Gache.Simulation.Nodes;
using Gache.Store.Commands;
using Gache.Store.Effects;
using Gache.Store.Slots;

namespace Gache.Simulation.Workload;

/// <summary>
/// Keeps a leader busy with a random mix of plain writes, rehearsals and long requests. They fill a cache, and some of their keys expire.
/// Each request must be proposed within <see cref="MostBatches"/> writes to the log.
/// </summary>
internal sealed class Contenders(World world, SeededRandom random) : IWorldPart
{
    /// <summary>Five clients may stand before a request. A round has a batch for each source, and some to free memory.</summary>
    private const int MostBatches = 48;

    private static readonly int[] ClientCounts = [1, 1, 6];
    private static readonly int[] ValueSizes = [10, 3_000];
    private static readonly TimeSpan BurstTime = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan MostGap = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MostThinking = TimeSpan.FromMicroseconds(100);

    private readonly List<Waiting> waiting = [];
    private TimeSpan burstEnd;
    private TimeSpan restEnd; // after the last long request, which may be of an earlier burst
    private int keys;
    private bool isStopped;

    private enum Kind
    {
        Plain,
        Rehearsed,
        Long,
    }

    /// <inheritdoc/>
    public int Judged { get; private set; }

    /// <inheritdoc/>
    public void Begin() => world.Scheduler.After(random.Between(2 * BurstTime, MostGap), () =>
    {
        if (isStopped) return;
        if (random.Pick(world.Shards).Leader?.Run is { Store: not null } leader) Burst(leader);
        Begin();
    });

    /// <inheritdoc/>
    public void Stop() => isStopped = true;

    /// <inheritdoc/>
    public void SeeProposal(in Entry entry)
    {
        foreach (Entry write in Entries.Split(entry))
            Judged += waiting.RemoveAll(one => one.Command is not null && write.Payload.Span.SequenceEqual(one.Command));

        waiting.RemoveAll(static one => !one.Leader.Process.IsAlive || one.Leader.Core?.Term != one.Term);
        if (waiting.Find(static one => one.Batches > MostBatches) is { } late)
            world.Fail(new("a request starves", $"{late.Kind}, for {late.Batches} batches at {late.Leader.Process.Name}"));
    }

    private void Burst(SimulatedNode leader)
    {
        burstEnd = world.Scheduler.Now + BurstTime;
        foreach (Kind kind in Enum.GetValues<Kind>())
        {
            // The shard rests after a long request, and that time does not count against the next one. So one client sends them all.
            (int clients, int valueBytes) = (kind == Kind.Long ? 1 : random.Pick(ClientCounts), random.Pick(ValueSizes));
            for (int i = 0; i < clients; i++) SendAfter(random.Between(TimeSpan.Zero, BurstTime / 3), leader, kind, valueBytes);
        }
    }

    private void SendAfter(TimeSpan pause, SimulatedNode leader, Kind kind, int valueBytes) => leader.Process.After(pause, () =>
    {
        if (kind == Kind.Long && world.Scheduler.Now < restEnd) return;
        if (world.Scheduler.Now < burstEnd && leader is { Machine.IsLeader: true, Replica: { } replica })
            _ = SendAsync(leader, replica, kind, valueBytes);
    });

    private async Task SendAsync(SimulatedNode leader, Replica replica, Kind kind, int valueBytes)
    {
        // Few tags, so that rehearsals meet the slots of pending plain writes.
        byte[] key = Encoding.ASCII.GetBytes($"cache:{{t{random.Next(8)}}}{++keys}"), value = new byte[valueBytes];
        byte[]? command = kind == Kind.Plain ? Command.EncodeSet(key, value) : null;
        var one = new Waiting(kind, leader, leader.Core!.Term, replica.Counters, replica.Counters.LogWrites, command);
        TimeSpan began = world.Scheduler.Now;
        waiting.Add(one);
        if (command is not null)
        {
            await replica.WriteAsync(command).ConfigureAwait(false);
        }
        else
        {
            Expiry expiry = random.Chance(0.3) ? new(ExpiryKind.After, (ulong)random.Next(1, 100)) : Expiry.Never;
            var put = new Put(key, value, expiry, isLong: kind == Kind.Long, () => Judged += waiting.Remove(one) ? 1 : 0);
            await replica.RunAsync(put).ConfigureAwait(false);
        }

        waiting.Remove(one);
        TimeSpan rest = kind == Kind.Long ? world.Scheduler.Now - began + (3 * ReplicaOptions.Tick) : TimeSpan.Zero;
        if (kind == Kind.Long) restEnd = world.Scheduler.Now + rest;
        SendAfter(rest + random.Between(MostThinking / 2, MostThinking), leader, kind, valueBytes);
    }

    /// <summary>A request that is not proposed yet.</summary>
    private sealed record Waiting(Kind Kind, SimulatedNode Leader, ulong Term, ReplicaCounters Counters, long WritesBefore, byte[]? Command)
    {
        public long Batches => Counters.LogWrites - WritesBefore;
    }

    /// <summary>Stores a value, and tells when it has had its rehearsal.</summary>
    private sealed class Put : StoreRequest
    {
        private readonly (byte[] Key, byte[] Value, Expiry Expiry) stored;
        private readonly Action hasRun;

        public Put(byte[] key, byte[] value, Expiry expiry, bool isLong, Action hasRun) =>
            (stored, IsLong, this.hasRun) = ((key, value, expiry), isLong, hasRun);

        public override int Count => 1;

        public override int Bytes => stored.Value.Length;

        public override bool Run(AppliedKeys keys, Refusal? noSpace)
        {
            keys.BeginCommand(Slot.Of(stored.Key), outdated: null);
            keys.Put(stored.Key, stored.Value, stored.Expiry);
            if (keys.EndCommand(out _) == CommandEnd.EntryFull) return false;
            hasRun();
            return true;
        }
    }
}
