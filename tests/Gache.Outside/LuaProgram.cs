using System.Text;

namespace Gache.Outside;

/// <summary>Writes a random Lua program that ends, and that returns a text of all it has computed.</summary>
/// <remarks>The first letter of a variable is its type, so most expressions succeed. A few have wrong types, for the errors.</remarks>
internal sealed class LuaProgram(int seed)
{
    private const string Start = """
        local log, closures = {}, {}
        local function id(...) return ... end
        local function show(...)
            for i = 1, select('#', ...) do
                local v = select(i, ...)
                log[#log + 1] = type(v) == 'table' and '#' .. #v or type(v) == 'function' and 'f' or tostring(v)
            end
        end
        local function real(x) return type(x) ~= 'table' and x == x and x or 7 end
        local meta = {__index = function(_, k) return k end, __call = function(_, ...) return ... end, __lt = rawequal, __eq = id}
        meta.__add, meta.__unm, meta.__concat, meta.__newindex = rawequal, type, rawequal, show
        local o1, o2, t1, t2, v1, v2 = setmetatable({}, meta), setmetatable({}, meta), {3, 1, 2}, {}, nil, false
        local n1, n2, s1, s2, f1, f2 = 1, 2.5, 'a(b) 12,c', 'Hello', id, id

        """;

    // A capital letter behind $ is replaced: Number, String, Table, Boolean, any Value, List of values, Pattern, Code, Index, Ending.
    // Arithmetic never has two constants: C Lua folds them, and then takes -0 and 0 for the same constant.
    // Nor is "and" or "or" an operand of it: C Lua's error would name one of their variables, though perhaps the wrong one.
    // The table with holes loses no keys, because its length in C Lua would then depend on hashes.
    private static readonly Dictionary<char, (string[] Leaves, string[] Rules)> Grammar = new()
    {
        ['N'] = (Split("n1|n2|n1|n2|1|2|3|0.1|-7|255|1e15|0x1F|12345.678|#t1"), Split(
            "id($N) + $N|n1 - $N|n2 * $N|real(id($N) / $N)|real(id($N) % $N)|real(id($N) ^ $I)|- n1|($N)|#$S|n2 +\n$N|math.floor($N)"
            + "|math.max($N, $N)|real(math.fmod($N, n2))|id(tonumber($S) or $N)|id($B and $N or $N)|select('#', $L)|'10' * n1|#($T)")),
        ['S'] = (Split("s1|s2|s1|s2|'a'|''|\"b c\"|'12'|[[x=1, y=(2)]]|' 0x1p4 '|'1e2'"), Split(
            "($S .. $S)|($S .. real($N) ..\n$S)|($S):sub($I, $I)|($S):upper()|($S):reverse()|($S):rep(2)|type($V)|tostring(real($N))"
            + "|(($S):gsub('$P', '<%0>'))|(($S):gsub('$P', id, $I))|('%5.2f %g %.3e'):format(real($N), real($N), real($N))"
            + "|('%d %-4s %x %q'):format(real($N), $S, $I, $S)|('%+.17g %#o %05i'):format(real($N), $I, $I)|table.concat(t1, $S)")),
        ['T'] = (Split("t2|t2|{}|{1, nil, 3}"), Split("{$L}|{$V, x = $V, $L}|{[ $S ] = $V; $V,}")),
        ['B'] = (Split("true|false|v1|n1 < n2"), Split(
            "$N < $N|$N >= $N|$S <= $S|$S > $S|$V == $V|($V) ~= $V|not ($B)|$B and $B|$B or $B|($B)|o1 < o2|o1 <= o1|o1 == o2")),
        ['V'] = (Split("v1|v2|nil|n1|s1|true|..."), Split(
            "real($N)|$S|($B)|$T|t2[$I]|t2.x|t2[ $S ]|f1($L)|(f2($L))|($V and $V)|($V or $V)|o1[$I]|o1($L)|(o1 + $V)|(-o2)|($S .. o1)"
            + "|($S):find('$P', $I)|($S):match('$P')|($S):byte($I, $I)|unpack(t1, $I, $I)|select($I, $L)|pcall(f1, $L)")),
        ['L'] = (Split("$V"), Split("$V|$V, $V|$V,\n$V, $V")),
        ['I'] = (Split("1|2|3|4|-1|-3|9"), []),
        ['P'] = (Split("a|.|%a|%d|%s|[a-c]|[^%s,]|%p|%W|l"), Split("$P$P|$P$P|$P*|$P+|$P-$P|$P?|($P)|()$P|^$P|%b()|%f[%w]$P|($P)%1")),
        ['E'] = (Split("||if $B then break end"), []),
        ['C'] = (Split("show($L)|show(n1, n2, s1, s2, v1, v2)|n1 = real($N)|s1 = ($S):sub(-30)|v1 = $V|t2[$I] = $V or 1"), Split(
            "$C\n$C|$C\n$C\n$C|local n2, s2 = real($N), ($S):sub(1, 30)|local v1, v2 = $L|v1, v2 = $L|n1, n2 = n2, n1|o1.x = $V"
            + "|t2[s1], s1, t2.x = $V or 1, s2, $V or 1|do $C end|if $B then $C end|if $B then $C elseif $B then $C else\n$C end"
            + "|for n1 = $I, $I do $C $E end|for n2 = 2, 1, -0.5 do $C\n$E end|for n1, v2 in ipairs({$L}) do $C $E end"
            + "|for v1 in ($S):gmatch('$P') do show(v1) end|do local k = 0 while k < 2 do k = k + 1 $C $E end end"
            + "|do local k = 0 repeat k = k + 1 local n2, isLast = k, k > 1 $C until isLast end"
            + "|closures[#closures + 1] = function() n2 = n2 + 1 return n1, n2, s2, v1 end"
            + "|local f1 = function(v1, ...) $C return $L end|local f2 = function(v2, v1, ...) return f1($L) end"
            + "|show(pcall(function(...) $C error($V, id($I) % 4) end, $L))|show(xpcall(function(...) $C end, id))"
            + "|table.insert(t1, 1, $I)|table.insert(t1, $I)|show(table.remove(t1, $I))|table.sort(t1)"
            + "|table.sort(t1, function(a, b) return a % 3 < b % 3 end)")),
    };

    private readonly Random random = new(seed);

    public string Write()
    {
        var text = new StringBuilder(Start);
        for (int i = 0; i < 6; i++)
            text.Append(Fill("show(pcall(function(...)\n$C\n$C\n$C\nshow($L, $S, real($N), $B) end, 4, 'v'))\n", 'C', 5));
        return text.Append("for i = 1, math.min(#closures, 20) do show(pcall(closures[i])) end\n")
            .Append("show(n1, n2, s1, s2, v1, v2, t2, unpack(t1, 1, 20)) return table.concat(log, ' ')").ToString();
    }

    /// <summary>Writes a program with a gap, which is usually a syntax error.</summary>
    public string WriteDamaged()
    {
        string text = Expand('C', 4);
        int start = random.Next(text.Length);
        return text.Remove(start, Math.Min(random.Next(1, 4), text.Length - start));
    }

    private static string[] Split(string choices) => choices.Split('|');

    private string Expand(char symbol, int depth)
    {
        if (symbol is 'N' or 'S' && random.Next(60) == 0) return Split("v1|t2.x|t2.y.z|v2()|id()")[random.Next(5)];
        (string[] leaves, string[] rules) = Grammar[symbol];
        string[] choices = depth <= 0 || rules.Length == 0 || random.Next(symbol == 'C' ? 8 : 3) == 0 ? leaves : rules;
        return Fill(choices[random.Next(choices.Length)], symbol, depth);
    }

    private string Fill(string rule, char symbol, int depth)
    {
        string[] parts = rule.Split('$');
        int Below(char inner) => symbol == 'C' && inner != 'C' ? 3 : depth - 1;
        return parts[0] + string.Concat(parts.Skip(1).Select(part => Expand(part[0], Below(part[0])) + part[1..]));
    }
}
