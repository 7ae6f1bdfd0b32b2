using System.Collections.Concurrent;

namespace Gache.Simulation;

/// <summary>Runs many seeds on several threads. Each seed has its own world, which never leaves its thread.</summary>
public static class SeedRuns
{
    /// <summary>Runs seeds until all are done, or until the caller has seen enough.</summary>
    /// <param name="seeds">The seeds, in the order in which they start.</param>
    /// <param name="options">Returns the world of a seed.</param>
    /// <param name="goesOn">Gets each report at once, and returns false to start no further seed.</param>
    /// <returns>The reports, ordered by seed. Worlds that are running are still finished.</returns>
    public static IReadOnlyList<WorldReport> Play(
        IEnumerable<ulong> seeds, Func<ulong, WorldOptions> options, Func<WorldReport, bool> goesOn)
    {
        using IEnumerator<ulong> next = seeds.GetEnumerator();
        var gate = new Lock();
        var reports = new ConcurrentBag<WorldReport>();
        bool isOver = false;
        List<Thread> workers = [.. Enumerable.Range(1, Environment.ProcessorCount).Select(i => new Thread(Work) { Name = $"world {i}" })];
        foreach (Thread worker in workers) worker.Start();
        foreach (Thread worker in workers) worker.Join();
        return [.. reports.OrderBy(r => r.Seed)];

        void Work()
        {
            while (TryNext(out ulong seed))
            {
                WorldReport report = new World(seed, options(seed)).Run();
                reports.Add(report);
                if (!goesOn(report)) isOver = true;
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
}
