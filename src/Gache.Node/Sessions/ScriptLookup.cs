using System.Text;
using Gache.Commands;
using Gache.Commands.Scripts;
using Gache.Node.Access;
using Gache.Node.Commands;

namespace Gache.Node.Sessions;

/// <summary>Finds the scripts of commands: in this node's cache, or among those that SCRIPT LOAD has stored.</summary>
internal static class ScriptLookup
{
    /// <summary>Returns the script of a command if that takes no time; else null.</summary>
    public static Script? FindQuickly(ScriptCache cache, in Invocation command)
    {
        ReadOnlySpan<byte> given = command.Args.Span(1);
        if (command.Row.Script == ScriptArgument.Hash) return given.Length == Script.HashBytes ? cache.Find(given) : Script.Missing;
        return given.Length <= ScriptCache.SmallBytes ? cache.Load(given) : null;
    }

    /// <summary>Returns the script of a command, or one that has the error.</summary>
    public static async Task<Script> FindAsync(RedisSession session, Invocation command)
    {
        ScriptCache cache = session.Host.Scripts;
        if (FindQuickly(cache, command) is { } known) return known;
        if (command.Row.Script == ScriptArgument.Text) return await CompileAsync(session, command.Args[1]).ConfigureAwait(false);
        byte[] hash = Lower(command.Args.Span(1));
        CommandOperation read = await RunAsync(session, StoredScripts.Reading(hash)).ConfigureAwait(false);
        if (read.Error is { } error) return CommandErrors.IsTemporary(error) ? Script.Failed(error) : Script.Missing;
        ReadOnlySpan<byte> rest = read.Result.Value.Span;
        if (Replies.TakeHead(ref rest) < 0) return Script.Missing;

        // Clients of a node without the cluster's key can write any text under that key.
        Script stored = await CompileAsync(session, read.Result.Value[^rest.Length..^2]).ConfigureAwait(false);
        return stored.Error == ScriptCache.Busy || stored.Hash.AsSpan().SequenceEqual(hash) ? stored : Script.Missing;
    }

    /// <summary>Compiles a script, but not on the socket's thread.</summary>
    public static async Task<Script> CompileAsync(RedisSession session, ReadOnlyMemory<byte> text)
    {
        await session.Host.Router.Yield();
        return session.Host.Scripts.Load(text.Span);
    }

    /// <summary>Executes a command on the stored scripts.</summary>
    public static Task<CommandOperation> RunAsync(RedisSession session, Invocation command)
    {
        var options = new CallOptions(IsVersion3: false, Script.MaxBytes, session.Host.Settings.MaxReplyBytes);
        return session.CallAsync(Grant.Open.Present, new CommandCall([command]) { Options = options });
    }

    /// <summary>Returns a hash in lower case.</summary>
    public static byte[] Lower(ReadOnlySpan<byte> hash)
    {
        byte[] lower = hash[..Math.Min(hash.Length, Script.HashBytes + 1)].ToArray();
        Ascii.ToLowerInPlace(lower, out _);
        return lower;
    }
}
