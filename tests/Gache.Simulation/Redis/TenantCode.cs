using System.Text;
using Gache.Commands.Scripts;

namespace Gache.Simulation.Redis;

/// <summary>
/// Applications load a library of the same name, whose function names its owner (P13). Each keeps its own through failovers, slot moves
/// and the flushes of others. No other scope finds that function, or a script that the application has loaded.
/// </summary>
internal sealed class TenantCode(RedisWorld redis, SeededRandom random)
{
    private const string Call = "FCALL_RO owner 0";

    private readonly HashSet<string> withLibrary = [];
    private (string Owner, string Hash)? lastScript;

    /// <summary>Returns the text of an application's library.</summary>
    public static string LibraryOf(string owner) => "#!lua name=tenant\n"
        + $"redis.register_function{{function_name='owner', flags={{'no-writes'}}, callback=function() return '{owner}' end}}";

    /// <summary>Uses the code of an application, whose connection has logged in.</summary>
    public async Task UseAsync(string name, RedisSocket own, RedisSocket ordinary)
    {
        if (random.Chance(0.3) && !(await own.SendAsync($"FUNCTION LOAD REPLACE {name}").ConfigureAwait(false))[0].IsError)
            withLibrary.Add(name);

        RedisReply called = (await own.SendAsync(Call).ConfigureAwait(false))[0];
        if (called.IsError ? IsNotFound(called) && withLibrary.Contains(name) : called.Text != name)
            redis.World.Fail(new("an application lost its function", $"{name} got {called}"));

        if (!called.IsError) redis.Count(RedisCounts.ApplicationFunctions);
        if ((await ordinary.SendAsync(Call).ConfigureAwait(false))[0] is { IsError: false } leaked)
            redis.World.Fail(new("a user called an application's function", $"it got {leaked}"));

        if (lastScript is var (owner, hash))
        {
            RedisReply found = (await (owner == name ? ordinary : own).SendAsync($"SCRIPT EXISTS {hash}").ConfigureAwait(false))[0];
            if (!found.IsError && found.Items()[0].Number != 0) redis.World.Fail(new("a foreign script was found", $"{owner} loaded it"));
        }

        // Below the level of an application's own code, all scopes share their scripts. No application is in one slot there.
        string text = $"return'{name}'";
        await own.SendAsync(random.Pick([$"SCRIPT LOAD {text}", $"SCRIPT LOAD {text}", "SCRIPT FLUSH", "INFO"])).ConfigureAwait(false);
        if (own.Node.Host.Access?.Rules?.FindApplication(name)?.Scope.Slot is not null)
            lastScript = (name, Encoding.ASCII.GetString(Script.HashOf(Encoding.ASCII.GetBytes(text))));
    }

    private static bool IsNotFound(RedisReply reply) => reply.Wire.Contains("Function not found", StringComparison.Ordinal);
}
