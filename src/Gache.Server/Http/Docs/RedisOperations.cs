using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Server.Http.Parameters;
using static Gache.Node.Problems.ProblemTable;

namespace Gache.Server.Http.Docs;

/// <summary>The rows of <see cref="Operations"/> for Redis commands. The session checks the rights of each command.</summary>
internal static class RedisOperations
{
    private const string Group = "Redis commands";

    private static readonly string Json = Headers.Json.ToString();
    private static readonly Field Result = new("result", "string|integer|array|null", "the reply, as in version 2 of the Redis protocol");
    private static readonly Field Error = new("error", "string", "the error; its first word is the code");
    private static readonly Field Argument = new("", "string|number|integer|boolean|object", """an argument; bytes as {"base64":"…"}""");

    private static readonly Parameter Encoding = new(Headers.ReplyEncoding, Place.Header, "string", "encodes all strings but the reply OK")
    {
        Choices = ["base64"], Example = "base64",
    };

    private static readonly Parameter Command = new("command", Place.Path, "string", "the name and the arguments, with / between them")
    {
        IsRequired = true, Example = "ping",
    };

    private static readonly ApiAnswer Failed = new(400, "the command or transaction got an error", new Content(Json, "the error", Error));

    private static readonly ApiAnswer Replied = new(200, "the reply", new Content(Json, "the reply", Result))
    {
        OtherBody = new Content(Headers.EventStreamType,
            "for SUBSCRIBE, PSUBSCRIBE, SSUBSCRIBE and MONITOR: each reply is sent as one event"),
    };

    private static readonly Problem[] Problems =
        [ParameterUnknown, ParameterMalformed, HeaderUnsupported, BodyMalformed, BodyIncomplete, BodyTooSlow, BatchTooLarge];

    /// <summary>The rows.</summary>
    public static ApiOperation[] All =>
    [
        Of("POST", RedisPath.Root, "Run a Redis command") with
        {
            Words = "These requests have the form of Upstash's REST API. Each command needs the same permissions as in the Redis protocol.",
            Body = new Content(Json, "the name and the arguments") { Item = Argument, Examples = ["""["INCRBY","visits",2]"""] },
            Curl = """-d '["ZADD","board",7,"ann"]' ADDRESS/redis""",
        },
        OfMany(RedisPath.Pipeline, "Run Redis commands in order, each on its own"),
        OfMany(RedisPath.Transaction, "Run Redis commands as one transaction"),
        Of("GET", RedisPath.Spelled, "Run a Redis command that only reads") with { Curl = "ADDRESS/redis/zrange/board/0/-1" },
        Of("HEAD", RedisPath.Spelled, "Run a Redis command that only reads, without the body") with
        {
            Answers = [Replied with { Body = null }, Failed with { Body = null }],
        },
        Of("POST", RedisPath.Spelled, "Run the Redis command given in the path") with
        {
            Words = "The command's arguments are the path segments, then the body, then the names and values of the query.",
            Body = new Content("*/*", "an argument of any bytes") { IsRequired = false, Examples = ["hello"] },
            Curl = "-d hello 'ADDRESS/redis/set/note?EX=60'",
        },
    ];

    private static Rights NeedsOf(string method) => method == "POST" ? Rights.Read | Rights.Write : Rights.Read;

    private static ApiOperation Of(string method, string path, string summary) => new(method, path, NeedsOf(method), Group, summary)
    {
        Parameters = path == RedisPath.Spelled ? [Command, Encoding] : [Encoding], Answers = [Replied, Failed], Problems = Problems,
    };

    private static ApiOperation OfMany(string path, string summary) => Of("POST", path, summary) with
    {
        Body = new Content(Json, "the commands")
        {
            Item = new("", "array", "the name and the arguments") { Item = Argument },
            Examples = ["""[["SET","name","ann"],["INCR","name"]]"""],
        },
        Answers = [new(200, "a result or an error for each command", new(Json, "the replies", Result, Error) { IsArray = true }), Failed],
        Curl = $"""-d '[["INCR","visits"],["EXPIRE","visits",60]]' ADDRESS{path}""",
    };
}
