using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Commands.Scripts.Functions;
using Gache.Node.Access;
using Gache.Node.Commands;
using Gache.Redis.Acl;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Redis.Scripts;

/// <summary>Finds the scripts of commands: in this node's cache, or among those that SCRIPT LOAD or FUNCTION LOAD has stored.</summary>
internal static class ScriptLookup
{
    /// <summary>Below this level, a leader would take an application's libraries and flushes for those of ordinary users (P13).</summary>
    public static ApplicationUse WithOwnCode { get; } = ApplicationUse.FromLevel(FeatureGates.OwnCode);

    /// <summary>Returns the script of a command if that takes no time; else null.</summary>
    public static Script? FindQuickly(ScriptCache cache, in Invocation command)
    {
        if (command.Row.Script == ScriptArgument.Function) return null;
        ReadOnlySpan<byte> given = command.Args.Span(1);
        if (command.Row.Script == ScriptArgument.Hash)
            return given.Length == Script.HashBytes ? cache.Find(command.Scope, given) : Script.Missing;

        return given.Length <= ScriptCache.SmallBytes ? cache.Load(command.Scope, given) : null;
    }

    /// <summary>Returns the script of a command, or one that has the error.</summary>
    public static async Task<Script> FindAsync(RedisSession session, Invocation command)
    {
        ScriptCache cache = session.Host.Scripts;
        if (FindQuickly(cache, command) is { } known) return known;
        if (command.Row.Script == ScriptArgument.Text) return await CompileAsync(session, command.Args[1]).ConfigureAwait(false);
        if (command.Row.Script == ScriptArgument.Function) return await FindLibraryAsync(session, command.Args[1]).ConfigureAwait(false);
        byte[] hash = Lower(command.Args.Span(1));
        CommandOperation read = await RunAsync(session, StoredScripts.Reading(session.Login.Scope, hash)).ConfigureAwait(false);
        if (read.Error is { } error) return error.IsTemporary ? Script.Failed(error) : Script.Missing;
        ReadOnlySpan<byte> rest = read.Result.Value.Span;
        if (Replies.TakeHead(ref rest) < 0) return Script.Missing;

        // Clients of a node without the cluster's key can write any text under that key.
        Script stored = await CompileAsync(session, read.Result.Value[^rest.Length..^2]).ConfigureAwait(false);
        return stored.Error is { IsTemporary: true } || stored.Hash.AsSpan().SequenceEqual(hash) ? stored : Script.Missing;
    }

    /// <summary>Compiles a script, but not on the socket's thread. It waits while other scripts hold the memory for that.</summary>
    public static async Task<Script> CompileAsync(RedisSession session, ReadOnlyMemory<byte> text, bool isLibrary = false)
    {
        await session.Host.Router.Yield();
        Script script = null!;
        if (!TryCompile()) await session.RetryForMemoryAsync(() => new(TryCompile())).ConfigureAwait(false);
        return script;

        bool TryCompile() => (script = session.Host.Scripts.Load(session.Login.Scope, text.Span, isLibrary)).Error != ScriptCache.Busy;
    }

    /// <summary>Executes a command on the stored scripts or libraries. Without a permit it is the node's own.</summary>
    public static Task<CommandOperation> RunAsync(RedisSession session, Invocation command, Permit? permit = null)
    {
        var options = new CallOptions(IsVersion3: false, Script.MaxBytes, session.Host.Settings.MaxReplyBytes);
        return session.CallAsync(permit ?? Grant.Open.Present, new CommandCall([command]) { Options = options });
    }

    /// <summary>Returns a hash in lower case.</summary>
    public static byte[] Lower(ReadOnlySpan<byte> hash)
    {
        byte[] lower = hash[..Math.Min(hash.Length, Script.HashBytes + 1)].ToArray();
        Ascii.ToLowerInPlace(lower, out _);
        return lower;
    }

    /// <summary>Returns true if two commands call the same function. One search serves both, if both had arrived before it.</summary>
    public static bool CallSameFunction(in Invocation one, in Invocation other) =>
        one.Row.Script == ScriptArgument.Function && other.Row.Script == ScriptArgument.Function
        && one.Args.Span(1).SequenceEqual(other.Args.Span(1));

    /// <summary>Reads which library has a function at present. The text follows only if this node has not compiled it.</summary>
    private static async Task<Script> FindLibraryAsync(RedisSession session, ReadOnlyMemory<byte> function, bool asText = false)
    {
        Scope scope = session.Login.Scope;
        CommandOperation read = await RunAsync(session, StoredLibraries.Finding(scope, function, asText)).ConfigureAwait(false);
        if (read.Error is { } error) return Script.Failed(error);
        ReadOnlyMemory<byte> found = Replies.ToArgs(read.Result.Value)[0];
        if (asText) return await CompileAsync(session, found, isLibrary: true).ConfigureAwait(false);
        return session.Host.Scripts.Find(scope, found.Span, isLibrary: true)
            ?? await FindLibraryAsync(session, function, asText: true).ConfigureAwait(false);
    }
}
