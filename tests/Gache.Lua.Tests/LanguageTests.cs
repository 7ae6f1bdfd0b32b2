using Xunit;

namespace Gache.Lua.Tests;

/// <summary>The expected texts are those of Lua 5.1.</summary>
public sealed class LanguageTests
{
    [Theory]
    [InlineData("return 'k:' .. 10 / 2, 2 ^ 53, -2 ^ 2, 2 ^ 3 ^ 2, 7 % -3, '10' + 0x10", "k:5 9.007199254741e+15 -4 512 -2 26")]
    [InlineData("return nil and 1, false or nil, 1 and 2 or 3, not nil == true, 'a' < 'b', 0 / 0 <= 1", "nil nil 2 true true false")]
    [InlineData("return [==[\na]]b]==], '\\65\\q', #'\\0001' --[[ c ]] -- d", "a]]b Aq 2")]
    [InlineData("local t, i = {}, 1 t[i], i = 5, 2 return t[1], i", "5 2")]
    [InlineData("local a, b, c = unpack({1, 2}) a, b = b, a local d = 7, 8 return a, b, c, d", "2 1 nil 7")]
    [InlineData("local function f(...) return select('#', ...), ... end return f(nil, nil), (f(1)), f(1, nil)", "2 1 2 1 nil")]
    [InlineData("local function f(a, ...) return arg.n, unpack(arg) end return f(1, 2, 3)", "2 2 3")]
    [InlineData("local t = {} for i = 1, 2 do t[i] = function() i = i + 1 return i end end return t[1](), t[1](), t[2]()", "2 3 3")]
    [InlineData("local f while true do local j = 1 f = function() return j end break end local k = 2 return f()", "1")]
    [InlineData("local t = {} repeat local j = #t t[j + 1] = function() return j end until j == 1 return t[1](), t[2]()", "0 1")]
    [InlineData("local f pcall(function() local j = 1 f = function() return j end error() end) return f(2, 3, 4)", "1")]
    [InlineData("local s = '' for i = 3, 1, -1 do s = s .. i end for i = 1, 0 do s = nil end return s", "321")]
    [InlineData("local o = {n = 1} function o:add(x) return self.n + x end return o:add(2)", "3")]
    [InlineData("return #{1, nil, 3}, #{1, nil}, #{1, 2, nil, 4, nil}, #{unpack({1, 2})}, #{unpack({1, 2}), nil}", "3 1 2 2 1")]
    [InlineData("local t = {} t[1], t[2], t[4] = 1, 1, 1 local u = {} u[1] = 1 u[3] = 1 return #u, t[4]", "1 1")]
    [InlineData("local s = ('x'):rep(300) s = s .. 1 s = s .. 2 local a, b = s .. 3, s .. 4 return a:sub(-3), b:sub(-3)", "123 124")]
    public void A_script_computes_what_it_does_in_Lua(string source, string expected) => Assert.Equal(expected, TestRun.Show(source));

    [Theory]
    [InlineData("__add = function(a, b) return b end", "o + 1, 2 + o == o", "1 true")]
    [InlineData("__concat = function(a, b) return type(b) end", "'a' .. o .. 'b' .. 1", "astring")]
    [InlineData("__eq = function() return 1 end", "o == p, o ~= p, o == {}", "true false false")]
    [InlineData("__lt = function() return false end", "o < p, o <= p", "false true")]
    [InlineData("__call = function(self, x) return x end", "o(4)", "4")]
    [InlineData("__index = {x = 1}, __tostring = function() return 'T' end", "o.x, o.y, rawget(o, 'x'), o", "1 nil nil T")]
    [InlineData("__newindex = function(t, k, v) rawset(t, k, v * 2) end", "(function() o.x = 1 o.x = o.x + 1 return o.x end)()", "3")]
    [InlineData("__metatable = 7", "getmetatable(o), pcall(setmetatable, o, {})", "7 false cannot change a protected metatable")]
    public void Metamethods_are_called(string metatable, string values, string expected) => Assert.Equal(
        expected, TestRun.Show($"local m = {{{metatable}}} local o, p = setmetatable({{}}, m), setmetatable({{}}, m) return {values}"));

    [Theory]
    [InlineData("local x\n\nreturn x.y", "s:3: attempt to index local 'x' (a nil value)")]
    [InlineData("local t = {} t.a.b = 1", "s:1: attempt to index field 'a' (a nil value)")]
    [InlineData("local t = {} t:m()", "s:1: attempt to call method 'm' (a nil value)")]
    [InlineData("local u return (function() return 1 + u end)()", "s:1: attempt to perform arithmetic on upvalue 'u' (a nil value)")]
    [InlineData("return 'a' .. math .. 'b'", "s:1: attempt to concatenate global 'math' (a table value)")]
    [InlineData("return 1 < '2'", "s:1: attempt to compare number with string")]
    [InlineData("local t = {} t[0 / 0] = 1", "s:1: table index is NaN")]
    [InlineData("for i = 1, {} do end", "s:1: 'for' limit must be a number")]
    [InlineData("string.sub()", "s:1: bad argument #1 to 'sub' (string expected, got no value)")]
    [InlineData("return ('x'):rep({})", "s:1: bad argument #1 to 'rep' (number expected, got table)")]
    [InlineData("local function f() error('x', 2) end\nf()", "s:2: x")]
    [InlineData("return xpcall(function() error('a', 0) end, function(e) return e .. '!' end)", "false a!")]
    [InlineData("x = = 1", "s:1: unexpected symbol near '='")]
    [InlineData("x y", "s:1: '=' expected near 'y'")]
    [InlineData("if x then\n", "s:2: 'end' expected (to close 'if' at line 1) near '<eof>'")]
    [InlineData("return 'abc\n", "s:1: unfinished string near ''abc'")]
    [InlineData("return 1x", "s:1: malformed number near '1x'")]
    [InlineData("break", "s:1: no loop to break near '<eof>'")]
    [InlineData("\eLuaQ", "s:1: unexpected symbol near 'char(27)'")]
    public void An_error_is_worded_as_in_Lua(string source, string expected) => Assert.Equal(expected, TestRun.Show(source));
}
