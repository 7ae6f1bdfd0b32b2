using Gache.Server.Http.Health;
using Gache.Server.Http.Parameters;

namespace Gache.Server.Http.Docs;

/// <summary>Describes the answer to <c>GET /top</c>.</summary>
internal static class TopFields
{
    private const string Text = "string|object";
    private const string Real = "number|integer";

    private static readonly Field Database = new("db", "integer", "the database");
    private static readonly Field Key = new("key", Text, "the key");
    private static readonly Field Keys = new("keys", "integer", "the number of keys");
    private static readonly Field Bytes = new("bytes", "integer", "the memory used by keys, values and items, in bytes");
    private static readonly Field Rate = new("perSecond", Real, "requests per second");
    private static readonly Field Connections = new("connections", "integer", "the number of open connections");
    private static readonly Field Command = new("command", "string", "a Redis command, or an HTTP method and path");

    /// <summary>The answer.</summary>
    public static Content Report { get; } = new(
        Headers.Json.ToString(),
        "the tables. Bytes that are not UTF-8 are encoded as {\"base64\":\"…\"}",
        new("seconds", Real, "the period over which the rates were measured"),
        new("measuredPercent", "integer",
            "the percentage of slots whose sizes have been measured. Repeat the request until this value is 100"),
        new("allKeys", "boolean", "false if the user cannot read all keys. The tables then show only the keys that the user can read"),
        new("coldBytes", "integer", "the values that are only on disk, at the leaders of all shards; absent if there are none"),
        new("missing", "array", "the API addresses of nodes that reported no statistics"),
        AlarmsPage.Alarms,
        Table("nodes", "the nodes that reported statistics", new("node", "string", "its API address"), Connections, Rate),
        Table("databases", "the databases that have keys", Database, Keys, Bytes),
        Table("hotKeys", "the keys that are used most", Database, Key, new("readsPerSecond", Real, "reads per second"),
            new("writesPerSecond", Real, "write requests per second")),
        Table("largeKeys", "the largest keys", [Database, Key, .. CollectionFields.Size, Bytes]),
        Table("prefixes", "the largest prefixes", Database, new("prefix", Text, "the key prefix"), Keys, Bytes),
        new("otherBytes", "integer", "the memory used by the keys that have none of these prefixes, in bytes"),
        Table("commands", "the commands, slowest first", Command, Rate, new("meanMs", Real, "the mean response time"),
            new("maxMs", Real, "the longest response time")),
        new("errorsPerSecond", Real, "failed requests per second"),
        Table("errors", "the errors by command, the most frequent first", Command,
            new("code", "string",
                "the error code: the first word of a Redis error, an HTTP status, or 'script' for an error that a script raised"),
            new("text", "string", "the beginning of the error message; empty unless allKeys is true"), Rate,
            new("percent", Real, "the percentage of the command's calls that failed with this error")),
        Table("slowLog", "the slowest entries of SLOWLOG", new("time", "string", "when the command finished"),
            new("ms", Real, "the command's duration"), Command,
            new("arguments", Text, "the beginning of the arguments; empty unless allKeys is true"),
            new("client", "string", "the client's address and name")),
        Table("clients", "connections, grouped by client, the busiest first",
            new("protocol", "string", "redis or http"), new("host", "string", "the address"),
            new("user", "string", "the login"), new("name", "string", "from CLIENT SETNAME"),
            new("library", "string", "from CLIENT SETINFO or User-Agent"), Connections,
            new("blocked", "integer", "the number of connections that are waiting in a blocking command"), Rate,
            new("timePercent", Real, "the run time of the client's Redis commands, as a percentage of one shard's time")),
        Table("applications", "the applications that take the most time or memory; empty with the parameter app",
            new("name", "string", "the application"), Keys, Bytes, Rate,
            new("timePercent", Real, "the run time of its commands, as a percentage of one shard's time")));

    private static Field Table(string name, string words, params Field[] columns) =>
        new(name, "array", words) { IsRequired = true, Item = new("", "object", "a row") { Fields = columns } };
}
