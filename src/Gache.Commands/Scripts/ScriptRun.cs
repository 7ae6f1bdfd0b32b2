using System.Text;
using Gache.Commands.Scripts.Functions;
using Gache.Lua;
using Gache.Store;
using Gache.Store.Effects;
using Gache.Store.Paging;

namespace Gache.Commands.Scripts;

/// <summary>Runs one script at a time, and the commands that it calls. The script and its commands share one budget (P10).</summary>
internal sealed class ScriptRun
{
    /// <summary>Any client can send an endless loop. So a call with scripts leaves the replica's step sooner than other writes.</summary>
    private const long MaxWorkInStep = AppliedKeys.BriefWork;

    private const int WorkOfRun = 2_048;
    private const int WorkOfCall = 512;

    private static readonly LuaString KeysName = new("KEYS");
    private static readonly LuaString ArgumentsName = new("ARGV");

    [ThreadStatic]
    private static ScriptRun? ofThread;

    private readonly LuaRun lua = new(RedisLibrary.Globals);
    private CommandContext context = null!;
    private ScriptGuess? guess; // only while data is on disk
    private bool mayWrite;
    private RespError? lastError; // of the script's commands; the script may still pass it on to its client
    private long reportedWork; // the part of the interpreter's work that the keyspace has counted

    private ScriptRun() => (lua.Budget.Checkpoint, lua.Budget.BeforeLargeAllocation) = (Check, CheckAllocation);

    /// <summary>True if the script has asked for replies in version 3 of the protocol.</summary>
    public bool IsVersion3 { get; set; }

    /// <summary>The seconds of a clock that goes on while the script runs. Only their differences mean something.</summary>
    public double ClockSeconds => context.Stored is AppliedKeys { Limits.Time: var time }
        ? Math.Round((double)time.GetTimestamp() / time.TimestampFrequency, 6)
        : 0;

    /// <summary>Runs the script of a command, and writes the reply.</summary>
    /// <param name="context">Has the script.</param>
    /// <param name="args">The command.</param>
    /// <param name="firstKey">The index of the first key. The script's other arguments follow the keys.</param>
    /// <param name="keys">The number of keys.</param>
    /// <param name="mayWrite">False if the script may only read.</param>
    public static void Execute(CommandContext context, in RespArgs args, int firstKey, int keys, bool mayWrite)
    {
        ScriptRun run = ofThread ??= new ScriptRun();
        Script script = context.Script!;
        (DatabaseKeys database, bool isVersion3) = (context.Keys, context.Reply.IsVersion3);
        (run.context, run.mayWrite, run.reportedWork, run.IsVersion3) = (context, mayWrite && !script.IsReadOnly, 0, false);
        (context.ScriptTime, run.lastError) = (null, null); // the last script of this thread may have ended at cold data
        run.guess = context.Stored is AppliedKeys { MayGuess: true } applied ? new ScriptGuess(applied, run.lua) : null;
        (LuaValue result, string? error, ErrorKind kind) = (default, null, ErrorKind.OfScript);
        try
        {
            result = run.Execute(script, args, firstKey, keys);
        }
        catch (Exception end) when (run.guess is { IsOn: true } && end is LuaErrorException or LuaLimitException or RefusedException)
        {
            // The script has worked with guessed replies, so its end means nothing.
        }
        catch (LuaErrorException failure)
        {
            error = $"{ScriptErrors.TextOf(failure.Value)} {PlaceOf(script, args, failure.Line)}";
            if (failure.MissingGlobal == "coroutine") kind = ErrorKind.Unsupported; // Redis has this library
        }
        catch (LuaLimitException limit)
        {
            bool isWork = limit.Limit == LuaLimit.Work;
            RespError why = isWork ? ScriptErrors.TooMuchWork : ScriptErrors.TooMuchMemory;
            context.Refusal = why.FollowedBy($" {PlaceOf(script, args, limit.Line)}");
            context.Stored.Refuse(isWork ? CommandEnd.TooMuchWork : CommandEnd.Failed);
        }
        catch (RefusedException refused)
        {
            RespError? why = context.Stored.Verdict == CommandEnd.TooMuchWork ? ScriptErrors.TooMuchWork : context.Refusal;
            context.Refusal = why?.FollowedBy($" {PlaceOf(script, args, refused.Line)}");
        }
        finally
        {
            run.ReportWork();
            (run.context, run.guess, context.Keys, context.Reply.IsVersion3) = (null!, null, database, isVersion3);
        }

        int from = context.Replies.Length;
        if (error is null) ScriptReplies.Write(context, result, run.IsVersion3);
        else context.Reply.Error(error);
        (RespError? last, run.lastError) = (run.lastError, null);
        if (context.Stored.IsRefused) return;
        if (context.IsErrorAt(from))
        {
            // Lua has only texts. The reply is the error of the last command if it repeats what that command has just said.
            string text = context.Reply.LastError!.Text;
            bool isPassedOn = last is not null && text.StartsWith(last.Text, StringComparison.Ordinal);
            context.Reply.LastError = isPassedOn ? last! with { Text = text } : new RespError(kind, text);
            if (isPassedOn) return;
        }

        if (last is not null) context.OnCaughtError?.Invoke(last);
    }

    /// <summary>Executes a command for the script.</summary>
    /// <param name="arguments">The name and the arguments.</param>
    /// <param name="isError">True if the reply is an error.</param>
    /// <returns>The reply.</returns>
    public LuaValue Call(ReadOnlySpan<LuaValue> arguments, out bool isError)
    {
        isError = true;
        if (Read(arguments, out RespArgs args, out CommandRow? row) is { } error)
            return guess is { IsOn: true } ? throw new RefusedException(lua.Line) : ScriptErrors.TableOf(lua, NoteError(error).Text);

        if (guess?.Takes(row!) is true) return Guess(row!, args, out isError);
        context.NeedsLeader = context.NeedsLeader || !row!.OnlyReadsKeys(args);
        if (context.Stored.IsOfFollower && context.NeedsLeader)
        {
            context.Stored.Refuse(CommandEnd.NeedsLeader);
            throw new RefusedException(lua.Line);
        }

        context.OnScriptCall?.Invoke(context.Keys.Database, args);
        int from = context.Replies.Length;
        ReportWork();
        long workBefore = context.Stored.WorkLeft;
        context.Reply.IsVersion3 = IsVersion3;
        context.Stored.FreeReadData();
        try
        {
            if (FindForbidden(row!, args) is not { } forbidden) row!.Run!(context, args);
            else context.Refuse($"{forbidden}. Nothing was done.");
        }
        catch (ColdDataException cold) when (guess is not null)
        {
            if (!guess.TryBegin(row!, cold)) throw;
            return Guess(row!, args, out isError);
        }

        if (context.Stored.IsRefused) throw new RefusedException(lua.Line);
        if (row!.IsWrite) context.ReadByScripts?.NoteWrite();
        else if (context.ReadByScripts is { } read)
            foreach (int i in row.Keys.In(args)) read.Add(Databases.KeyOf(context.Keys.Database, args[i]).Span);

        long work = workBefore - context.Stored.WorkLeft;
        reportedWork += work;
        lua.Budget.Charge(work);

        ReadOnlySpan<byte> reply = context.Replies.Written.Span[from..];
        isError = reply[0] == '-';
        if (isError) NoteError(context.Reply.LastError! with { Text = Replies.ErrorOf(reply)! });
        LuaValue value = ScriptReplies.Read(lua, ref reply);
        if (!isError) guess?.NoteReply(row, value, context.Replies.Length - from);
        context.Replies.Truncate(from);
        return value;
    }

    /// <summary>Tells whether the caller's rights allow a command, without running it.</summary>
    /// <exception cref="LuaErrorException">The arguments are no command.</exception>
    public bool MayCall(ReadOnlySpan<LuaValue> arguments) => Read(arguments, out RespArgs args, out CommandRow? row) is { } error
        ? throw new LuaErrorException(ScriptErrors.TableOf(lua, error.Text))
        : FindForbidden(row!, args) is null
            && (row is not { Group: CommandGroup.Channels, IsWrite: true } || context.AllowsChannel(row.Access, args.Span(1)));

    private static string PlaceOf(Script script, in RespArgs args, int line) => script.LibraryName is null
        ? $"script: {Encoding.ASCII.GetString(script.Hash)}, on @user_script:{line}."
        : $"script: {args.Text(1)}, on @user_function:{line}.";

    private LuaValue Execute(Script script, in RespArgs args, int firstKey, int keys)
    {
        lua.Host = this;
        long maxWork = Math.Max(0, context.Stored.WorkLeft - (context.Stored.IsLong ? 0 : AppliedKeys.MaxCommandWork - MaxWorkInStep));
        lua.Begin(maxWork, long.MaxValue, script.NextSeed(context.Keys.Date)); // the keyspace measures the live memory
        lua.Budget.Charge(WorkOfRun);
        if (script.LibraryName is not null) return CallFunction(script, args, firstKey, keys);
        lua.SetGlobal(KeysName, TableOf(args, firstKey, firstKey + keys));
        lua.SetGlobal(ArgumentsName, TableOf(args, firstKey + keys, args.Count));
        return lua.Execute(script.Chunk!);
    }

    private LuaValue CallFunction(Script library, in RespArgs args, int firstKey, int keys)
    {
        if (Registration.Find(lua, library, args.Text(1)) is not var (entry, callback))
            return ScriptErrors.TableOf(lua, StoredLibraries.NoFunction);

        if (!mayWrite && !entry.IsReadOnly)
            return ScriptErrors.TableOf(lua, "ERR Can not execute a script with write flag using *_ro command.");

        mayWrite = !entry.IsReadOnly;
        return lua.Call(callback, TableOf(args, firstKey, firstKey + keys), TableOf(args, firstKey + keys, args.Count));
    }

    private LuaValue Guess(CommandRow row, in RespArgs args, out bool isError)
    {
        isError = false;
        return guess!.IsOver ? throw new RefusedException(lua.Line) : guess.Answer(row, args, context);
    }

    private LuaTable TableOf(in RespArgs args, int first, int end)
    {
        LuaTable table = lua.NewTable(end - first);
        for (int i = first; i < end; i++) table[i - first + 1] = lua.ShareString(args[i]);
        return table;
    }

    private RespError NoteError(RespError error)
    {
        if (lastError is not null) context.OnCaughtError?.Invoke(lastError);
        return lastError = error;
    }

    /// <summary>Lets the keyspace measure time and memory, also in a loop that calls no command.</summary>
    private void Check()
    {
        ReportWork();
        if (context.Kill is { IsKilled: true }) context.Refuse(ScriptKill.Error);
        if (context.Stored.IsRefused && guess is not { IsOn: true, IsOver: false }) throw new RefusedException(lua.Line);
    }

    private void CheckAllocation(long bytes)
    {
        if (!context.Stored.MayAllocate(bytes)) throw new RefusedException(lua.Line);
    }

    private void ReportWork()
    {
        context.Stored.Spend(lua.Budget.WorkSpent - reportedWork);
        reportedWork = lua.Budget.WorkSpent;
    }

    /// <summary>Makes a command from a script's values.</summary>
    /// <returns>The error, or null.</returns>
    private RespError? Read(ReadOnlySpan<LuaValue> arguments, out RespArgs args, out CommandRow? row)
    {
        (args, row) = (default, null);
        if (arguments.IsEmpty) return "ERR Please specify at least one argument for this redis lib call";
        if (!TryEncode(arguments, out args)) return "ERR Lua redis lib command arguments must be strings or integers";
        if (context.Renamed is { } renamed) args = renamed.Translate(args);
        row = CallableCommands.Find(args.Span(0));
        if (row is null) return MissingCommands.ErrorInScript(args);
        if (row.NeedsJson && !context.HasJson) return MissingCommands.ErrorInScript(args, isTurnedOff: true);
        if (!row.Takes(args.Count)) return "ERR Wrong number of args calling Redis command from script";
        if (!mayWrite && (row.AccessWith(args) & KeyAccess.Write) != 0) return "ERR Write commands are not allowed from read-only scripts.";
        foreach (int i in row.Keys.In(args))
            if (CommandErrors.OfKey(args.Span(i).Length) is { } error) return error;

        return null;
    }

    /// <summary>Copies the values, because the keys of a command must stay as they are until its request is answered.</summary>
    private bool TryEncode(ReadOnlySpan<LuaValue> arguments, out RespArgs args)
    {
        args = default;
        long length = 0;
        foreach (LuaValue one in arguments)
        {
            if (one.Text is null && !one.IsNumber) return false;
            length += one.Text?.Length ?? Numbers.MaxRealBytes;
            if (one.IsNumber) lua.Budget.Charge(LuaNumber.WorkToFormat(one.Number));
        }

        lua.Budget.Charge(WorkOfCall);
        lua.Budget.Allocate(length + (arguments.Length * sizeof(long)));
        byte[] bytes = GC.AllocateUninitializedArray<byte>((int)length);
        var places = new ArgPlace[arguments.Length];
        for (int i = 0, at = 0; i < places.Length; at += places[i++].Length)
        {
            LuaString? text = arguments[i].Text;
            text?.Bytes.CopyTo(bytes.AsSpan(at));
            double number = text is null ? arguments[i].Number + 0.0 : 0; // Redis passes a negative zero as "0"
            places[i] = new ArgPlace(at, text?.Length ?? Numbers.Format(number, bytes.AsSpan(at)));
        }

        args = new RespArgs(bytes, places, 0, places.Length);
        return true;
    }

    /// <summary>Checks a command, as the client's node does for its own commands (P13).</summary>
    /// <returns>The error if the caller may not run it; else null.</returns>
    private string? FindForbidden(CommandRow row, in RespArgs args)
    {
        if (context.Rights.Rules is { } rules)
        {
            context.Stored.Spend(2L * context.Rights.PrefixBytes * row.Keys.In(args).Count);
            return context.Stored.IsRefused ? "ERR the script has ended" : rules.Check(row, args, context.Stored)?.ToError(user: null);
        }

        foreach (int i in row.Keys.In(args))
        {
            KeyAccess access = row.AccessToKey(args, i);
            if (context.Keys.IsRefused || !context.Allows(access, args.Span(i))) return CommandErrors.NoRight("key", access, args.Span(i));
        }

        return null;
    }

    /// <summary>Ends a script whose command gache has refused. The script cannot catch it.</summary>
    private sealed class RefusedException(int line) : Exception
    {
        public int Line => line;
    }
}
