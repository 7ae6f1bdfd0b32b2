using System.Globalization;
using Hangfire;
using Hangfire.Logging;
using Hangfire.Redis.StackExchange;
using Hangfire.Server;

namespace Gache.RedisLibraries;

/// <summary>Hangfire's part of the trial of queues: the workers and the producer. See tests/Gache.Outside/Queues/DESIGN.md.</summary>
internal static class HangfireJobs
{
    private static readonly TextWriter Journal = TextWriter.Synchronized(new StreamWriter("journal", append: true) { AutoFlush = true });

    /// <summary>Runs until the process is killed.</summary>
    public static void Run()
    {
        ThreadPool.SetMinThreads(32, 32); // the library blocks threads of the pool while it changes the master
        string addresses = Environment.GetEnvironmentVariable("ADDRESSES")!;
        string password = Environment.GetEnvironmentVariable("PASSWORD") ?? "";
        string sentinel = addresses.Contains(',') ? ",serviceName=queues,connectTimeout=1000,syncTimeout=1000" : "";
        string timeout = Environment.GetEnvironmentVariable("TIMEOUT") is { } seconds ? $",syncTimeout={seconds}000" : "";
        GlobalConfiguration.Configuration
            .SetDataCompatibilityLevel(CompatibilityLevel.Version_180)
            .UseColouredConsoleLogProvider(LogLevel.Error)
            .UseRedisStorage($"{addresses},password={password}{sentinel}{timeout}");
        using var workers = new BackgroundJobServer(new BackgroundJobServerOptions { SchedulePollingInterval = TimeSpan.FromSeconds(1) });
        Produce(retries: password.Length > 0 ? 3 : 0); // only the trial with a password takes the client's own node away
        Thread.Sleep(Timeout.Infinite);
    }

    /// <summary>Does one job. Hangfire supplies the context.</summary>
    [AutomaticRetry(DelaysInSeconds = [1])]
    public static void Perform(int number, PerformContext? context)
    {
        if (number % 10 == 3 && context!.GetJobParameter<int>("RetryCount") == 0)
        {
            Note("failed", number);
            throw new InvalidOperationException("the first attempt fails");
        }

        Note("done", number);
    }

    private static void Produce(int retries)
    {
        int pauseMilliseconds = int.Parse(Environment.GetEnvironmentVariable("PAUSE_MS")!, CultureInfo.InvariantCulture);
        var client = new BackgroundJobClient { RetryAttempts = retries };
        for (int number = 0; !File.Exists("finish"); number++)
        {
            try
            {
                Note("sent", number);
                if (number % 10 == 7) client.Schedule(() => Perform(number, null), TimeSpan.FromSeconds(1));
                else client.Enqueue(() => Perform(number, null));
                Note("acknowledged", number);
            }
            catch (BackgroundJobClientException error)
            {
                Console.WriteLine($"job {number}: {error.InnerException?.Message}");
            }

            Thread.Sleep(pauseMilliseconds);
            while (File.Exists("wait")) Thread.Sleep(10);
        }

        Note("finished", 0);
    }

    private static void Note(string what, int number) =>
        Journal.WriteLine($"{what} {number} {DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}");
}
