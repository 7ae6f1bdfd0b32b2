using System.Diagnostics;

namespace Gache.EndToEnd.Harness;

/// <summary>Waits for conditions, with a deadline. Tests never wait for a fixed time.</summary>
internal static class Wait
{
    public static readonly TimeSpan Deadline = TimeSpan.FromMinutes(2);

    private const int LeastPauseMilliseconds = 20;
    private const int MostPauseMilliseconds = 100;

    /// <summary>Polls until <paramref name="isTrue"/> returns true.</summary>
    /// <exception cref="TimeoutException">It did not in time. The message says what was waited for and what was seen last.</exception>
    public static Task UntilAsync(string what, Func<Task<bool>> isTrue, TimeSpan? within = null) =>
        ForAsync(what, async () => await isTrue() ? "" : null, within);

    /// <summary>Polls until <paramref name="isTrue"/> returns true.</summary>
    public static Task UntilAsync(string what, Func<bool> isTrue) => UntilAsync(what, () => Task.FromResult(isTrue()));

    /// <summary>Polls until <paramref name="look"/> returns a value.</summary>
    public static async Task<T> ForAsync<T>(string what, Func<Task<T?>> look, TimeSpan? within = null)
        where T : class
    {
        var clock = Stopwatch.StartNew();
        TimeSpan deadline = within ?? Deadline;
        while (true)
        {
            if (await look() is { } seen) return seen;
            if (clock.Elapsed > deadline) throw new TimeoutException($"timed out after {deadline.TotalSeconds:0.#} s, waiting until {what}");

            // A poll may cost a node more than its work does, so a long wait polls less often.
            int pause = (int)Math.Clamp(clock.ElapsedMilliseconds / 4, LeastPauseMilliseconds, MostPauseMilliseconds);
            await Task.Delay(pause, TestContext.Current.CancellationToken);
        }
    }

    /// <summary>
    /// Repeats a request while there is no answer, no leader or no known outcome, as in an election, and while a node is overloaded. An earlier
    /// attempt may have taken effect. Do not use it for a request that a test expects to be served: see <see cref="Answer.InTime"/>.
    /// </summary>
    /// <exception cref="TimeoutException">It was not answered in time. The message has the last answer.</exception>
    public static async Task<Answer> ForAnswerAsync(Func<Task<Answer>> ask)
    {
        Answer? last = null;
        try
        {
            return await ForAsync("a request is answered", async () => (last = await ask()).Status is 0 or 307 or 429 or 503 or 504 or 508 ? null : last);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"{e.Message}; the last answer: {last}");
        }
    }
}
