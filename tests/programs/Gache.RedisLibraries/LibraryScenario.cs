using System.Diagnostics;

namespace Gache.RedisLibraries;

/// <summary>Repeats the rounds of one scenario, and prints its result.</summary>
internal sealed class LibraryScenario(string name, string[] addresses)
{
    private const int FirstRounds = 3;
    private const int LastRounds = 20;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan Deadline = TimeSpan.FromSeconds(30);

    private readonly TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public string Name => name;

    /// <summary>The connection string of each application server.</summary>
    public string[] Connections { get; } = [.. addresses.Select(static at => ConnectionString.Of($"redis://{at}"))];

    public int Rounds { get; private set; }

    /// <summary>Completes after the first rounds, or after a failure.</summary>
    public Task Started => started.Task;

    public static void Expect<T>(T seen, T expected, string what)
    {
        if (!Equals(seen, expected)) throw new InvalidOperationException($"{what}: expected {expected}, saw {seen}");
    }

    public static async Task UntilAsync(string what, Func<Task<bool>> isTrue)
    {
        var clock = Stopwatch.StartNew();
        while (!await isTrue())
        {
            if (clock.Elapsed > Deadline) throw new TimeoutException($"timed out, waiting until {what}");
            await Task.Delay(5);
        }
    }

    /// <summary>Returns true if the scenario passed.</summary>
    public async Task<bool> RunAsync(Func<LibraryScenario, Task> play)
    {
        try
        {
            await play(this);
            Console.WriteLine($"{name} passed {Rounds} rounds");
            return true;
        }
        catch (Exception failure)
        {
            Console.WriteLine($"{name} failed in round {Rounds}: {failure}");
            return false;
        }
        finally
        {
            started.TrySetResult();
        }
    }

    /// <summary>Plays rounds until the test says "finish", and then the last rounds, for at least <paramref name="lastTime"/>.</summary>
    public async Task RepeatAsync(Func<int, Task> playRound, TimeSpan lastTime = default)
    {
        await PlayWhileAsync(() => Rounds < FirstRounds);
        started.SetResult();
        await PlayWhileAsync(() => !File.Exists("finish"));
        int lastRound = Rounds + LastRounds;
        var clock = Stopwatch.StartNew();
        await PlayWhileAsync(() => Rounds < lastRound || clock.Elapsed < lastTime);

        async Task PlayWhileAsync(Func<bool> goesOn)
        {
            for (; goesOn(); Rounds++)
            {
                await playRound(Rounds);
                await Task.Delay(Pause);
            }
        }
    }
}
