using Gache.Node.Problems;
using Gache.Node.Top;
using Gache.Store;
using Gache.Store.Scans;

namespace Gache.Server.Http.Parameters;

/// <summary>The parameters in the queries of clients. The parsers take exactly these, and the documents list them.</summary>
/// <remarks>They are not in the table of all requests, so that a request with a query does not build that table.</remarks>
internal static class QueryParameters
{
    /// <summary>The value of <see cref="Level"/> for a read that asks no other node.</summary>
    public const string Stale = "stale";

    /// <summary>The value of a boolean that is true.</summary>
    public const string True = "true";

    /// <summary>The value of <see cref="Order"/> for a listing in the byte order of the keys.</summary>
    public const string ByKey = "key";

    /// <summary>The number of keys in a page if the client gives no limit.</summary>
    public const int DefaultLimit = 100;

    /// <summary>The number of rows in a table of <c>/top</c> if the client gives no limit.</summary>
    public const int DefaultTopLimit = 10;

    /// <summary>The form of ids of clusters, shards and nodes.</summary>
    public const string IdPattern = "^[0-9a-fA-F]{32}$";

    /// <summary>A shard's id for examples.</summary>
    public const string ExampleShard = "5f1c0a9be2d84c6f9a37d10b64e2c805";

    /// <summary>The prefix of all keys in examples, so that no example changes a key of the reader.</summary>
    public const string ExamplePrefix = "example:";

    private const string Linearizable = "linearizable";

    public static readonly Parameter Level = new("level", Place.Query, "string",
        $"the read consistency. '{Linearizable}' (default) sees every acknowledged write. "
        + $"'{Stale}' reads the responding node's copy, which can be out of date")
    {
        Choices = [Linearizable, Stale], Example = Stale,
    };

    public static readonly Parameter MinRevision = new("min-revision", Place.Query, "integer",
        "with level=stale: the read sees all writes up to this revision. The revision must come from a write to a key in the same slot")
    {
        Minimum = 0, Maximum = ulong.MaxValue, Example = "1", Needs = (Level, Stale),
    };

    public static readonly Parameter IfMatch = new("If-Match", Place.Header, "string",
        "a quoted revision, or a list of revisions. The key must exist and have one of these revisions. * matches any existing key")
    {
        Example = "*",
    };

    public static readonly Parameter IfNoneMatch = new("If-None-Match", Place.Header, "string",
        "a quoted revision, or a list of revisions. The key must not have any of these revisions. * means that the key must not exist")
    {
        Example = "\"1\"",
    };

    public static readonly Parameter WaitForChange = new("wait", Place.Query, "string",
        "with If-None-Match: how long to wait for the key to change, from 1ms to 5m. On timeout, the response is 304")
    {
        Pattern = Parameters.Ttl.Pattern, Example = "100ms", Needs = (IfNoneMatch, "\"1\""),
    };

    public static readonly Parameter WaitForCondition = new("wait", Place.Query, "string",
        "with If-Match or If-None-Match: how long to wait for the condition to become true, from 1ms to 5m. "
        + "Waiting writes run in order of arrival. On timeout, the response is 412")
    {
        Pattern = Parameters.Ttl.Pattern, Example = "100ms", Needs = (IfNoneMatch, "*"),
    };

    public static readonly Parameter Ttl = new("ttl", Place.Query, "string",
        "the TTL, as a number of seconds or a duration such as 1500ms, 30s, 5m, 2h or 7d. "
        + $"Use '{Parameters.Ttl.Keep}' to leave the remaining TTL unchanged")
    {
        Pattern = Parameters.Ttl.PatternOrKeep, Example = "30s", Malformed = ProblemTable.TtlMalformed,
    };

    public static readonly Parameter Touch = new("touch", Place.Query, "string",
        "sets the TTL without changing the value. Returns 404 if the key does not exist")
    {
        Pattern = Parameters.Ttl.Pattern, Example = "30s", Malformed = ProblemTable.TtlMalformed,
    };

    public static readonly Parameter Value = new("value", Place.Query, "boolean", "with touch: also returns the value, as a GET does") { Example = True, Needs = (Touch, "30s") };

    public static readonly Parameter Add = new("add", Place.Query, "integer",
        "adds this number to the value. A missing key is treated as 0")
    {
        Example = "1",
    };

    public static readonly Parameter Min = new("min", Place.Query, "integer",
        "with add: the smallest allowed sum")
    {
        Example = "0", Needs = (Add, "1"),
    };

    public static readonly Parameter Max = new("max", Place.Query, "integer",
        "with add: the largest allowed sum")
    {
        Example = "1000", Needs = (Add, "1"),
    };

    public static readonly Parameter Prefix = new("prefix", Place.Query, "string",
        "the key prefix, percent-encoded. If the prefix contains a complete {tag}, only that tag's slot is searched")
    {
        Example = ExamplePrefix, Offered = ExamplePrefix,
    };

    public static readonly Parameter RequiredPrefix = Prefix with { IsRequired = true };

    public static readonly Parameter TopApplication = new("app", Place.Query, "string",
        "reports only this application, with its own keys. This needs an administrator whom no rule restricts")
    {
        Example = "shop",
    };

    public static readonly Parameter Cursor = new("cursor", Place.Query, "string",
        "the cursor from the previous response, to continue where that response ended");

    public static readonly Parameter Limit = new("limit", Place.Query, "integer",
        $"the maximum number of keys in a page; the default is {DefaultLimit}")
    {
        Minimum = 1, Maximum = ScanQuery.MaxKeysOfPage, Example = "10",
    };

    public static readonly Parameter Format = new("format", Place.Query, "string", "'json' returns a page of the key's items")
    {
        Choices = ["json"], Example = "json",
    };

    public static readonly Parameter Type = new("type", Place.Query, "string", "'json' stores the body as a JSON document")
    {
        Choices = ["json"], Example = "json",
    };

    public static readonly Parameter DocumentPath = new("path", Place.Query, "string",
        "returns the value at this path in a JSON document. A JSONPath that begins with $ returns an array of all matches")
    {
        Example = "limits.cart",
    };

    public static readonly Parameter ItemLimit = Limit with
    {
        Words = $"with format=json: the maximum number of items in a page; the default is {DefaultLimit}",
        Needs = (Format, "json"),
    };

    public static readonly Parameter ItemCursor = Cursor with
    {
        Words = "with format=json: the field \"next\" from the previous page",
        Needs = (Format, "json"),
    };

    public static readonly Parameter Values = new("values", Place.Query, "boolean", "also lists the values") { Example = True };

    public static readonly Parameter Order = new("order", Place.Query, "string",
        "the order of the keys. 'slot' (default) lists them slot by slot, which is cheaper. "
        + $"'{ByKey}' lists them in byte order across all shards")
    {
        Choices = ["slot", ByKey], Example = ByKey,
    };

    public static readonly Parameter ListedTtl =
        new("ttl", Place.Query, "boolean", "also lists the remaining TTL of keys that expire") { Example = True };

    public static readonly Parameter Database = new("db", Place.Query, "integer", "the Redis database number; the default is 0")
    {
        Minimum = 0, Maximum = Databases.Count - 1, Example = "2",
    };

    public static readonly Parameter DryRun = new("dry-run", Place.Query, "boolean",
        "if true, counts the keys without deleting them")
    {
        Example = True, Offered = True,
    };

    public static readonly Parameter WatchedKey = new("key", Place.Query, "string",
        "the key to watch. Set either 'key' or 'prefix'")
    {
        Example = ExamplePrefix + "greeting",
    };

    public static readonly Parameter WatchedPrefix = new("prefix", Place.Query, "string", "the key prefix to watch; empty for all keys")
    {
        Example = ExamplePrefix, Offered = ExamplePrefix,
    };

    public static readonly Parameter From = new("from", Place.Query, "string",
        "an event id. The watch resumes after that event")
    {
        Needs = (WatchedPrefix, ""),
    };

    public static readonly Parameter WatchedValues = new("values", Place.Query, "boolean", "if false, the events do not include values")
    {
        Example = "false", Needs = (WatchedPrefix, ""),
    };

    public static readonly Parameter Initial = new("initial", Place.Query, "boolean",
        "if true, the stream begins with 'reset' and the current values, unless it can resume from an event id")
    {
        Example = "true", Needs = (WatchedPrefix, ""),
    };

    public static readonly Parameter WatchedFormat = Format with
    {
        Words = "'json' sends a hash or a list as \"items\", instead of packed bytes in \"value\"",
        Needs = (WatchedPrefix, ""),
    };

    public static readonly Parameter WatchedDatabase = Database with { Needs = (WatchedPrefix, "") };

    public static readonly Parameter BackedUpSlots = new("slots", Place.Query, "string",
        "the slots to copy, such as 0-5000,7000. The default is all slots")
    {
        Pattern = @"^(none|\d+(-\d+)?(,\d+(-\d+)?)*)$", Example = "0-5000,7000",
    };

    public static readonly Parameter BackedUpShard = new("shard", Place.Query, "string", "the id of the expected shard; a node of another shard refuses the request") { Pattern = IdPattern, Example = ExampleShard };

    public static readonly Parameter MinIndex = new("min-index", Place.Query, "integer",
        "a log index. Any member that has applied the log up to this index can respond. "
        + "Without this parameter, only the leader responds")
    {
        Minimum = 0, Maximum = ulong.MaxValue, Example = "1", Offered = "1", // without it, a follower redirects
    };

    public static readonly Parameter AsOfDate = new(
        "as-of", Place.Query, "integer",
        "a point in time, in milliseconds since 1970. The response has a snapshot and the log entries up to that time")
    {
        Minimum = 0, Maximum = long.MaxValue, Example = "1800000000000",
    };

    public static readonly Parameter AsOfIndex = new("as-of-index", Place.Query, "integer",
        "a log index. The response has a snapshot and the log entries up to that index")
    {
        Minimum = 0, Maximum = long.MaxValue, Example = "1",
    };

    public static readonly Parameter AfterIndex = new("after-index", Place.Query, "integer",
        "with as-of-index: returns only the log entries after this index")
    {
        Minimum = 0, Maximum = long.MaxValue, Example = "0", Needs = (AsOfIndex, "1"),
    };

    public static readonly Parameter Follow = new(
        "follow", Place.Query, "boolean",
        "true if the request comes from gache backup --follow. "
        + "If true, and neither as-of nor as-of-index is set, the leader returns the end position of its log instead of a backup")
    {
        Example = True,
    };

    public static readonly Parameter ArchivedUntil = new(
        "until", Place.Query, "integer",
            "the archive's newest restore point, in milliseconds since 1970. Set it to 0 or leave it out to turn the archive off")
    {
        Minimum = 0, Maximum = 99_999_999_999_999, Example = "1800000000000",
    };

    public static readonly Parameter ArchivedShards = new("shards", Place.Query, "string",
        "the abbreviated ids of the shards that owned slots at the archive's newest restore point")
    {
        Pattern = "^[0-9a-f]{8}(,[0-9a-f]{8})*$", Example = ExampleShard[..8],
    };

    public static readonly Parameter ArchiveAddress = new(
        "address", Place.Query, "string",
        "the archive's location, which identifies it. To turn off all archives, leave out both 'address' and 'until'")
    {
        Example = "/mnt/archive",
    };

    public static readonly Parameter ArchivedSnapshot = new(
        "snapshot", Place.Query, "integer", "the time of the oldest snapshot that a restore needs, in milliseconds since 1970")
    {
        Minimum = 0, Maximum = 99_999_999_999_999, Example = "1800000000000",
    };

    public static readonly Parameter SnapshotsFail = new("snapshots-fail", Place.Query, "boolean",
        "true if a scheduled snapshot cannot be written to the archive")
    {
        Example = True,
    };

    public static readonly Parameter HoldMoves = new(
        "hold-moves", Place.Query, "integer", "pauses slot moves on this node for this many seconds. Use 0 to resume the moves")
    {
        Minimum = 0, Maximum = 60, Example = "0",
    };

    public static readonly Parameter MovesOf = new("shard", Place.Query, "string",
        "a shard id. The response lists the moves that are recorded in that shard's log")
    {
        Pattern = IdPattern, Example = ExampleShard,
    };

    public static readonly Parameter Report = new(
        "report", Place.Query, "boolean",
        "adds a report on one shard: the memory use of each slot, and the groups of slots that clients use together")
    {
        Example = True,
    };

    public static readonly Parameter ReportedPrefixes = new(
        "prefixes", Place.Query, "boolean", "adds the key prefixes of each slot group to the report. Requires permission to read all keys")
    {
        Example = True,
    };

    public static readonly Parameter ShownBy = new("node", Place.Query, "string",
        "the API address of another node. The response then comes from that node")
    {
        Example = "127.0.0.1:8002",
    };

    private static readonly Parameter[] OfKeyRead =
        [Level, MinRevision, WaitForChange, Format, ItemLimit, ItemCursor, Database, DocumentPath];
    private static readonly Parameter[] OfKeyPost = [Ttl, Add, Min, Max, Touch, Value, WaitForCondition, Type];
    private static readonly Parameter[] OfKeyPut = [Ttl, WaitForCondition, Type];
    private static readonly Parameter[] OfKeyDelete = [WaitForCondition];

    /// <summary>The parameters of <c>GET /keys</c>.</summary>
    public static IReadOnlyList<Parameter> OfScan { get; } = [Prefix, Cursor, Limit, Values, Order, ListedTtl, Database];

    /// <summary>The parameters of <c>DELETE /keys</c>.</summary>
    public static IReadOnlyList<Parameter> OfDeletion { get; } = [RequiredPrefix, Cursor, DryRun];

    /// <summary>The parameters of <c>/watch</c>.</summary>
    public static IReadOnlyList<Parameter> OfWatch { get; } =
        [WatchedKey, WatchedPrefix, From, WatchedValues, WatchedFormat, Initial, WatchedDatabase];

    /// <summary>The parameters of <c>/backup</c>.</summary>
    public static IReadOnlyList<Parameter> OfBackup { get; } =
        [BackedUpSlots, BackedUpShard, MinIndex, HoldMoves, ShownBy, AsOfDate, AsOfIndex, AfterIndex, Follow];

    /// <summary>The parameters of <c>/backup/archive</c>.</summary>
    public static IReadOnlyList<Parameter> OfArchive { get; } =
        [ArchivedUntil, ArchivedShards, ArchiveAddress, ArchivedSnapshot, SnapshotsFail];

    /// <summary>The parameters of <c>/cluster/moves</c>.</summary>
    public static IReadOnlyList<Parameter> OfMoves { get; } = [MovesOf, Report, ReportedPrefixes];

    /// <summary>The parameters of <c>/top</c>.</summary>
    public static IReadOnlyList<Parameter> OfTop { get; } =
    [
        Limit with { Words = $"the maximum number of rows in each table; the default is {DefaultTopLimit}", Maximum = TopRow.MaxRows },
        TopApplication,
    ];

    /// <summary>The parameters of <c>/cluster</c>.</summary>
    public static IReadOnlyList<Parameter> OfCluster { get; } = [ShownBy];

    /// <summary>Returns the parameters of a request on a key.</summary>
    public static IReadOnlyList<Parameter> OfKey(string method) =>
        method == HttpMethods.Get || method == HttpMethods.Head ? OfKeyRead
        : method == HttpMethods.Post ? OfKeyPost
        : method == HttpMethods.Put ? OfKeyPut
        : method == HttpMethods.Patch ? []
        : OfKeyDelete;

    /// <summary>Returns the methods whose requests on a path take a parameter.</summary>
    /// <param name="path">The path as the documents have it.</param>
    /// <param name="name">The parameter's name.</param>
    public static IEnumerable<string> MethodsWith(string path, string name)
    {
        (string Method, IReadOnlyList<Parameter> Parameters)[] all = path switch
        {
            "/keys" => [(HttpMethods.Get, OfScan), (HttpMethods.Delete, OfDeletion)],
            "/key/{key}" => [.. new[] { HttpMethods.Get, HttpMethods.Head, HttpMethods.Post, HttpMethods.Put, HttpMethods.Delete }.Select(method => (method, OfKey(method)))],
            _ => [], // one method only
        };
        return all.Where(one => one.Parameters.Any(parameter => parameter.Name == name)).Select(one => one.Method);
    }
}
