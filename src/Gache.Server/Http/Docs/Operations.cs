using Gache.Node.Access;
using Gache.Node.Batches;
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
        $"1 to {StoreLimits.MaxKeyBytes} bytes, percent-decoded once. '/', '//' and '%2F' are ordinary; byte 0 and the segments '.' and '..' are not possible")
    {
        IsRequired = true, Example = "greeting",
    };

    private static readonly Parameter IdempotencyKey = new(Headers.IdempotencyKey, Place.Header, "string",
        $"1 to {IdempotencyKeyHeader.MaxLength} printable characters: a retry within ten minutes changes nothing and gets the first answer")
    {
        Example = "order-17",
    };

    private static readonly Parameter LastEventId = new("Last-Event-ID", Place.Header, "string", "the same as from; if both are given, this one is used") { Needs = (QueryParameters.WatchedPrefix, "") };
    private static readonly Parameter Scope = new("scope", Place.Query, "string", "node (default), or cluster: every slot must have an owner that can be reached") { Choices = ["node", "cluster"], Example = "cluster" };
    private static readonly Parameter JoinerAddress = new("addr", Place.Query, "string", "the raft address of the new member") { IsRequired = true, Example = "127.0.0.1:7004" };

    private static readonly Parameter UiFile = new("file", Place.Path, "string", "the name of the file") { IsRequired = true, Example = "main.js" };

    private static readonly (string, string) Tag = (HeaderNames.ETag, "the revision in quotes");
    private static readonly (string, string) Revision = (Headers.Revision, "the revision");
    private static readonly (string, string) FailedLines = (BatchEndpoint.FailedLines, "how many results have an error; absent if the response is streamed before all lines have run");
    private static readonly (string, string) ExpiresIn = (Headers.ExpiresIn, "the remaining TTL in milliseconds, if the key expires");

    private static readonly ApiAnswer Elsewhere = new(
        307, "nothing was done: ask the other node that Location names (curl -L does this)", new Content(Plain, "the redirect as plain text"), (HeaderNames.Location, "the same URL at the other node"));

    private static readonly Problem[] OfKeys =
    [
        KeyEmpty, KeyMalformed, KeyTooLong, ParameterUnknown, ParameterAmbiguous, ParameterMalformed, NotServing, SlotsUnassigned, SlotMoving,
        NoLeader, NoQuorum, ShuttingDown, QueueTimeout, Overloaded, RoutingLoop,
    ];

    private static readonly Problem[] OfReads =
    [
        .. OfKeys, RevisionNotReached, KeyNotFound, ConditionMalformed, PreconditionFailed, KeyIsCollection, HeaderUnsupported,
        AnswerTooLarge,
    ];

    private static readonly Problem[] OfWrites =
    [
        .. OfKeys, ConditionMalformed, PreconditionFailed, IdempotencyKeyMalformed, IdempotencyKeyReused, IdempotencyFull, BodyIncomplete, BodyTooSlow, BodyMalformed,
        ValueTooLarge, LengthRequired, Superseded, ProblemTable.Timeout, LeadershipLost,
    ];

    private static readonly Problem[] OfPuts = [.. OfWrites, TtlMalformed, DiskFull, MemoryFull];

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
    private const string JsonValue = "string|object";
    private const string Base64 = "a string, or {\"base64\":\"…\"} for bytes that are not UTF-8";

    private static readonly Field Error = new("error", Field.Problem, "the error, if it failed");

    private static readonly Field[] Results =
    [
        new("status", "integer", "the HTTP status that this command would get as a request of its own") { IsRequired = true },
        new("revision", "integer", "the revision of the key"), new("value", JsonValue, $"the value of a get, or the sum of an add: {Base64}"),
        .. CollectionFields.Size, Error,
    ];

    private static readonly Field TimeLeft = new("expiresInMs", "integer", "the remaining TTL in milliseconds, for a get; absent if it does not expire, or if a node of an earlier version read it");

    private static readonly Field[] Commands =
    [
        new("op", "string", "the operation") { IsRequired = true, Choices = ["set", "get", "delete", "add", "touch"] },
        new("key", JsonValue, $"the key: {Base64}") { IsRequired = true },
        new("value", JsonValue + "|integer", $"set: the value, {Base64}; add: the number to add"), new("ttl", "string|integer", "the TTL, as in ?ttl=. It is optional for set and add, and required for touch"),
        new("min", "integer|string", "add: the smallest sum that is allowed"), new("max", "integer|string", "add: the largest sum that is allowed"),
    ];

    private static readonly Field[] Lined =
    [
        .. Commands, new("if_match", "string|integer|array", "as If-Match: \"*\", a revision, or a list"), new("if_none_match", "string|integer|array", "as If-None-Match"),
        new("idempotency_key", "string", "as Idempotency-Key"),
    ];

    private static readonly Field[] Members =
    [
        new("id", "string", "its id") { IsRequired = true }, new("addr", "string", "its raft address") { IsRequired = true }, new("apiAddr", "string", "its API address") { IsRequired = true },
        new("clusterAddr", "string", "its cluster address, if it has one"), new("role", "string", "its role") { IsRequired = true, Choices = ["leader", "voter", "learner"] },
        new("lag", "integer|null", "its replication lag in entries; null if this node does not know") { IsRequired = true },
        new("reachable", "boolean|null", "whether it has responded recently; null if this node does not know") { IsRequired = true },
        new("zone", "string", "its zone: the name that it was given, or else its host"),
        new("spare", "boolean", "true for a spare, which votes only after it has replaced a voter; otherwise absent"),
        new("priority", "integer", "its --priority; missing if that is 1, and for members of other shards"),
        new("missing", "boolean", "true if the leader has had no response from it for a minute"),
        new("hidesMoves", "boolean", "true if it has a cluster port and presents itself as a Redis Cluster, but never answers "
            + "MOVED; otherwise absent"),
        new("keys", "integer", "the number of keys in its store, if this node knows it"), new("storeBytes", "integer", "the memory of its store, if this node knows it"),
        new("maxStoreBytes", "integer", "the limit of that memory; this field and all below are given only for the node that you ask"), new("freeDiskBytes", "integer", "the free space where its data directory is"),
        new("earliestMoment", "string", "its oldest restore point for --as-of; missing if there is none"),
        new("importing", "boolean", "true while its shard has an unfinished import; otherwise absent"),
        new("late", "boolean", "true if it has not yet applied what was committed a second ago"), new("version", "string", "the version of its program"),
        new("trustedKeys", "array", "the first digits of the cluster keys that it trusts"),
        new("oldKeyConnections", "integer", "its connections to members that still use an older key"),
        new("accessRevision", "integer", "the revision of its list of users"),
        new("featureLevel", "integer", "the highest feature level that its version supports, if this node knows it"),
    ];

    private static readonly Parameter UserName = new("name", Place.Path, "string", "the user's name: 1 to 256 characters without spaces; anyone is everybody without a login") { IsRequired = true, Example = "shop" };
    private static readonly Parameter TokenId = new("id", Place.Path, "string", "the id of the token") { IsRequired = true, Example = "3f9ac1d2" };
    private static readonly (string, string) AccessRevision = (Headers.Revision, "the revision of the list of users: the change is in effect at each node that has it or a later one");
    private static readonly Field TokenEnds = new("ends", "string", "when the token expires, if it does");

    private static readonly Field TokenMade = new("made", "string", "when the token was created; absent if that is not known");

    private static readonly Field TokenHost = new(
        "host", "string", "the name in the node's own certificate (--api-certificate); absent if the cluster key signs its certificates");

    private static readonly Field[] RightFields =
    [
        new("read", "array", "the prefixes of the keys that it may read; an empty string stands for all keys") { Item = new("", JsonValue, Base64) },
        new("write", "array", "the prefixes of the keys that it may write") { Item = new("", JsonValue, Base64) },
        new("observe", "boolean", "true if it may view the cluster, its health and its metrics"), new("operate", "boolean", "true if it may change the cluster"),
        new("admin", "boolean", "true if it may do everything, and grant permissions to others"),
    ];

    private static readonly Field[] RuleFields =
    [
        new("rules", "string", "its ACL rules for keys, channels and commands, if ACL SETUSER has given it some"),
        new("off", "boolean", "true if it cannot log in"),
        new("nopass", "boolean", "true if it logs in with any password"),
    ];

    private static readonly Field Keyless = new("keyless", "boolean", "true if the node runs without the cluster key");

    private static readonly Field Unsigned = new("unsigned", "string", "a digest of the users, if the cluster key has not signed them");

    private static readonly Field TokenIsPassword = new("password", "boolean", "true if it is a password, not a random token");

    private static readonly Field[] UserFields =
    [
        new("name", "string", "the name") { IsRequired = true }, .. RightFields, .. RuleFields,
        new("tokens", "array", "the tokens") { IsRequired = true, Item = new("", "object", "a token") { Fields = [new("id", "string", "its id") { IsRequired = true }, TokenIsPassword, TokenMade, TokenEnds] } },
    ];

    private static Content Joined => new(Json, "the cluster and the shard that the new member has joined",
        new("cluster", "string", "the cluster's id") { IsRequired = true }, new("shard", "string", "the shard's id") { IsRequired = true }, new("id", "string", "the member's id") { IsRequired = true },
        OperatorForms.SlotsOf("the slots of the shard") with { IsRequired = true });

    /// <summary>All requests, in the order of the documents.</summary>
    public static IReadOnlyList<ApiOperation> All { get; } =
    [
        new("GET", "/key/{key}", Rights.Read, Keys, "Read a key")
        {
            Parameters = [Key, .. QueryParameters.OfKey("GET"), QueryParameters.IfNoneMatch with { Words = "\"REVISION\" or a list: 304 if the key still has it" }, QueryParameters.IfMatch],
            Answers =
            [
                new(200, "the value, byte for byte; with format=json a page of its items, without these headers",
                    new Content(Bytes, "the value"), Tag, Revision, ExpiresIn) { OtherBody = CollectionFields.Page },
                new(304, "the key has a revision that the client named", null, Tag, Revision), Elsewhere,
            ],
            Problems = OfReads,
            Curl = "-L -i ADDRESS/key/greeting",
        },
        new("HEAD", "/key/{key}", Rights.Read, Keys, "Read a key's headers, without its value")
        {
            Parameters = [Key, .. QueryParameters.OfKey("HEAD"), QueryParameters.IfNoneMatch, QueryParameters.IfMatch],
            Answers = [new(200, "the key exists", null, Tag, Revision, ExpiresIn), new(304, "the key has a revision that the client named", null, Tag, Revision), Elsewhere with { Body = null }],
            Problems = OfReads,
            Curl = "-L -I ADDRESS/key/greeting",
        },
        new("POST", "/key/{key}", Rights.Write, Keys, "Set a key, add to a number, or set the TTL")
        {
            Words = "The body is the value; without a body the value is empty. With add the body is empty and the answer is the sum. With touch the body is empty and only the TTL changes; with value=true the answer is the value.",
            Parameters = [Key, .. QueryParameters.OfKey("POST"), QueryParameters.IfMatch, QueryParameters.IfNoneMatch, IdempotencyKey],
            Body = new Content("*/*", "the value, whatever Content-Type says. With add or touch, send no body") { IsRequired = false, Examples = ["some value"] },
            Answers = [new(200, "the write is on the disks of a majority. With add, the body is the sum", new Content(Bytes, "empty, the sum, or the value of the touched key"), Tag, Revision), Elsewhere],
            Problems = [.. OfPuts, KeyNotFound, NotANumber, OutOfRange, KeyIsCollection, AnswerTooLarge],
            Curl = "-L -d 'some value' ADDRESS/key/greeting",
        },
        new("PUT", "/key/{key}", Rights.Write, Keys, "Set a key, and learn whether it is new")
        {
            Parameters = [Key, .. QueryParameters.OfKey("PUT"), QueryParameters.IfMatch, QueryParameters.IfNoneMatch, IdempotencyKey],
            Body = new Content("*/*", "the value, whatever Content-Type says") { IsRequired = false, Examples = ["some value"] },
            Answers = [new(200, "the key had a value before", null, Tag, Revision), new(201, "the key is new", null, Tag, Revision), Elsewhere],
            Problems = OfPuts,
            Curl = "-L -X PUT -H 'If-None-Match: *' -d me 'ADDRESS/key/lock?ttl=30s&wait=1m'",
        },
        new("DELETE", "/key/{key}", Rights.Write, Keys, "Remove a key")
        {
            Words = "The answer is the same if there was no such key, so that a retry does not fail.",
            Parameters = [Key, .. QueryParameters.OfKey("DELETE"), QueryParameters.IfMatch, QueryParameters.IfNoneMatch, IdempotencyKey],
            Answers = [new(204, "the key does not exist any more", null, Revision), Elsewhere],
            Problems = OfWrites,
            Curl = "-L -X DELETE ADDRESS/key/greeting",
        },
        new("GET", "/watch", Rights.Read, Keys, "Watch one key, or all with a prefix")
        {
            Words = "The answer is a stream of Server-Sent Events: first ready, then put, delete and expire in order for each key,"
                + " and progress from time to time. close says why the stream ends."
                + " The put of a collection has type and count. It has a value only for a hash or list that fits into one.",
            Parameters = [.. QueryParameters.OfWatch, LastEventId],
            Answers = [new(200, "the events; a later watch can continue from the id of each", new Content(Events, "events")), Elsewhere],
            Problems =
            [
                WatchCompacted, HistoryUnreachable, KeyEmpty, KeyTooLong, ParameterUnknown, ParameterAmbiguous, ParameterMalformed, NotServing, NoLeader, NoQuorum, ShuttingDown,
                QueueTimeout, Overloaded,
            ],
            Curl = "-LN 'ADDRESS/watch?prefix=user:'",
        },
        .. Read("/keys", Rights.Read, Keys, "List keys, page by page",
            QueryParameters.OfScan,
            [
                new(200, "a page; it may be short or empty, and every page but the last has a cursor", new Content(Json, "the keys, in the requested order",
                    new("keys", "array", "the keys")
                    {
                        IsRequired = true,
                        Item = new("", "object", "a key")
                        {
                            Fields =
                            [
                                new("key", JsonValue, Base64) { IsRequired = true }, new("revision", "integer", "its revision") { IsRequired = true },
                                new("value", JsonValue, $"with values=true, unless a GET would answer 409: {Base64}"),
                                new("expiresInMs", "integer", "with ttl=true: the remaining TTL in milliseconds, if the key expires"),
                                .. CollectionFields.Size,
                            ],
                        },
                    },
                    new("cursor", "string", "where the next page begins"),
                    new("watch", "string", "on the first page: pass it as from= to a watch, which then misses no change "
                        + "since the scan began"))), Elsewhere,
            ],
            [.. OfPages, MemberTooOld], "'ADDRESS/keys?prefix=user:&limit=10&values=true'"),
        new("DELETE", "/keys", Rights.Write, Keys, "Remove the keys that begin with a prefix")
        {
            Words = "It removes them in parts, so it is not atomic as a whole. If it must stop early, the answer says how many keys are gone.",
            Parameters = QueryParameters.OfDeletion,
            Answers =
            [
                new(200, "the keys are gone; if there is a cursor, there may be more", new Content(Json, "the progress of the deletion", new("deleted", "integer", "the number of keys") { IsRequired = true },
                    new("dry_run", "boolean", "true if they were only counted"), new("cursor", "string", "where to continue"), Error with { Words = "the error that stopped it" })), Elsewhere,
            ],
            Problems = [.. OfPages, PrefixRequired, HeaderUnsupported, Superseded, ProblemTable.Timeout, LeadershipLost],
            Curl = "-X DELETE 'ADDRESS/keys?prefix=tmp:&dry-run=true'",
        },
        new("POST", "/batch", Rights.Read | Rights.Write, Keys, "Run a batch of independent commands")
        {
            Words = $"One command per line; at most {ManyLimits.MaxLines} lines or {ManyLimits.MaxBatchBytes >> 20} MiB. The commands for one key are executed in order. One that fails does not stop the others.",
            Body = new Content(Lines, "one such object per line", Lined)
            {
                Examples =
                [
                    """{"op":"set","key":"a","value":"1","ttl":"30s","if_none_match":"*","idempotency_key":"b-1"}""", """{"op":"add","key":"n","value":2,"min":0,"max":1000}""",
                    """{"op":"get","key":{"base64":"/w=="}}""", """{"op":"delete","key":"a","if_match":[17]}""", """{"op":"touch","key":"a","ttl":"30m"}""",
                ],
            },
            Answers =
            [
                new(
                    200, "one result per line, in the order of the commands",
                    new Content(Lines, "one such object per line", [.. Results, TimeLeft]), FailedLines),
                Elsewhere,
            ],
            Problems = [ParameterUnknown, HeaderUnsupported, BodyMalformed, BodyIncomplete, BodyTooSlow, LengthRequired, BatchTooLarge, Overloaded, NotServing],
            Curl = "-L -d '{\"op\":\"add\",\"key\":\"visits\",\"value\":1}' ADDRESS/batch",
        },
        new("POST", "/txn", Rights.Read | Rights.Write, Keys, "Compare keys of one shard and change them, all or nothing")
        {
            Words = "All keys must be in one shard; keys with the same {tag} always are. "
                + $"If every comparison holds, the operations in 'then' are executed, otherwise those in 'else'. "
                + $"If one operation cannot be done, none is. At most {TxnCommand.MaxOperations} operations, "
                + $"{TxnCommand.MaxBytes >> 20} MiB.",
            Parameters = [IdempotencyKey],
            Body = new Content(Json, "the comparisons and the operations",
                new("compare", "array", "the comparisons")
                {
                    Item = new("", "object", "a comparison: key, and revision or exists")
                    {
                        Fields = [new("key", JsonValue, Base64) { IsRequired = true }, new("revision", "integer", "the key has this revision"), new("exists", "boolean", "whether the key exists")],
                    },
                },
                new("then", "array", "the operations if every comparison holds") { Item = new("", "object", "an operation") { Fields = Commands } },
                new("else", "array", "the operations if one does not hold") { Item = new("", "object", "an operation") { Fields = Commands } })
            {
                Examples =
                [
                    """{"then":[{"op":"add","key":"{bank}ann","value":30,"min":0,"max":1000}]}""",
                    """{"compare":[{"key":"{bank}bob","exists":false},{"key":"{bank}ann","revision":17}],"then":[{"op":"set","key":"{bank}bob","value":"0","ttl":"7d"},{"op":"touch","key":"{bank}ann","ttl":"7d"},{"op":"get","key":"{bank}ann"},{"op":"delete","key":"{bank}eve"}],"else":[{"op":"add","key":"{bank}bob","value":1,"min":0,"max":1000,"ttl":"7d"}]}""",
                ],
            },
            Answers =
            [
                new(200, "it was executed", new Content(Json, "the results", new("succeeded", "boolean", "whether every comparison held") { IsRequired = true },
                    new("results", "array", "one result per operation") { IsRequired = true, Item = new("", "object", "a result") { Fields = Results } })), Elsewhere,
            ],
            Problems = OfTransactions,
            Curl = "-L -d '{\"then\":[{\"op\":\"add\",\"key\":\"{bank}ann\",\"value\":30}]}' ADDRESS/txn",
        },
        .. Read("/cluster", Rights.Observe, Cluster, "List the shards with their slots, leaders and members",
            QueryParameters.OfCluster,
            [new(200, "one object per shard, sorted by first slot", new Content(Json, "a shard",
                new("apiAddr", "string", "the API address of the leader, or of this node") { IsRequired = true }, new("addr", "string", "its raft address") { IsRequired = true },
                new("slotBegin", "integer", "the first slot, or -1") { IsRequired = true }, new("slotEnd", "integer", "the last slot of the first range, or -1") { IsRequired = true },
                new("leader", "string", "the leader's API address, or empty") { IsRequired = true }, new("shard", "string", "the shard's id") { IsRequired = true },
                new("cluster", "string", "the cluster's id") { IsRequired = true }, new("epoch", "integer", "the highest epoch of its slots") { IsRequired = true },
                new("term", "integer", "its term") { IsRequired = true },
                new("size", "integer", "the number of voters that it maintains automatically; missing below feature level 5"),
                new("failuresTolerated", "integer", "how many more machines may fail before it stops"),
                new("archivedUntil", "string",
                    "the newest restore point of its archive that lags most; missing if no archive has slots of the shard"),
                new("archives", "array", "the archives that have slots of the shard")
                {
                    Item = new("", "object", "an archive")
                    {
                        Fields =
                        [
                            new("address", "string", "its bucket and path, or its directory; empty for an archiver of version 0.4.0"),
                            new("until", "string", "its newest restore point"),
                            new("snapshot", "string", "the time of the oldest snapshot that a restore of that point begins with"),
                        ],
                    },
                },
                new("founding", "boolean", "true if it is the cluster's first shard, which admits new shards"),
                new("featureLevel", "integer", "its feature level, given only for the shard of the node that you ask; POST /cluster/upgrade raises it"), OperatorForms.SlotsOf("its slots") with { IsRequired = true },
                new("members", "array", "its members") { IsRequired = true, Item = new("", "object", "a member") { Fields = Members } })
            {
                IsArray = true,
            })],
            [NodeUnknown, NodeSilent], "ADDRESS/cluster"),
        .. Read("/backup", AccessGate.ToBackUp, Cluster, "Copy the slots of this node's shard, for a backup",
            QueryParameters.OfBackup,
            [
                new(200, "the slots that the shard serves, as a consistent snapshot; a response without the end marker is truncated",
                    new Content(Bytes, "the data that gache backup combines into one file; with as-of, the data that it replays"),
                    (Headers.Settings, "from feature level 5 on: the settings of the cluster, encoded"),
                    (Headers.Index, "a log index that the copy is sure to include"),
                    (Headers.Ownership, "from feature level 3 on: a number that changes whenever the shard gains or loses a slot")),
                Elsewhere,
            ],
            [NotServing, ParameterUnknown, ParameterAmbiguous, ParameterMalformed, RevisionNotReached, NoLeader, NoQuorum,
                ShuttingDown, QueueTimeout, Overloaded, NodeUnknown, NodeSilent], "-L -o part.gache ADDRESS/backup"),
        new("POST", "/backup/done", AccessGate.ToBackUp, Cluster, "Report a completed backup")
        {
            Words = "gache backup sends this. LASTSAVE and a metric of each node then show the time of the backup.",
            Answers = [new(204, "the time is recorded")],
        },
        new("POST", "/backup/archive", AccessGate.ToBackUp, Cluster, "Report the archive's newest restore point")
        {
            Words = "gache backup --follow sends this. The nodes raise an alarm when it stops.",
            Parameters = QueryParameters.OfArchive,
            Answers = [new(204, "the report is recorded")],
            Problems = [ParameterUnknown, ParameterAmbiguous, ParameterMalformed],
        },
        new("POST", "/cluster/move", Rights.Operate, Cluster, "Move slots to a shard, without downtime")
        {
            Body = OperatorForms.ToMove,
            Answers = [new(202, "the moves have begun", new Content(Json, "how many", OperatorForms.Moving)), Elsewhere],
            Problems = [.. OfOperators, ShardUnknown, SlotsUnassigned, OptionsDiffer, SlotsThere, SlotsBusy, SlotMoving, MemberTooOld],
        },
        new("DELETE", "/cluster/move", Rights.Operate, Cluster, "Stop moving slots that have not changed their owner yet")
        {
            Body = OperatorForms.ToKeep,
            Answers = [new(200, "the moves are stopped, or the copies are deleted", new Content(Json, "how many", OperatorForms.Kept, OperatorForms.Dropped)), Elsewhere],
            Problems = [.. OfOperators, ShardUnknown, SlotsUnassigned, SlotMoving],
        },
        .. Read("/cluster/moves", Rights.Observe, Cluster, "List the slots that are moving between shards",
            QueryParameters.OfMoves,
            [new(200, "the moves, as the leader of each shard knows them", new Content(
                Json, "the moves", OperatorForms.Moves, OperatorForms.Importing, OperatorForms.Left, OperatorForms.CommandsAcrossSlots,
                OperatorForms.Unreachable, SlotReportText.Report)), Elsewhere],
            [NotServing, ParameterUnknown, ParameterAmbiguous, ParameterMalformed, NoLeader, NoQuorum, ShuttingDown, QueueTimeout, Overloaded, RoutingLoop], "ADDRESS/cluster/moves"),
        new("POST", "/cluster/members", Rights.Operate, Cluster, "Add a member to a shard, or remove one")
        {
            Body = OperatorForms.ToChangeMembers,
            Answers =
            [
                new(200, "it is no longer a member", new Content(Json, "the former member", OperatorForms.Removed)),
                new(202, "it is a member, and votes when it has caught up", Joined), Elsewhere,
            ],
            Problems = [.. OfOperators, ShardUnknown, NodeUnknown, LastVoter, NoVoter, ChangeUnderWay, AddressInUse, NotReachable, WrongShard],
        },
        new("POST", "/cluster/transfer", Rights.Operate, Cluster, "Transfer the leadership of a shard")
        {
            Body = OperatorForms.ToTransfer,
            Answers = [new(202, "another voter is now the leader", new Content(Json, "the shard and its leader", OperatorForms.LedShard, OperatorForms.Leader)), Elsewhere],
            Problems = [.. OfOperators, ShardUnknown, NodeUnknown, LastVoter, NoVoter, ChangeUnderWay],
        },
        new("POST", "/cluster/upgrade", Rights.Operate, Cluster, "Complete a shard's rolling upgrade")
        {
            Words = "Send this after you have upgraded all nodes of the shard. From then on they cannot be downgraded.",
            Body = OperatorForms.ToUpgrade,
            Answers = [new(200, "the shard runs at the new feature level", new Content(Json, "the shard and its feature level", OperatorForms.LedShard, OperatorForms.LevelBefore, OperatorForms.LevelAfter)), Elsewhere],
            Problems = [.. OfOperators, ShardUnknown, MemberTooOld, SlotsBusy],
        },
        new("POST", "/cluster/init", Rights.Operate, Cluster, "Let nodes with --bootstrap manual create their cluster")
        {
            Words = "The request stays in effect for ten seconds, so repeat the request until the answer is 200. "
                + "An existing cluster stays as it is.",
            Answers =
            [
                new(200, "this node belongs to a cluster", new Content(
                    Json, "the cluster", new Field("cluster", "string", "its id") { IsRequired = true })),
                new(202, "this node belongs to no cluster yet", new Content(
                    Json, "the reason", new Field("waiting", "string", "what the nodes wait for") { IsRequired = true })),
            ],
            Problems = [NotServing, RestoreConflict],
        },
        new("GET", RestoreEndpoint.Path, Rights.Admin, Cluster, "Ask whether this node can take a restored shard")
        {
            Words = "gache cluster init --from asks all nodes. It sends the other requests at this path to the first node of each shard.",
            Answers = [new(200, "the report", new Content(Json,
                "the node's position in the cluster, its limits and its state", RestoreForms.OfReport))],
            Problems = [NotServing, ParameterUnknown, ParameterAmbiguous, ParameterMalformed],
        },
        RestoreStep("POST", RestoreEndpoint.Path, "Begin a restore at a waiting node", "the node waits for the snapshot") with
        {
            Parameters = RestoreForms.OfBegin,
        },
        RestoreStep("PUT", RestoreEndpoint.Path, "Upload the snapshot of a restored shard", "the snapshot is checked and synced") with
        {
            Body = new Content(Bytes, "the whole snapshot") { Examples = ["GACHESNP"] },
            Problems = [.. RestoreProblems, BodyIncomplete, BodyTooSlow, BodyMalformed],
        },
        RestoreStep("POST", RestoreEndpoint.CommitPath, "Make this node the first member of the restored shard", "the node is that member"),
        RestoreStep("DELETE", RestoreEndpoint.Path, "End a restore whose shards all serve", "the node has forgotten the attempt"),
        new("POST", "/cluster/maintenance", Rights.Operate, Cluster, "Pause a shard's automatic repairs")
        {
            Words = "Meanwhile the shard drops no member, and no --spare gets a vote. A later request replaces the duration.",
            Body = OperatorForms.ToHoldRepairs,
            Answers =
            [
                new(200, "the repairs "
                    + "are paused or resumed", new Content(Json, "the shard and the time", OperatorForms.LedShard, OperatorForms.HeldSeconds)),
                Elsewhere,
            ],
            Problems = [.. OfOperators, ShardUnknown, ChangeUnderWay, MemberTooOld],
        },
        new("POST", "/cluster/voters", Rights.Operate, Cluster, "Set the number of voters of a shard")
        {
            Words = "Further members wait without a vote. The shard promotes or demotes members after this response.",
            Body = OperatorForms.ToStateSize,
            Answers =
            [
                new(200, "the number is stored", new Content(Json, "the shard and its size", OperatorForms.LedShard, OperatorForms.Voters)),
                Elsewhere,
            ],
            Problems = [.. OfOperators, ShardUnknown, ChangeUnderWay, MemberTooOld],
        },
        new("POST", "/cluster/adopt", Rights.Operate, Cluster, "Give the slots of a shard that is lost for good to other shards")
        {
            Words = "Slots that were moving to the lost shard are served again by the shard that they came from. All its other slots begin empty. If its nodes come back, they neither vote nor serve.",
            Body = OperatorForms.ToAdopt,
            Answers = [new(200, "other shards have its slots", new Content(Json, "how many", OperatorForms.Restored, OperatorForms.Begun)), Elsewhere],
            Problems = [.. OfOperators, ShardUnknown, NodeAlive, SlotMoving, MemberTooOld],
        },
        new("POST", "/cluster/forget", Rights.Operate, Cluster, "Forget a node that is gone for good")
        {
            Body = OperatorForms.ToForget,
            Answers = [new(200, "every node forgets it", new Content(Json, "the node", OperatorForms.Forgotten))],
            Problems = [.. OfOperators, NodeUnknown, NodeAlive],
        },
        .. Read("/access", Rights.Admin, Access, "List the users with their permissions",
            [],
            [new(200, "the users, as this node knows them", new Content(Json, "the users",
                new("revision", "integer", "the revision of the list; equal revisions mean equal lists") { IsRequired = true },
                new("warning", "string", "why this list may differ from the stored one"),
                Unsigned,
                new("users", "array", "the users, by name") { IsRequired = true, Item = new("", "object", "a user") { Fields = UserFields } }))],
            [ParameterUnknown], "-K op.curl ADDRESS/access"),
        new("POST", "/access", Rights.Admin, Access, "Sign the users that were created without the cluster key")
        {
            Words = "The client must log in with the cluster key, as gache access sign does.",
            Body = new Content(Json, "the users that you have checked", Unsigned with { IsRequired = true })
            {
                Examples = ["""{"unsigned":"9f86d081"}"""],
            },
            Answers = [new(204, "the users are signed", null, AccessRevision)],
            Problems = [.. OfAccess, PreconditionFailed],
            Curl = "-K op.curl -d '{\"unsigned\":\"9f86d081\"}' ADDRESS/access",
        },
        .. Read("/access/me", Rights.None, Access, "Show your user and its permissions",
            [],
            [new(200, "the user", new Content(Json, "the user", [new("name", "string", "the name; anyone without a login") { IsRequired = true }, new("token", "string", "the id of the token"), TokenEnds, .. RightFields, .. RuleFields]))],
            [ParameterUnknown], "-K ann.curl ADDRESS/access/me"),
        new("PUT", "/access/{name}", Rights.Admin, Access, "Create a user, or replace its permissions")
        {
            Words = "The user keeps its tokens. Permissions that are left out are revoked, which cancels the requests that use them.",
            Parameters = [UserName],
            Body = new Content(Json, "the permissions", RightFields) { Examples = ["""{"read":["shop/"],"write":["shop/",{"base64":"/w=="}],"observe":true,"operate":true,"admin":true}"""] },
            Answers = [new(200, "the user has these permissions", new Content(Json, "the user", UserFields), AccessRevision)],
            Problems = OfAccess,
            Curl = "-K op.curl -X PUT -d '{\"read\":[\"shop/\"]}' ADDRESS/access/shop",
        },
        new("DELETE", "/access/{name}", Rights.Admin, Access, "Remove a user with its tokens")
        {
            Parameters = [UserName],
            Answers = [new(204, "there is no such user any more", null, AccessRevision)],
            Problems = OfAccess,
            Curl = "-K op.curl -X DELETE ADDRESS/access/nobody",
        },
        new("POST", "/access/{name}/tokens", Rights.Admin, Access, "Create a login token for a user")
        {
            Words = "The token is shown only in this answer. The cluster stores only its hash.",
            Parameters = [UserName],
            Body = new Content(
                Json, "its options",
                new Field("ttl", "string", "the time after which it expires, as in 90d"),
                new Field("password", "string", "a chosen password, in place of a random token; a user has at most two"))
            {
                IsRequired = false, Examples = ["""{"ttl":"90d"}""", """{"password":"a long phrase of your own"}"""],
            },
            Answers = [new(201, "the token", new Content(Json, "the token", new("id", "string", "its id, with which it can be revoked") { IsRequired = true }, new("token", "string", "the token, a secret; missing only for a chosen password"), TokenEnds, TokenHost, Keyless), AccessRevision)],
            Problems = [.. OfAccess, UserUnknown],
            Curl = "-K op.curl -X POST ADDRESS/access/shop/tokens",
        },
        new("DELETE", "/access/{name}/tokens", Rights.Admin, Access, "Revoke all tokens of a user")
        {
            Parameters = [UserName],
            Answers = [new(204, "they are not valid any more", null, AccessRevision)],
            Problems = [.. OfAccess, UserUnknown],
            Curl = "-K op.curl -X DELETE ADDRESS/access/shop/tokens",
        },
        new("DELETE", "/access/{name}/tokens/{id}", Rights.Admin, Access, "Revoke a token")
        {
            Parameters = [UserName, TokenId],
            Answers = [new(204, "it is not valid any more", null, AccessRevision)],
            Problems = [.. OfAccess, UserUnknown],
            Curl = "-K op.curl -X DELETE ADDRESS/access/shop/tokens/3f9ac1d2",
        },
        .. Read("/nodes", Rights.None, Cluster, "List the addresses of all nodes, for clients", [],
            [new(200, "the nodes", new Content(Json, "the nodes",
                new("cluster", "string", "the cluster's id") { IsRequired = true },
                new("nodes", "array", "their API addresses; absent unless the user has --observe or a permission for some key")
                {
                    Item = new("", "string", "an address"),
                }))],
            [NotServing], "ADDRESS/nodes"),
        .. Read("/livez", Rights.None, Health, "Liveness check: the process works", [], [new(200, "ok", new Content(Plain, "ok"))], [], "ADDRESS/livez"),
        .. Read("/readyz", Rights.None, Health, "Readiness check: this node can serve requests",
            [Scope],
            [new(200, "ready, perhaps with warnings", new Content(
                    Plain, "one line per alarm; with scope=cluster also how many machines may fail; without --observe only a count")),
                new(503, "not ready", new Content(Plain, "one line per reason"))],
            [ParameterUnknown], "'ADDRESS/readyz?scope=cluster'"),
        .. Read(AlarmsPage.Path, Rights.Observe, Health, "List the alarms of all nodes", [],
            [new(200, "the alarms, each listed once. An unresponsive node delays the answer by a second", AlarmsPage.Report)],
            [ParameterUnknown], "ADDRESS/cluster/alarms"),
        .. Read("/metrics", Rights.Observe, Health, "Read the metrics for Prometheus", [], [new(200, "docs/observing.md lists them", new Content("text/plain; version=0.0.4", "Prometheus text, or OpenMetrics if Accept asks for it"))], [], "ADDRESS/metrics"),
        .. Read("/top", Rights.Observe, Health, "Find hot and large keys, slow commands and clients", QueryParameters.OfTop,
            [new(200, "the figures of all nodes. The first request takes a second, to collect samples", TopFields.Report)],
            [ParameterUnknown, ParameterAmbiguous, ParameterMalformed], "ADDRESS/top"),
        .. Read("/", Rights.None, Documents, "Show short usage examples for curl", [], [new(200, "a page", new Content(Plain, "words"))], [], "ADDRESS/"),
        .. Read("/openapi.json", Rights.None, Documents, "Get this API description as OpenAPI JSON", [], [new(200, "OpenAPI 3.1", new Content(Json, "the document", new("openapi", "string", "3.1.x") { IsRequired = true }, new("paths", "object", "all operations") { IsRequired = true }, new("info", "object", "name and version"), new("servers", "array", "this node"), new("components", "object", "shared schemas, and the ways to log in")))], [], "ADDRESS/openapi.json"),
        .. Read("/docs", Rights.None, Documents, "Show this API description as a web page", [], [new(200, "a page", new Content("text/html; charset=utf-8", "a page that works without JavaScript; with JavaScript, Scalar renders it"))], [], "ADDRESS/docs"),
        .. Read(ScalarScript.Path, Rights.None, Documents, "Load the script of that page", [], [new(200, "Scalar's script, from this server", new Content("text/javascript; charset=utf-8", "a script"))], [], $"--compressed ADDRESS{ScalarScript.Path}"),
        .. Read(UiPage.Path, Rights.None, Documents, "View the cluster and its keys in a browser", [], [new(200, "a web page. Loading it needs no login, but the data that it shows does", new Content("text/html; charset=utf-8", "a page"))], [], $"ADDRESS{UiPage.Path}"),
        .. Read(UiPage.FilePath, Rights.None, Documents, "Load a file of that page", [UiFile], [new(200, "the file", new Content("text/javascript; charset=utf-8", "a script, a style sheet or a picture"))], [PathUnknown], $"--compressed ADDRESS{UiPage.Path}/main.js"),
        new("POST", "/join", Rights.Operate, ForNodes, "Join this node's shard")
        {
            Words = "A node with --raft-join sends this request automatically.",
            Body = new Content(Json, "the new member", new("addr", "string", "its raft address") { IsRequired = true }, new("id", "string", "its id"), new("api", "string", "its API address"),
                new("cluster", "string", "its cluster, if it has one"), new("shard", "string", "its shard, if it has one"), OperatorForms.SlotsOf("the slots that it expects"))
            {
                Examples =
                [
                    """{"addr":"127.0.0.1:7004"}""",
                    $$"""{"addr":"127.0.0.1:7004","id":"{{OperatorForms.ExampleNode}}","api":"127.0.0.1:8004","cluster":"{{OperatorForms.ExampleNode}}","shard":"{{QueryParameters.ExampleShard}}","slots":[[0,16383]]}""",
                ],
            },
            Answers = [new(202, "it is a learner, and votes when it has caught up", Joined)],
            Problems = OfJoins,
        },
        new("GET", "/join", Rights.Operate, ForNodes, "Join this node's shard, in the form that old programs use")
        {
            Parameters = [JoinerAddress],
            Answers = [new(202, "as POST", Joined)],
            Problems = OfJoins,
        },
        new("HEAD", "/join", Rights.Operate, ForNodes, "Check that the page is there") { Answers = [new(200, "nothing was done")] },
        .. Read("/join/folder", Rights.Operate, ForNodes, "Ask whether this node has ever belonged to or seen a shard", [], [new(200, "the state of this node's data directory", Folder)], [NotServing], ""),
        new("POST", "/join/folder", Rights.Operate, ForNodes, "Allow only the given node to bootstrap a shard")
        {
            Body = new Content(Json, "the founding", new("shard", "string", "the shard's id") { IsRequired = true }, new("id", "string", "the id of the node that creates the shard") { IsRequired = true }, new("api", "string", "its API address") { IsRequired = true })
            {
                Examples = [$$"""{"shard":"{{QueryParameters.ExampleShard}}","id":"{{OperatorForms.ExampleNode}}","api":"127.0.0.1:8004"}"""],
            },
            Answers = [new(200, "the state of this node's data directory, and which node it allows to bootstrap", Folder)],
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

    /// <summary>
    /// Returns the rights that a request needs. A method that is not in the table needs all rights that the other methods of its path need.
    /// </summary>
    /// <returns>Null if the path is not in the table.</returns>
    public static Rights? NeedsOf(string method, ReadOnlySpan<char> path)
    {
        if (path is "" or "/key") return Rights.None; // OPTIONS *, and a path that is answered only with a hint
        Rights? all = null;
        foreach (ApiOperation operation in All)
        {
            if (!IsOf(operation.Path, path)) continue;
            if (operation.Method == method) return operation.Needs;
            all = (all ?? Rights.None) | operation.Needs;
        }

        return all;
    }

    private static Problem[] RestoreProblems => [NotServing, RestoreConflict, ParameterUnknown, ParameterAmbiguous, ParameterMalformed];

    private static ApiOperation RestoreStep(string method, string path, string summary, string done) =>
        new(method, path, Rights.Admin, Cluster, summary)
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

    private static Content Folder => new(Json, "the report on a node's directory",
        new("id", "string", "the node's id") { IsRequired = true }, new("api", "string", "its API address") { IsRequired = true },
        new("empty", "boolean", "true if it has never belonged to or seen a shard") { IsRequired = true },
        new("shard", "string", "its shard"),
        new("first", "string", "the node that is first in its --raft-join"), new("objection", "string", "why no new shard may be created"), new("consent", "object", "the bootstrap that it agreed to"),
        new("process", "string", "a random number of its process; two processes with the same node id run from copies of one directory"), new("up", "integer", "the uptime of that process in milliseconds"), new("leader", "boolean", "whether it is in contact with a leader of its shard"),
        new("lastTerm", "integer", "the term of the last entry of its log"), new("lastIndex", "integer", "the index of the last entry of its log"),
        new("featureLevel", "integer", "the feature level of its shard"),
        new("size", "integer", "the number of voters that its shard keeps"),
        new("stopping", "boolean", "true if it was told to stop; otherwise absent"),
        new("spare", "boolean", "true if it runs with --spare and has no vote; otherwise absent"),
        new("succeeds", "array", "the shards that its own shard was recovered from"), new("recovers", "object", "the shard that it is about to recover"),
        new("succeededBy", "object", "the shard that replaced its own: it neither votes nor serves"), new("leaderTimes", "array", "the periods in which it had a leader, each with since and last"),
        new("clock", "string", "its time"), new("silent", "boolean", "true if it lost data, and takes no part until it is replaced"),
        new("conflict", "string", "acknowledged writes that it has and its shard lacks"), new("stopped", "string", "why its shard accepts no more writes"),
        new("stoppedFor", "string", "the shard that has superseded its own"), new("outlived", "array", "the shards that were recovered from its own while that one served"),
        new("plan", "string", "its --shards or --add-to, with a checksum of its list"),
        new("manual", "boolean", "whether it waits with --bootstrap manual"), new("init", "boolean", "whether it has just received gache cluster init"),
        new("calls", "string", "its address for calls of other shards"), new("gossips", "boolean", "whether it gossips there"),
        new("otherShards", "array", "with --shards: the API addresses of some live nodes of each other shard"),
        new("cluster", "string", "the id of the node's cluster"),
        new("shortPast", "integer", "the start of a new member's history, in milliseconds since 1970, if it is shorter than --keep-log"),
        new("settings", "string", "the settings of its cluster, in base64"),
        new("members", "object", "the API address of each member of its shard, by id"));

    /// <summary>Describes a page that is only read: GET, and HEAD without the body.</summary>
    private static ApiOperation[] Read(string path, Rights needs, string group, string summary, IReadOnlyList<Parameter> parameters, ApiAnswer[] answers, Problem[] problems, string curl) =>
    [
        new("GET", path, needs, group, summary) { Parameters = parameters, Answers = answers, Problems = problems, Curl = curl },
        new("HEAD", path, needs, group, summary + ", without the body") { Parameters = parameters, Answers = [.. answers.Select(answer => answer with { Body = null })], Problems = problems },
    ];
}
