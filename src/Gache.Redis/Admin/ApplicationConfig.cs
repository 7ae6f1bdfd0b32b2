using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Applications;
using Gache.Node.Commands;
using Gache.Store;
using Gache.Store.Eviction;
using Gache.Store.Settings;

namespace Gache.Redis.Admin;

/// <summary>The settings as an application sees them. It can change only its own keyspace notifications.</summary>
internal static class ApplicationConfig
{
    private const int MaxLetters = 64;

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
        KeyEvents events = KeyEvents.None;
        if ((error ?? Read(args, grant.Name, out events)) is { } wrong)
        {
            reply.Error(wrong);
            return;
        }

        // Spring Session sends this at each start, and the same value needs no write.
        bool isStored = ApplicationTable.None.After(session.Host.Live.Stored).Find(grant.Application)?.Events == events;
        if (isStored && session.Host.FindApplication(grant.Application)?.Options.Events == events)
        {
            reply.Ok();
            return;
        }

        ChangedApplication changed = await session.Host.Node.Applications.ChangeAsync(
            new Operator(grant, grant.Present, session.Details.Address), grant.Name,
            present => new(present with { Options = present.Options with { Events = events } }, null)).ConfigureAwait(false);
        if (changed.Why is { } why) reply.Error(RedisErrors.Of(why), why.IsUnknown);
        else reply.Ok();
    }

    private static RespError? Read(in RespArgs args, string application, out KeyEvents events)
    {
        events = KeyEvents.None;
        if (args.Count < 4 || args.Count % 2 != 0) return CommandErrors.WrongCount("CONFIG|SET");
        if (args.Count > 4 || !args.Is(2, "NOTIFY-KEYSPACE-EVENTS"u8))
            return $"NOPERM User {application} has no permissions to change this setting: an application can set only {Events.Names[0]}";

        if (args.Span(3).Length > MaxLetters || KeyEventLetters.Parse(args.Text(3)) is not { } wanted)
            return ConfigChange.Failed(Events.Names[0], SettingTable.WrongEvents);

        events = wanted;
        return wanted.HasFlag(KeyEvents.Misses) ? ConfigChange.NoMisses : null;
    }
}
