using System.Diagnostics;
using System.Globalization;
using Gache.Client;

namespace Gache.Examples;

/// <summary><c>lock NAME COMMAND …</c>: runs a command while it holds a lock; see <c>shell/lock.sh</c>.</summary>
/// <remarks>It waits only for the command itself, and not for its background processes; <c>gache lock</c> also waits for these.</remarks>
internal static class LockExample
{
    private const int NotFreeInTime = 75;
    private const int LockLost = 79;

    public static async Task<int> RunAsync(IGacheClient gache, string name, string[] command, CancellationToken stop)
    {
        await using IGacheLock? held = await gache.TryLockAsync(name, TimeSpan.FromMinutes(1), new() { Ttl = Settings.Ttl }, stop);
        return held is null ? NotFreeInTime : await RunAsync(command, held, stop);
    }

    /// <summary>Runs a command, and ends it with all its children when the lock is lost.</summary>
    /// <returns>The command's exit code, or 79 if the lock was lost.</returns>
    internal static async Task<int> RunAsync(string[] command, IGacheLock held, CancellationToken stop)
    {
        var start = new ProcessStartInfo(command[0], command.Skip(1));

        // The system that the command writes to must refuse a token below the highest one that it has seen, because this process may be
        // paused while its lock is lost.
        start.Environment["GACHE_FENCING_TOKEN"] = held.Token.ToString(CultureInfo.InvariantCulture);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(held.Lost, stop);
        using Process process = Process.Start(start)!;
        using CancellationTokenRegistration ending = end.Token.Register(() => process.Kill(entireProcessTree: true));
        await process.WaitForExitAsync(CancellationToken.None);
        return held.Lost.IsCancellationRequested ? LockLost : process.ExitCode;
    }
}
