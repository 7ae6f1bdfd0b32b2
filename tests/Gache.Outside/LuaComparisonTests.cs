using System.Globalization;
using System.Text;
using Gache.EndToEnd.Harness;
using Gache.Lua;

namespace Gache.Outside;

/// <summary>Compares the results and the errors of random programs with those of Debian's <c>lua5.1</c>.</summary>
/// <remarks><c>GACHE_SEEDS</c> sets the number of programs, and <c>GACHE_FIRST_SEED</c> the first one.</remarks>
public sealed class LuaComparisonTests
{
    private const int ProgramsPerProcess = 250;

    /// <summary>Both interpreters run this around a program and a damaged one. It makes one line of ASCII.</summary>
    private const string Frame = """
        local _, result = pcall(assert(loadstring([=====[{0}]=====], '=s')))
        local _, message = loadstring([=====[{1}]=====], '=s')
        return (('%s / %s'):format(result, message or 'valid'):gsub('[^ -~]', string.byte))
        """;

    [Fact]
    public async Task Random_programs_give_what_they_give_in_Lua()
    {
        using var folder = new TestFolder();
        var run = new LuaRun(new LuaGlobals());
        IEnumerable<int> all = Enumerable.Range(Variable("GACHE_FIRST_SEED") ?? 0, Variable("GACHE_SEEDS") ?? 1000);
        foreach (int[] seeds in all.Chunk(ProgramsPerProcess))
        {
            string[] programs = [.. seeds.Select(Write)];
            string file = folder["programs.lua"];
            await File.WriteAllLinesAsync(
                file, programs.Select(program => $"print((function() {program} end)())"), TestContext.Current.CancellationToken);
            await using var lua = new ChildProcess("lua", "sh", ["-c", "lua5.1 programs.lua > results"], folder.Path);
            Assert.Equal(0, await lua.ExitAsync());
            string[] expected = await File.ReadAllLinesAsync(folder["results"], TestContext.Current.CancellationToken);

            for (int i = 0; i < seeds.Length; i++)
            {
                run.Begin(long.MaxValue, int.MaxValue);
                string actual = run.Execute(LuaChunk.Compile(Encoding.UTF8.GetBytes(programs[i]), "frame")).ToString();
                Assert.True(expected[i] == actual, $"Seed {seeds[i]} differs.\nLua:   {expected[i]}\ngache: {actual}\n{programs[i]}");
            }
        }
    }

    private static string Write(int seed)
    {
        var program = new LuaProgram(seed);
        return Frame.Replace("{0}", program.Write(), StringComparison.Ordinal)
            .Replace("{1}", program.WriteDamaged(), StringComparison.Ordinal);
    }

    private static int? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;
}
