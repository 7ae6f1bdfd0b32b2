using System.Collections.Concurrent;
using System.Globalization;
using System.Runtime.InteropServices;
using Hangfire;
using Hangfire.Logging;
using Hangfire.Redis.StackExchange;
using Hangfire.States;
using Hangfire.Storage;

namespace Gache.RedisLibraries;

/// <summary>Hangfire's part of the backlog trial. See tests/Gache.Outside/Queues/DESIGN.md.</summary>
internal static class HangfireBacklog
{
    private const int Threads = 24;

    private static readonly string Address = ConnectionString.Of(Environment.GetEnvironmentVariable("URL")!);
    private static readonly int Jobs = int.Parse(Environment.GetEnvironmentVariable("JOBS")!, CultureInfo.InvariantCulture);
    private static readonly string Payload = new('x', 1000);
    private static readonly TextWriter Journal = TextWriter.Synchronized(new StreamWriter("journal", append: true) { AutoFlush = true });

    /// <summary>Runs one step, or the workers until SIGTERM. Returns the exit code.</summary>
    public static int Run(string step)
    {
        ThreadPool.SetMinThreads(2 * Threads, 2 * Threads); // Hangfire's calls block
        GlobalConfiguration.Configuration
            .SetDataCompatibilityLevel(CompatibilityLevel.Version_180)
            .UseColouredConsoleLogProvider(LogLevel.Error)
            .UseRedisStorage(Address);
        IMonitoringApi monitor = JobStorage.Current.GetMonitoringApi();
        switch (step)
        {
            case "work":
                Work();
                break;
            case "fill":
                Schedule(0, Jobs / 2, TimeSpan.FromSeconds(1));
                Console.WriteLine("kill the leader");
                Schedule(Jobs / 2, Jobs / 2, TimeSpan.FromSeconds(1));
                ExpectScheduled(monitor, Jobs);
                break;
            case "resume":
                // The scheduler moves one job at a time. The dashboard's "Enqueue now" helps it from the other end.
                ForAll(IdsIn("schedule").Reverse(), (client, id) => client.Requeue(id, ScheduledState.StateName));
                break;
            case "retry":
                while (monitor.FailedCount() < Jobs / 10) Thread.Sleep(100);
                File.WriteAllText("repaired", "");
                ForAll(IdsIn("failed"), (client, id) => client.Requeue(id, FailedState.StateName));
                break;
            case "clean":
                Schedule(Jobs, Jobs / 10, TimeSpan.FromDays(1));
                ExpectScheduled(monitor, Jobs / 10);
                Console.WriteLine("kill the leader");
                ForAll(IdsIn("schedule"), (client, id) => client.Delete(id));
                ExpectScheduled(monitor, 0);
                break;
            default:
                return 1;
        }

        return 0;
    }

    /// <summary>Does one job.</summary>
    [AutomaticRetry(Attempts = 0, LogEvents = false)]
    public static void Perform(int number, string payload, CancellationToken stop)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(payload, Payload);
        if (File.Exists("hold"))
        {
            Journal.WriteLine($"held {number} 0");
            stop.WaitHandle.WaitOne();
            stop.ThrowIfCancellationRequested(); // Hangfire puts the job back
        }

        bool fails = number % 10 == 3 && !File.Exists("repaired");
        Journal.WriteLine($"{(fails ? "failed" : "done")} {number} {DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}");
        if (fails) throw new InvalidOperationException("not repaired yet");
    }

    private static void Work()
    {
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var signal = PosixSignalRegistration.Create(PosixSignal.SIGTERM, context => context.Cancel = stop.TrySetResult());
        var options = new BackgroundJobServerOptions { WorkerCount = 2 };
        List<BackgroundJobServer> servers =
            [.. Enumerable.Range(0, Threads / 2).Select(_ => new BackgroundJobServer(options, new RedisStorage(Address)))];
        stop.Task.Wait();
        servers.ForEach(static server => server.SendStop());
        servers.ForEach(static server => server.Dispose());
    }

    private static void Schedule(int first, int count, TimeSpan delay) => ForAll(
        Enumerable.Range(first, count), (client, number) => client.Schedule(() => Perform(number, Payload, CancellationToken.None), delay));

    private static void ExpectScheduled(IMonitoringApi monitor, long count) =>
        ArgumentOutOfRangeException.ThrowIfNotEqual(monitor.ScheduledCount(), count);

    private static string[] IdsIn(string set)
    {
        using var connection = (JobStorageConnection)JobStorage.Current.GetConnection();
        return [.. connection.GetRangeFromSet(set, 0, Jobs)];
    }

    /// <summary>Gives each thread its own connection, because the transactions of one connection wait for each other.</summary>
    private static void ForAll<T>(IEnumerable<T> items, Action<BackgroundJobClient, T> action)
    {
        var pending = new ConcurrentQueue<T>(items);
        Task.WaitAll(Enumerable.Range(0, Threads).Select(_ => Task.Run(() =>
        {
            var client = new BackgroundJobClient(new RedisStorage(Address));
            while (pending.TryDequeue(out T? item)) action(client, item);
        })));
    }
}
