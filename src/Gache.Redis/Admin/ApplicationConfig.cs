using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Commands;
using Gache.Store;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Redis.Admin;

/// <summary>The settings as an application sees them. It can change only its keyspace notifications, and repeat other values.</summary>
internal static class ApplicationConfig
{
    private const int MaxValueBytes = 64;

    private static readonly SettingRow Events = SettingTable.Of(SettingId.Events);

    /// <summary>Returns the rows of CONFIG GET, with the application's own values in place of the cluster's.</summary>
    public static IEnumerable<ConfigRow> RowsOf(RedisSession session, IEnumerable<ConfigRow> ofCluster)
    {
        (RedisHost host, int id) = (session.Host, session.Application);
        ConfigRow[] own =
        [
            new(Events.Names[0], KeyEventLetters.Of(host.FindApplication(id)?.Options.Events ?? KeyEvents.None)),
            new("maxmemory", $"{MemoryLimitOf(host, id)}"),
            new("maxclients", $"{host.MaxConnectionsOf(id)}"),
            new(ConfigTable.Policy, PolicyOf(host, id)),
        ];
        return ofCluster.ExceptBy(own.Select(static row => row.Name), static row => row.Name).Concat(own);
    }

    /// <summary>Returns the most memory that an application's keys may have in this node's shard, in bytes.</summary>
    public static long MemoryLimitOf(RedisHost host, int application) =>
        host.FindApplication(application) is { Options.MaxBytes: > 0 and var quota } ? quota : host.Shard?.Status.MaxStoreBytes ?? 0;

    /// <summary>Returns the <c>maxmemory-policy</c> of an application.</summary>
    public static string PolicyOf(RedisHost host, int application) =>
        host.FindApplication(application)?.Options.Evict?.Policy ?? CacheKeys.NoPolicy;

    /// <summary>Answers CONFIG SET.</summary>
    public static async Task SetAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        RespError? error = session.Login.Identify(out Grant grant);
        KeyEvents? wanted = null;
        if ((error ?? Read(session, args, grant.Name, out wanted)) is { } wrong)
        {
            reply.Error(wrong);
            return;
        }

        // Spring Session sends this at each start, and the same value needs no write.
        bool isStored = ApplicationTable.None.After(session.Host.Live.Stored).Find(grant.Application)?.Events == wanted;
        if (wanted is not { } events || (isStored && session.Host.FindApplication(grant.Application)?.Options.Events == events))
        {
            reply.Ok();
            return;
        }

        if (session.Login.ErrorOfRoleOrOwner(Rights.Admin) is { } refused)
        {
            reply.Error(refused);
            return;
        }

        ChangedApplication changed = await session.Host.Node.Applications.ChangeAsync(
            new Operator(grant, grant.Present, session.Details.Address), session.Host.FindApplication(grant.Application)?.Name ?? "",
            present => new(present with { Options = present.Options with { Events = events } }, null)).ConfigureAwait(false);
        if (changed.Why is { } why) reply.Error(RedisErrors.Of(why), why.IsUnknown);
        else reply.Ok();
    }

    /// <summary>Reads the names and values. The events are null if the command does not name them. Returns the error, or null.</summary>
    private static RespError? Read(RedisSession session, in RespArgs args, string user, out KeyEvents? events)
    {
        events = null;
        if (args.Count < 4 || args.Count % 2 != 0) return CommandErrors.WrongCount("CONFIG|SET");
        ConfigRow[] rows = [.. RowsOf(session, ConfigTable.RowsOf(session))];
        for (int i = 2; i < args.Count; i += 2)
        {
            string? value = args.Span(i + 1).Length <= MaxValueBytes ? args.Text(i + 1).Trim() : null;
            string name = args.Span(i).Length <= MaxValueBytes ? args.Text(i).ToLowerInvariant() : "";
            if (name == Events.Names[0])
            {
                if (events is not null) return ConfigChange.Failed(name, "duplicate parameter");
                events = value is null ? null : KeyEventLetters.Parse(value);
                if (events is null) return ConfigChange.Failed(name, SettingTable.WrongEvents);
                if (events.Value.HasFlag(KeyEvents.Misses)) return ConfigChange.NoMisses;
            }
            else if (value is null || !Array.Exists(rows, row => row.Name == name && ConfigChange.AreSame(value, row.Value)))
            {
                return $"NOPERM User {user} has no permissions to change this setting: an application can change only {Events.Names[0]}. "
                    + "The operator changes its limits with gache app set";
            }
        }

        return null;
    }
}
