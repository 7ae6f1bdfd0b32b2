using System.Globalization;
using Gache.Client;

namespace Gache.Examples;

/// <summary>
/// <c>once-a-day NAME COMMAND …</c>: a job that runs once a day on one of several machines. <c>shell/once-a-day.sh</c> explains why this
/// is correct.
/// </summary>
internal static class OnceExample
{
    public static async Task<int> RunAsync(IGacheClient gache, string name, string[] command, CancellationToken stop)
    {
        // The day is only a name, so clocks may differ. It is in UTC, because the machines may be in different time zones.
        string day = Environment.GetEnvironmentVariable("DAY") ?? DateTime.UtcNow.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture);
        string done = $"{name}-done-{day}";
        if (await gache.GetAsync(done, stop) is not null) return 0;

        await using IGacheLock held = await gache.LockAsync(name, new() { Ttl = Settings.Ttl }, stop);
        if (await gache.GetAsync(done, stop) is not null) return 0; // the last holder has done it
        int code = await LockExample.RunAsync(command, held, stop);

        // Record the job while the lock is held, so that the next holder finds the record. After a failure the next machine tries.
        if (code == 0) await gache.SetAsync(done, Environment.MachineName, TimeSpan.FromDays(7), cancel: stop);
        return code;
    }
}
