using System.Text;
using Gache.Simulation.Shards;
using Gache.Store.Commands;
using Gache.Store.Slots;

namespace Gache.Simulation.Redis;

/// <summary>
/// Moves a slot of hundreds of chunks, while pipelines add keys faster than a stream sends them, and many keys expire at one date.
/// The move must end before the writers do. Each acknowledged key must be there afterwards, and no expired one.
/// </summary>
internal sealed class BusySlot(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private const int Client = 103;
    private const int Writers = 4;
    private const int Depth = 24;
    private const int FirstKeys = 480;
    private const string Tag = "{busy}";

    /// <summary>Without faults, a move must end before the writers have added so many keys.</summary>
    private const int MostKeysOfMove = 4 * FirstKeys;

    private static readonly int Number = Slot.Of(Encoding.UTF8.GetBytes(Tag));

    private readonly List<string> written = [];
    private readonly List<string> expiring = [];
    private bool isBusy;
    private int keys;

    /// <summary>True if nothing else disturbs the world. No command may be refused then.</summary>
    public bool IsStrict { get; init; }

    private SimulatedShard? Owner => redis.World.Shards.Find(static shard => shard.Leader?.Run?.Store?.IsServed(Number) is true);

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (isBusy || keys > 0 || Owner is not { } source) return;
        if (redis.World.Shards.Find(shard => shard != source && shard.Leader is not null) is not { } target) return;
        isBusy = true;
        while (keys < FirstKeys) await WriteAsync().ConfigureAwait(false);
        long date = connection.Machine.Clock.UtcNow.ToUnixTimeMilliseconds() + random.Next(300);
        for (int i = 0; i < FirstKeys / 2; i += Depth)
        {
            string[] names = [.. Enumerable.Range(i, Depth).Select(static n => $"{Tag}e{n}")];
            expiring.AddRange(names);
            await connection.SendAsync([.. names.Select(name => $"SET {name} 1 PXAT {date}")]).ConfigureAwait(false);
        }

        if (source.Leader is { Run.Replica: { } replica, Process: { } process })
        {
            byte[] leave = new SlotsCommand(CommandKind.Leave, target.Id, false, SlotSet.Of(Number, Number)).Encode();
            process.After(TimeSpan.Zero, () => _ = replica.WriteAsync(leave).AsTask());
        }

        Task[] writers = [.. Enumerable.Range(0, Writers).Select(_ => WriteUntilMovedAsync(source, target))];
        foreach (Task writer in writers) await writer.ConfigureAwait(false);
        if (Owner == target) redis.Count(RedisCounts.BusyMoves);
        else if (IsStrict) redis.World.Fail(new("a busy slot does not move", $"{keys} keys were written"));
        isBusy = false;
    }

    /// <inheritdoc/>
    public async Task<bool> TryFinishAsync(RedisSocket connection)
    {
        foreach ((string[] names, bool mustExist) in written.Chunk(Depth).Select(static part => (part, true))
            .Concat(expiring.Chunk(Depth).Where(_ => IsStrict).Select(static part => (part, false))))
        {
            RedisReply found = (await connection.SendAsync($"EXISTS {string.Join(' ', names)}").ConfigureAwait(false))[0];
            if (!found.IsExecuted || found.IsError) return false;
            if (found.Number != (mustExist ? names.Length : 0))
                redis.World.Fail(new("a move has lost or revived keys", $"{found} of {names[0]} to {names[^1]} exist"));
        }

        return true;
    }

    private async Task WriteUntilMovedAsync(SimulatedShard source, SimulatedShard target)
    {
        while (keys < FirstKeys + MostKeysOfMove && Owner != target)
        {
            await WriteAsync().ConfigureAwait(false);
            if (source.Leader?.Run?.Store?.HasSlowedWritersOf(Number) is true) redis.Count(RedisCounts.SlowedWrites);
        }
    }

    /// <summary>Adds keys in their order, so that the stream's walk has to follow them.</summary>
    private async Task WriteAsync()
    {
        string[] names = [.. Enumerable.Range(0, Depth).Select(_ => $"{Tag}k{++keys:D5}")];
        if (redis.Connect(Client) is not { } connection)
        {
            await redis.DelayAsync(TimeSpan.FromMilliseconds(100)).ConfigureAwait(false);
            return;
        }

        RedisReply[] replies = await connection.SendAsync([.. names.Select(static name => $"SET {name} 1")]).ConfigureAwait(false);
        written.AddRange(names.Where((_, i) => replies[i] is { IsExecuted: true, IsError: false }));
        if (IsStrict && Array.Find(replies, static reply => reply.IsError) is { } error)
            redis.World.Fail(new("a move gave a writer an error", $"{error}"));
    }
}
