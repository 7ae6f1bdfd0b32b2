using Xunit;

namespace Gache.Lua.Tests;

/// <summary>The expected texts are those of Redis.</summary>
public sealed class LibraryTests
{
    private const string Hex = "local function hex(s) return (s:gsub('.', function(c) return ('%02x'):format(c:byte()) end)) end ";

    [Theory]
    [InlineData("tonumber(' 0x1F '), tonumber('1e'), tonumber('.5'), tonumber('z', 36), tonumber('8', 8)", "31 nil 0.5 35 nil")]
    [InlineData("select(-1, 1, 2), select(2, 'a', 'b', 'c')", "2 b c")]
    [InlineData("loadstring('return ...')(4), loadstring('+', '=n')", "4 nil n:1: unexpected symbol near '+'")]
    [InlineData("load(('return 5'):gmatch('.'))(), (loadstring(string.dump(function() end)))", "5 nil")]
    [InlineData("('hello'):sub(2, -2), ('ab'):rep(3), ('aB1'):upper()", "ell ababab AB1")]
    [InlineData("('abc'):reverse(), string.char(('AB'):byte(1, 9))", "cba AB")]
    [InlineData("('%5d|%-3s|%05.1f|%#x'):format(1, 'a', 2.25, 255)", "    1|a  |002.2|0xff")]
    [InlineData("('%e|%g|%.0f'):format(1234.5, 1e20, 0.5)", "1.234500e+03|1e+20|0")]
    [InlineData("('%d %q'):format(2 ^ 53 + 2, 'a\"\\0')", "9007199254740994 \"a\\\"\\000\"")]
    [InlineData("('a.b'):find('.', 1, true), ('hello'):find('()(l+)')", "2 3 4 3 ll")]
    [InlineData("('f(a(b))'):match('%b()'), ('ab cd'):match('%f[%a]%a+', 2), (' x '):match('^%s*(.-)%s*$')", "(a(b)) cd x")]
    [InlineData("('abc'):gsub('', '-'), ('abc'):gsub('%w', '%1%0', 2), ('abc'):gsub('[^c]', {a = 1})", "-a-b-c- aabbc 1bc 2")]
    [InlineData("('a'):find('[a')", "s:1: malformed pattern (missing ']')")]
    [InlineData("math.floor(-3.5), math.fmod(-7, 3), math.max(1, 5, 3), math.frexp(8)", "-4 -1 5 0.5 4")]
    [InlineData("math.random(), math.random(100)", "0.17082803611217 75")]
    [InlineData("bit.tobit(2 ^ 32 + 1), bit.bor(1, 2, 4), bit.rshift(-1, 28), bit.tohex(65535, -2 ^ 31)", "1 7 15 0000FFFF")]
    [InlineData("table.concat({1, {}})", "s:1: invalid value (table) at index 2 in table for 'concat'")]
    [InlineData("table.sort({1, 2, 3, 4, 5}, function() return true end)", "s:1: invalid order function for sorting")]
    [InlineData("unpack({}, 1, 8000)", "s:1: too many results to unpack")]
    public void A_function_returns_what_it_does_in_Redis(string values, string expected) =>
        Assert.Equal(expected, TestRun.Show($"return {values}"));

    [Fact]
    public void Items_are_sorted_inserted_and_removed() => Assert.Equal("1 0 7,2,3,5,8,9", TestRun.Show("""
        local t = {5, 2, 8, 1, 9, 3}
        table.sort(t) table.insert(t, 2, 7) table.insert(t, 0)
        return table.remove(t, 1), table.remove(t), table.concat(t, ',')
        """));

    [Theory]
    [InlineData("cjson.encode({1, 'a/\\n\\1', {}, {k = cjson.null}, nil, 1e15})", "[1,\"a\\/\\n\\u0001\",{},{\"k\":null},null,1e+15]")]
    [InlineData("cjson.encode({[1700000000000] = true})", "{\"1700000000000\":true}")]
    [InlineData("cjson.encode({[11] = 1})", "s:1: Cannot serialise table: excessively sparse array")]
    [InlineData("cjson.encode_sparse_array(true), cjson.encode({[11] = 1})", "true {\"11\":1}")]
    [InlineData("cjson.decode(('['):rep(1001))", "s:1: Found too many nested data structures (1001) at character 1001")]
    [InlineData("cjson.encode(0 / 0)", "s:1: Cannot serialise number: must not be NaN or Inf")]
    [InlineData("cjson.new().encode_max_depth(1), cjson.encode({{1}})", "1 [[1]]")]
    [InlineData("unpack(cjson.decode(' [-5e3, \"\\\\u00e9\\\\ud83d\\\\ude00\", null, false] '))", "-5000 é😀 userdata: (nil) false")]
    [InlineData("cjson.decode('{\"a\" 1}')", "s:1: Expected colon but found T_NUMBER at character 6")]
    [InlineData("cjson.decode('\"\\\\ud83d\"')", "s:1: Expected value but found invalid unicode escape code at character 2")]
    [InlineData("hex(cmsgpack.pack(0.1, 1.5, -2 ^ 40))", "cb3fb999999999999aca3fc00000d3ffffff0000000000")]
    [InlineData("hex(cmsgpack.pack(200, {}, {a = true}))", "ccc89081a161c3")]
    [InlineData("cmsgpack.unpack(cmsgpack.pack(-129, 'a', nil, 2 ^ 32))", "-129 a nil 4294967296")]
    [InlineData("cmsgpack.unpack_one('\\1\\2'), cmsgpack.unpack_limit('\\1\\2\\3', 5, 1)", "1 -1 2 3")]
    [InlineData("cmsgpack.unpack('\\221\\255\\255\\255\\255')", "s:1: Missing bytes in input.")]
    [InlineData("(function(t) t[1] = t return hex(cmsgpack.pack(t)) end)({})", "91919191919191919191919191919191c0")]
    [InlineData("hex(struct.pack('>hI3<!4bis', -2, 1, 7, 1, 'a')), struct.size('!bd')", "fffe000001070000010000006100 16")]
    [InlineData("struct.unpack('bBc0>d', '\\255\\2ab' .. struct.pack('>d', 0.5))", "-1 ab 0.5 13")]
    [InlineData("struct.unpack('i', 'abc')", "s:1: bad argument #2 to 'unpack' (data string too short)")]
    public void A_codec_gives_what_it_does_in_Redis(string values, string expected) =>
        Assert.Equal(expected, TestRun.Show($"{Hex} return {values}"));
}
