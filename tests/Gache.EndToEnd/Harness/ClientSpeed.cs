using Gache.Tests;

namespace Gache.EndToEnd.Harness;

/// <summary>The speed of clients that work in the background of a test.</summary>
/// <remarks>
/// They run at full speed while the test waits for their progress, and for a moment longer, so that the next fault meets requests under
/// way. At other times they rest after each request, and leave the processors to other tests. In a long form they never rest.
/// </remarks>
internal sealed class ClientSpeed
{
    private const int HurryMilliseconds = 200;

    private static readonly TimeSpan Rest = TimeSpan.FromMilliseconds(150);

    private readonly bool isLongForm =
        TestDeadline.IsLongForm(TestContext.Current.TestCase is { Explicit: true }, Environment.GetEnvironmentVariables());

    private long hurriesUntil;
    private TaskCompletionSource hurried = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Lets the clients run at full speed until <paramref name="isTrue"/> returns true.</summary>
    public Task HurryUntilAsync(string what, Func<Task<bool>> isTrue, TimeSpan? within = null) => Wait.UntilAsync(what, () =>
    {
        Volatile.Write(ref hurriesUntil, Environment.TickCount64 + HurryMilliseconds);
        Interlocked.Exchange(ref hurried, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
        return isTrue();
    }, within);

    /// <summary>Rests, unless the clients have to hurry. A client calls it between two requests.</summary>
    public Task RestAsync() => isLongForm || Environment.TickCount64 < Volatile.Read(ref hurriesUntil)
        ? Task.CompletedTask
        : Task.WhenAny(Volatile.Read(ref hurried).Task.WaitAsync(Rest)); // WhenAny does not throw at the timeout
}
