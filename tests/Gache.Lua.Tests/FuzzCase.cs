using System.Text;

namespace Gache.Lua.Tests;

internal enum FuzzTarget
{
    Parser,
    Patterns,
    Json,
    MessagePack,
    Struct,
    Libraries,
}

/// <summary>One case of <see cref="FuzzTests"/>: a script, and the strings in its table <c>input</c>. A character is a byte.</summary>
internal sealed class FuzzCase
{
    private static readonly string[] Programs =
    [
        "local t , n = { 1 , 2 , x = 3 , [ 4 ] = 5 ; ... } , 0 for k , v in pairs ( t ) do n = n + v * 2 ^ - v % 3 end return n , # t",
        "local function f ( a , b , ... ) if a < 1 then return b , ... elseif not b then return arg else return f ( a - 1 , a .. b , a ) "
            + "end end return f ( 9 , 'x' )",
        "local t = { } for i = 1 , 9 , 2 do local j = i t [ # t + 1 ] = function ( ) i , j = j , i + 1 return i end if i > 5 then break "
            + "end end repeat local a = t [ 1 ] ( ) until a >= 1 or nil",
        "local m = { } function m . __index ( t , k ) return k end function m : __call ( ... ) return self , ... end m . __concat = m "
            + ". __index m . __lt = rawequal local o = setmetatable ( { } , m ) return o . x .. o .. 1 , o ( 1 ) , o <= o , ( o ) [ 1 ]",
        "local a , b , c = pcall ( error , { } ) while a ~= true do a , b [ 1 ] , c = true , a and b or c end do local s = [==[a]==] "
            + "return s : rep ( 3 ) : gsub ( \"%a\" , function ( x ) return x : upper ( ) end ) end --[[ c ]]",
        "local t = { 3 , 1 , 2 , 5 , 4 } table . sort ( t , function ( a , b ) t [ a ] = b return a > b end ) for k in next , t do "
            + "t [ k ] = nil end return xpcall ( function ( ) return unpack ( t , 1 , 3 ) end , tostring ) , loadstring 'return 0x1F'",
    ];

    private static readonly string[] Tokens = [.. Programs.SelectMany(program => program.Split(' ')), "\n", "'\\", "\\256", "1e", "[=["];

    private static readonly string[] PatternParts =
        "a|b|a|.|.|*|+|-|?|(|)|()|(.)|(a*)|[|]|[^|^|$|%|%a|%D|%s|%z|%b|%b()|%f|%f[a]|[a-c]|[%w_]|%0|%1|%2|\0| ".Split('|');

    private static readonly string[] JsonParts =
        "{|}|[|]|:|,|\"|\\|\\u|d83d|\\ude00|null|true|-|0x|1|.|e9|inf|nan|+| |\0|\"k\":|[]|1e999".Split('|');

    private static readonly string[] Documents =
        ["{\"a\":[1,-2.5e3,null,true],\"b\":{\"c\":\"x\\n\\u00e9\\ud83d\\ude00\"}}", "[[],{},\"\",0]", "\"text\""];

    private static readonly string[] PackedParts =
        [.. Enumerable.Range(0xc0, 32).Concat([0, 0, 0, 1, 1, 2, 0x81, 0x82, 0x91, 0x92, 0xa1, 0xa3, 0xff]).Select(c => $"{(char)c}")];

    private static readonly string[] FieldParts = "< > ! b B h H l L T i I c c0 s f d x 0 2 3 16 32 2147483647 9999999999".Split(' ');

    private static readonly string[] Values =
    [
        .. "nil true 0 1 2 3 -1 -2 0.5 255 1e5 2^31 2^31-1 -2^31 2^53 2^63 -2^63 1e308 5e-324 1/0 -1/0 0/0 '' '1' 'abc' '#'".Split(' '),
        .. "{} {3,1,2} {1,nil,3} {a=1} {[2^31-1]=1} t t t _G string type next unpack pcall cjson.null input[1] input[2]".Split(' '),
    ];

    private static readonly string[] Functions =
    [
        .. TestRun.Execute("""
            local names = {}
            for name, value in pairs(_G) do
                if type(value) == 'function' then names[#names + 1] = name end
                for field in pairs(type(value) == 'table' and value or {}) do names[#names + 1] = name .. '.' .. field end
            end
            return table.concat(names, ' ')
            """).ToString().Split(' '),
    ];

    private readonly Random random;

    public FuzzCase(int seed)
    {
        random = new Random(seed);
        Target = (FuzzTarget)random.Next(Enum.GetValues<FuzzTarget>().Length);
        Source = Encoding.Latin1.GetBytes(Target switch
        {
            FuzzTarget.Parser => random.Next(4) == 0 ? Damage(MutateProgram(), Tokens) : MutateProgram(),
            FuzzTarget.Patterns => PatternScript(),
            FuzzTarget.Json => $"return cjson.encode(cjson.decode({Add(Damage(Pick(Documents), JsonParts))}))",
            FuzzTarget.MessagePack => $"return cmsgpack.pack(cmsgpack.{Pick("unpack", "unpack", "unpack_one", "unpack_limit")}("
                + $"{Add(Damage(Join(PackedParts, 20), PackedParts))}, {SmallOrAny()}, {SmallOrAny()}))",
            FuzzTarget.Struct => StructScript(),
            _ => LibraryScript(),
        });
    }

    public FuzzTarget Target { get; }

    public byte[] Source { get; }

    public LuaTable Input { get; } = new();

    private string Pick(params string[] choices) => choices[random.Next(choices.Length)];

    private string Join(string[] parts, int most, string separator = "") =>
        string.Join(separator, random.GetItems(parts, random.Next(most)));

    private string SmallOrAny() => random.Next(4) == 0 ? Pick(Values) : Pick("0", "1", "2");

    /// <summary>Adds a string to the input, and returns the expression that reads it.</summary>
    private string Add(string bytes)
    {
        Input.Append(new LuaString(Encoding.Latin1.GetBytes(bytes)));
        return $"input[{Input.Length}]";
    }

    /// <summary>Replaces some places by parts, by random bytes, or by many copies of themselves.</summary>
    private string Damage(string text, string[] parts)
    {
        for (int changes = random.Next(4); changes > 0; changes--)
        {
            int start = random.Next(text.Length + 1), length = Math.Min(random.Next(4), text.Length - start);
            string inserted = random.Next(8) switch
            {
                0 => string.Concat(Enumerable.Repeat(text.Substring(start, length), random.Next(1200))),
                1 => $"{(char)random.Next(256)}",
                _ => Join(parts, 3),
            };
            text = text[..start] + inserted + text[(start + length)..];
        }

        return text;
    }

    private string MutateProgram()
    {
        List<string> tokens = [.. Pick(Programs).Split(' ')];
        for (int changes = random.Next(4); changes > 0; changes--)
        {
            string[] other = Pick(Programs).Split(' ');
            int place = random.Next(tokens.Count), from = random.Next(other.Length);
            string[] run = other[from..Math.Min(other.Length, from + random.Next(8))];
            switch (random.Next(6))
            {
                case 0: tokens.InsertRange(place, run); break;
                case 1: tokens.InsertRange(place, Enumerable.Repeat(string.Join(' ', run), random.Next(300))); break;
                case 2: tokens.RemoveAt(place); break;
                case 3: tokens[place] = Pick(Tokens); break;
                default:
                    // Most programs stay valid if a value or a name takes the place of another.
                    place = Math.Max(0, tokens.FindIndex(place, token => token.Length == 1 && char.IsLetterOrDigit(token[0])));
                    tokens[place] = random.Next(2) == 0 ? $"({Pick(Values)})" : Pick("a", "b", "t", "f", "i", "o", "...");
                    break;
            }
        }

        return string.Join(' ', tokens);
    }

    private string PatternScript()
    {
        string text = Add(Damage(Join(["a", "a", "b", "(", ")", " ", "1", "\0"], 30), PatternParts));
        string pattern = Add(Damage(Join(PatternParts, 8), PatternParts)), template = Add(Join(PatternParts, 4));
        return Pick(
            $"return {text}:find({pattern}, {SmallOrAny()})",
            $"return {text}:match({pattern}, {SmallOrAny()})",
            $"for a, b in {text}:gmatch({pattern}) do end",
            $"return {text}:gsub({pattern}, {Pick(template, template, "{a=1}", "tostring")})");
    }

    private string StructScript()
    {
        string format = Add(Join(FieldParts, 6)), data = Add(Join(PackedParts, 40));
        return Pick(
            $"return struct.size({format})",
            $"return struct.unpack({format}, struct.pack({format}, {data}:len(), '1234', {Pick(Values)}, {Pick(Values)}, '12'))",
            $"return struct.pack({format}, struct.unpack({format}, {data}, {SmallOrAny()}))");
    }

    private string LibraryScript()
    {
        Add(Join("% % % - + # 0 . 9 99 d s q x c e f g G u o".Split(' '), 8));
        Add(Damage(Pick("0x1.8p3", "-12.5e-3", "nan"), JsonParts));
        string Call() => $"{Pick(Pick(Functions), Pick(Functions), "input[1]:format")}({Join(Values, 5, ", ")})";
        return $"local t = {{5, 4, 3, 2, 1}} pcall(function() {Call()} end) t[{Pick("1", "6", "'__index'")}] = t return {Call()}";
    }
}
