using System.Globalization;
using System.Text.Json;
using Gache.Cluster.Watches;
using Gache.Node.Access;
using Gache.Node.Operate;
using Gache.Node.Scans;
using Gache.Node.Top;
using Gache.Primitives;
using Gache.Replication;
using Gache.Replication.History;
using Gache.Replication.Node.Founding;
using Gache.Replication.Node.Recovery;
using Gache.Server.Http.Cluster;
using Gache.Server.Http.Cluster.Operate;
using Gache.Server.Http.Parameters;
using Gache.Server.Tests.Access;
using Gache.Server.Tests.Many;
using Gache.Store;
using Gache.Store.Commands;
using Gache.Store.Links;
using Gache.Store.Scans;
using Gache.Store.Settings;
using Gache.Store.Slots;
using Gache.Tests;
using Xunit;

namespace Gache.Server.Tests.Contract;

/// <summary>Sends a server everything that its own <c>/openapi.json</c> describes, and compares the answers with the document.</summary>
[StartsFirst]
public sealed class DocumentedRequestsTests
{
    /// <summary>The requests that <c>ApplicationTests</c> carries out.</summary>
    private const string OneApplication = "/apps/{name}";

    /// <summary>The codes that show that a server does not understand its own document.</summary>
    private static readonly string[] Misunderstood =
    [
        "parameter-unknown", "parameter-malformed", "parameter-ambiguous", "key-malformed", "key-empty", "prefix-required", "ttl-malformed", "condition-malformed", "idempotency-key-malformed",
        "header-unsupported", "body-malformed", "txn-cross-slot", "path-unknown", "method-not-allowed", "cross-origin", "fault",
    ];

    /// <summary>The requests that a single node without a cluster refuses.</summary>
    private static readonly string[] OfClusters = ["GET /watch", "POST /cluster/move", "POST /cluster/adopt", "POST /cluster/forget"];

    /// <summary>The fields that never appear in the answers of a single node without a cluster.</summary>
    private static readonly string[] FieldsOfClusters =
    [
        "GET /cluster 200[].members[].hidesMoves", "POST /cluster/init 202.waiting",
        "GET /keys 200.watch", "DELETE /keys 200.cursor", "DELETE /keys 200.error", "GET /cluster 200[].members[].clusterAddr", "POST /cluster/move 202.moving", "POST /cluster/adopt 200.restored", "POST /cluster/adopt 200.begun", "POST /cluster/forget 200.forgotten",
    ];

    /// <summary>The fields that need another key or a certificate. <c>AccessTests</c> and <c>CertificateTests</c> check them.</summary>
    private static readonly string[] FieldsOfKeys = ["GET /access 200.warning", "POST /access/{name}/tokens 201.host"];

    /// <summary>The fields that need a backlog on disk. <c>OverflowTests</c> checks them.</summary>
    private static readonly string[] FieldsOfBacklogs =
    [
        "GET /cluster 200[].members[].overflowBytes", "GET /cluster 200[].members[].coldBytes", "GET /top 200.coldBytes",
        "GET /cluster 200[].members[].dataBytes", "GET /cluster 200[].members[].residentBytes", "GET /cluster 200[].members[].hitPercent",
        "GET /cluster 200[].members[].diskWaits",
    ];

    /// <summary>The fields that need ACL rules, or users without the key. <c>AclClusterTests</c> has those, and signs them.</summary>
    private static readonly string[] FieldsOfRules =
    [
        "GET /access 200.unsigned", "POST /access/{name}/tokens 201.keyless",
        .. from user in (string[])["GET /access 200.users[]", "GET /access/me 200", "PUT /access/{name} 200"]
           from name in (string[])["rules", "off", "nopass"]
           select $"{user}.{name}",
    ];

    /// <summary>The fields that need a client of an old password, or a new user of an application. Their own tests check them.</summary>
    private static readonly string[] FieldsOfTeams =
    [
        "PUT /access/{name} 200.app", "GET /access/me 200.app",
        .. from name in (string[])["address", "connections", "idleSeconds"]
           select $"GET /apps 200.applications[].oldPasswordUse.clients[].{name}",
    ];

    /// <summary>The users of the node: one who asks, and one who is asked about.</summary>
    private static AccessDocument Users => AccessDocument.Empty.With("root", UserWith("root")).With("shop", UserWith("shop"))
        .With(new Application(new(1, "closed")) { IsRemoved = true })
        .With(new Application(new(Store.Databases.OneSlotFlag + 2, "billing")) { PasswordHashes = ["old", "new"] })
        .With("reader", new AccessUser { Scope = Store.Scope.Of(Store.Databases.OneSlotFlag + 2) });

    [Fact]
    public async Task The_server_takes_and_answers_every_request_as_its_document_says()
    {
        await using TestNode node = await StartAsync();
        ServedDocument document = await ServedDocument.ReadAsync(node);
        var shape = new JsonShape(document.Root);
        var wrong = new List<string>();
        foreach ((string path, string method, JsonElement operation) in document.Operations)
        {
            // The first needs the cluster's key. The others need a waiting node, which InitFromTests has, or a real shard.
            bool isCarriedOut = (method, path) is ("POST", "/access") || path.StartsWith(RestoreEndpoint.Path, StringComparison.Ordinal)
                || path == OneApplication;
            foreach (DocumentedRequest request in RequestsOf(node, path, method, operation))
            {
                await node.AskAsync("POST", "/key/example:greeting", body: "5"); // an earlier request may have changed it
                if (method == "PATCH") await Collections.RunAsync(node.Shard, "DEL example:shop");
                if (method == "PATCH") await Collections.RunAsync(node.Shard, "JSON.SET example:shop $ {}");
                if (path == "/batch") await node.AskAsync("POST", "/key/example:%FF?ttl=30m", body: "v"); // an example reads it
                if (path.StartsWith("/access", StringComparison.Ordinal) || (method, path) is ("PUT", OneApplication))
                    await SecuredNode.StoreAsync(node, Users);
                RawAnswer answer = await AskAsync(node, request);
                document.Allows(path, method, answer);
                isCarriedOut |= answer.Status < 400;
                wrong.AddRange(Check(shape, operation, $"{method} {path}", answer).Select(what => $"{request.What}: {what}"));
            }

            if (!isCarriedOut && !OfClusters.Contains($"{method} {path}")) wrong.Add($"{method} {path} was never carried out");
        }

        Mark(shape, document, MoveText.List([new SlotMove(1, new ShardId(1), new ShardId(2), MoveState.Leaving)], 1, [new ShardId(3)]), wrong);
        Mark(shape, document, MoveText.OfShard(new MoveList([], [new SlotMove(1, new ShardId(1), new ShardId(2), MoveState.Importing)], 0)), wrong);
        Mark(shape, document, MoveText.OfShard(new MoveList([], [], 0), FullReport(), showsPrefixes: true), wrong);
        Mark(shape, document, FullTop(), wrong, "/top");
        wrong.AddRange(AnswerFields(document).Except(shape.Seen).Except([.. FieldsOfClusters, .. FieldsOfKeys, .. FieldsOfRules])
            .Except(FieldsOfBacklogs).Except(FieldsOfTeams)
            .Where(field => !field.Contains(OneApplication, StringComparison.Ordinal))
            .Except(RestoreForms.OfReport.Select(field => $"GET {RestoreEndpoint.Path} 200.{field.Name}"))
            .Select(field => $"{field} is in the document, but in no answer"));
        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    public async Task The_documents_of_a_node_with_the_key_tell_clients_to_use_TLS_and_how_to_log_in()
    {
        await using TestNode node = await SecuredNode.StartAsync();
        ServedDocument document = await ServedDocument.ReadAsync(node);

        Assert.Equal("https://node1.test:8001", document.Root.GetProperty("servers")[0].GetProperty("url").GetString());
        string[] schemes =
            [.. document.Root.GetProperty("components").GetProperty("securitySchemes").EnumerateObject().Select(one => one.Name)];
        Assert.Equal(["bearer", "basic"], schemes);
        Assert.Equal(schemes, LoginsOf("/keys"));
        Assert.Equal([.. schemes, ""], LoginsOf("/livez"));
        foreach (string page in (string[])["/", "/docs", "/openapi.json"])
            Assert.Matches("curl (-L )?-K ann.curl .*https://node1.test:8001/key/", (await node.AskAsync("GET", page)).Text);

        IEnumerable<string> LoginsOf(string path) => document.Root.GetProperty("paths").GetProperty(path).GetProperty("get")
            .GetProperty("security").EnumerateArray().Select(way => string.Concat(way.EnumerateObject().Select(scheme => scheme.Name)));
    }

    [Fact]
    public async Task The_examples_of_a_body_are_as_its_schema_says_and_have_every_field()
    {
        await using TestNode node = await TestNode.StartAsync();
        ServedDocument document = await ServedDocument.ReadAsync(node);
        var shape = new JsonShape(document.Root);
        var wrong = new List<string>();
        foreach ((string path, string method, JsonElement operation) in document.Operations.Where(one => one.Operation.TryGetProperty("requestBody", out _)))
        {
            JsonElement content = operation.GetProperty("requestBody").GetProperty("content").EnumerateObject().Single().Value;
            JsonElement schema = content.GetProperty("schema");
            foreach (JsonProperty example in content.GetProperty("examples").EnumerateObject())
                wrong.AddRange(shape.Check(example.Value.GetProperty("value"), schema, $"{method} {path}"));
            wrong.AddRange(JsonShape.FieldsOf(schema, $"{method} {path}").Except(shape.Seen).Select(field => $"{field} is in no example"));
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
    }

    [Fact]
    public async Task The_server_refuses_values_that_its_document_does_not_allow()
    {
        await using TestNode node = await StartAsync();
        ServedDocument document = await ServedDocument.ReadAsync(node);
        int sent = 0;
        foreach ((string path, string method, JsonElement operation) in document.Operations)
        {
            foreach (DocumentedRequest request in DocumentedRequest.WrongOf(path, method, operation, Given(node)))
            {
                RawAnswer answer = await AskAsync(node, request);
                Assert.True(answer.Status == 400, $"{request.What}: {answer.Status} {answer.Text}");
                document.Allows(path, method, answer);
                sent++;
            }
        }

        Assert.True(sent > 30, $"only {sent} requests were sent");
    }

    /// <summary>Returns the requests of the document, and those whose answers have the fields of collections.</summary>
    private static IEnumerable<DocumentedRequest> RequestsOf(TestNode node, string path, string method, JsonElement operation)
    {
        const string Get = """{"op":"get","key":"set"}""";
        Dictionary<string, string> given = Given(node);
        if (path == "/key/{key}") given["cursor"] = new ItemCursor(ValueKind.List, 1).Encode();
        (string Target, string Body)[] more = $"{method} {path}" switch
        {
            "GET /key/{key}" =>
                [.. "hash list set zset stream".Split(' ').Select(key => ($"/key/{key}?format=json&limit=1", "")), ("/key/set", "")],
            "GET /keys" => [("/keys?prefix=set", "")],
            "POST /batch" => [("/batch", Get)],
            "POST /txn" => [("/txn", $$"""{"then":[{{Get}}]}""")],
            _ => [],
        };
        return DocumentedRequest.Of(path, method, operation, given)
            .Select(one => one.Path.Contains("cursor=", StringComparison.Ordinal)
                ? one with { Path = one.Path.Replace("greeting", "list", StringComparison.Ordinal) }
                : one)
            .Select(one => one.Path.Contains("type=json", StringComparison.Ordinal) ? one with { Body = "{}" } : one)
            .Concat(more.Select(one => new DocumentedRequest(one.Target, method, one.Target, "", one.Body)));
    }

    /// <summary>Returns the errors in an answer.</summary>
    private static IEnumerable<string> Check(JsonShape shape, JsonElement operation, string name, RawAnswer answer)
    {
        if (answer.Body.Length == 0 || answer["Content-Type"]?.Split(';')[0] is not { } type) yield break;
        bool isText = type.StartsWith("text/", StringComparison.Ordinal);
        if (isText && !answer["Content-Type"]!.Contains("charset=utf-8", StringComparison.Ordinal)) yield return $"{name} names no charset";
        if (!type.Contains("json", StringComparison.Ordinal)) yield break;
        JsonElement schema = operation.GetProperty("responses").GetProperty(answer.Status.ToString(CultureInfo.InvariantCulture)).GetProperty("content").GetProperty(type).GetProperty("schema");
        if (answer.Status >= 400)
        {
            JsonElement problem = JsonDocument.Parse(answer.Body).RootElement;
            if (Misunderstood.Contains(problem.GetProperty("code").GetString())) yield return answer.Text;
            foreach (string what in shape.Check(problem, schema.GetProperty("allOf")[0], "a problem")) yield return what;
            yield break;
        }

        string[] values = type == "application/x-ndjson" ? answer.Text.Split('\n', StringSplitOptions.RemoveEmptyEntries) : [answer.Text];
        foreach (string what in values.SelectMany(value => shape.Check(JsonElement.Parse(value), schema, $"{name} {answer.Status}"))) yield return what;
    }

    /// <summary>Returns an answer with rows in the tables that are empty on an idle node.</summary>
    private static byte[] FullTop()
    {
        TopRow[] rows = [new([1], new TopFigures(Requests: 1.5, Count: 2, Kind: ValueKind.Set))];
        var report = new TopReport { HotKeys = rows, Commands = rows, Databases = rows, LargeKeys = rows, Prefixes = rows };
        report = report with { BusyApplications = rows };
        return TopJson.Write(report with { Errors = rows, SlowLog = [new(1, 1, "GET", [0xff], "")] }, Grant.Open, 1).Written.ToArray();
    }

    private static SlotReport FullReport()
    {
        using var store = new KeyValueStore();
        var example = new LinkExample("EVAL", "a:", "b:");
        store.Links.Note(Enumerable.Range(1, 40).SelectMany(slot =>
            (SlotLink[])[new(LinkKind.Required, 0, slot, example), new(LinkKind.Growth, 0, slot)]), time: 0);
        return SlotReport.Of(store, time: 0, maxStoreBytes: 1 << 30) with
        {
            Links = [("shop", store.Links.All(0))],
            Applications = [new(Databases.OneSlotFlag + 1, "mail")],
        };
    }

    private static void Mark(JsonShape shape, ServedDocument document, byte[] answer, List<string> wrong, string path = "/cluster/moves")
    {
        JsonElement operation = document.Operations.Single(one => one.Path == path && one.Method == "GET").Operation;
        JsonElement schema = operation.GetProperty("responses").GetProperty("200").GetProperty("content").GetProperty("application/json").GetProperty("schema");
        wrong.AddRange(shape.Check(JsonDocument.Parse(answer).RootElement, schema, $"GET {path} 200"));
    }

    private static IEnumerable<string> AnswerFields(ServedDocument document) =>
        from operation in document.Operations
        where operation.Path != "/openapi.json"
        from response in operation.Operation.GetProperty("responses").EnumerateObject()
        where response.Name[0] == '2' && response.Value.TryGetProperty("content", out _)
        from content in response.Value.GetProperty("content").EnumerateObject()
        from field in JsonShape.FieldsOf(content.Value.GetProperty("schema"), $"{operation.Method} {operation.Path} {response.Name}")
        select field;

    /// <summary>Returns the values that only an earlier answer can give.</summary>
    private static Dictionary<string, string> Given(TestNode node)
    {
        string id = WatchCursor.Encode(node.Shard.Status.Cluster, [new SlotPlace(0, Slot.Count - 1, 1, 5)]);
        return new() { ["cursor"] = ScanCursor.Encode(new ScanPosition(7, "a"u8.ToArray())), ["from"] = id, ["Last-Event-ID"] = id };
    }

    private static AccessUser UserWith(string token) => new()
    {
        Read = ["shop/"u8.ToArray(), [0xff]], Write = ["shop/"u8.ToArray()], Roles = Rights.Observe | Rights.Operate | Rights.Admin,
        Tokens = new Dictionary<string, AccessToken> { ["77aa00bb"] = new($"pbkdf2-sha256$1$00${AccessRules.HashOf(token)}", null), ["3f9ac1d2"] = new(AccessRules.HashOf(token), DateTimeOffset.MaxValue, DateTimeOffset.UnixEpoch) },
    };

    private static async Task<RawAnswer> AskAsync(TestNode node, DocumentedRequest request)
    {
        if (!request.Path.StartsWith("/watch", StringComparison.Ordinal)) return await node.AskAsync(request.Method, request.Path, request.Headers, request.Body);

        using RawConnection connection = await node.ConnectAsync(); // a stream without an end
        await connection.SendAsync($"{request.Method} {request.Path} HTTP/1.1\r\nHost: localhost\r\n{request.Headers}\r\n");
        RawAnswer begun = await connection.ReadAsync(isHead: true);
        return begun.Status == 200 ? begun : await node.AskAsync(request.Method, request.Path, request.Headers);
    }

    /// <summary>Starts a node whose answers have every field.</summary>
    private static async Task<TestNode> StartAsync()
    {
        TestNode node = await SecuredNode.StartAsync();
        node.Login = "Authorization: Bearer root\r\n";
        Assert.True(ShardId.TryParse(QueryParameters.ExampleShard, out ShardId shard));
        DateTimeOffset then = DateTimeOffset.UnixEpoch.AddDays(1);
        Alarm[] alarms = [new(AlarmCode.ImportUnfinished, "why"), new(AlarmCode.Maintenance, "chosen")];
        ReplicaStatus status = MemoryShard.Leading() with { Alarms = [.. alarms], Size = 1, FeatureLevel = FeatureLevels.Latest };
        MemberStatus missing = new(new NodeId(8), "127.0.0.1:7002", "127.0.0.1:8002", "voter", 0, false) { IsMissing = true };
        MemberStatus spare = new(new NodeId(9), "127.0.0.1:7003", "127.0.0.1:8003", "learner", 0, true) { IsSpare = true, Priority = 0 };
        node.Shard.Status = status with { Shard = shard, Members = [.. status.Members, missing, spare], EarliestDate = 1_000 };
        await SecuredNode.StoreAsync(node, Users);
        await node.AskAsync("POST", $"/backup/archive?until=1000&address=/a&snapshot=900&shards={shard.ToString()[..8]}");
        node.Shard.Folder = new FolderReport(MemoryShard.Node, "127.0.0.1:8001", false, shard, "127.0.0.1:8001")
        {
            Plan = "--add-to", CallAddress = "127.0.0.1:7001", IsGossiping = true, OtherShards = ["127.0.0.1:8004"], FeatureLevel = 5,
            Settings = ClusterSettings.None.With(SettingId.SlowLogLength, 9, date: 1),
            Size = 3, IsSpare = true, IsStopping = true, IsManual = true, HasInit = true,
            Cluster = new ClusterId(3), ShortPastDate = 1_000,
            Waiting = "it catches up", LacksVoters = true, List = "0badcafe", IsFounder = true,
            Objection = "why", Consent = new FoundingConsent(shard, MemoryShard.Node, "127.0.0.1:8001"), Process = 1, IsLeaderHeard = true, IsSilent = true, Conflict = "why", LastTerm = 1, LastIndex = 1,
            Succeeds = [new SucceededShard(shard, then, ["127.0.0.1:8001"])], Stopped = "why", StoppedFor = shard, Outlived = [shard], Members = [(new NodeId(4), "127.0.0.1:8001")], Up = TimeSpan.FromSeconds(5), SucceededBy = new Successor(shard, then, "127.0.0.1:8001"),
            Leader = new LeaderTimes([new LedTime(then, then)]), Clock = then, Recovers = new RecoveryClaim(shard, 1, 1, true),
        };
        node.Shard.LooksAtKeys = true;
        node.Shard.Fill(["example:1", "example:2", "tmp:1"]);
        foreach (string line in (string[])["HSET hash f v", "RPUSH list a b", "SADD set a", "ZADD zset 1 a", "XADD stream * f v"])
            await Collections.RunAsync(node.Shard, line);

        node.Shard.Apply(FeatureLevels.Encode(FeatureLevels.Latest));
        return node;
    }
}
