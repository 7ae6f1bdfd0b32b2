using System.Text;
using Gache.Lua;
using Gache.Store.Effects;

namespace Gache.Commands.Scripts.Functions;

/// <summary>Runs the body of a library, which calls <c>redis.register_function</c>.</summary>
/// <remarks>The body sees no keys, clock or random numbers. So each run registers the same functions.</remarks>
public sealed class Registration
{
    private const string Name = "redis.register_function";
    private const string Failure = "ERR Error registering functions:";
    private const int MaxMemoryBytes = 16 << 20;
    private const int BytesOfFunction = 192;
    private const int WorkOfField = 128;

    private static readonly LuaTable Globals = RedisLibrary.CreateGlobalsOfLoading(Register);

    private readonly OrderedDictionary<string, (FunctionEntry Entry, LuaFunction Callback)> functions =
        new(StringComparer.OrdinalIgnoreCase);

    private Registration()
    {
    }

    /// <summary>Finds the functions of a compiled library, in up to about 50 ms. Returns the error, or null.</summary>
    public static RespError? Describe(Script library, out LibraryEntry entry)
    {
        entry = null!;
        if (library.Error is { } error) return error;
        var lua = new LuaRun(RedisLibrary.Globals);
        lua.Begin(AppliedKeys.MaxCommandWork, MaxMemoryBytes);
        try
        {
            FunctionEntry[] found = [.. Run(lua, library).functions.Values.Select(static function => function.Entry)];
            entry = new LibraryEntry(library.LibraryName!, (uint)library.Text.Length, found);
            return found.Length == 0 ? "ERR No functions registered" : null;
        }
        catch (LuaErrorException failure)
        {
            return $"{Failure} {ScriptErrors.TextOf(failure.Value)}";
        }
        catch (LuaLimitException limit)
        {
            return limit.Limit == LuaLimit.Work
                ? $"{Failure} ERR FUNCTION LOAD timeout"
                : $"{Failure} ERR the library's top-level code needs more than {MaxMemoryBytes} bytes of memory";
        }
    }

    /// <summary>Runs the body within the budget of a run, and returns one function with variables that no other call shares.</summary>
    /// <returns>Null if the library has no function of this name.</returns>
    internal static (FunctionEntry Entry, LuaFunction Callback)? Find(LuaRun lua, Script library, string name) =>
        Run(lua, library).functions.TryGetValue(name, out (FunctionEntry, LuaFunction) found) ? found : null;

    private static Registration Run(LuaRun lua, Script library)
    {
        var registration = new Registration();
        object? host = lua.Host;
        try
        {
            lua.Host = registration;
            lua.Execute(library.Chunk!, Globals);
            return registration;
        }
        finally
        {
            lua.Host = host;
        }
    }

    private static void Register(LuaCall call)
    {
        if (call.Run.Host is not Registration registration) throw Error(call, $"{Name} can only be called on FUNCTION LOAD command");
        Arguments given = call.Count switch
        {
            1 => ReadTable(call),
            2 => new Arguments(
                TextOf(call[0]) ?? throw Error(call, $"first argument to {Name} must be a string"),
                call[1].Function ?? throw Error(call, $"second argument to {Name} must be a function")),
            _ => throw Error(call, $"wrong number of arguments to {Name}"),
        };
        if (given.Name is null) throw Error(call, $"{Name} must get a function name argument");
        if (given.Callback is null) throw Error(call, $"{Name} must get a callback argument");
        call.Run.Budget.Allocate(BytesOfFunction + (2L * given.Name.Length) + (given.Description?.Length ?? 0));
        var entry = new FunctionEntry(given.Name.ToString(), given.Description?.Bytes.ToArray(), given.Flags);
        if (LibraryHead.ErrorOfName(entry.Name) is { } wrong) throw RedisLibrary.Error(call, wrong.Text);
        if (!registration.functions.TryAdd(entry.Name, (entry, given.Callback)))
            throw Error(call, "Function already exists in the library");
    }

    private static Arguments ReadTable(LuaCall call)
    {
        LuaTable table = call[0].Table
            ?? throw Error(call, $"calling {Name} with a single argument is only applicable to Lua table (representing named arguments).");
        Arguments given = default;
        for (int position = 0, before = 0; table.Next(ref position, out LuaValue key, out LuaValue value); before = position)
        {
            call.Run.Budget.Charge((long)(position - before) * WorkOfField);
            if (Is(key, "function_name")) given.Name = TextOf(value) ?? throw WrongType(call, "function_name", "string");
            else if (Is(key, "callback")) given.Callback = value.Function ?? throw WrongType(call, "callback", "function");
            else if (Is(key, "description")) given.Description = TextOf(value) ?? throw WrongType(call, "description", "string");
            else if (Is(key, "flags")) given.Flags = ReadFlags(call, value.Table);
            else throw Error(call, $"unknown argument given to {Name}");
        }

        return given;
    }

    private static byte ReadFlags(LuaCall call, LuaTable? flags)
    {
        if (flags is null) throw Error(call, $"flags argument to {Name} must be a table representing function flags");
        int bits = 0;
        for (int i = 1; flags[i] is { IsNil: false } flag; i++)
        {
            call.Run.Budget.Charge(WorkOfField);
            int bit = Array.FindIndex(Script.KnownFlags, known => Is(flag, known));
            bits |= bit >= 0 ? 1 << bit : throw Error(call, "unknown flag given");
        }

        return (byte)bits;
    }

    private static bool Is(LuaValue value, string word) => value.Text is { } text && Ascii.EqualsIgnoreCase(text.Bytes, word);

    private static LuaString? TextOf(LuaValue value) => value.IsNumber ? new LuaString(value.ToString()) : value.Text;

    private static LuaErrorException Error(LuaCall call, string text) => RedisLibrary.Error(call, $"ERR {text}");

    private static LuaErrorException WrongType(LuaCall call, string field, string type) =>
        Error(call, $"{field} argument given to {Name} must be a {type}");

    private record struct Arguments(LuaString? Name, LuaFunction? Callback, LuaString? Description = null, byte Flags = 0);
}
