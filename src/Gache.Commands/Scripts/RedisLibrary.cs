using Gache.Lua;

namespace Gache.Commands.Scripts;

/// <summary>The table <c>redis</c> of scripts.</summary>
internal static class RedisLibrary
{
    private const int WorkOfHash = 4_096;
    private const int WorkOfHashedByte = 6;
    private const string WrongArguments = "ERR wrong number or type of arguments";

    private static readonly (string Name, double Value)[] Constants =
    [
        ("LOG_DEBUG", 0), ("LOG_VERBOSE", 1), ("LOG_NOTICE", 2), ("LOG_WARNING", 3),
        ("REPL_NONE", 0), ("REPL_AOF", 1), ("REPL_SLAVE", 2), ("REPL_REPLICA", 2), ("REPL_ALL", 3),
        ("REDIS_VERSION_NUM", 0x07_04_00),
    ];

    /// <summary>The globals of all scripts. They are read-only, so no script leaves anything for another user (P13).</summary>
    public static LuaGlobals Globals { get; } = CreateGlobals();

    /// <summary>Returns the frozen globals for the body of a library. As in Redis, it can only register functions and log.</summary>
    public static LuaTable CreateGlobalsOfLoading(LuaHostFunction register)
    {
        var redis = new LuaTable { [new LuaString("REDIS_VERSION")] = new LuaString(CommandTable.RedisVersion) };
        redis.Define("register_function", register);
        redis.Define("log", Log);
        foreach ((string name, double value) in Constants) redis[new LuaString(name)] = value;
        LuaGlobals.ForbidMissingFields(redis);
        var globals = new LuaTable { [new LuaString("redis")] = redis, [new LuaString("server")] = redis };
        globals.Freeze();
        return globals;
    }

    /// <summary>Returns an error of this table's functions, for them to throw.</summary>
    public static LuaErrorException Error(LuaCall call, string text) => new(ScriptErrors.TableOf(call.Run, text));

    private static LuaGlobals CreateGlobals()
    {
        var redis = new LuaTable();
        redis.Define("call", Call);
        redis.Define("pcall", static call => call.Return(RunOf(call).Call(call.Arguments, out _)));
        redis.Define("acl_check_cmd", static call => call.Return(RunOf(call).MayCall(call.Arguments)));
        redis.Define("error_reply", ErrorReply);
        redis.Define("status_reply", StatusReply);
        redis.Define("sha1hex", Hash);
        redis.Define("setresp", ChooseProtocol);
        redis.Define("log", Log);
        redis.Define("set_repl", ChooseReplication);
        redis.Define("replicate_commands", static call => call.Return(true));
        redis.Define("breakpoint", static call => call.Return(false));
        redis.Define("debug", static _ => { });
        redis[new LuaString("REDIS_VERSION")] = new LuaString(CommandTable.RedisVersion);
        foreach ((string name, double value) in Constants) redis[new LuaString(name)] = value;

        var additions = new LuaTable { [new LuaString("redis")] = redis, [new LuaString("server")] = redis }; // Valkey's name
        var os = new LuaTable();
        os.Define("clock", static call => call.Return(RunOf(call).ClockSeconds));
        additions[new LuaString("os")] = os;
        return new LuaGlobals(additions)
        {
            CaughtError = static thrown => thrown.Table?[ScriptErrors.Field].Text ?? thrown,
        };
    }

    private static ScriptRun RunOf(LuaCall call) => (ScriptRun)call.Run.Host!;

    private static void Call(LuaCall call)
    {
        LuaValue reply = RunOf(call).Call(call.Arguments, out bool isError);
        if (isError) throw new LuaErrorException(reply);
        call.Return(reply);
    }

    private static void ErrorReply(LuaCall call)
    {
        string error = WrongArguments;
        if (call.Count == 1 && call[0].Text is { } text)
        {
            error = ScriptErrors.Shown(text);
            error = (error.StartsWith('-') ? error[1..] : error).Trim('\r', '\n');
            if (!error.Contains(' ', StringComparison.Ordinal)) error = $"ERR {error}"; // a single word is no code
        }

        call.Return(ScriptErrors.TableOf(call.Run, error));
    }

    private static void StatusReply(LuaCall call) => call.Return(call.Count == 1 && call[0].Text is { } text
        ? ScriptReplies.Wrap(call.Run, ScriptReplies.StatusField, text)
        : ScriptErrors.TableOf(call.Run, WrongArguments));

    private static void Hash(LuaCall call)
    {
        if (call.Count != 1) throw Error(call, "ERR wrong number of arguments");
        LuaString text = call[0].Text is null && !call[0].IsNumber ? LuaString.Empty : call.Text(0);
        call.Run.Budget.Charge(WorkOfHash + ((long)text.Length * WorkOfHashedByte));
        call.Return(call.Run.NewString(Script.HashOf(text.Bytes)));
    }

    private static void ChooseProtocol(LuaCall call)
    {
        if (call.Count != 1) throw Error(call, "ERR redis.setresp() requires one argument.");
        double version = call.Number(0);
        RunOf(call).IsVersion3 = version is 2 or 3 ? version == 3 : throw Error(call, "ERR RESP version must be 2 or 3.");
    }

    /// <summary>Checks the arguments, and drops the text: a script may run several times, and may not fill the operator's log.</summary>
    private static void Log(LuaCall call)
    {
        if (call.Count < 2) throw Error(call, "ERR redis.log() requires two arguments or more.");
        if (!call[0].IsNumber) throw Error(call, "ERR First argument must be a number (log level).");
        if (call[0].Number is < 0 or > 3) throw Error(call, "ERR Invalid debug level.");
    }

    /// <summary>Checks the argument. Every change reaches every replica, whatever the script chooses (P5).</summary>
    private static void ChooseReplication(LuaCall call)
    {
        if (call.Count != 1) throw Error(call, "ERR redis.set_repl() requires one argument.");
        if (call[0].Number is not (0 or 1 or 2 or 3))
            throw Error(call, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }
}
