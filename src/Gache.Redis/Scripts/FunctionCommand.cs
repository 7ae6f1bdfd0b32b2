using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Commands.Scripts.Functions;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Rdb;
using Gache.Replication.Node;

namespace Gache.Redis.Scripts;

/// <summary>Answers FUNCTION.</summary>
internal static class FunctionCommand
{
    private const string Syntax = "LOAD [REPLACE] code \\| DELETE library \\| FLUSH [mode] \\| LIST [LIBRARYNAME pattern] [WITHCODE] "
        + "\\| DUMP \\| RESTORE payload [policy] \\| STATS \\| KILL";

    /// <summary>The row of the table.</summary>
    public static RedisCommand Row { get; } = new(
        "FUNCTION", CommandGroup.Scripts, Syntax, -2, "manages [function libraries](scripts.md#functions)")
    {
        Applications = ScriptLookup.WithOwnCode,
        Access = KeyAccess.Write,
        AccessOf = static args => IsChange(args) ? KeyAccess.Write : KeyAccess.None,
        NeedsInManual = "[the permissions of the subcommand](scripts.md#functions)",
        Later = AnswerAsync,
    };

    private static bool IsChange(RespArgs args) =>
        args.Is(1, "LOAD"u8) || args.Is(1, "RESTORE"u8) || args.Is(1, "DELETE"u8) || args.Is(1, "FLUSH"u8);

    private static Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (IsChange(args) && !HasRight(session, KeyAccess.ReadWrite, reply)) return Task.CompletedTask;
        if (args.Is(1, "LOAD"u8) && args.Count > 2) return LoadAsync(session, args, reply);
        if (args.Is(1, "DELETE"u8) && args.Count == 3)
            return ChangeAsync(session, StoredLibraries.Dropping(session.Login.Scope, args[2], mayBeGone: Repeats(session)), reply);

        if (args.Is(1, "LIST"u8)) return ListAsync(session, args, reply);
        if (args.Is(1, "DUMP"u8) && args.Count == 2) return DumpAsync(session, reply);
        if (args.Is(1, "RESTORE"u8) && args.Count is 3 or 4) return RestoreAsync(session, args, reply);
        if (args.Is(1, "STATS"u8) && args.Count == 2) return CountAsync(session, reply);
        if (args.Is(1, "KILL"u8) && args.Count == 2) return ScriptCommand.KillAsync(session, reply);
        if (!args.Is(1, "FLUSH"u8) || args.Count > 3)
            return FailAsync(reply, $"ERR unknown subcommand or wrong number of arguments for '{args.Text(1)}'. Try FUNCTION HELP.");

        return args.Count == 2 || args.Is(2, "SYNC"u8) || args.Is(2, "ASYNC"u8)
            ? KeepAsync(session, LibraryPolicy.Flush, [], reply)
            : FailAsync(reply, "ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
    }

    /// <summary>A client that sees a cluster sends a change to each shard. All but the first find it done, which is no error.</summary>
    private static bool Repeats(RedisSession session)
    {
        session.Login.Identify(out Grant grant);
        return session.SeesCluster(grant);
    }

    /// <summary>A function runs with the rights of its caller. So its author must have all those rights already (P13).</summary>
    private static bool HasRight(RedisSession session, KeyAccess toAllKeys, RespWriter reply)
    {
        session.Login.Identify(out Grant grant);
        if (!grant.HasEnded && grant.KeyRights.Allows(toAllKeys, [])) return true;
        reply.Error(toAllKeys == KeyAccess.Read
            ? "NOPERM reading the code of libraries requires the permission --admin, or --read for all keys"
            : "NOPERM changing libraries requires the permission --admin, or both --read and --write for all keys");
        return false;
    }

    private static Task LoadAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        for (int i = 2; i < args.Count - 1; i++)
            if (!args.Is(i, "REPLACE"u8)) return FailAsync(reply, $"ERR Unknown option given: {args.Text(i)}");

        LibraryPolicy policy = args.Count > 3 ? LibraryPolicy.Replace : Repeats(session) ? LibraryPolicy.Repeat : LibraryPolicy.Load;
        int last = args.Count - 1;
        return KeepAsync(session, policy, [args[last]], reply, repliesName: true);
    }

    private static async Task RestoreAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        LibraryPolicy? policy = args.Count == 3 || args.Is(3, "APPEND"u8) ? Repeats(session) ? LibraryPolicy.Repeat : LibraryPolicy.Append
            : args.Is(3, "REPLACE"u8) ? LibraryPolicy.Replace
            : args.Is(3, "FLUSH"u8) ? LibraryPolicy.Flush
            : null;
        await session.Host.Router.Yield(); // the payload may be large
        if (policy is null) reply.Error("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
        else if (Unpack(args[2], out ReadOnlyMemory<byte>[] texts) is { } error) reply.Error(error);
        else await KeepAsync(session, policy.Value, texts, reply).ConfigureAwait(false);
    }

    /// <summary>Reads the libraries of a payload. Returns the error, or null.</summary>
    private static RespError? Unpack(ReadOnlyMemory<byte> payload, out ReadOnlyMemory<byte>[] texts)
    {
        const int MaxBytes = 2 * StoredLibraries.MaxBytes; // the reader also counts its own work
        texts = [];
        if (payload.Length > MaxBytes) return StoredLibraries.TooMany;
        if (!RdbPayload.IsIntact(payload.Span)) return "ERR DUMP payload version or checksum are wrong";
        try
        {
            texts = [.. RdbPayload.ReadLibraries(payload, MaxBytes)];
            return null;
        }
        catch (RdbException wrong)
        {
            return $"ERR can not read the libraries of this payload: {wrong.Message}";
        }
    }

    private static async Task DumpAsync(RedisSession session, RespWriter reply)
    {
        if (await ReadAsync(session, withTexts: true, reply).ConfigureAwait(false) is { } stored)
            reply.Bulk(RdbPayload.WriteLibraries(Enumerable.Range(1, stored.Count - 1).Select(i => stored[i].ToArray())));
    }

    /// <summary>Compiles libraries and finds their functions at this node. The leader then only compares names.</summary>
    private static async Task KeepAsync(
        RedisSession session, LibraryPolicy policy, ReadOnlyMemory<byte>[] texts, RespWriter reply, bool repliesName = false)
    {
        List<LibraryEntry> entries = [];
        long bytes = 0; // of the entries; a short text can register much
        foreach (ReadOnlyMemory<byte> text in texts)
        {
            Script library = await ScriptLookup.CompileAsync(session, text, isLibrary: true).ConfigureAwait(false);
            RespError? error = Registration.Describe(library, out LibraryEntry entry);
            entries.Add(entry);
            error ??= (bytes += entry.EncodedBytes) > StoredLibraries.MaxIndexBytes ? StoredLibraries.TooMany
                : !session.Deadline.MayStart() ? "TRYAGAIN compiling the libraries took too long; nothing was changed"
                : null;
            if (error is null) continue;
            reply.Error(error);
            return;
        }

        string? name = repliesName ? entries[0].Name : null;
        await ChangeAsync(session, StoredLibraries.Keeping(session.Login.Scope, policy, entries, texts), reply, name).ConfigureAwait(false);
    }

    private static async Task ChangeAsync(RedisSession session, Invocation change, RespWriter reply, string? name = null)
    {
        session.Login.Identify(out Grant grant);
        Permit permit = grant.Present;
        if (!HasRight(session, KeyAccess.ReadWrite, reply)) return; // it may have ended while the node compiled
        CommandOperation done = await ScriptLookup.RunAsync(session, change, permit).ConfigureAwait(false);
        if (done.Error is { } error) reply.Error(error, done.IsUnknown);
        else if (name is null) reply.Ok();
        else reply.Bulk(name);
    }

    /// <summary>Returns the encoded entries, and perhaps each text. If it cannot, writes the error and returns null.</summary>
    private static async Task<RespArgs?> ReadAsync(RedisSession session, bool withTexts, RespWriter reply)
    {
        if (withTexts && !HasRight(session, KeyAccess.Read, reply)) return null;
        Invocation reading = StoredLibraries.Reading(session.Login.Scope, withTexts);
        CommandOperation read = await ScriptLookup.RunAsync(session, reading).ConfigureAwait(false);
        await session.Host.Router.Yield(); // the reply may be large
        if (read.Error is null) return Replies.ToArgs(read.Result.Value);
        reply.Error(read.Error);
        return null;
    }

    private static Task ListAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        (bool withCode, int patternAt) = (false, 0);
        for (int i = 2; i < args.Count; i++)
        {
            if (!withCode && args.Is(i, "WITHCODE"u8)) withCode = true;
            else if (patternAt == 0 && args.Is(i, "LIBRARYNAME"u8)) patternAt = ++i;
            else return FailAsync(reply, $"ERR Unknown argument {args.Text(i)}");
        }

        if (patternAt == args.Count) return FailAsync(reply, "ERR library name argument was not given");
        return args[patternAt].Length > LibraryHead.MaxNameBytes
            ? FailAsync(reply, $"ERR a library name pattern must not be longer than {LibraryHead.MaxNameBytes} bytes")
            : ListAsync(session, patternAt > 0 ? args[patternAt] : "*"u8.ToArray(), withCode, reply);
    }

    private static async Task ListAsync(RedisSession session, ReadOnlyMemory<byte> pattern, bool withCode, RespWriter reply)
    {
        if (await ReadAsync(session, withCode, reply).ConfigureAwait(false) is not { } stored) return;
        (int, LibraryEntry)[] found = [.. LibraryEntry.ReadAll(stored.Span(0)).Index()
            .Where(one => Glob.IsMatch(pattern.Span, Encoding.ASCII.GetBytes(one.Item.Name), ignoresCase: true))];
        reply.Array(found.Length);
        foreach ((int index, LibraryEntry library) in found)
        {
            reply.Map(withCode ? 4 : 3);
            Write(reply, "library_name", library.Name, "engine", "LUA", "functions");
            reply.Array(library.Functions.Count);
            foreach (FunctionEntry function in library.Functions) Write(reply, function);
            if (!withCode) continue;
            reply.Bulk("library_code");
            reply.Bulk(stored.Span(1 + index));
        }
    }

    private static async Task CountAsync(RedisSession session, RespWriter reply)
    {
        if (await ReadAsync(session, withTexts: false, reply).ConfigureAwait(false) is not { } stored) return;
        IReadOnlyList<LibraryEntry> libraries = LibraryEntry.ReadAll(stored.Span(0));
        reply.Map(2);
        reply.Bulk("running_script");
        reply.Null(); // a shard answers a read only between two scripts
        reply.Bulk("engines");
        reply.Map(1);
        reply.Bulk("LUA");
        reply.Map(2);
        reply.Field("libraries_count", libraries.Count);
        reply.Field("functions_count", libraries.Sum(static library => library.Functions.Count));
    }

    private static void Write(RespWriter reply, FunctionEntry function)
    {
        reply.Map(3);
        Write(reply, "name", function.Name, "description");
        if (function.Description is null) reply.Null();
        else reply.Bulk(function.Description);
        reply.Bulk("flags");
        reply.Set(function.Flags.Count());
        foreach (string flag in function.Flags) reply.Status(Encoding.ASCII.GetBytes(flag));
    }

    private static void Write(RespWriter reply, params ReadOnlySpan<string> texts)
    {
        foreach (string text in texts) reply.Bulk(text);
    }

    private static Task FailAsync(RespWriter reply, string error)
    {
        reply.Error(error);
        return Task.CompletedTask;
    }
}
