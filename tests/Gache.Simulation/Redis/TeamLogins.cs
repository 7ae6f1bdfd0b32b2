using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Store;

namespace Gache.Simulation.Redis;

/// <summary>
/// An application gets a user that may only read, then a forbidden command, then a suspension (P13). Each change is checked at the
/// node that has confirmed it, on connections that logged in before it. A round ends at a change with an unknown outcome.
/// </summary>
internal sealed class TeamLogins(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private static readonly Operator Caller = new(Grant.Administrator, Grant.Administrator.Present, "operator");

    private bool isBusy;
    private int rounds;

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        if (isBusy || connection.Node.Host.Access is not { Rules: not null } || !random.Chance(0.3)) return;
        isBusy = true;
        (string name, bool? spreads) = ($"team{++rounds}", random.Chance(0.5) ? true : null);
        ApplicationChanges changes = connection.Node.Host.Node.Applications;
        if (await ChangeAsync(connection.Node, AddAsync).ConfigureAwait(false)) await PlayAsync(connection, name).ConfigureAwait(false);
        await ChangeAsync(connection.Node, async () => (await changes.RemoveAsync(Caller, name).ConfigureAwait(false)).IsComplete)
            .ConfigureAwait(false);
        isBusy = false;

        async Task<bool> AddAsync()
        {
            ChangedApplication added =
                await changes.AddAsync(Caller, name, PasswordOf(name), static one => one, spreads).ConfigureAwait(false);
            if (added is not { Why: null, Application.Id: var id }) return false;
            AccessUser reader = UserRules.New with { Scope = Scope.Of(id) };
            reader = UserRules.Apply(reader, ["on", ">secret", "%R~*", "+@all"], now: default).User!;
            return (await connection.Node.Host.Access!.ChangeAsync(all => (all.With($"{name}-reader", reader), null)).ConfigureAwait(false))
                .Why is null;
        }
    }

    private static string PasswordOf(string name) => $"{AccessToken.Prefix}{name}";

    private async Task PlayAsync(RedisSocket ordinary, string name)
    {
        RedisProcess node = ordinary.Node;
        (RedisSocket own, RedisSocket reader) = (new(redis, ordinary.Client, node, random), new(redis, ordinary.Client, node, random));
        (string ownLogin, string readerLogin, string key) = ($"AUTH {PasswordOf(name)}", $"AUTH {name}-reader secret", redis.NewKey());
        if ((await own.SendAsync(ownLogin).ConfigureAwait(false))[0].IsError) return;
        if ((await reader.SendAsync(readerLogin).ConfigureAwait(false))[0].IsError) return;
        await ordinary.SendAsync($"SET {key} ordinary PX 2000").ConfigureAwait(false);
        if ((await own.SendAsync($"SET {key} {name}").ConfigureAwait(false))[0].IsError) return;
        await IsRefusedAsync(reader, "a user that may only read", $"SET {key} reader", "FLUSHALL").ConfigureAwait(false);

        if (!await ConfigureAsync(static one => one with { Forbidden = ["getset", "strlen"] }).ConfigureAwait(false)) return;
        await IsRefusedAsync(own, "a forbidden command", $"GETSET {key} own", $"EVAL swap 1 {key} {key} own").ConfigureAwait(false);
        await IsRefusedAsync(reader, "a forbidden command of a user", $"STRLEN {key}").ConfigureAwait(false);
        RedisReply read = (await reader.SendAsync($"GET {key}").ConfigureAwait(false))[0];
        if (!read.IsError && (read.IsNull || read.Text != name))
            redis.World.Fail(new("the user of an application read a wrong value", $"{name} got {read} for {key}"));

        if (!await ConfigureAsync(static one => one with { IsSuspended = true }).ConfigureAwait(false)) return;
        await IsRefusedAsync(own, "a suspended application", $"GET {key}").ConfigureAwait(false);
        await IsRefusedAsync(reader, "the user of a suspended application", $"GET {key}").ConfigureAwait(false);
        await IsRefusedAsync(new(redis, ordinary.Client, node, random), "a suspended login", ownLogin, readerLogin).ConfigureAwait(false);
        redis.Count(RedisCounts.Suspensions);

        Task<bool> ConfigureAsync(Func<Application, Application> change) => ChangeAsync(node, async () =>
            (await node.Host.Node.Applications.ChangeAsync(Caller, name, one => new(change(one), null)).ConfigureAwait(false)).Why is null);
    }

    private async Task IsRefusedAsync(RedisSocket connection, string what, params string[] commands)
    {
        foreach (string command in commands)
        {
            if ((await connection.SendAsync(command).ConfigureAwait(false))[0] is { IsError: false } reply)
                redis.World.Fail(new($"{what} was served", $"{command} got {reply}"));
        }
    }

    /// <summary>Runs a change in a node, and returns true if it is confirmed. A node that dies never answers, so the wait ends.</summary>
    private Task<bool> ChangeAsync(RedisProcess node, Func<Task<bool>> change)
    {
        var over = new TaskCompletionSource<bool>();
        if (!node.Process.IsAlive) return Task.FromResult(false);
        node.Process.After(TimeSpan.Zero, () => redis.Launch(async () =>
        {
            bool isConfirmed = await change().ConfigureAwait(false);
            redis.World.Scheduler.After(TimeSpan.Zero, () => over.TrySetResult(isConfirmed));
        }));
        redis.World.Scheduler.After(TimeSpan.FromSeconds(20), () => over.TrySetResult(false));
        return over.Task;
    }
}
