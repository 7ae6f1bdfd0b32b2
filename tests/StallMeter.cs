using System.Diagnostics;
using System.Net.Sockets;
using System.Security.Authentication;

#pragma warning disable IDE0130 // every test project compiles this file, so it has no project's namespace
namespace Gache.Tests;

/// <summary>Runs a part of a test that depends on real time, and measures meanwhile whether the machine stalls.</summary>
/// <remarks>
/// A thread that runs no code of the product sleeps, computes a little, and notes how late it is. A round is played again only if it ends
/// with a <see cref="TimeLimitException"/>, and that thread was late by a fifth of the round's limit. A stall excuses no wrong value,
/// because it is just what brings out a lost write. No other code of the tests may repeat a round after a failure.
/// </remarks>
internal sealed class StallMeter : IDisposable
{
    /// <summary>The number of rounds after which a failure counts even with a stall.</summary>
    public const int MaxRounds = 5;

    private const int NanosecondsPerSpin = 37; // the runtime calibrates Thread.SpinWait to this

    private readonly ManualResetEventSlim stopped = new(initialState: false, spinCount: 0);
    private readonly Thread thread;
    private TimeSpan longestStall;

    private StallMeter(TimeSpan limit, bool syncsDisk, TimeProvider time)
    {
        long began = time.GetTimestamp();
        thread = new Thread(() => Measure(limit, syncsDisk, time, began)) { IsBackground = true, Name = "stall meter" };
        thread.Start();
    }

    /// <summary>Plays a round that a slow or paused processor can spoil.</summary>
    /// <param name="limit">The shortest time limit that the round depends on.</param>
    /// <param name="round">The round. It throws if it fails, and must be able to begin again.</param>
    /// <param name="time">The meter's clock; null for the system's.</param>
    public static Task RoundAsync(TimeSpan limit, Func<Task> round, TimeProvider? time = null) =>
        PlayAsync(limit, syncsDisk: false, time ?? TimeProvider.System, round);

    /// <summary>Plays a round like <see cref="RoundAsync"/>, and returns its result.</summary>
    public static async Task<T> ResultAsync<T>(TimeSpan limit, Func<Task<T>> round)
    {
        T result = default!;
        await RoundAsync(limit, async () => result = await round());
        return result;
    }

    /// <summary>
    /// Plays a round like <see cref="RoundAsync"/>, whose connection the other side cuts when the limit has passed. A connection that
    /// breaks earlier is a failure.
    /// </summary>
    public static Task ExchangeAsync(TimeSpan limit, Func<Task> round) => RoundAsync(limit, async () =>
    {
        var clock = Stopwatch.StartNew();
        try
        {
            await round();
        }
        catch (Exception cut) when (cut is IOException or SocketException or AuthenticationException && clock.Elapsed >= limit)
        {
            throw new TimeLimitException($"the connection was cut after its limit: {cut.Message}", cut);
        }
    });

    /// <summary>Plays a synchronous round like <see cref="RoundAsync"/>.</summary>
    public static void Round(TimeSpan limit, Action round) => RoundAsync(limit, () =>
    {
        round();
        return Task.CompletedTask;
    }).GetAwaiter().GetResult(); // it has ended already

    /// <summary>Plays a round with real nodes, which a slow disk can spoil as well. The meter also syncs a file of its own.</summary>
    public static Task RoundWithDiskAsync(TimeSpan limit, Func<Task> round) =>
        PlayAsync(limit, syncsDisk: true, TimeProvider.System, round);

    public void Dispose()
    {
        Stop();
        stopped.Dispose();
    }

    private static async Task PlayAsync(TimeSpan limit, bool syncsDisk, TimeProvider time, Func<Task> round)
    {
        for (int number = 1; ; number++)
        {
            using var meter = new StallMeter(limit, syncsDisk, time);
            Task? playing = null;
            try
            {
                await (playing = round());
                return;
            }
            catch (TimeLimitException failure)
            {
                // Task.WhenAll throws only its first failure.
                if (playing?.Exception?.InnerExceptions.Any(static one => one is not TimeLimitException) is true) throw playing.Exception;
                TimeSpan stall = meter.Stop();
                Xunit.TestContext.Current.TestOutputHelper?.WriteLine(
                    $"round {number} timed out, and the longest stall was {stall.TotalMilliseconds:0} ms: {failure.Message}");
                if (stall < limit / 5 || number == MaxRounds) throw;
                if (time == TimeProvider.System) TestReport.AddRepeat(); // the meter's own tests have another clock
            }
        }
    }

    private TimeSpan Stop()
    {
        stopped.Set();
        thread.Join();
        return longestStall;
    }

    private void Measure(TimeSpan limit, bool syncsDisk, TimeProvider time, long began)
    {
        // A thread that only sleeps gets a processor early even on a crowded machine. So this one also has work to do.
        TimeSpan pause = limit / 10, work = limit / 200;
        using FileStream? file = syncsDisk ? File.Create(Path.GetTempFileName(), bufferSize: 0, FileOptions.DeleteOnClose) : null;
        for (bool isStopped = false; !isStopped; began = time.GetTimestamp())
        {
            isStopped = stopped.Wait(pause);
            if (!isStopped)
            {
                Thread.SpinWait((int)(work.TotalNanoseconds / NanosecondsPerSpin));
                file?.WriteByte(0);
                file?.Flush(flushToDisk: true);
            }

            TimeSpan lateness = time.GetElapsedTime(began) - pause - work;
            if (lateness > longestStall) longestStall = lateness;
        }
    }
}
