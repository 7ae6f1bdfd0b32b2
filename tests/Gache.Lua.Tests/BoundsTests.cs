using Xunit;

namespace Gache.Lua.Tests;

/// <summary>Checks that no script escapes the bounds on work, memory and depth.</summary>
public sealed class BoundsTests
{
    private const int SmallWork = 8 << 20;
    private const int SmallBytes = 1 << 20;

    [Theory]
    [InlineData("while true do end")]
    [InlineData("local function f() return f() end f()")]
    [InlineData("while true do pcall(error) end")]
    [InlineData("pcall(function() while true do end end)")]
    [InlineData("xpcall(error, function() while true do end end)")]
    [InlineData("local function f() pcall(f) pcall(f) end f()")]
    [InlineData("('a'):rep(99):find(('a*'):rep(20) .. 'b')")]
    [InlineData("('a'):rep(99):gsub(('.-'):rep(20) .. 'b', '')")]
    [InlineData("('a'):rep(2e5):find(('a'):rep(1e5) .. 'b', 1, true)")]
    [InlineData("('('):rep(1e5):find('%b()')")]
    [InlineData("local a, b = ('a'):rep(1e5), ('a'):rep(1e5) for i = 1, 200 do local same = a == b end")]
    [InlineData("local s, t = ('a'):rep(1e5), {x = 1} for i = 1, 200 do local found = t[s:sub(i)] end")]
    [InlineData("local t = {unpack({}, 1, 7000)} for i = 1, 200 do next(t) end")]
    [InlineData("table.insert({}, -2 ^ 31, 1)")]
    [InlineData("local t = {} for i = 1, 20 do t = {t, t, t} end cmsgpack.pack(t)")]
    [InlineData("local t = {} for i = 1, 40 do t = {t, t} end cjson.encode(t)")]
    public void Long_work_ends_with_the_budget(string source)
    {
        LuaLimitException end = Assert.Throws<LuaLimitException>(() => TestRun.Execute($"\n{source}", work: SmallWork));

        Assert.Equal((LuaLimit.Work, 2), (end.Limit, end.Line));
    }

    [Theory]
    [InlineData("local s = 'x' while true do s = s .. s end")]
    [InlineData("pcall(string.rep, 'xx', 2 ^ 40)")]
    [InlineData("local t = {} for i = 1, 1e9 do t[i] = i end")]
    [InlineData("local t = {} for i = 1, 1e9 do t[-i] = i end")]
    [InlineData("local t while true do t = {t} end")]
    [InlineData("local f while true do local g = f f = function() return g end end")]
    [InlineData("local function f(...) return f(1, ...) + 1 end f()")]
    [InlineData("local s = ('x'):rep(1e4) s:gsub('.', s)")]
    [InlineData("local s = ('x'):rep(1e3) table.concat({s:byte(1, -1)}, s:rep(100))")]
    [InlineData("cjson.decode('[' .. ('{},'):rep(1e5) .. '1]')")]
    [InlineData("cmsgpack.unpack('\\220\\255\\255' .. ('\\144'):rep(65535))")]
    [InlineData("loadstring(('f()'):rep(1e5))")]
    public void Memory_is_refused_before_it_is_allocated(string source)
    {
        var run = new LuaRun(TestRun.Globals);
        long before = GC.GetAllocatedBytesForCurrentThread();

        LuaLimitException end = Assert.Throws<LuaLimitException>(() => TestRun.Execute(source, run, bytes: SmallBytes));

        Assert.Equal(LuaLimit.Memory, end.Limit);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, SmallBytes * 5 / 4);
    }

    [Theory]
    [InlineData("local function f() return 1 + f() end f()", "stack overflow")]
    [InlineData("local function f() local _, e = pcall(f) error(e, 0) end f()", "C stack overflow")]
    [InlineData("local function f() return ('a'):gsub('a', f) end f()", "C stack overflow")]
    [InlineData("local function f() table.sort({1, 2}, f) end f()", "C stack overflow")]
    [InlineData("return setmetatable({}, {__index = function(t, k) return t[k] end}).x", "C stack overflow")]
    [InlineData("local t = {} t.__index = t return setmetatable(t, t).x", "loop in gettable")]
    [InlineData("local t = {} t.__newindex = t setmetatable(t, t).x = 1", "loop in settable")]
    [InlineData("('a'):rep(1e4):find(('a?'):rep(1e4))", "pattern too complex")]
    [InlineData("cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e5))", "too many nested data structures")]
    [InlineData("local t = {} t[1] = t cjson.encode_max_depth(1e9) cjson.encode(t)", "excessive nesting")]
    [InlineData("cmsgpack.unpack(('\\145'):rep(1e5))", "stack overflow")]
    [InlineData("assert(loadstring('return ' .. ('('):rep(1e4)))", "too many syntax levels")]
    [InlineData("assert(loadstring('return ' .. ('{'):rep(1e4)))", "too many syntax levels")]
    [InlineData("assert(loadstring('return ' .. ('- '):rep(1e4)))", "too many syntax levels")]
    [InlineData("assert(loadstring('return ' .. ('a..'):rep(1e4)))", "too many syntax levels")]
    [InlineData("assert(loadstring(('do '):rep(1e4)))", "too many syntax levels")]
    [InlineData("assert(loadstring(('function f() '):rep(1e3)))", "too many syntax levels")]
    [InlineData("assert(loadstring('f(' .. ('1,'):rep(1e3)))", "too complex near '1'")]
    [InlineData("assert(loadstring(('local a '):rep(1e3)))", "more than 200 local variables")]
    public void Deep_nesting_is_an_error_even_below_many_calls_on_a_small_stack(string source, string expected)
    {
        string nested =
            $"local function nest(n) if n == 0 then {source} else ('a'):gsub('a', function() nest(n - 1) end) end end nest(190)";
        string result = "";

        // The runtime would end the process if the stack were too small.
        var thread = new Thread(() => result = ShowOrDescribe(nested), maxStackSize: (1024 - 128) * 1024);
        thread.Start();
        thread.Join();

        Assert.Contains(expected, result, StringComparison.Ordinal);
    }

    [Fact]
    public void A_stack_that_is_nearly_full_gives_an_error_before_the_bound_on_depth()
    {
        string result = "";
        var thread = new Thread(() => result = ShowOrDescribe("cjson.decode(('['):rep(999))"), maxStackSize: 160 * 1024);
        thread.Start();
        thread.Join();

        Assert.Contains("too many nested", result, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("return 0", " + 1", "100000")]
    [InlineData("local t = {} t.t = t return t == t", ".t", "true")]
    [InlineData("return 1", " and 2", "2")]
    [InlineData("local n = 0", " n = n + 1", "nil")]
    public void A_long_chain_needs_no_depth(string start, string link, string expected) =>
        Assert.Equal(expected, TestRun.Execute(start + string.Concat(Enumerable.Repeat(link, 100_000))).ToString());

    [Theory]
    [InlineData("local function f(n) return n == 0 and 0 or 1 + f(n - 1) end return f(15000)", "15000")]
    [InlineData("local function f(n) if n == 0 then return 0 end return f(n - 1) end return f(100000)", "0")]
    [InlineData("local s = '' for i = 1, 50000 do s = s .. 'item,' end return #s", "250000")]
    [InlineData("local q = {} for i = 1, 50000 do q[i], q[i - 1024] = i, nil end return q[50000]", "50000")]
    public void Ordinary_programs_fit_the_budget(string source, string expected) => Assert.Equal(expected, TestRun.Show(source));

    [Fact]
    public void A_caught_error_is_charged_by_the_calls_that_it_unwinds()
    {
        var run = new LuaRun(TestRun.Globals);

        TestRun.Execute("pcall(function() return setmetatable({}, {__index = function(t, k) return t[k] end}).x end)", run);

        Assert.InRange(run.Budget.WorkSpent, 198 * 10_000, long.MaxValue);
    }

    [Fact]
    public void A_chunk_tells_roughly_how_much_memory_it_holds()
    {
        string source = string.Concat(Enumerable.Range(0, 1000).Select(i => $"f('{i,100}') "));

        Assert.InRange(TestRun.Compile(source).SizeInBytes, 200_000, 400_000);
    }

    private static string ShowOrDescribe(string source)
    {
        try
        {
            return TestRun.Show(source);
        }
        catch (LuaLimitException e)
        {
            return e.Message;
        }
    }
}
