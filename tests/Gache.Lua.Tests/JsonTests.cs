using Xunit;

namespace Gache.Lua.Tests;

public sealed class JsonTests
{
    [Fact]
    public void Records_of_any_size_and_depth_come_back_as_they_were() => Assert.Equal("true", TestRun.Show("""
        local record = {}
        for size = 1, 70 do
            local outer = {[''] = {}}
            for i = 1, size do outer[''][i], outer['a' .. i .. 'same middle and end'] = i / 4, i end
            outer.text, outer.inner, outer.last = ('a/"b"\n'):rep(size * 5), record, '\t'
            record = outer
        end
        local text = cjson.encode(record)
        return cjson.encode(cjson.decode(text)) == text
        """));

    [Fact]
    public void A_decoded_table_gets_the_same_borders_as_one_that_has_grown() => Assert.Equal("", TestRun.Show("""
        local function compare(text, grown, size)
            local decoded = cjson.decode(text)
            for step = 1, 10 do
                local key = size + math.random(8)
                decoded[key], grown[key] = 1, 1
                assert(#decoded == #grown, text)
            end
        end
        for size = 1, 70 do
            local items = {}
            for i = 1, size do items[i] = i end
            compare(cjson.encode(items), items, size)
            compare('{' .. ('"k":1,'):rep(size) .. '"k":2}', {k = 2}, 0)
        end
        """));

    [Fact]
    public void A_record_allocates_only_its_table()
    {
        var run = new LuaRun(TestRun.Globals);

        TestRun.Execute("""cjson.decode('[' .. ('{"a":1,"b":2,"c":3,"d":4},'):rep(1000) .. '1]')""", run);

        Assert.InRange(run.Budget.BytesAllocated, 300_000, 400_000);
    }
}
