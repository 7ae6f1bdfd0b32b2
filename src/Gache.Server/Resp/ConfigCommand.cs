using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Channels;
using Gache.Node.Sessions;
using Gache.Store;
using Gache.Store.Settings;

namespace Gache.Server.Resp;

/// <summary>Answers CONFIG with the settings that clients and tools ask for.</summary>
internal static class ConfigCommand
{
    private static readonly RespError OnlyGetAndSet = new(
        ErrorKind.UnsupportedSetting,
        "ERR CONFIG has only GET and SET here: a setting is stored at once, and /metrics shares the counters");

    /// <summary>Answers all subcommands but SET, which <see cref="ConfigChange"/> has.</summary>
    public static void Answer(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (args.Is(1, "REWRITE"u8) || args.Is(1, "RESETSTAT"u8)) reply.Error(OnlyGetAndSet);
        else if (!args.Is(1, "GET"u8)) reply.Error(RedisCommands.UnknownSubcommand(args));
        else if (args.Count == 2) reply.Error(CommandErrors.WrongCount("CONFIG|GET"));
        else Get(session, args, reply);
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
        SettingValues values = server.Live.Values;
        session.Login.Identify(out Grant grant);
        yield return ("databases", Text(Store.Databases.Count));
        string isCluster = session.SeenAs(grant).IsCluster ? "yes" : "no";
        yield return ("replica-read-only", isCluster); // a node that appears as one server forwards each write
        yield return ("slave-read-only", isCluster);
        yield return ("timeout", "0");
        yield return ("save", "");
        yield return ("appendonly", "yes");
        yield return ("appendfsync", "always");
        yield return ("port", server.AdvertisedPort);
        yield return ("cluster-enabled", isCluster);
        yield return ("maxclients", Text(server.MaxClients));
        if (grant.For(Rights.Observe) is not null) yield return ("maxmemory", Text(server.Shard?.Status.MaxStoreBytes ?? 0));
        yield return ("maxmemory-policy", server.Settings.EvictionPolicy);
        yield return ("notify-keyspace-events", KeyspaceEvents.LettersOf(values.Events));
        yield return ("busy-reply-threshold", Text((long)values.MaxCommandTime.TotalMilliseconds));
        yield return ("lua-time-limit", Text((long)values.MaxCommandTime.TotalMilliseconds));
        yield return ("proto-max-bulk-len", Text(server.Settings.MaxValueBytes));
        yield return ("max-key-len", Text(Databases.MaxNameBytes(0, takesLongKeys: !server.Settings.Levels.IsAnyBelowFifth)));
        yield return ("slowlog-log-slower-than", Text(values.SlowLogMicroseconds));
        yield return ("slowlog-max-len", Text(values.SlowLogLength));
        yield return ("tracking-table-max-keys", Text(values.MaxTrackedKeys));
        yield return ("latency-monitor-threshold", "0");
        yield return ("latency-tracking", "no");
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
