using System.Text;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Primitives.Keys;
using Gache.Store;
using Gache.Transfer.Model;
using Gache.Transfer.Resp;

namespace Gache.Transfer.Servers;

/// <summary>Tells in a dry run what gache lacks, and what its nodes or its application need, to replace a server.</summary>
/// <param name="source">The server.</param>
/// <param name="target">gache.</param>
internal sealed class SourceSurvey(RespSession source, RespSession target)
{
    private const long Mebibyte = 1 << 20;

    /// <summary>Only other servers send these.</summary>
    private static readonly string[] BetweenServers = ["psync", "sync", "replconf", "restore-asking"];

    private readonly SortedDictionary<string, long> calls = new(StringComparer.Ordinal);
    private readonly List<string> unseen = [];
    private long storeBytes;
    private long largestValueBytes;

    private long ValueMebibytes => InMebibytes(Math.Min(largestValueBytes, StoreLimits.MaxValueBytes));

    private string MaxValue => $"--max-value {ValueMebibytes}MiB or more, because the largest value has {largestValueBytes} bytes";

    /// <summary>Returns why a server will not replicate, or null. The question starts nothing there.</summary>
    public static string? FindReplicationError(RespSession server) =>
        server.Run(new RespCommand(null, "REPLCONF", "capa", "psync2")).Error?.TrimEnd('.', ' ');

    /// <summary>Reads which commands the clients have sent. Call it before the scan adds its own.</summary>
    public void ReadCommands()
    {
        foreach (int slot in source.FindShards())
        {
            RespValue reply = source.Run(new RespCommand(null, "INFO", "commandstats") { Slot = slot });
            string[] lines = [.. reply.Text.Split('\n').Where(static line => line.StartsWith("cmdstat_", StringComparison.Ordinal))];
            if (lines.Length == 0) unseen.Add($"the commands in use (INFO commandstats): {reply.Error ?? "the reply is empty"}");
            foreach (string line in lines)
            {
                if (line["cmdstat_".Length..].ToLowerInvariant().Split(':', '=', ',') is [var name, "calls", var digits, ..]
                    && long.TryParse(digits, out long count) && count > 0)
                {
                    calls[name] = calls.GetValueOrDefault(name) + count;
                }
            }
        }
    }

    /// <summary>Returns the key with items that are measured when they are read.</summary>
    public SourceKey Measure(SourceKey key)
    {
        var size = new StoredSize(key, target.StoredDatabaseOf(key.Database));
        storeBytes += size.Bytes;
        long stringBytes = 0;
        return key with { Items = key.Items.Select(Count) };

        KeyItem Count(KeyItem item)
        {
            long bytes = item.Values.Sum(static value => (long)value.Length);
            long before = size.Bytes;
            size.Add(item);
            storeBytes += size.Bytes - before;
            largestValueBytes = Math.Max(largestValueBytes, key.Type == ValueKind.String ? stringBytes += bytes : bytes);
            return item;
        }
    }

    /// <summary>Adds the findings to a report. Call it after all keys were read.</summary>
    /// <param name="report">The report.</param>
    /// <param name="hasLogin">True if the source has needed a password.</param>
    public void AddTo(TransferReport report, bool hasLogin)
    {
        report.AddSection("missingCommands", "Commands in use that gache lacks", [.. FindMissingCommands()]);
        if (target.Application is { } name) report.AddSection("needs", "The application needs", [.. FindNeedsOf(name)]);
        else report.AddSection("needs", "The nodes need", [.. FindMemory(), .. FindOptions(hasLogin)]);
        string app = target.Application is null ? "" : $" --app {target.Application}";
        if (FindUsers() is [_, ..] users) report.AddSection("users", $"Users (copy them with gache import --users{app})", users);
        if (FindReplicationError(source) is { } error) unseen.Add($"replication (REPLCONF), so use --mirror instead of --follow: {error}");
        report.AddSection("unseen", "Checks skipped", [.. unseen.Distinct()]);
    }

    private static long InMebibytes(long bytes) => (bytes + Mebibyte - 1) / Mebibyte;

    private IEnumerable<string> FindMissingCommands()
    {
        RespValue list = target.Run(new RespCommand(null, "COMMAND", "LIST"));
        if (list.Error is { } error) return [$"unknown, because gache does not list its commands: {error}"];
        if (calls.Count == 0) return ["unknown"];
        HashSet<string> known = [.. list.Items.Select(static name => name.Text), .. BetweenServers];
        return calls.Where(one => !IsKnown(one.Key)).OrderByDescending(static one => one.Value)
            .Select(static one => $"{one.Key.Replace('|', ' ').ToUpperInvariant()} (calls: {one.Value})");

        // gache does not list the subcommands of a command on keys.
        bool IsKnown(string name) => known.Contains(name) || (name.Split('|') is [var command, var subcommand]
            && CommandTable.Find(Encoding.UTF8.GetBytes(command))?.Syntax.Split(' ').Contains(subcommand.ToUpperInvariant()) is true);
    }

    private string[] FindUsers()
    {
        List<AclLine>? users = UserImport.Read(source, out string? error);
        if (users is null) unseen.Add($"the source's users (ACL LIST): {error}");
        if (users is null or [{ Name: Passwords.DefaultUser, Rules: [.., "+@all"] }]) return [];
        return [.. users.Select(static one => UserImport.Translate(one).Fault is { } why ? $"{one.Name} is refused: {why}" : one.Name)];
    }

    private IEnumerable<string> FindMemory()
    {
        long limit = Math.Max(32, InMebibytes(storeBytes * 5 / 4));
        long beside = limit >= 4_096 ? 2_048 : ValueMebibytes > 4 ? 640 : ValueMebibytes > 1 ? 320 : 200;
        long? present = target.Run(new RespCommand(null, "CONFIG", "GET", "maxmemory"))["maxmemory"].ParseNumber();
        yield return $"--max-memory {limit}MiB or more, for about {ByteSize.Describe(storeBytes)} of keys in one shard"
            + (present > 0 ? $"; the node has {ByteSize.Describe(present.Value)}" : "");
        yield return $"{(limit * 5 / 4) + beside} MiB of memory or more for each process";
        if (ValueMebibytes > 1) yield return MaxValue;
    }

    /// <summary>Gives no option that would change the cluster for other logins, unless a value cannot be stored without it.</summary>
    private IEnumerable<string> FindNeedsOf(string application)
    {
        string set = $"gache app set {application}";
        long? present = target.Run(new RespCommand(null, "CONFIG", "GET", "maxmemory"))["maxmemory"].ParseNumber();
        yield return $"{set} --memory {Math.Max(1, InMebibytes(storeBytes * 5 / 4))}MiB or more, "
            + $"for about {ByteSize.Describe(storeBytes)} of keys"
            + (present > 0 ? $"; it may use {ByteSize.Describe(present.Value)}" : "");
        if (FindEviction() is { } eviction) yield return $"{set} {eviction}";
        if (FindEvents() is { } events) yield return $"{events}, sent with the application's login";
        if (ValueMebibytes > 1) yield return $"nodes with {MaxValue}";
        if (source.Mode == ServerMode.Cluster) yield return "clients that are not in cluster mode, because an application sees one server";
        if (HasSentinels()) yield return "nodes with --sentinel-port, if clients connect through the source's Sentinels";
    }

    private IEnumerable<string> FindOptions(bool hasLogin)
    {
        if (source.Mode == ServerMode.Cluster) yield return "--redis-mode cluster, because the source is a Redis Cluster";
        else if (source.Mode != ServerMode.Unknown && target.Mode == ServerMode.Cluster) yield return "--redis-mode standalone";
        if (hasLogin) yield return "--requirepass or ACL users, because the source requires a password";
        if (FindEviction() is { } eviction) yield return eviction;
        if (FindEvents() is { } events) yield return events;
        if (HasSentinels()) yield return "--sentinel-port, if clients connect through the source's Sentinels";
    }

    /// <summary>Returns the option for the source's policy, which nodes and applications share; null if it evicts nothing.</summary>
    private string? FindEviction()
    {
        var status = new ShardStatus(source, slot: 0); // managed services forbid CONFIG, but not INFO
        string? policy = status["maxmemory_policy"] ?? SettingOf("maxmemory-policy");
        if (policy is null or "noeviction" || status["maxmemory"] == "0") return null;
        return policy.StartsWith("volatile-", StringComparison.Ordinal)
            ? $"--evict volatile-lru, because the source uses the eviction policy {policy}. "
                + "As in Redis, only keys with an expiry can be evicted, but these include locks. "
                + "To protect locks, list your cache's prefixes or databases too, as in --evict volatile-lru,cache:"
            : target.Application is not null ? $"--evict allkeys-lru, because the source uses the eviction policy {policy}"
            : $"--evict with the prefixes or databases of your cache, because the source uses the eviction policy {policy}";
    }

    private string? FindEvents() =>
        SettingOf("notify-keyspace-events") is { Length: > 0 } events ? $"CONFIG SET notify-keyspace-events {events}" : null;

    private bool HasSentinels()
    {
        RespValue sentinels = source.Run(new RespCommand(null, "PUBSUB", "NUMSUB", "__sentinel__:hello"));
        if (sentinels.Error is { } error) unseen.Add($"whether the source has Sentinels (PUBSUB NUMSUB): {error}");
        return sentinels.Items is [_, { Number: > 0 }];
    }

    private string? SettingOf(string name)
    {
        RespValue reply = source.Run(new RespCommand(null, "CONFIG", "GET", name));
        if (reply.Items is [_, var value]) return value.Text;
        unseen.Add($"the setting {name} (CONFIG GET): {reply.Error ?? "the source hides this setting"}");
        return null;
    }
}
