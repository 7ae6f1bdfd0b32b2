namespace Gache.Simulation.Redis;

/// <summary>A client that sends a pipeline with long replies, reads them slowly, and sometimes dies in the middle.</summary>
/// <remarks>Its pauses add up to more than a command's deadline. The node must wait for it, and hold few replies meanwhile (P10).</remarks>
internal sealed class SlowReader(RedisWorld redis, SeededRandom random)
{
    /// <summary>The number of the client in a trace.</summary>
    private const int Client = 101;

    private const int Reads = 60;
    private const int ValueBytes = 2_500; // too long for the shortcut's copies
    private const double Dies = 0.3;
    private static readonly TimeSpan MostPause = TimeSpan.FromSeconds(4);

    /// <summary>True while <see cref="ReadAsync"/> runs.</summary>
    public bool IsBusy { get; private set; }

    /// <summary>Writes a value, and reads it many times in one pipeline.</summary>
    public async Task ReadAsync()
    {
        if (redis.Connect(Client) is not { } connection) return;
        IsBusy = true;
        (string key, string value) = (redis.NewKey(), new string((char)('a' + random.Next(26)), ValueBytes));
        string[] lines = [$"SET {key} {value}", .. Enumerable.Repeat($"GET {key}", Reads)];
        RedisReply? written = random.Chance(0.5) ? (await connection.SendAsync(lines[0]).ConfigureAwait(false))[0] : null;
        if (random.Chance(Dies)) connection.InterruptAfter(NextPause(), Interruption.Reset);
        RedisReply[] replies = await connection.SendAndReadSlowlyAsync(lines[(written is null ? 0 : 1)..], NextPause).ConfigureAwait(false);

        if (!(written ?? replies[0]).IsError && replies[^Reads..].Any(reply => !reply.IsError && reply.Text != value))
            redis.World.Fail(new("a slow reader got a wrong value", key));

        long held = connection.Session.MostUnflushedBytes;
        if (held > connection.Node.Host.FlushAt + (2 * ValueBytes))
            redis.World.Fail(new("a session did not wait for its slow reader", $"it wrote {held} bytes at once"));

        if (connection.Session.Waits > 0) redis.Count(RedisCounts.SlowReads);
        if (redis.Connect(Client) is { } cleaner) await cleaner.SendAsync($"DEL {key}").ConfigureAwait(false);
        IsBusy = false;
    }

    private TimeSpan NextPause() => random.Between(TimeSpan.Zero, MostPause);
}
