using System.Diagnostics;
using System.Globalization;
using Gache.Compare.Wires;

namespace Gache.Compare.Loads;

/// <summary>Pushes jobs to a list while workers take them. The time ends with the last job that is taken.</summary>
internal sealed class ListJobsLoad(RedisBenchmarkLoad producers, RedisBenchmarkLoad workers) : ILoad
{
    /// <inheritdoc/>
    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        long jobs = workers.RequestsIn(duration);
        Task<double> working = workers.SendAsync(jobs, stop);
        await producers.SendAsync(jobs, stop).ConfigureAwait(false);
        return (jobs, await working.ConfigureAwait(false));
    }
}

/// <summary>Adds jobs to a stream while the workers of a group take and acknowledge them, one at a time.</summary>
internal sealed class StreamJobsLoad(string address, string password) : ILoad
{
    private const int Producers = 10;
    private const int Workers = 30;

    private double perSecond = 2_000;

    /// <inheritdoc/>
    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        long jobs = (long)(perSecond * duration.TotalSeconds), added = 0, taken = 0;
        RespConnection[] all = await RespConnection.OpenManyAsync(Producers + Workers, address, password, stop).ConfigureAwait(false);
        try
        {
            await all[0].AskAsync(["DEL", "events"], stop).ConfigureAwait(false);
            await all[0].AskAsync(["XGROUP", "CREATE", "events", "workers", "0", "MKSTREAM"], stop).ConfigureAwait(false);
            var clock = Stopwatch.StartNew();
            await Task.WhenAll([.. all[..Workers].Select(WorkAsync), .. all[Workers..].Select(ProduceAsync)]).ConfigureAwait(false);
            return (jobs, perSecond = jobs / clock.Elapsed.TotalSeconds);
        }
        finally
        {
            Array.ForEach(all, static one => one.Dispose());
        }

        async Task ProduceAsync(RespConnection connection)
        {
            while (Interlocked.Increment(ref added) <= jobs)
                await connection.AskAsync(["XADD", "events", "*", "job", LoadProgram.Value], stop).ConfigureAwait(false);
        }

        async Task WorkAsync(RespConnection connection, int number)
        {
            string[] take = ["XREADGROUP", "GROUP", "workers", $"worker{number}", "COUNT", "1", "BLOCK", "0", "STREAMS", "events", ">"];
            while (Interlocked.Increment(ref taken) <= jobs)
            {
                string id = (await connection.AskAsync(take, stop).ConfigureAwait(false)).Split("\r\n")[7];
                string count = await connection.AskAsync(["XACK", "events", "workers", id], stop).ConfigureAwait(false);
                if (count != ":1\r\n") throw new CompareException($"{address} has given out the job {id} twice");
            }
        }
    }
}

/// <summary>Runs a program of <c>bench/jobs</c>, which enqueues and does jobs with a library, and prints their rate.</summary>
internal sealed class LibraryJobsLoad(string interpreter, string program, string address, string password) : ILoad
{
    private const int JobsOfSecond = 3_000; // the same for all servers, because the program gets faster while it runs

    /// <inheritdoc/>
    public async Task<(long Requests, double PerSecond)> RunAsync(TimeSpan duration, CancellationToken stop)
    {
        long jobs = (long)(JobsOfSecond * duration.TotalSeconds);
        string rate = await LoadProgram.RunAsync(interpreter, [program, address.Split(':')[1], password, $"{jobs}"], stop)
            .ConfigureAwait(false);
        return (jobs, double.Parse(rate, CultureInfo.InvariantCulture));
    }
}
