using Gache.Node.Access;
using Gache.Node.Clients;
using Gache.Node.Problems;
using Gache.Server.Http.Access;
using Gache.Server.Http.Cluster;
using Gache.Server.Http.Cluster.Operate;
using Gache.Server.Http.Health;
using Gache.Server.Http.Keys;
using Gache.Server.Http.Many;
using Gache.Server.Http.Parameters;
using Gache.Server.Ui;
using Gache.Store;
using Gache.Store.Transactions;
using Microsoft.Net.Http.Headers;
using static Gache.Node.Problems.ProblemTable;

namespace Gache.Server.Http.Docs;

/// <summary>Lists every request that the server answers. <c>/openapi.json</c> and <c>/docs</c> are made from this list, and tests send all of it to a server.</summary>
internal static class Operations
{
    private const string Keys = "Keys";
    private const string Cluster = "Cluster";
    private const string Health = "Health";
    private const string ForNodes = "Between nodes";
    private const string Documents = "Documents";
    private const string Access = "Access";

    private static readonly string Json = Headers.Json.ToString();
    private const string Lines = Headers.JsonLinesType;
    private static readonly string Plain = Headers.PlainText.ToString();
    private static readonly string Bytes = Headers.OctetStream.ToString();
    private const string Events = Headers.EventStreamType;

    /// <summary>The problems that every request may get.</summary>
    public static IReadOnlyList<Problem> Everywhere { get; } =
    [
        CrossOrigin, LoginRequired, LoginUnknown, Forbidden, ClearText, CertificateRequired, AccessUnknown, AccessChanged, Overloaded,
        Fault,
    ];

    private static readonly Parameter Key = new("key", Place.Path, "string",
        $"the key: 1 to {StoreLimits.MaxKeyBytes} bytes, percent-decoded once. It can contain '/', '//' and '%2F'. "
        + "It cannot contain byte 0, or the path segments '.' and '..'")
    {
        IsRequired = true, Example = "example:greeting",
    };

    private static readonly Parameter DocumentKey = Key with { Example = "example:shop" };

    private static readonly Parameter IdempotencyKey = new(Headers.IdempotencyKey, Place.Header, "string",
        $"a unique id of this write, 1 to {IdempotencyKeyHeader.MaxLength} printable characters. "
        + "For ten minutes, a retry with the same id changes nothing and returns the original response")
    {
        Example = "order-17",
    };

    private static readonly Parameter LastEventId = new("Last-Event-ID", Place.Header, "string",
        "the id of the last event received. The watch resumes after that event. This header overrides the parameter 'from'")
    {
        Needs = (QueryParameters.WatchedPrefix, ""),
    };

    private static readonly Parameter Scope = new("scope", Place.Query, "string",
        "'node' (default) checks this node. 'cluster' also checks that every slot belongs to a reachable shard")
    {
        Choices = ["node", "cluster"], Example = "cluster",
    };

    private static readonly Parameter JoinerAddress = new("addr", Place.Query, "string", "the raft address of the new member") { IsRequired = true, Example = "127.0.0.1:7004" };

    private static readonly Parameter UiFile = new("file", Place.Path, "string", "the name of the file") { IsRequired = true, Example = "main.js" };

    private static readonly (string, string) Tag = (HeaderNames.ETag, "the revision in quotes");
    private static readonly (string, string) Revision = (Headers.Revision, "the revision");
    private static readonly (string, string) FailedLines = (BatchEndpoint.FailedLines,
        "the number of failed commands. Absent if the response starts streaming before all commands have run");
    private static readonly (string, string) ExpiresIn = (Headers.ExpiresIn, "the remaining TTL in milliseconds, if the key expires");

    private static readonly ApiAnswer Elsewhere = new(
        307, "the request was not executed. Send it to the URL in the Location header, as curl -L does",
        new Content(Plain, "the redirect as plain text"),
        (HeaderNames.Location, "the URL of the same request on the node that can serve it"));

    private static readonly Problem[] OfKeys =
    [
        KeyEmpty, KeyMalformed, KeyTooLong, ParameterUnknown, ParameterAmbiguous, ParameterMalformed, NotServing, SlotsUnassigned, SlotMoving,
        NoLeader, NoQuorum, ShuttingDown, QueueTimeout, Overloaded, RoutingLoop,
    ];

    private static readonly Problem[] OfReads =
    [
        .. OfKeys, RevisionNotReached, KeyNotFound, ConditionMalformed, PreconditionFailed, KeyIsCollection, HeaderUnsupported,
        AnswerTooLarge, PathNotFound, NotADocument,
    ];

    private static readonly Problem[] OfWrites =
    [
        .. OfKeys, ConditionMalformed, PreconditionFailed, IdempotencyKeyMalformed, IdempotencyKeyReused, IdempotencyFull, BodyIncomplete, BodyTooSlow, BodyMalformed,
        ValueTooLarge, LengthRequired, Superseded, ProblemTable.Timeout, LeadershipLost,
    ];

    private static readonly Problem[] OfPuts = [.. OfWrites, TtlMalformed, DiskFull, MemoryFull, HeaderUnsupported, JsonOff, MemberTooOld];

    private static readonly Problem[] OfPages =
    [
        ParameterUnknown, ParameterAmbiguous, ParameterMalformed, NotServing, SlotsUnassigned, SlotMoving, NoLeader, NoQuorum, ShuttingDown, QueueTimeout, Overloaded,
    ];

    private static readonly Problem[] OfTransactions =
    [
        ParameterUnknown, HeaderUnsupported, BodyMalformed, BodyIncomplete, BodyTooSlow, LengthRequired, KeyEmpty, KeyTooLong, ValueTooLarge, TtlMalformed, IdempotencyKeyMalformed, IdempotencyKeyReused,
        IdempotencyFull, TxnCrossSlot, TxnTooLarge, NotANumber, OutOfRange, AnswerTooLarge, NotServing, SlotsUnassigned, SlotMoving, NoLeader, NoQuorum, ShuttingDown, QueueTimeout,
        Overloaded, RoutingLoop, Superseded, ProblemTable.Timeout, LeadershipLost, DiskFull, MemoryFull, MemberTooOld,
    ];

    private static readonly Problem[] OfOperators =
    [
        NotServing, ParameterUnknown, BodyMalformed, BodyIncomplete, BodyTooSlow, ValueTooLarge, Overloaded, NoLeader, NoQuorum, ShuttingDown, QueueTimeout,
        RoutingLoop, PartlyDone, ProblemTable.Timeout, LeadershipLost, Superseded,
    ];

    private static readonly Problem[] OfJoins =
    [
        NotServing, ParameterUnknown, ParameterMalformed, BodyMalformed, BodyIncomplete, BodyTooSlow, ValueTooLarge, Overloaded, AddressInUse, NotReachable, WrongShard,
        NoLeader, NoQuorum, ShuttingDown, QueueTimeout, ProblemTable.Timeout, LeadershipLost, Superseded,
    ];

    private static readonly Problem[] OfAccess =
    [
        ParameterUnknown, BodyMalformed, BodyIncomplete, BodyTooSlow, ValueTooLarge, Overloaded, NotServing, SlotsUnassigned, SlotMoving, NoLeader, NoQuorum, ShuttingDown, QueueTimeout, RoutingLoop,
        Superseded, ProblemTable.Timeout, LeadershipLost,
    ];

    // Keys and values in JSON: a string, or {"base64":"…"} for bytes that are not UTF-8.
    private const string ValueWords =
        "the value. A JSON document stays one if the body is JSON, Content-Type says so, and If-Match has the document's revision";

    private const string JsonValue = "string|object";
    private const string Base64 = "a string, or {\"base64\":\"…\"} for bytes that are not UTF-8";

    private static readonly Field Error = new("error", Field.Problem, "the error, if the command failed");

    private static readonly Field[] Results =
    [
        new("status", "integer", "the HTTP status that this command would get as a separate request") { IsRequired = true },
        new("revision", "integer", "the revision of the key"),
        new("value", JsonValue, $"the value that 'get' read, or the sum after 'add'. It is {Base64}"),
        .. CollectionFields.Size, Error,
    ];

    private static readonly Field TimeLeft = new("expiresInMs", "integer",
        "for 'get': the remaining TTL in milliseconds. "
        + "Absent if the key has no TTL");

    private static readonly Field[] Commands =
    [
        new("op", "string", "the operation") { IsRequired = true, Choices = ["set", "get", "delete", "add", "touch"] },
        new("key", JsonValue, $"the key: {Base64}") { IsRequired = true },
        new("value", JsonValue + "|integer", $"for 'add': the number to add. For 'set': the value, as {Base64}"),
        new("ttl", "string|integer",
            "the TTL, in the same format as the query parameter 'ttl'. Optional for 'set' and 'add', required for 'touch'"),
        new("min", "integer|string", "for 'add': the smallest allowed sum"),
        new("max", "integer|string", "for 'add': the largest allowed sum"),
    ];

    private static readonly Field[] Lined =
    [
        .. Commands, new("if_match", "string|integer|array", "works like the If-Match header: \"*\", a revision, or a list of revisions"),
        new("if_none_match", "string|integer|array", "works like the If-None-Match header"),
        new("idempotency_key", "string", "works like the Idempotency-Key header"),
    ];

    private static readonly Field[] Members =
    [
        new("id", "string", "its id") { IsRequired = true }, new("addr", "string", "its raft address") { IsRequired = true }, new("apiAddr", "string", "its API address") { IsRequired = true },
        new("clusterAddr", "string", "the address of the member's cluster port, if it has one"),
        new("role", "string", "its role") { IsRequired = true, Choices = ["leader", "voter", "learner"] },
        new("lag", "integer|null", "the member's replication lag in log entries; null if unknown") { IsRequired = true },
        new("reachable", "boolean|null", "whether the member has responded recently; null if unknown") { IsRequired = true },
        new("zone", "string", "the member's configured zone; by default, its host"),
        new("spare", "boolean", "true if the member is a spare (a non-voting member that can replace a voter); otherwise absent"),
        new("priority", "integer", "the member's --priority. Absent if the priority is 1, or if the member belongs to another shard"),
        new("missing", "boolean", "true if the member has not responded to the leader for a minute"),
        new("hidesMoves", "boolean",
            "true if the member presents itself as a Redis Cluster node, but never sends MOVED redirects. "
            + "Absent otherwise, or if the member has no cluster port"),
        new("keys", "integer", "the number of keys that the member stores, if known"),
        new("storeBytes", "integer", "the size that counts against 'maxStoreBytes', if known"),
        new("maxStoreBytes", "integer",
            "the limit for the member's data. Only the responding node reports this field and the fields after it"),
        new("overflowBytes", "integer", "the data that may be on disk. Without any, this field and the next four are absent"),
        new("dataBytes", "integer", "the size of all data. It exceeds 'storeBytes' only before gache cluster upgrade"),
        new("residentBytes", "integer", "the memory that the member's data uses"),
        new("hitPercent", "integer", "the share of the recent commands that did not wait for the disk"),
        new("diskWaits", "integer", "the commands that have waited for the disk since the member's start"),
        new("coldBytes", "integer", "the data that is only on the member's disk, if any"),
        new("freeDiskBytes", "integer", "the free space on the disk of the member's data directory"),
        new("earliestMoment", "string", "the member's oldest restore point for --as-of, if it has one"),
        new("importing", "boolean", "true while the member's shard has an unfinished import; otherwise absent"),
        new("late", "boolean", "true if the member is more than a second behind in applying committed writes"),
        new("version", "string", "the member's gache version"),
        new("trustedKeys", "array", "the cluster keys that the member trusts, each identified by its first digits"),
        new("oldKeyConnections", "integer", "the number of connections to other members that still use an older cluster key"),
        new("accessRevision", "integer", "the revision of the member's user list"),
        new("featureLevel", "integer", "the highest feature level that the member's version supports, if known"),
    ];

    private static readonly Parameter UserName = new("name", Place.Path, "string",
        "the user's name: 1 to 256 characters without spaces. The special user 'anyone' stands for all clients that do not log in")
    {
        IsRequired = true, Example = "shop", Offered = "",
    };

    private static readonly Parameter TokenId = new("id", Place.Path, "string", "the id of the token")
    {
        IsRequired = true, Example = "3f9ac1d2", Offered = "",
    };

    private static readonly (string, string) AccessRevision = (Headers.Revision,
        "the revision of the user list. The change takes effect on a node when the node reaches this revision");
    private static readonly Field TokenEnds = new("ends", "string", "when the token expires, if it does");

    private static readonly Field TokenMade = new("made", "string", "when the token was created, if known");

    private static readonly Field TokenHost = new(
        "host", "string",
        "the host name in the node's --api-certificate. Absent if the node uses certificates that are signed with the cluster key");

    private static readonly Field[] RightFields =
    [
        new("read", "array",
            "the key prefixes that the user can read. An empty string means all keys") { Item = new("", JsonValue, Base64) },
        new("write", "array", "the key prefixes that the user can write") { Item = new("", JsonValue, Base64) },
        new("observe", "boolean", "true if the user can view the cluster, its health and its metrics"),
        new("operate", "boolean", "true if the user can change the cluster"),
        new("admin", "boolean", "true if the user has all permissions and can grant permissions to other users"),
    ];

    private static readonly Field[] RuleFields =
    [
        new("rules", "string", "the user's ACL rules for keys, channels and commands, if they were set with ACL SETUSER"),
        new("off", "boolean", "true if the user is disabled and cannot log in"),
        new("nopass", "boolean", "true if the user can log in with any password"),
    ];

    private static readonly Field UserApplication =
        new("app", "string", "the application that the user belongs to. Such a user has no role, and its prefixes name the keys there");

    private static readonly Field Keyless = new("keyless", "boolean", "true if the node runs without the cluster key");

    private static readonly Field Unsigned = new("unsigned", "string",
        "a digest of the user list, if the list is not signed with the cluster key");

    private static readonly Field TokenIsPassword = new("password", "boolean",
        "true if this token is a password, not a random token");

    private static readonly Field[] UserFields =
    [
        new("name", "string", "the name") { IsRequired = true }, UserApplication, .. RightFields, .. RuleFields,
        new("tokens", "array", "the tokens") { IsRequired = true, Item = new("", "object", "a token") { Fields = [new("id", "string", "its id") { IsRequired = true }, TokenIsPassword, TokenMade, TokenEnds] } },
    ];

    private static Content Joined => new(Json, "the cluster and the shard that the new member has joined",
        new("cluster", "string", "the cluster's id") { IsRequired = true }, new("shard", "string", "the shard's id") { IsRequired = true }, new("id", "string", "the member's id") { IsRequired = true },
        OperatorForms.SlotsOf("the slots of the shard") with { IsRequired = true });

    /// <summary>All requests, in the order of the documents.</summary>
    public static IReadOnlyList<ApiOperation> All { get; } =
    [
        new("POST", "/key/{key}", Rights.Write, Apps.Yes, Keys, "Set a key, increment a counter, or set a TTL")
        {
            Words = "The request body is the new value, and can be empty. To increment a counter, use ?add= without a body. "
                + "The response then contains the sum. To change only the TTL, use ?touch= without a body. "
                + "With ?touch=, value=true also returns the key's value.",
            Parameters = [Key, .. QueryParameters.OfKey("POST"), QueryParameters.IfMatch, QueryParameters.IfNoneMatch, IdempotencyKey],
            Body = new Content("*/*", $"{ValueWords}. With ?add= or ?touch=, send no body")
            {
                IsRequired = false, Examples = ["some value"],
            },
            Answers =
            [
                new(200, "a majority of the voters has the write on disk. With ?add=, the response body is the sum",
                    new Content(Bytes, "the sum with ?add=, or the key's value with ?touch= and value=true; otherwise empty"),
                    Tag, Revision),
                Elsewhere,
            ],
            Problems = [.. OfPuts, KeyNotFound, NotANumber, OutOfRange, KeyIsCollection, AnswerTooLarge],
            Curl = "-L -d 'some value' ADDRESS/key/example:greeting",
        },
        new("GET", "/key/{key}", Rights.Read, Apps.Yes, Keys, "Read a key")
        {
            Parameters =
            [
                Key, .. QueryParameters.OfKey("GET"),
                QueryParameters.IfNoneMatch with
                {
                    Words = "a quoted revision, or a list of revisions. The response is 304 if the key still has one of these revisions",
                },
                QueryParameters.IfMatch,
            ],
            Answers =
            [
                new(200, "the value, byte for byte. A JSON document, or its part at ?path=, has the type application/json. "
                    + "With format=json, the body is a page of the key's items, and the headers listed here are absent",
                    new Content(Bytes, "the value"), Tag, Revision, ExpiresIn) { OtherBody = CollectionFields.Page },
                new(304, "the key's revision matches If-None-Match", null, Tag, Revision), Elsewhere,
            ],
            Problems = OfReads,
            Curl = "-L -i ADDRESS/key/example:greeting",
        },
        new("HEAD", "/key/{key}", Rights.Read, Apps.Yes, Keys, "Read a key's headers, without its value")
        {
            Parameters = [Key, .. QueryParameters.OfKey("HEAD"), QueryParameters.IfNoneMatch, QueryParameters.IfMatch],
            Answers =
            [
                new(200, "the key exists", null, Tag, Revision, ExpiresIn),
                new(304, "the key's revision matches If-None-Match", null, Tag, Revision), Elsewhere with { Body = null },
            ],
            Problems = OfReads,
            Curl = "-L -I ADDRESS/key/example:greeting",
        },
        new("PUT", "/key/{key}", Rights.Write, Apps.Yes, Keys, "Create or replace a key")
        {
            Parameters =
            [
                DocumentKey, // the offered request creates the document that the one of PATCH changes
                .. QueryParameters.OfKey("PUT").Select(one => one == QueryParameters.Type ? one with { Offered = one.Example } : one),
                QueryParameters.IfMatch, QueryParameters.IfNoneMatch, IdempotencyKey,
            ],
            Body = new Content("*/*", ValueWords) { IsRequired = false, Examples = ["""{"limits":{"cart":20}}""", "some value"] },
            Answers =
            [
                new(200, "an existing value was replaced", null, Tag, Revision), new(201, "the key was created", null, Tag, Revision),
                Elsewhere,
            ],
            Problems = OfPuts,
            Curl = "-L -X PUT -H 'If-None-Match: *' -d me 'ADDRESS/key/example:lock?ttl=30s&wait=1m'",
        },
        new("PATCH", "/key/{key}", Rights.Write, Apps.Yes, Keys, "Change a part of a JSON document")
        {
            Words = "The key keeps its TTL. To create a document, use POST or PUT with ?type=json. "
                + "These writes take no Idempotency-Key. Their response has no revision if the key has changed again meanwhile.",
            Parameters = [DocumentKey, QueryParameters.IfMatch, QueryParameters.IfNoneMatch],
            Body = new Content("application/merge-patch+json", "a merge patch (RFC 7396): null removes a member")
            {
                Examples = ["""{"limits":{"cart":50}}"""],
            },
            Answers = [new(200, "a majority of the voters has the write on disk", null, Tag, Revision)],
            Problems =
            [
                .. OfPuts.Except([IdempotencyKeyMalformed, IdempotencyKeyReused, IdempotencyFull, TtlMalformed]),
                KeyNotFound, NotADocument, PatchUnsupported,
            ],
            Curl = """-X PATCH -d '{"limits":{"cart":50}}' ADDRESS/key/example:shop""",
        },
        new("DELETE", "/key/{key}", Rights.Write, Apps.Yes, Keys, "Remove a key")
        {
            Words = "The request also succeeds if the key does not exist, so a retry does not fail.",
            Parameters = [Key, .. QueryParameters.OfKey("DELETE"), QueryParameters.IfMatch, QueryParameters.IfNoneMatch, IdempotencyKey],
            Answers = [new(204, "the key was deleted, or did not exist", null, Revision), Elsewhere],
            Problems = OfWrites,
            Curl = "-L -X DELETE ADDRESS/key/example:greeting",
        },
        new("GET", "/watch", Rights.Read, Apps.Yes, Keys, "Watch one key, or all keys with a prefix")
        {
            Words = "The response is a stream of Server-Sent Events. The first event is 'ready'. "
                + "With initial=true, 'reset' and the current values come before it, without ids. "
                + "An event has \"more\":true if more of its transaction or of the initial values follows. "
                + "The events 'put', 'delete' and 'expire' report the changes of each key in order. "
                + "A 'progress' event is sent periodically. A 'close' event says why the stream ends. "
                + "For a collection, a 'put' event has the fields 'type' and 'count'. "
                + "It includes 'value' only for a document, or for a hash or list that is small enough to be sent as one value. "
                + "With format=json, such a hash or list has 'items' instead, as in a read of the key.",
            Parameters = [.. QueryParameters.OfWatch, LastEventId],
            Answers = [new(200, "the event stream. A later watch can resume from any event id", new Content(Events, "events")), Elsewhere],
            Problems =
            [
                WatchCompacted, HistoryUnreachable, KeyEmpty, KeyTooLong, ParameterUnknown, ParameterAmbiguous, ParameterMalformed, NotServing, NoLeader, NoQuorum, ShuttingDown,
                QueueTimeout, Overloaded,
            ],
            Curl = "-LN 'ADDRESS/watch?prefix=example:'",
        },
        .. Read("/keys", Rights.Read, Apps.Yes, Keys, "List keys, page by page",
            QueryParameters.OfScan,
            [
                new(200, "a page of keys, which can be short or empty. Every page except the last has a cursor", new Content(
                    Json, "the keys, in the requested order",
                    new("keys", "array", "the keys")
                    {
                        IsRequired = true,
                        Item = new("", "object", "a key")
                        {
                            Fields =
                            [
                                new("key", JsonValue, Base64) { IsRequired = true }, new("revision", "integer", "its revision") { IsRequired = true },
                                new("value", JsonValue,
                                    $"with values=true: the value, as {Base64}. "
                                    + "Absent if the key cannot be returned as one value (a GET of the key would return 409)"),
                                new("expiresInMs", "integer", "with ttl=true: the remaining TTL in milliseconds, if the key expires"),
                                .. CollectionFields.Size,
                            ],
                        },
                    },
                    new("cursor", "string", "the cursor for the next page"),
                    new("watch", "string",
                        "a watch position, returned on the first page. "
                        + "Pass it to /watch as from= to receive every change since the listing began"))), Elsewhere,
            ],
            [.. OfPages, MemberTooOld], "'ADDRESS/keys?prefix=example:&limit=10&values=true'"),
        new("DELETE", "/keys", Rights.Write, Apps.Yes, Keys, "Remove the keys that begin with a prefix")
        {
            Words = "The keys are deleted in batches, so the request is not atomic. "
                + "If the deletion stops early, the response says how many keys were deleted.",
            Parameters = QueryParameters.OfDeletion,
            Answers =
            [
                new(200, "the keys were deleted. If the response has a cursor, more keys may remain", new Content(
                    Json, "the progress of the deletion",
                    new("deleted", "integer", "the number of deleted keys") { IsRequired = true },
                    new("dry_run", "boolean", "true if the keys were only counted, not deleted"),
                    new("cursor", "string", "the cursor for continuing the deletion"),
                    Error with { Words = "the error that stopped the deletion" })), Elsewhere,
            ],
            Problems = [.. OfPages, PrefixRequired, HeaderUnsupported, Superseded, ProblemTable.Timeout, LeadershipLost],
            Curl = "-X DELETE 'ADDRESS/keys?prefix=example:&dry-run=true'",
        },
        new("POST", "/batch", Rights.Read | Rights.Write, Apps.Yes, Keys, "Run a batch of independent commands")
        {
            Words = $"Send one command per line, up to {ManyLimits.MaxLines} lines or {ManyLimits.MaxBatchBytes >> 20} MiB. "
                + "Commands for the same key run in order. A failed command does not stop the other commands.",
            Body = new Content(Lines, "one JSON object per line", Lined)
            {
                Examples =
                [
                    """{"op":"set","key":"example:a","value":"1"}""",
                    """{"op":"set","key":"example:b","value":"1","ttl":"30s","if_none_match":"*","idempotency_key":"b-1"}""",
                    """{"op":"add","key":"example:n","value":2,"min":0,"max":1000}""",
                    """{"op":"get","key":{"base64":"ZXhhbXBsZTr/"}}""",
                    """{"op":"delete","key":"example:a","if_match":[17]}""", """{"op":"touch","key":"example:a","ttl":"30m"}""",
                ],
            },
            Answers =
            [
                new(
                    200, "one result per line, in the order of the commands",
                    new Content(Lines, "one JSON object per line", [.. Results, TimeLeft]), FailedLines),
                Elsewhere,
            ],
            Problems = [ParameterUnknown, HeaderUnsupported, BodyMalformed, BodyIncomplete, BodyTooSlow, LengthRequired, BatchTooLarge, Overloaded, NotServing],
            Curl = "-L -d '{\"op\":\"add\",\"key\":\"example:visits\",\"value\":1}' ADDRESS/batch",
        },
        new("POST", "/txn", Rights.Read | Rights.Write, Apps.Yes, Keys, "Run a transaction: check conditions and change keys atomically")
        {
            Words = "All keys must be in one shard. Keys with the same {tag} are always in the same shard. "
                + "If all comparisons are true, the operations in 'then' run. Otherwise the operations in 'else' run. "
                + "If one operation fails, no operation is applied. "
                + $"A transaction is limited to {TxnCommand.MaxOperations} operations and {TxnCommand.MaxBytes >> 20} MiB.",
            Parameters = [IdempotencyKey],
            Body = new Content(Json, "the comparisons and the operations",
                new("compare", "array", "the comparisons")
                {
                    Item = new("", "object", "a comparison, with 'key' and either 'revision' or 'exists'")
                    {
                        Fields =
                        [
                            new("key", JsonValue, Base64) { IsRequired = true },
                            new("revision", "integer", "the revision that the key must have"),
                            new("exists", "boolean", "true if the key must exist, false if it must not exist"),
                        ],
                    },
                },
                new("then", "array",
                    "the operations to run if all comparisons are true") { Item = new("", "object", "an operation") { Fields = Commands } },
                new("else", "array",
                    "the operations to run if any comparison is false") { Item = new("", "object", "an operation") { Fields = Commands } })
            {
                Examples =
                [
                    """{"then":[{"op":"add","key":"example:{bank}ann","value":30,"min":0,"max":1000}]}""",
                    """
                    {"compare":[{"key":"example:{bank}bob","exists":false},{"key":"example:{bank}ann","revision":17}],
                     "then":[{"op":"set","key":"example:{bank}bob","value":"0","ttl":"7d"},
                             {"op":"touch","key":"example:{bank}ann","ttl":"7d"},
                             {"op":"get","key":"example:{bank}ann"},{"op":"delete","key":"example:{bank}eve"}],
                     "else":[{"op":"add","key":"example:{bank}bob","value":1,"min":0,"max":1000,"ttl":"7d"}]}
                    """,
                ],
            },
            Answers =
            [
                new(200, "the transaction was executed", new Content(Json, "the results",
                    new("succeeded", "boolean", "whether all comparisons were true") { IsRequired = true },
                    new("results", "array", "one result per operation") { IsRequired = true, Item = new("", "object", "a result") { Fields = Results } })), Elsewhere,
            ],
            Problems = OfTransactions,
            Curl = "-L -d '{\"then\":[{\"op\":\"add\",\"key\":\"example:{bank}ann\",\"value\":30}]}' ADDRESS/txn",
        },
        .. Read("/cluster", Rights.Observe, Apps.No, Cluster, "List the shards with their slots, leaders and members",
            QueryParameters.OfCluster,
            [new(200, "one object per shard, sorted by first slot", new Content(Json, "a shard",
                new("apiAddr", "string",
                    "the leader's API address, or this node's API address if no leader is known") { IsRequired = true },
                new("addr", "string", "its raft address") { IsRequired = true },
                new("slotBegin", "integer", "the shard's first slot, or -1 if it has no slots") { IsRequired = true },
                new("slotEnd", "integer", "the last slot of the shard's first slot range, or -1 if it has no slots") { IsRequired = true },
                new("leader", "string", "the leader's API address; empty if no leader is known") { IsRequired = true },
                new("shard", "string", "the shard's id") { IsRequired = true },
                new("cluster", "string", "the cluster's id") { IsRequired = true },
                new("epoch", "integer", "the highest epoch (ownership version) among the shard's slots") { IsRequired = true },
                new("term", "integer", "the shard's Raft term") { IsRequired = true },
                new("size", "integer",
                    "the target number of voters, which the shard maintains automatically"),
                new("failuresTolerated", "integer", "the number of further machine failures that the shard can tolerate"),
                new("archivedUntil", "string",
                    "the newest restore point of the shard's archive. "
                    + "With several archives, it comes from the archive that lags most. Absent if no archive covers the shard's slots"),
                new("archives", "array", "the archives (continuous backups) that cover slots of this shard")
                {
                    Item = new("", "object", "an archive")
                    {
                        Fields =
                        [
                            new("address", "string",
                                "the archive's bucket and path, or its directory"),
                            new("until", "string", "the archive's newest restore point"),
                            new("snapshot", "string",
                                "the time of the latest archived snapshot. With several shards, the earliest such time"),
                        ],
                    },
                },
                new("founding", "boolean", "true for the cluster's first shard, which admits new shards to the cluster"),
                new("featureLevel", "integer",
                    "the shard's feature level, which POST /cluster/upgrade raises. Present only for the shard of the responding node"),
                OperatorForms.SlotsOf("its slots") with { IsRequired = true },
                new("members", "array", "its members") { IsRequired = true, Item = new("", "object", "a member") { Fields = Members } })
            {
                IsArray = true,
            })],
            [NodeUnknown, NodeSilent], "ADDRESS/cluster"),
        .. Read("/backup", AccessGate.ToBackUp, Apps.No, Cluster, "Download the data of this node's shard, for a backup",
            QueryParameters.OfBackup,
            [
                new(200, "a consistent snapshot of the shard's slots. If the end marker is missing, the response was truncated",
                    new Content(Bytes,
                        "the shard's data, which gache backup writes into the backup file. With as-of: the snapshot and the log to replay"),
                    (Headers.Settings, "the encoded cluster settings"),
                    (Headers.Index, "the copy includes at least all log entries up to this index"),
                    (Headers.Ownership, "a number that changes whenever the shard gains or loses a slot")),
                Elsewhere,
            ],
            [NotServing, ParameterUnknown, ParameterAmbiguous, ParameterMalformed, RevisionNotReached, NoLeader, NoQuorum,
                ShuttingDown, QueueTimeout, Overloaded, NodeUnknown, NodeSilent], "-L -o part.gache ADDRESS/backup"),
        new("POST", "/backup/done", AccessGate.ToBackUp, Apps.No, Cluster, "Report a completed backup")
        {
            Words = "gache backup sends this request. Each node then reports the time of the backup in LASTSAVE and in a metric.",
            Answers = [new(204, "the time is recorded")],
        },
        new("POST", "/backup/archive", AccessGate.ToBackUp, Apps.No, Cluster, "Report the archive's newest restore point")
        {
            Words = "gache backup --follow sends this request regularly. The nodes raise an alarm when the reports stop.",
            Parameters = QueryParameters.OfArchive,
            Answers = [new(204, "the report is recorded")],
            Problems = [ParameterUnknown, ParameterAmbiguous, ParameterMalformed],
        },
        new("POST", "/cluster/move", Rights.Operate, Apps.No, Cluster, "Move slots to a shard, without downtime")
        {
            Body = OperatorForms.ToMove,
            Answers = [new(202, "the moves have begun", new Content(Json, "the number of slots", OperatorForms.Moving)), Elsewhere],
            Problems = [.. OfOperators, ShardUnknown, SlotsUnassigned, OptionsDiffer, SlotsThere, SlotsBusy, SlotMoving, MemberTooOld],
        },
        new("DELETE", "/cluster/move", Rights.Operate, Apps.No, Cluster,
            "Cancel the moves of slots that still belong to their source shard")
        {
            Body = OperatorForms.ToKeep,
            Answers =
            [
                new(200, "the moves were cancelled. With dropCopiesAt: the leftover copies were deleted",
                    new Content(Json, "the number of slots", OperatorForms.Kept, OperatorForms.Dropped)),
                Elsewhere,
            ],
            Problems = [.. OfOperators, ShardUnknown, SlotsUnassigned, SlotMoving],
        },
        .. Read("/cluster/moves", Rights.Observe, Apps.No, Cluster, "List the slots that are moving between shards",
            QueryParameters.OfMoves,
            [new(200, "the slot moves, as reported by the leader of each shard", new Content(
                Json, "the moves", OperatorForms.Moves, OperatorForms.Importing, OperatorForms.Left, OperatorForms.CommandsAcrossSlots,
                OperatorForms.Unreachable, SlotReportText.Report)), Elsewhere],
            [NotServing, ParameterUnknown, ParameterAmbiguous, ParameterMalformed, NoLeader, NoQuorum, ShuttingDown, QueueTimeout, Overloaded, RoutingLoop], "ADDRESS/cluster/moves"),
        new("POST", "/cluster/members", Rights.Operate, Apps.No, Cluster, "Add a member to a shard, or remove one")
        {
            Body = OperatorForms.ToChangeMembers,
            Answers =
            [
                new(200, "the member was removed", new Content(Json, "the former member", OperatorForms.Removed)),
                new(202, "the node was added. It becomes a voter when it has caught up", Joined), Elsewhere,
            ],
            Problems = [.. OfOperators, ShardUnknown, NodeUnknown, LastVoter, NoVoter, ChangeUnderWay, AddressInUse, NotReachable, WrongShard],
        },
        new("POST", "/cluster/transfer", Rights.Operate, Apps.No, Cluster, "Transfer the leadership of a shard")
        {
            Body = OperatorForms.ToTransfer,
            Answers = [new(202, "another voter is now the leader", new Content(Json, "the shard and its leader", OperatorForms.LedShard, OperatorForms.Leader)), Elsewhere],
            Problems = [.. OfOperators, ShardUnknown, NodeUnknown, LastVoter, NoVoter, ChangeUnderWay],
        },
        new("POST", "/cluster/upgrade", Rights.Operate, Apps.No, Cluster, "Complete a shard's rolling upgrade")
        {
            Words = "Send this request after you have upgraded all nodes of the shard. Afterwards, the nodes cannot be downgraded.",
            Body = OperatorForms.ToUpgrade,
            Answers = [new(200, "the shard runs at the new feature level", new Content(Json, "the shard and its feature level", OperatorForms.LedShard, OperatorForms.LevelBefore, OperatorForms.LevelAfter)), Elsewhere],
            Problems = [.. OfOperators, ShardUnknown, MemberTooOld, SlotsBusy],
        },
        new("POST", "/cluster/init", Rights.Operate, Apps.No, Cluster, "Create a cluster from nodes that run with --bootstrap manual")
        {
            Words = "The request allows this node to bootstrap a cluster during the next ten seconds. "
                + "Repeat the request until it returns 200. An existing cluster is not changed.",
            Answers =
            [
                new(200, "the cluster exists, and its listed nodes vote", new Content(
                    Json, "the cluster", new Field("cluster", "string", "its id") { IsRequired = true })),
                new(202, "there is no cluster yet, or listed nodes do not vote yet", new Content(
                    Json, "the reason", new Field("waiting", "string", "what the nodes wait for") { IsRequired = true })),
            ],
            Problems = [NotServing, RestoreConflict],
        },
        new("GET", RestoreEndpoint.Path, Rights.Admin, Apps.No, Cluster, "Check whether a shard can be restored to this node")
        {
            Words = "gache cluster init --from sends this request to all nodes. "
                + "It sends the other restore requests only to the first node of each shard.",
            Answers = [new(200, "the report", new Content(Json,
                "the node's role in the new cluster, its limits and its restore state", RestoreForms.OfReport))],
            Problems = [NotServing, ParameterUnknown, ParameterAmbiguous, ParameterMalformed],
        },
        RestoreStep("POST", RestoreEndpoint.Path, "Begin a restore on a node that has not joined a cluster",
            "the node is ready to receive the snapshot") with
        {
            Parameters = RestoreForms.OfBegin,
        },
        RestoreStep("PUT", RestoreEndpoint.Path, "Upload the snapshot of a restored shard",
            "the snapshot was verified and synced to disk") with
        {
            Body = new Content(Bytes, "the whole snapshot") { Examples = ["GACHESNP"] },
            Problems = [.. RestoreProblems, BodyIncomplete, BodyTooSlow, BodyMalformed],
        },
        RestoreStep("POST", RestoreEndpoint.CommitPath, "Make this node the first member of the restored shard",
            "the node is the first member of the shard"),
        RestoreStep("DELETE", RestoreEndpoint.Path, "Finish a restore after all restored shards are serving",
            "the node has cleared its record of the restore"),
        new("POST", "/cluster/maintenance", Rights.Operate, Apps.No, Cluster, "Pause a shard's automatic repairs")
        {
            Words = "During the pause, the shard does not remove members or promote a --spare to voter. "
                + "A later request replaces the duration of the pause.",
            Body = OperatorForms.ToHoldRepairs,
            Answers =
            [
                new(200, "the repairs are paused or resumed",
                    new Content(Json, "the shard and the duration of the pause", OperatorForms.LedShard, OperatorForms.HeldSeconds)),
                Elsewhere,
            ],
            Problems = [.. OfOperators, ShardUnknown, ChangeUnderWay, MemberTooOld],
        },
        new("POST", "/cluster/voters", Rights.Operate, Apps.No, Cluster, "Set the number of voters of a shard")
        {
            Words = "If the shard has more members than this number, the extra members become learners (non-voting members). "
                + "The shard promotes or demotes members in the background, after the response.",
            Body = OperatorForms.ToStateSize,
            Answers =
            [
                new(200, "the number is stored", new Content(Json, "the shard and its size", OperatorForms.LedShard, OperatorForms.Voters)),
                Elsewhere,
            ],
            Problems = [.. OfOperators, ShardUnknown, ChangeUnderWay, MemberTooOld],
        },
        new("POST", "/cluster/adopt", Rights.Operate, Apps.No, Cluster, "Reassign the slots of a permanently lost shard to other shards")
        {
            Words = "Slots that were moving to the lost shard return to their source shard. All other slots of the lost shard start empty. "
                + "If nodes of the lost shard come back, they do not vote or serve requests.",
            Body = OperatorForms.ToAdopt,
            Answers =
            [
                new(200, "the slots were reassigned",
                    new Content(Json, "the number of slots", OperatorForms.Restored, OperatorForms.Begun)),
                Elsewhere,
            ],
            Problems = [.. OfOperators, ShardUnknown, NodeAlive, SlotMoving, MemberTooOld],
        },
        new("POST", "/cluster/forget", Rights.Operate, Apps.No, Cluster, "Remove a permanently lost node from the list of known nodes")
        {
            Body = OperatorForms.ToForget,
            Answers = [new(200, "all nodes remove the lost node from their lists", new Content(Json, "the node", OperatorForms.Forgotten))],
            Problems = [.. OfOperators, NodeUnknown, NodeAlive],
        },
        .. Read("/access", Rights.Admin, Apps.No, Access, "List the users with their permissions",
            [],
            [new(200, "this node's copy of the user list", new Content(Json, "the users",
                new("revision", "integer", "the revision of the list; equal revisions mean equal lists") { IsRequired = true },
                new("warning", "string", "why this node's copy may differ from the user list that the cluster stores"),
                Unsigned,
                new("users", "array",
                    "the users, sorted by name") { IsRequired = true, Item = new("", "object", "a user") { Fields = UserFields } }))],
            [ParameterUnknown], "-K op.curl ADDRESS/access"),
        new("POST", "/access", Rights.Admin, Apps.No, Access, "Sign the user list with the cluster key")
        {
            Words = "Use this request to approve users that were created before the cluster had a cluster key. "
                + "The client must log in with the cluster key, as gache access sign does.",
            Body = new Content(Json, "the digest of the user list that you have reviewed", Unsigned with { IsRequired = true })
            {
                Examples = ["""{"unsigned":"9f86d081"}"""],
            },
            Answers = [new(204, "the user list is signed", null, AccessRevision)],
            Problems = [.. OfAccess, PreconditionFailed],
            Curl = "-K op.curl -d '{\"unsigned\":\"9f86d081\"}' ADDRESS/access",
        },
        .. Read("/access/me", Rights.None, Apps.Yes, Access, "Show your user and its permissions",
            [],
            [new(200, "the user", new Content(Json, "the user",
                [new("name", "string", "the user's name, or 'anyone' if the client has not logged in") { IsRequired = true },
                    new("token", "string", "the id of the token"), TokenEnds, UserApplication, .. RightFields, .. RuleFields]))],
            [ParameterUnknown, PathUnknown], "-K ann.curl ADDRESS/access/me"),
        new("PUT", "/access/{name}", Rights.Admin, Apps.No, Access, "Create a user, or replace its permissions")
        {
            Words = "The user's tokens stay valid. Permissions that you leave out are revoked. "
                + "Running requests that need a revoked permission are cancelled.",
            Parameters = [UserName],
            Body = new Content(Json, "the permissions", [.. RightFields, UserApplication])
            {
                Examples =
                [
                    """{"read":["shop/"]}""",
                    """{"read":["shop/"],"write":["shop/",{"base64":"/w=="}],"observe":true,"operate":true,"admin":true}""",
                    """{"app":"blog","read":[""]}""",
                ],
            },
            Answers = [new(200, "the user has these permissions", new Content(Json, "the user", UserFields), AccessRevision)],
            Problems = [.. OfAccess, UserUnknown],
            Curl = "-K op.curl -X PUT -d '{\"read\":[\"shop/\"]}' ADDRESS/access/shop",
        },
        new("DELETE", "/access/{name}", Rights.Admin, Apps.No, Access, "Remove a user with its tokens")
        {
            Parameters = [UserName],
            Answers = [new(204, "the user was removed, or did not exist", null, AccessRevision)],
            Problems = OfAccess,
            Curl = "-K op.curl -X DELETE ADDRESS/access/nobody",
        },
        new("POST", "/access/{name}/tokens", Rights.Admin, Apps.No, Access, "Create a login token for a user")
        {
            Words = "The token is shown only in this response. The cluster stores only a hash of the token.",
            Parameters = [UserName],
            Body = new Content(
                Json, "the token's options",
                new Field("ttl", "string", "the token's lifetime, such as 90d"),
                new Field("password", "string", "a password to use instead of a random token. A user can have at most two passwords"))
            {
                IsRequired = false, Examples = ["""{"ttl":"90d"}""", """{"password":"a long phrase of your own"}"""],
            },
            Answers =
            [
                new(201, "the token", new Content(Json, "the token",
                    new("id", "string", "the token's id, used to revoke the token") { IsRequired = true },
                    new("token", "string", "the secret token. Absent if the request set a password"), TokenEnds, TokenHost, Keyless),
                    AccessRevision),
            ],
            Problems = [.. OfAccess, UserUnknown],
            Curl = "-K op.curl -X POST ADDRESS/access/shop/tokens",
        },
        new("DELETE", "/access/{name}/tokens", Rights.Admin, Apps.No, Access, "Revoke all tokens of a user")
        {
            Parameters = [UserName],
            Answers = [new(204, "the tokens were revoked", null, AccessRevision)],
            Problems = [.. OfAccess, UserUnknown],
            Curl = "-K op.curl -X DELETE ADDRESS/access/shop/tokens",
        },
        new("DELETE", "/access/{name}/tokens/{id}", Rights.Admin, Apps.No, Access, "Revoke a token")
        {
            Parameters = [UserName, TokenId],
            Answers = [new(204, "the token was revoked", null, AccessRevision)],
            Problems = [.. OfAccess, UserUnknown],
            Curl = "-K op.curl -X DELETE ADDRESS/access/shop/tokens/3f9ac1d2",
        },
        .. ApplicationOperations.All(OfAccess),
        .. Read("/nodes", Rights.None, Apps.Yes, Cluster, "List the addresses of all nodes, for clients", [],
            [new(200, "the nodes", new Content(Json, "the nodes",
                new("cluster", "string", "the cluster's id") { IsRequired = true },
                new("nodes", "array",
                    "the API addresses of the nodes. Present only if the user has the permission --observe, or access to at least one key")
                {
                    Item = new("", "string", "an address"),
                }))],
            [NotServing], "ADDRESS/nodes"),
        .. Read("/livez", Rights.None, Apps.Yes, Health,
            "Liveness check: the process works", [], [new(200, "ok", new Content(Plain, "ok"))], [], "ADDRESS/livez"),
        .. Read("/readyz", Rights.None, Apps.Yes, Health, "Readiness check: this node can serve requests",
            [Scope],
            [new(200, "ready, perhaps with warnings", new Content(
                    Plain,
                    "one line per alarm. With scope=cluster, a line says how many machines can fail. "
                    + "Users without the permission --observe see only the number of alarms")),
                new(503, "not ready", new Content(Plain, "one line per reason"))],
            [ParameterUnknown], "'ADDRESS/readyz?scope=cluster'"),
        .. Read(AlarmsPage.Path, Rights.Observe, Apps.No, Health, "List the alarms of all nodes", [],
            [new(200, "the alarms, each listed once. An unresponsive node delays the response by one second", AlarmsPage.Report)],
            [ParameterUnknown], "ADDRESS/cluster/alarms"),
        .. Read("/metrics", Rights.Observe, Apps.Yes, Health, "Read the metrics for Prometheus", [],
            [new(200, "the metrics, which docs/observing.md describes",
                new Content("text/plain; version=0.0.4", "the Prometheus text format, or OpenMetrics if the Accept header requests it"))],
            [], "ADDRESS/metrics"),
        .. Read("/top", Rights.Observe, Apps.Yes, Health, "Find hot and large keys, slow commands and clients", QueryParameters.OfTop,
            [new(200, "the statistics of all nodes. The first request takes one second, because it collects samples", TopFields.Report)],
            [ParameterUnknown, ParameterAmbiguous, ParameterMalformed, UserUnknown], "ADDRESS/top"),
        .. Read("/", Rights.None, Apps.Yes, Documents, "Show short usage examples for curl", [],
            [new(200, "a page", new Content(Plain, "the examples"))], [], "ADDRESS/"),
        .. Read("/openapi.json", Rights.None, Apps.Yes, Documents, "Get this API description as OpenAPI JSON", [],
            [new(200, "OpenAPI 3.1", new Content(Json, "the document",
                new("openapi", "string", "3.1.x") { IsRequired = true }, new("paths", "object", "all operations") { IsRequired = true },
                new("info", "object", "name and version"), new("servers", "array", "this node"),
                new("components", "object", "shared schemas and authentication schemes")))],
            [], "ADDRESS/openapi.json"),
        .. Read("/docs", Rights.None, Apps.Yes, Documents, "Show this API description as a web page", [],
            [new(200, "a page", new Content("text/html; charset=utf-8",
                "the API reference. It uses the Scalar viewer if JavaScript is enabled, and plain HTML otherwise"))],
            [], "ADDRESS/docs"),
        .. Read(ScalarScript.Path, Rights.None, Apps.Yes, Documents, "Load the script of the /docs page", [],
            [new(200, "the script of the Scalar viewer, served by this node", new Content("text/javascript; charset=utf-8", "a script"))],
            [], $"--compressed ADDRESS{ScalarScript.Path}"),
        .. Read(UiPage.Path, Rights.None, Apps.Yes, Documents, "View the cluster and its keys in a browser", [],
            [new(200, "a web page. Loading the page needs no login, but reading its data does",
                new Content("text/html; charset=utf-8", "a page"))],
            [], $"ADDRESS{UiPage.Path}"),
        .. Read(UiPage.FilePath, Rights.None, Apps.Yes, Documents, "Load a file of the /ui page", [UiFile],
            [new(200, "the file", new Content("text/javascript; charset=utf-8", "a script, a style sheet or a picture"))],
            [PathUnknown], $"--compressed ADDRESS{UiPage.Path}/main.js"),
        new("POST", "/join", Rights.Operate, Apps.No, ForNodes, "Join this node's shard")
        {
            Words = "A node with --raft-join sends this request automatically.",
            Body = new Content(Json, "the new member", new("addr", "string", "its raft address") { IsRequired = true }, new("id", "string", "its id"), new("api", "string", "its API address"),
                new("cluster", "string", "the id of the new member's cluster, if it already belongs to one"),
                new("shard", "string", "the id of the new member's shard, if it already belongs to one"),
                OperatorForms.SlotsOf("the slots that the new member expects the shard to own"))
            {
                Examples =
                [
                    """{"addr":"127.0.0.1:7004"}""",
                    $$"""{"addr":"127.0.0.1:7004","id":"{{OperatorForms.ExampleNode}}","api":"127.0.0.1:8004","cluster":"{{OperatorForms.ExampleNode}}","shard":"{{QueryParameters.ExampleShard}}","slots":[[0,16383]]}""",
                ],
            },
            Answers = [new(202, "the node has joined as a learner. It becomes a voter when it has caught up", Joined)],
            Problems = OfJoins,
        },
        new("GET", "/join", Rights.Operate, Apps.No, ForNodes, "Join this node's shard (legacy form)")
        {
            Parameters = [JoinerAddress],
            Answers = [new(202, "the same response as for POST /join", Joined)],
            Problems = OfJoins,
        },
        new("HEAD", "/join", Rights.Operate, Apps.No, ForNodes,
            "Check that the /join endpoint exists") { Answers = [new(200, "nothing was done")] },
        .. Read("/join/folder", Rights.Operate, Apps.No, ForNodes, "Check whether this node has ever been in contact with a shard", [],
            [new(200, "the state of this node's data directory", Folder)], [NotServing], ""),
        new("POST", "/join/folder", Rights.Operate, Apps.No, ForNodes, "Request this node's exclusive consent to bootstrap a shard")
        {
            Body = new Content(Json, "the proposed bootstrap", new("shard", "string", "the shard's id") { IsRequired = true },
                new("id", "string", "the id of the node that creates the shard") { IsRequired = true },
                new("api", "string", "its API address") { IsRequired = true })
            {
                Examples = [$$"""{"shard":"{{QueryParameters.ExampleShard}}","id":"{{OperatorForms.ExampleNode}}","api":"127.0.0.1:8004"}"""],
            },
            Answers = [new(200, "the state of this node's data directory, and the bootstrap proposal that this node has accepted", Folder)],
            Problems = [NotServing, BodyMalformed, BodyIncomplete, BodyTooSlow, ValueTooLarge, Overloaded],
        },
        .. RedisOperations.All,
    ];

    /// <summary>Returns the documented path that a path belongs to: <c>/key/{key}</c> for all keys, <c>other</c> for an unknown one.</summary>
    public static string RouteOf(ReadOnlySpan<char> path)
    {
        foreach (ApiOperation operation in All)
            if (IsOf(operation.Path, path)) return operation.Path;

        return "other";
    }

    /// <summary>Returns the rights that a request needs, and whether applications may send it.</summary>
    /// <remarks>A method that is not in the table must meet the conditions of all other methods of its path.</remarks>
    /// <returns>Null if the path is not in the table.</returns>
    public static (Rights Needs, Apps Apps)? AccessOf(string method, ReadOnlySpan<char> path)
    {
        if (path is "" or "/key") return (Rights.None, Apps.Yes); // OPTIONS *, and a path that is answered only with a hint
        (Rights Needs, Apps Apps)? all = null;
        foreach (ApiOperation operation in All)
        {
            if (!IsOf(operation.Path, path)) continue;
            if (operation.Method == method) return (operation.Needs, operation.Apps);
            all = ((all?.Needs ?? Rights.None) | operation.Needs, all?.Apps == Apps.No ? Apps.No : operation.Apps);
        }

        return all;
    }

    private static Problem[] RestoreProblems => [NotServing, RestoreConflict, ParameterUnknown, ParameterAmbiguous, ParameterMalformed];

    private static ApiOperation RestoreStep(string method, string path, string summary, string done) =>
        new(method, path, Rights.Admin, Apps.No, Cluster, summary)
        {
            Parameters = RestoreForms.OfStep, Answers = [new(204, done)], Problems = RestoreProblems,
        };

    /// <summary>
    /// Returns true if a path matches a path of the table. <c>{key}</c> stands for the whole rest of the path, each other name in braces for one part
    /// of it.
    /// </summary>
    private static bool IsOf(string documented, ReadOnlySpan<char> path)
    {
        if (documented.StartsWith(RedisPath.Root, StringComparison.Ordinal)) return RedisPath.Of(path) == documented;
        int brace = documented.IndexOf('{', StringComparison.Ordinal);
        if (brace < 0) return path.Equals(documented, StringComparison.Ordinal);
        if (!path.StartsWith(documented.AsSpan(0, brace), StringComparison.Ordinal)) return false;
        if (documented.EndsWith("{key}", StringComparison.Ordinal)) return true;
        MemoryExtensions.SpanSplitEnumerator<char> given = path.Split('/');
        foreach (Range part in documented.AsSpan().Split('/'))
        {
            if (!given.MoveNext()) return false;
            ReadOnlySpan<char> name = documented.AsSpan()[part];
            if (name is not ['{', ..] && !path[given.Current].SequenceEqual(name)) return false;
        }

        return !given.MoveNext();
    }

    private static Content Folder => new(Json, "the state of a node's data directory",
        new("id", "string", "the node's id") { IsRequired = true }, new("api", "string", "its API address") { IsRequired = true },
        new("empty", "boolean",
            "true if the node has never belonged to a shard, and has never been contacted by one")
        {
            IsRequired = true,
        },
        new("shard", "string", "its shard"),
        new("first", "string", "the first address in the node's --raft-join"),
        new("objection", "string", "the reason why the node refuses to let a new shard be created"),
        new("consent", "object", "the bootstrap proposal that the node has accepted. A node accepts only one"),
        new("process", "string",
            "a random id of the node's process. If two processes report the same node id, the data directory was copied"),
        new("up", "integer", "the uptime of the process in milliseconds"),
        new("leader", "boolean", "whether the node is in contact with its shard's leader"),
        new("lastTerm", "integer", "the term of the node's last log entry"),
        new("lastIndex", "integer", "the index of the node's last log entry"),
        new("featureLevel", "integer", "the feature level of the node's shard"),
        new("knownLevel", "integer", "the highest feature level that the node's version supports"),
        new("size", "integer", "the target number of voters of the node's shard"),
        new("stopping", "boolean", "true if the node is shutting down; otherwise absent"),
        new("spare", "boolean", "true if the node runs with --spare and is not a voter; otherwise absent"),
        new("succeeds", "array", "the earlier shards from which the node's shard was recovered"),
        new("recovers", "object", "the shard that the node is about to recover"),
        new("succeededBy", "object",
            "the shard that replaced the node's shard. If this field is present, the node does not vote or serve requests"),
        new("leaderTimes", "array",
            "the periods in which the node was in contact with a leader. Each has a start ('since') and an end ('last')"),
        new("clock", "string", "the time on the node's clock"),
        new("silent", "boolean", "true if the node has lost data. Such a node does not vote until it is replaced"),
        new("conflict", "string", "a description of acknowledged writes that exist on this node but are missing from its shard"),
        new("stopped", "string", "the reason why the node's shard has stopped accepting writes"),
        new("stoppedFor", "string",
            "the id of the original shard, if the node's recovered shard refuses writes because the original is still serving"),
        new("outlived", "array",
            "the shards that were recovered from the node's shard although it was still serving. These shards must stop accepting writes"),
        new("plan", "string", "the node's --shards or --add-to option, with a checksum of its address list"),
        new("list", "string", "the checksum of the node's --raft-join"),
        new("founder", "boolean", "whether the node has no shard, and would create one alone or with the other nodes of its --raft-join"),
        new("manual", "boolean", "whether the node runs with --bootstrap manual and has no shard yet"),
        new("init", "boolean", "whether the node has received gache cluster init in the last few seconds"),
        new("calls", "string", "the address for requests from other shards: the node's cluster port, or its raft port"),
        new("gossips", "boolean", "whether the node also uses the address in 'calls' for gossip"),
        new("otherShards", "array", "with --shards: the API addresses of some live nodes in each of the other shards"),
        new("cluster", "string", "the id of the node's cluster"),
        new("waiting", "string", "why the node does not vote yet. Absent for a voter or a spare"),
        new("lacksVoters", "boolean", "true if the node does not know as many voters as its shard should have"),
        new("shortPast", "integer",
            "the start of the node's history, in milliseconds since 1970. "
            + "Present only if the node is a new member whose history is shorter than --keep-log"),
        new("settings", "string", "the cluster settings, in base64"),
        new("members", "object", "the API address of each member of the node's shard, by member id"));

    /// <summary>Describes a page that is only read: GET, and HEAD without the body.</summary>
    /// <summary>Returns the rows of GET and HEAD for a path.</summary>
    public static ApiOperation[] Read(
        string path, Rights needs, Apps apps, string group, string summary, IReadOnlyList<Parameter> parameters, ApiAnswer[] answers,
        Problem[] problems, string curl) =>
    [
        new("GET", path, needs, apps, group, summary) { Parameters = parameters, Answers = answers, Problems = problems, Curl = curl },
        new("HEAD", path, needs, apps, group, summary + ", without the body")
        {
            Parameters = parameters, Answers = [.. answers.Select(answer => answer with { Body = null })], Problems = problems,
        },
    ];
}
