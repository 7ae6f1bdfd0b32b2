using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Store.Eviction;

namespace Gache.Simulation.Redis;

/// <summary>
/// Two applications and an ordinary user write the same names, and flush (P13). Each value names its writer, so a read shows a leak.
/// An application's keys are lost only by its own flush, although it fills its quota and has a cache beside them.
/// Sometimes one is removed, and another takes its place.
/// </summary>
internal sealed class Tenants(RedisWorld redis, SeededRandom random) : IRedisWorkload
{
    private const int QuotaBytes = 8 << 10;
    private const int CacheDatabase = 5;
    private const int OrdinaryDatabase = 2; // no other workload flushes it

    private readonly Tenant[] tenants = [new("shop"), new("blog")];
    private readonly TenantCode code = new(redis, random);

    /// <inheritdoc/>
    public async Task ActAsync(RedisSocket connection, int focus)
    {
        Tenant tenant = random.Pick(tenants);
        if (tenant.IsBusy || connection.Node.Host.Access is not { Rules: not null }) return;
        tenant.IsBusy = true;
        if (tenant.State != TenantState.Added) await ChangeAsync(tenant, connection.Node).ConfigureAwait(false);
        else if (random.Chance(0.03)) tenant.State = TenantState.Leaving;
        else if (redis.Connect(connection.Client) is { Node.Host.Access.Rules: not null } own)
            await UseAsync(tenant, own, connection).ConfigureAwait(false);

        tenant.IsBusy = false;
    }

    private static Application Limit(Application one) =>
        one with { Options = one.Options with { MaxBytes = QuotaBytes, Evict = CacheKeys.ParseTyped($"db{CacheDatabase}", out _) } };

    /// <summary>Adds or removes an application. A node that dies never answers, so the wait has an end.</summary>
    private async Task ChangeAsync(Tenant tenant, RedisProcess node)
    {
        var over = new TaskCompletionSource();
        node.Process.After(TimeSpan.Zero, () => redis.Launch(async () =>
        {
            ApplicationChanges changes = node.Host.Node.Applications;
            var caller = new Operator(Grant.Administrator, Grant.Administrator.Present, "operator");
            if (tenant.State == TenantState.Missing)
            {
                bool? spreads = (tenant.Generation + Array.IndexOf(tenants, tenant)) % 2 == 1 ? true : null;
                ChangedApplication added =
                    await changes.AddAsync(caller, tenant.Name, tenant.Password, Limit, spreads).ConfigureAwait(false);
                if (added.Application is not null && !over.Task.IsCompleted) tenant.State = TenantState.Added;
            }
            else if (await changes.RemoveAsync(caller, tenant.Name).ConfigureAwait(false) is var (isComplete, why)
                && (isComplete || why == ApplicationChanges.Unknown) && !over.Task.IsCompleted)
            {
                (tenant.State, tenant.Kept) = (TenantState.Missing, []);
                tenant.Generation++;
            }

            over.TrySetResult();
        }));
        redis.World.Scheduler.After(TimeSpan.FromSeconds(20), () => over.TrySetResult());
        await over.Task.ConfigureAwait(false);
    }

    private async Task UseAsync(Tenant tenant, RedisSocket own, RedisSocket ordinary)
    {
        // A node may not know the application yet. The connection then has the login that it had before.
        if ((await own.SendAsync($"AUTH {tenant.Name} {tenant.Password}").ConfigureAwait(false))[0].IsError) return;
        (string shared, string fresh) = ($"{random.Pick(redis.Keys)}tenant", redis.NewKey());
        await ordinary.SendAsync("MULTI", $"SELECT {OrdinaryDatabase}", $"SET {shared} ordinary", "SELECT 0", "EXEC").ConfigureAwait(false);
        RedisReply[] replies = await own.SendAsync(
            $"SELECT {OrdinaryDatabase}", $"GETSET {shared} {tenant.Name}",
            $"RPUSH {fresh} {redis.NewValue()} {redis.NewValue()} a b c d e f",
            $"SET {redis.NewKey()} v PX {1 + random.Next(2_000)}").ConfigureAwait(false);
        if (!replies[0].IsExecuted) return;
        if (replies[1] is { IsExecuted: true, IsError: false, IsNull: false } old && old.Text != tenant.Name)
            redis.World.Fail(new("an application saw a foreign key", $"{tenant.Name} got {old} for {shared}"));

        if (replies[2].IsError && $"{replies[2]}".Contains("OOM", StringComparison.Ordinal)) redis.Count(RedisCounts.QuotaRefusals);
        await own.SendAsync($"SELECT {CacheDatabase}", $"SET {redis.NewKey()} {redis.NewValue()}", $"SELECT {OrdinaryDatabase}")
            .ConfigureAwait(false);
        if (replies[2] is { IsExecuted: true, IsError: false }) tenant.Kept?.Add(fresh);
        await WriteAsBatchAsync(tenant, own, shared).ConfigureAwait(false);
        if (tenant.Kept is [_, ..] kept && random.Pick(kept) is var key
            && (await own.SendAsync($"EXISTS {key}").ConfigureAwait(false))[0] is { IsExecuted: true, IsError: false } exists)
        {
            redis.Count(RedisCounts.ApplicationChecks);
            if (exists.Number != 1) redis.World.Fail(new("an application lost a key", $"{tenant.Name} lacks {key}"));
        }

        if (random.Chance(0.4)) await code.UseAsync(tenant.Name, own, ordinary).ConfigureAwait(false);
        if (!random.Chance(0.15)) return;
        RedisReply flush = (await own.SendAsync(random.Pick(["FLUSHDB", "FLUSHALL"])).ConfigureAwait(false))[0];
        if (flush.IsUnknown) tenant.Kept = null; // it may still come
        else if (!flush.IsError) tenant.Kept?.Clear();
    }

    /// <summary>Writes as an HTTP client does. All applications count the same session, so one could release another's answers.</summary>
    private async Task WriteAsBatchAsync(Tenant tenant, RedisSocket own, string shared)
    {
        if (own.Node.Host.Access?.Rules?.Find(tenant.Password)?.Scope is not { } scope) return;
        (string fresh, int database) = (redis.NewKey(), scope.DatabaseOf(OrdinaryDatabase));
        string id = $"gache:00000000000000000001:{++tenant.Writes}:{tenant.Writes}";
        RedisReply[] replies = await own.SendAsBatchAsync(
        [
            $"SET {shared} {tenant.Name} {database} {id}", $"SET {fresh} {redis.NewValue()} {database} once",
            $"SET {redis.NewKey()} {redis.NewValue()} {scope.DatabaseOf(CacheDatabase)} once",
        ]).ConfigureAwait(false);
        if ($"{replies[0]}".Contains("REUSED", StringComparison.Ordinal))
            redis.World.Fail(new("an application met a foreign Idempotency-Key", $"{tenant.Name} with {id}"));
        if (replies[1] is not { IsExecuted: true, IsError: false }) return;
        redis.Count(RedisCounts.PlainApplicationWrites);
        tenant.Kept?.Add(fresh);
    }

    private enum TenantState
    {
        Missing,
        Added,
        Leaving,
    }

    private sealed class Tenant(string stem)
    {
        /// <summary>Each round has a new name, because a change with an unknown outcome may still come.</summary>
        public string Name => $"{stem}{Generation}";

        public string Password => $"{AccessToken.Prefix}{Name}";

        public int Generation { get; set; }

        public int Writes { get; set; }

        public TenantState State { get; set; }

        public bool IsBusy { get; set; }

        /// <summary>The keys that must exist; null if that is not known.</summary>
        public List<string>? Kept { get; set; } = [];
    }
}
