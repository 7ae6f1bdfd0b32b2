using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Node.Commands;
using Gache.Node.Sessions;

namespace Gache.Server.Resp;

/// <summary>Answers CONFIG with the settings that clients and tools ask for.</summary>
internal static class ConfigCommand
{
    /// <summary>Answers the command.</summary>
    public static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (args.Is(1, "SET"u8) && args.Count == 4 && args.Is(2, "notify-keyspace-events"u8)) SetEvents(session, args.Text(3), reply);
        else if (args.Is(1, "SET"u8) && args.Is(2, "maxmemory-policy"u8))
            reply.Error("ERR gache never evicts keys: its policy is noeviction. Give keys a time to live instead");
        else if (args.Is(1, "SET"u8) || args.Is(1, "REWRITE"u8) || args.Is(1, "RESETSTAT"u8))
            reply.Error("ERR CONFIG has only GET here, and SET for notify-keyspace-events: gache has options (gache --help)");
        else if (!args.Is(1, "GET"u8)) reply.Error(RedisCommands.UnknownSubcommand(args));
        else if (args.Count == 2) reply.Error(CommandErrors.WrongCount("CONFIG|GET"));
        else Get(session, args, reply);
    }

    /// <summary>Libraries turn keyspace notifications on by themselves. The setting holds for this node, until it stops.</summary>
    private static void SetEvents(RedisSession session, string letters, RespWriter reply)
    {
        session.Login.Identify(out Grant grant);
        if (grant.For(Rights.Admin) is null) reply.Error(RedisErrors.Of(Refused.OfRole(grant, Rights.Admin)));
        else if (KeyspaceEvents.Parse(letters) is not { } events) reply.Error("ERR Invalid event class character. Use 'Ag$lshzxeKEtmdn'.");
        else
        {
            session.Server.Channels.Events = events;
            reply.Ok();
        }
    }

    private static void Get(RedisSession session, RespArgs args, RespWriter reply)
    {
        (string Name, string Value)[] found = [.. SettingsOf(session).Where(setting => IsNamed(Encoding.ASCII.GetBytes(setting.Name)))];
        reply.Map(found.Length);
        foreach ((string name, string value) in found)
        {
            reply.Bulk(name);
            reply.Bulk(value);
        }

        bool IsNamed(byte[] name) => Enumerable.Range(2, args.Count - 2).Any(i => Glob.IsMatch(args.Span(i), name, ignoresCase: true));
    }

    private static IEnumerable<(string Name, string Value)> SettingsOf(RedisSession session)
    {
        RedisServer server = session.Server;
        TimeSpan slow = server.Settings.SlowRequest;
        session.Login.Identify(out Grant grant);
        yield return ("databases", Text(Store.Databases.Count));
        yield return ("replica-read-only", "yes");
        yield return ("slave-read-only", "yes");
        yield return ("timeout", "0");
        yield return ("save", "");
        yield return ("appendonly", "yes");
        yield return ("appendfsync", "always");
        yield return ("port", server.AdvertisedPort);
        yield return ("cluster-enabled", session.SeenAs(grant).IsCluster ? "yes" : "no");
        yield return ("maxclients", Text(server.MaxClients));
        if (grant.For(Rights.Observe) is not null) yield return ("maxmemory", Text(server.Shard?.Status.MaxStoreBytes ?? 0));
        yield return ("maxmemory-policy", "noeviction");
        yield return ("notify-keyspace-events", server.Channels.Events.Letters);
        yield return ("proto-max-bulk-len", Text(server.Settings.MaxValueBytes));
        yield return ("slowlog-log-slower-than", Text(slow == TimeSpan.Zero ? -1 : (long)slow.TotalMicroseconds));
        yield return ("slowlog-max-len", Text(SlowLog.MaxEntries));
        yield return ("latency-monitor-threshold", "0");
        yield return ("latency-tracking", "no");
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
