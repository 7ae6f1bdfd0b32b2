using System.Diagnostics;
using System.Globalization;
using Xunit;

namespace Gache.Lua.Tests;

/// <summary>Gives random input to the parser and the libraries. Only errors of Lua and ends of the budget may come out.</summary>
/// <remarks><c>GACHE_LUA_FUZZ_SECONDS</c> sets how long it goes on, and <c>GACHE_FIRST_SEED</c> the first case.</remarks>
public sealed class FuzzTests(ITestOutputHelper output)
{
    private const int ShortCases = 3000;
    private const int Work = 2 << 20;
    private const int Bytes = 1 << 20;

    // A case may take a millisecond. The processor's time also includes other tests and the JIT.
    private static readonly TimeSpan MostTime = TimeSpan.FromSeconds(5);

    private static readonly LuaString Input = new("input");

    [Fact]
    public void Random_input_ends_with_a_result_an_error_or_the_budget()
    {
        (int first, int seconds) = (Variable("GACHE_FIRST_SEED"), Variable("GACHE_LUA_FUZZ_SECONDS"));
        var run = new LuaRun(TestRun.Globals);
        var clock = Stopwatch.StartNew();
        var outcomes = new SortedDictionary<string, int>(StringComparer.Ordinal);
        for (int seed = first; seed - first < ShortCases || clock.Elapsed.TotalSeconds < seconds; seed++)
        {
            var fuzzed = new FuzzCase(seed);
            (TimeSpan time, long allocated) = (Environment.CpuUsage.TotalTime, GC.GetAllocatedBytesForCurrentThread());
            try
            {
                string outcome = $"{fuzzed.Target} {Play(fuzzed, run)}";
                outcomes[outcome] = outcomes.GetValueOrDefault(outcome) + 1;
                Assert.InRange(Environment.CpuUsage.TotalTime - time, TimeSpan.Zero, MostTime);
                Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - allocated, 0, 4 * Bytes);
            }
            catch (Exception e)
            {
                throw new InvalidOperationException($"The case fails. Begin with it by GACHE_FIRST_SEED={seed}.", e);
            }
        }

        output.WriteLine($"{outcomes.Values.Sum()} cases: {string.Join(", ", outcomes)}");
        Assert.All(Enum.GetValues<FuzzTarget>(), target => Assert.Superset(
            new HashSet<string> { $"{target} result", $"{target} error" }, outcomes.Keys.ToHashSet()));
    }

    private static int Variable(string name) => int.Parse(Environment.GetEnvironmentVariable(name) ?? "0", CultureInfo.InvariantCulture);

    private static string Play(FuzzCase fuzzed, LuaRun run)
    {
        try
        {
            run.Begin(Work, Bytes);
            run.SetGlobal(Input, fuzzed.Input);
            run.Execute(LuaChunk.Compile(fuzzed.Source, "s"));
            return "result";
        }
        catch (LuaErrorException)
        {
            return "error";
        }
        catch (LuaLimitException)
        {
            return "limit";
        }
    }
}
