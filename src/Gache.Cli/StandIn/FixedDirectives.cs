using System.IO.Enumeration;
using Gache.Primitives;
using Gache.Server.Options;

namespace Gache.Cli.StandIn;

/// <summary>The settings of Redis and Valkey that become no option. They either pass or stop the start.</summary>
internal static class FixedDirectives
{
    private const string Remove = "remove this setting";
    private const string UseMembers = "start gache with --raft-addr and --raft-join for several nodes";

    /// <summary>These pass with any value. Patterns have a star.</summary>
    private static readonly string[] Passing =
    [
        // Encodings, memory, threads and timers: they tune parts that gache does not have.
        "*-max-listpack-*", "*-max-ziplist-*", "set-max-intset-entries", "list-compress-depth", "hll-sparse-max-bytes",
        "stream-node-max-*", "array-s*", "lazyfree-lazy-*", "active-defrag-*", "activedefrag", "activerehashing", "active-expire-effort",
        "jemalloc-bg-thread", "disable-thp", "hz", "dynamic-hz", "io-threads*", "events-per-io-thread", "prefetch-batch-max-size",
        "lookahead", "max-new-*-per-cycle", "*cpulist", "lfu-*", "maxmemory-samples", "maxmemory-eviction-tenacity", "tcp-backlog",
        "tcp-keepalive",

        // Redis's files. gache syncs each write, checks all that it reads, and stops if the disk fails.
        "appendfsync", "no-appendfsync-on-rewrite", "auto-aof-rewrite-*", "aof-rewrite-incremental-fsync", "aof-use-rdb-preamble",
        "aof-timestamp-enabled", "rdbcompression", "rdbchecksum", "rdb-del-sync-files", "rdb-save-incremental-fsync", "rdb-version-check",
        "sanitize-dump-payload", "stop-writes-on-bgsave-error", "shutdown-timeout",

        // They act only together with a setting that stops the start. RedisTls reads those of TLS that matter.
        "repl-*", "replica-*", "slave-*", "dual-channel-replication-enabled", "masterauth", "masteruser", "primaryauth", "primaryuser",
        "min-*-max-lag", "propagation-error-behavior", "cluster-*", "slot-migration-*", "tls-*", "acllog-max-len",
        "syslog-ident", "syslog-facility", "oom-score-adj-values",

        // How Redis describes itself.
        "always-show-logo", "set-proc-title", "proc-title-template", "crash-*-enabled", "ignore-warnings", "hide-user-data-from-log",
        "log-timestamp-format", "latency-tracking*", "extended-redis-compatibility", "commandlog-large-*-max-len",
        "commandlog-*-larger-than",
    ];

    /// <summary>These pass only with the value that gache keeps; null if there is none. They go before <see cref="Passing"/>.</summary>
    private static readonly (string Names, string? Kept, string Remedy)[] Limited =
    [
        ("replicaof slaveof", "no one", $"gache import --from URL --follow copies a running Redis; {UseMembers}"),
        ("min-replicas-to-write min-slaves-to-write", "0", $"this node has no replicas: {UseMembers}"),
        ("cluster-enabled", "no", $"this is one node: {UseMembers}, or try gache playground"),
        ("sentinel", null, "a node is its own Sentinel: start gache with --sentinel-port"),
        ("loadmodule", null, $"gache loads no modules: {Remove} if you use none of the module's commands"),
        ("enable-debug-command enable-module-command", "no", $"gache has neither DEBUG nor modules: {Remove}"),
        ("enable-protected-configs", "no", $"CONFIG SET cannot move the data: {Remove}"),
        ("aof-load-truncated", "yes", $"gache loads a truncated file, and warns: check it with redis-check-aof, and {Remove}"),
        ("shutdown-on-sigint shutdown-on-sigterm", "default", $"gache saves at shutdown if it has save points or appendonly yes: {Remove}"),
        ("oom-score-adj", "no", "use OOMScoreAdjust= of systemd instead"),
        ("unixsocketgroup", "", "run gache with that group instead"),
        ("locale-collate", "", $"gache compares the bytes of strings: {Remove}"),
    ];

    /// <summary>These pass with any value, because they touch neither data nor access. Another value than this gets a warning.</summary>
    private static readonly (string Name, string Kept, string Instead)[] Warned =
    [
        ("latency-monitor-threshold", "0", "gache has SLOWLOG and /metrics in place of the latency monitor"),
        ("syslog-enabled", "no", "gache logs to stderr, or to the logfile"),
        ("maxmemory-clients", "0", "gache derives the size of the clients' buffers from its memory"),
        ("client-query-buffer-limit", "1gb", "gache derives the size of the clients' buffers from its memory"),
    ];

    /// <summary>Stops the start if gache cannot run with a directive. Else it returns a warning, or null.</summary>
    /// <param name="directive">The directive.</param>
    /// <param name="translated">The names of all other settings, to find a misspelt one.</param>
    public static string? Check(Directive directive, IEnumerable<string> translated)
    {
        if (directive.Name == "locale-collate" && directive.Value.ToUpperInvariant() is "C" or "POSIX" or "C.UTF-8" or "C.UTF8")
            return null; // these compare bytes

        if (Array.Find(Warned, row => row.Name == directive.Name) is (not null, var usual, var instead))
            return directive.Value.Equals(usual, StringComparison.OrdinalIgnoreCase) ? null : directive.Say($"it has no effect: {instead}");

        foreach ((string names, string? kept, string remedy) in Limited)
        {
            if (!names.Split(' ').Contains(directive.Name)) continue;
            if (string.Join(' ', directive.Values).Equals(kept, StringComparison.OrdinalIgnoreCase)) return null;
            throw directive.Refuse(remedy);
        }

        // A pattern must not let "tls-prot" or "replica-of" pass.
        string[] known = [.. translated, .. Limited.SelectMany(static row => row.Names.Split(' ')), .. Warned.Select(row => row.Name)];
        bool matches = Passing.Any(pattern => FileSystemName.MatchesSimpleExpression(pattern, directive.Name));
        if (matches && !known.Any(name => IsSlip(directive.Name, name)))
        {
            if (directive.Values.Length == 0) throw directive.Refuse("its value is missing");
            return null;
        }

        throw directive.Refuse(
            OptionTable.Rows.FirstOrDefault(row => row.Name == directive.Name) is { } own
                ? $"this is an option of gache, and not of Redis: set {own.Variable}, or start gache without redis-server"
            : OptionSpelling.Nearest(directive.Name, known) is { } near ? $"gache does not know this setting, but it knows {near}"
            : "gache does not know this setting: correct or remove it");
    }

    private static bool IsSlip(string typed, string name) =>
        Math.Abs(typed.Length - name.Length) <= 1 && OptionSpelling.Edits(typed, name) == 1;
}
