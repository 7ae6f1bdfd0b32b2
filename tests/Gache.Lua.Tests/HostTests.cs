using Xunit;

namespace Gache.Lua.Tests;

/// <summary>Checks what a host relies on: its functions, its errors, and that runs do not affect each other.</summary>
public sealed class HostTests
{
    private static readonly LuaString Keys = new("KEYS");

    [Fact]
    public void A_host_function_gets_its_arguments_and_the_host_and_returns_several_values()
    {
        LuaRun run = RunWith(call =>
        {
            call.Return((double)call.Run.Host! + call.Number(0));
            call.Return(call.Text(1));
            call.Return(call.Run.Line);
        });
        run.Host = 40.0;

        Assert.Equal("42 7 2", TestRun.Show("\nreturn host.call('2', 7)", run));
    }

    [Fact]
    public void The_host_gets_the_value_and_the_line_of_an_error()
    {
        LuaErrorException error = Assert.Throws<LuaErrorException>(() => TestRun.Execute("local function f()\nerror({7})\nend\nf()"));

        Assert.Equal((7, 2), (error.Value.Table![1].Number, error.Line));
    }

    [Fact]
    public void A_script_catches_an_error_of_the_host_in_the_form_that_the_host_chooses()
    {
        LuaRun run = RunWith(call => throw new LuaErrorException(call[0]), caught: error => error.Table![1]);

        Assert.Equal("false 7", TestRun.Show("return pcall(host.call, {7})", run));
    }

    [Theory]
    [InlineData("pcall(host.call)")]
    [InlineData("xpcall(error, host.call)")]
    [InlineData("load(host.call)")]
    public void A_script_cannot_catch_an_abort_and_the_run_can_be_used_again(string source)
    {
        LuaRun run = RunWith(call => throw new OperationCanceledException());

        Assert.Throws<OperationCanceledException>(() => TestRun.Execute(source, run));
        Assert.Equal("1", TestRun.Show("return 1", run));
    }

    [Theory]
    [InlineData("x = 1")]
    [InlineData("_G.type = nil")]
    [InlineData("host.call = 1")]
    [InlineData("cjson.encode = 1")]
    [InlineData("rawset(_G, 'x', 1)")]
    [InlineData("setmetatable(_G, nil)")]
    [InlineData("setmetatable(math, {})")]
    [InlineData("getmetatable(_G).__index = nil")]
    [InlineData("getmetatable('').__index = nil")]
    [InlineData("setmetatable({}, {__newindex = string}).x = 1")]
    [InlineData("table.insert(host.list, 1, 0)")]
    [InlineData("table.remove(host.list, 1)")]
    [InlineData("table.sort(host.list)")]
    [InlineData("loadstring('x = 1')()")]
    public void Shared_tables_are_read_only(string source)
    {
        LuaRun run = RunWith(call => { });

        Assert.EndsWith("Attempt to modify a readonly table", TestRun.Show(source, run), StringComparison.Ordinal);
        Assert.Equal("3 2 1", TestRun.Show("return unpack(host.list)", run));
    }

    [Fact]
    public void A_global_of_one_run_is_missing_in_the_next()
    {
        var run = new LuaRun(TestRun.Globals);
        run.Begin(TestRun.Work, TestRun.Bytes);
        run.SetGlobal(Keys, run.NewTable());

        Assert.Equal(5, run.Execute(TestRun.Compile("KEYS[1] = 5 return _G.KEYS[1]")).Number);
        Assert.Equal("s:1: Script attempted to access nonexistent global variable 'KEYS'", TestRun.Show("return KEYS", run));
    }

    [Fact]
    public void Neither_results_nor_charges_depend_on_earlier_runs()
    {
        const string Source = """
            local function deep(n) return n > 0 and deep(n - 1) + 1 or 0 end
            local seen = math.random() .. cjson.encode({1 / 3}) .. tostring({}) .. deep(500) .. ('x'):rep(300) .. 'y'
            math.randomseed(9) cjson.encode_number_precision(2)
            return seen
            """;
        var run = new LuaRun(TestRun.Globals);
        (string, long, long) Play() => (TestRun.Execute(Source, run).ToString(), run.Budget.WorkSpent, run.Budget.BytesAllocated);

        Assert.Equal(Play(), Play());
    }

    [Fact]
    public void The_host_chooses_the_seed_of_random_numbers()
    {
        var run = new LuaRun(TestRun.Globals);
        run.Begin(TestRun.Work, TestRun.Bytes, randomSeed: 7);

        Assert.Equal(run.Execute(TestRun.Compile("return math.random()")), TestRun.Execute("math.randomseed(7) return math.random()"));
    }

    [Fact]
    public void Threads_share_globals_and_chunks()
    {
        LuaChunk chunk = TestRun.Compile("local t = {} for i = 1, 200 do t['k' .. i] = i end return #cjson.encode(t)");

        Parallel.For(0, 50, _ =>
        {
            var run = new LuaRun(TestRun.Globals);
            run.Begin(TestRun.Work, TestRun.Bytes);
            Assert.Equal(1985, run.Execute(chunk).Number);
        });
    }

    private static LuaRun RunWith(LuaHostFunction function, Func<LuaValue, LuaValue>? caught = null)
    {
        var host = new LuaTable { [new LuaString("list")] = new LuaTable(3) { [1] = 3, [2] = 2, [3] = 1 } };
        host.Define("call", function);
        return new LuaRun(new LuaGlobals(new LuaTable { [new LuaString("host")] = host }) { CaughtError = caught });
    }
}
