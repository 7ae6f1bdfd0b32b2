using System.Collections.Concurrent;

namespace Gache.Simulation;

/// <summary>Runs many seeds on several threads. Each seed has its own world, which never leaves its thread.</summary>
public static class SeedRuns
{
    /// <summary>Runs seeds until all are done, or until one shows a violation.</summary>
    /// <param name="seeds">The seeds, in the order in which they start.</param>
    /// <param name="options">The options of the worlds.</param>
    /// <param name="threads">The number of threads, and so of worlds at a time.</param>
    /// <param name="goesOn">True to continue after a violation.</param>
    /// <returns>The reports, ordered by seed. After a violation, worlds that are running are still finished.</returns>
    public static IReadOnlyList<WorldReport> Play(IEnumerable<ulong> seeds, WorldOptions options, int threads, bool goesOn = false)
    {
        using IEnumerator<ulong> next = seeds.GetEnumerator();
        var gate = new Lock();
        var reports = new ConcurrentBag<WorldReport>();
        bool isOver = false;
        List<Thread> workers = [.. Enumerable.Range(1, threads).Select(i => new Thread(Work) { Name = $"world {i}" })];
        foreach (Thread worker in workers) worker.Start();
        foreach (Thread worker in workers) worker.Join();
        return [.. reports.OrderBy(r => r.Seed)];

        void Work()
        {
            while (TryNext(out ulong seed))
            {
                WorldReport report = new World(seed, options).Run();
                reports.Add(report);
                if (report.Violation is not null && !goesOn) isOver = true;
            }
        }

        bool TryNext(out ulong seed)
        {
            lock (gate)
            {
                seed = 0;
                if (isOver || !next.MoveNext()) return false;
                seed = next.Current;
                return true;
            }
        }
    }

    /// <summary>Runs a seed again and keeps its trace.</summary>
    public static WorldReport PlayTraced(ulong seed, WorldOptions options) => new World(seed, options, traces: true).Run();

    /// <summary>Returns a text with which a person can understand and repeat a failed seed.</summary>
    /// <param name="failed">The report of a run that kept its trace.</param>
    /// <param name="command">The command that runs the seed again.</param>
    public static string Describe(WorldReport failed, string command) =>
        $"{failed.Violation}\n{failed}\nthe last events:\n{string.Join('\n', failed.Trace)}\nreplay: {command}";
}
