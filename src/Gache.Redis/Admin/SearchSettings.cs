using System.Globalization;
using System.Text;
using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Store.Settings;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Admin;

/// <summary>The settings of RediSearch, for <c>FT.CONFIG</c>, <c>CONFIG</c> and a redis.conf.</summary>
/// <remarks>Three are obeyed. The others that would change results keep their value. The rest is tuning, which is only stored.</remarks>
internal static class SearchSettings
{
    private const string Prefix = "search-";
    private const string Unlimited = "unlimited";

    /// <summary>A search without LIMIT returns this many results.</summary>
    private const int LeastMaxResults = 10;

    private static readonly AclCommand ConfigSet = AclCommand.Find("config|set")!;

    private static readonly (string Option, SettingRow Row)[] Obeyed =
    [
        ("DEFAULT_DIALECT", new(SettingId.SearchDialect, [$"{Prefix}default-dialect"], values => values.SearchDialect, ParseDialect)),
        ("MAXSEARCHRESULTS", Results(SettingId.MaxSearchResults, "max-search-results", values => values.MaxSearchResults)),
        ("MAXAGGREGATERESULTS", Results(SettingId.MaxAggregateResults, "max-aggregate-results", values => values.MaxAggregateResults)),
    ];

    /// <summary>The position gives the id in the log, so add only at the end. An option of null is the name in upper case.</summary>
    private static readonly (string Name, string? Option, string Default, bool IsFixed)[] Others =
    [
        Fixed("min-prefix", "2", "MINPREFIX"), Fixed("min-stem-len", "4", "MINSTEMLEN"), Fixed("default-scorer", "BM25STD"),
        Fixed("bm25std-tanh-factor", "4"), Fixed("multi-text-slop", "100"), Fixed("ext-load", "", "EXTLOAD"),
        Fixed("friso-ini", "", "FRISOINI"), Fixed("enable-unstable-features", "no"), Fixed("cursor-max-idle", "300000"),

        // In RediSearch these four cut results off. A result of gache is always complete, or an error.
        Tuning("timeout", "500"), Tuning("on-timeout", "fail"), Tuning("on-oom", "fail"),
        Tuning("max-prefix-expansions", "200", "MAXPREFIXEXPANSIONS"),

        Tuning("workers", "0"), Tuning("min-operation-workers", "4"), Tuning("workers-priority-bias-threshold", "1"),
        Tuning("threads", "20", "SEARCH_THREADS"), Tuning("io-threads", "1", "SEARCH_IO_THREADS"), Tuning("conn-per-shard", "0"),
        Tuning("topology-validation-timeout", "30000"), Tuning("cursor-reply-threshold", "1"), Tuning("index-cursor-limit", "128"),
        Tuning("no-gc", "no", "NOGC"), Tuning("gc-scan-size", "100", "GCSCANSIZE"), Tuning("fork-gc-run-interval", "30"),
        Tuning("fork-gc-retry-interval", "5"), Tuning("fork-gc-clean-threshold", "100"),
        Tuning("fork-gc-sleep-before-exit", "0", "FORKGC_SLEEP_BEFORE_EXIT"), Tuning("max-doctablesize", "1000000", "MAXDOCTABLESIZE"),
        Tuning("no-mem-pools", "no"), Tuning("raw-docid-encoding", "no"), Tuning("partial-indexed-docs", "no"),
        Tuning("union-iterator-heap", "20"), Tuning("vss-max-resize", "0"), Tuning("tiered-hnsw-buffer-limit", "1024"),
        Tuning("min-phonetic-term-len", "3"), Tuning("bg-index-sleep-gap", "100"), Tuning("indexer-yield-every-ops", "1000"),
        Tuning("_bg-index-mem-pct-thr", "100"), Tuning("_bg-index-oom-pause-time", "0"), Tuning("_free-resource-on-thread", "yes"),
        Tuning("_numeric-compress", "no"), Tuning("_numeric-ranges-parents", "0"), Tuning("_print-profile-clock", "yes"),
        Tuning("_prioritize-intersect-union-children", "no"),
    ];

    /// <summary>The row of the table.</summary>
    public static RedisCommand Command { get; } = new(
        "FT.CONFIG", CommandGroup.Search, "operation name [value]", -3, "returns (`GET`, `HELP`) or changes (`SET`) a setting of search")
    {
        Applications = ForApplications,
        Later = AnswerAsync,
    };

    /// <summary>Returns all settings under the names of Redis 8.</summary>
    /// <param name="stored">Has the values of the tuning.</param>
    public static IEnumerable<SettingRow> Rows(ClusterSettings stored) => Options(stored).Select(static one => one.Row);

    private static IEnumerable<(string Option, SettingRow Row)> Options(ClusterSettings stored) => Obeyed.Concat(Others.Select((one, i) => (
        one.Option ?? one.Name.Replace('-', '_').ToUpperInvariant(),
        new SettingRow(
            SettingId.FirstOfSearch + i, [Prefix + one.Name], _ => stored.TextOf(SettingId.FirstOfSearch + i) ?? one.Default,
            text => one.IsFixed ? ParseFixed(text, one.Default) : ParseTuning(text, one.Default)))));

    private static async Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        bool isSet = args.Is(1, "SET"u8), isHelp = args.Is(1, "HELP"u8);
        string name = args.Is(2, "MAXEXPANSIONS"u8) ? "MAXPREFIXEXPANSIONS" : args.Text(2);
        (string Option, SettingRow Row)[] found =
        [
            .. Options(session.Host.Live.Known.Cluster)
                .Where(one => (name == "*" && !isSet) || one.Option.Equals(name, StringComparison.OrdinalIgnoreCase)),
        ];
        if (!isSet && !isHelp && !args.Is(1, "GET"u8)) reply.Error("ERR FT.CONFIG supports only GET, SET and HELP");
        else if (args.Count != (isSet ? 4 : 3)) reply.Error(CommandErrors.WrongCount("FT.CONFIG"));
        else if (!isSet) Write(found, session.Host.Live.Values, isHelp, reply);
        else if (found is not [var only]) reply.Error("Invalid option");
        else if (session.Login.Scope.IsApplication) AnswerApplication(only.Row, args.Text(3), session.Host.Live.Values, reply);
        else if (IsObeyed(only.Row) && ErrorOfConfigSet(session) is { } forbidden)
        {
            // Libraries send the value that they expect at each start. Nothing is stored for that, so the option still counts.
            if (IsInForce(only.Row, args.Text(3), session.Host.Live.Values)) reply.Ok();
            else reply.Error(forbidden);
        }
        else
        {
            var change = RespArgs.Of("CONFIG"u8.ToArray(), args[1], Encoding.ASCII.GetBytes(only.Row.Names[0]), args[3]);
            await ConfigChange.AnswerAsync(session, change, reply).ConfigureAwait(false);
        }
    }

    /// <summary>An application changes no setting of the cluster. Tuning has no effect, and libraries set it at each start.</summary>
    private static void AnswerApplication(SettingRow row, string text, SettingValues values, RespWriter reply)
    {
        if (row.Read(text.Trim(), out _) is { } wrong) reply.Error($"ERR {row.Names[0]}: {wrong}");
        else if (!IsObeyed(row) || IsInForce(row, text, values)) reply.Ok();
        else reply.Error($"NOPERM {row.Names[0]} counts for the whole cluster. Use DIALECT or LIMIT in the query, or ask the operator");
    }

    private static bool IsObeyed(SettingRow row) => Array.Exists(Obeyed, one => one.Row.Id == row.Id);

    /// <summary>An obeyed setting changes the results of all users, so <c>FT.CONFIG</c> must be no way around an ACL rule.</summary>
    private static string? ErrorOfConfigSet(RedisSession session) => session.Login.Identify(out Grant grant)
        ?? (grant.FindForbidden([ConfigSet]) is null ? null : AclDenial.OfCommand(ConfigSet.Name).ToError(grant.Name));

    private static bool IsInForce(SettingRow row, string text, SettingValues values) =>
        row.Read(text.Trim(), out ClusterSettings change) is null && Equals(row.Show(values.With(change)), row.Show(values));

    private static void Write((string Option, SettingRow Row)[] options, SettingValues values, bool isHelp, RespWriter reply)
    {
        if (reply.IsVersion3) reply.Map(options.Length);
        else reply.Array(options.Length);
        foreach ((string option, SettingRow row) in options)
        {
            if (!reply.IsVersion3) reply.Array(isHelp ? 5 : 2);
            reply.Bulk(option);
            if (isHelp)
            {
                if (reply.IsVersion3) reply.Map(2);
                reply.Bulk("Description");
                reply.Bulk($"the setting {row.Names[0]} of CONFIG");
                reply.Bulk("Value");
            }

            string value = string.Create(CultureInfo.InvariantCulture, $"{row.Show(values)}");
            if (value.Length == 0) reply.Null();
            else reply.Bulk(value switch { "-1" => Unlimited, "yes" => "true", "no" => "false", _ => value });
        }
    }

    private static (string, string?, string, bool) Fixed(string name, string value, string? option = null) => (name, option, value, true);

    private static (string, string?, string, bool) Tuning(string name, string value, string? option = null) => (name, option, value, false);

    private static SettingRow Results(SettingId id, string name, Func<SettingValues, object?> show) =>
        new(id, [Prefix + name], show, ParseResults);

    private static ParsedSetting ParseResults(string text) =>
        text.Equals(Unlimited, StringComparison.OrdinalIgnoreCase) ? new(-1)
        : long.TryParse(text, CultureInfo.InvariantCulture, out long most) && most is < 0 or >= LeastMaxResults ? new(Math.Max(-1, most))
        : new(Error: $"argument must be at least {LeastMaxResults}, or -1 for no limit");

    private static ParsedSetting ParseDialect(string text) =>
        text is [>= '1' and <= '4' and var digit] ? new(digit - '0') : new(Error: "argument must be between 1 and 4 inclusive");

    private static ParsedSetting ParseFixed(string text, string kept) => Normalize(text).Equals(kept, StringComparison.OrdinalIgnoreCase)
        ? default
        : new(Error: $"gache supports only the value '{kept}'");

    private static ParsedSetting ParseTuning(string text, string usual) => (usual, Normalize(text)) switch
    {
        ("yes" or "no", var value) => value is "yes" or "no" ? new(Text: value) : new(Error: "argument must be 'yes' or 'no'"),
        ("fail", var value) => value is "fail" or "return" or "ignore" ? new(Text: value) : new(Error: "argument must be return or fail"),
        _ => SettingTable.ParseTuning(text) is var read && read.Number is { } number
            ? new(Text: number.ToString(CultureInfo.InvariantCulture))
            : read,
    };

    private static string Normalize(string text) => text.ToLowerInvariant() switch { "true" => "yes", "false" => "no", var other => other };
}
