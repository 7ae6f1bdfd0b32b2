using System.Diagnostics;
using System.Runtime.CompilerServices;
using Xunit;

namespace Gache.Server.Tests;

/// <summary>Waits for what a node does after its answer, such as returning memory.</summary>
internal static class Polling
{
    private static readonly TimeSpan Deadline = TimeSpan.FromMinutes(1);

    public static Task UntilAsync(Func<bool> isTrue, [CallerArgumentExpression(nameof(isTrue))] string what = "") =>
        UntilAsync(() => Task.FromResult(isTrue()), what);

    public static async Task UntilAsync(Func<Task<bool>> isTrue, [CallerArgumentExpression(nameof(isTrue))] string what = "")
    {
        for (long began = Stopwatch.GetTimestamp(); !await isTrue(); await Task.Delay(5, TestContext.Current.CancellationToken))
            Assert.True(Stopwatch.GetElapsedTime(began) < Deadline, $"timed out waiting for {what}");
    }
}
