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
    private static readonly Field Result = new("result", "string|integer|array|null", "the reply, with the same structure as in RESP2");
    private static readonly Field Error = new("error", "string", "the error message. Its first word is the error code");
    private static readonly Field Argument = new("", "string|number|integer|boolean|object",
        """an argument. Send binary data as {"base64":"…"}""");

    private static readonly Parameter Encoding = new(Headers.ReplyEncoding, Place.Header, "string",
        "returns all strings in base64, except the reply OK")
    {
        Choices = ["base64"], Example = "base64",
    };

    private static readonly Parameter Command = new("command", Place.Path, "string", "the command name and its arguments, separated by /")
    {
        IsRequired = true, Example = "ping",
    };

    private static readonly ApiAnswer Failed = new(400, "the command or transaction failed", new Content(Json, "the error", Error));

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
            Words = "The /redis endpoints use the format of Upstash's REST API. "
                + "Each command needs the same permissions as in the Redis protocol.",
            Body = new Content(Json, "the command name and its arguments")
            {
                Item = Argument, Examples = ["""["INCRBY","example:visits",2]"""],
            },
            Curl = """-d '["ZADD","example:board",7,"ann"]' ADDRESS/redis""",
        },
        OfMany(RedisPath.Pipeline, "Run Redis commands in order, without a transaction"),
        OfMany(RedisPath.Transaction, "Run Redis commands as one transaction"),
        Of("GET", RedisPath.Spelled, "Run a read-only Redis command") with { Curl = "ADDRESS/redis/zrange/example:board/0/-1" },
        Of("HEAD", RedisPath.Spelled, "Run a read-only Redis command, without the response body") with
        {
            Answers = [Replied with { Body = null }, Failed with { Body = null }],
        },
        Of("POST", RedisPath.Spelled, "Run the Redis command given in the path") with
        {
            Words = "The path segments are the command and its first arguments. The body is the next argument. "
                + "The name and the value of each query parameter follow as further arguments.",
            Body = new Content("*/*", "one argument, which can be binary data") { IsRequired = false, Examples = ["hello"] },
            Curl = "-d hello 'ADDRESS/redis/set/example:note?EX=60'",
        },
    ];

    private static Rights NeedsOf(string method) => method == "POST" ? Rights.Read | Rights.Write : Rights.Read;

    private static ApiOperation Of(string method, string path, string summary) =>
        new(method, path, NeedsOf(method), Apps.Yes, Group, summary)
        {
            Parameters = path == RedisPath.Spelled ? [Command, Encoding] : [Encoding], Answers = [Replied, Failed], Problems = Problems,
        };

    private static ApiOperation OfMany(string path, string summary) => Of("POST", path, summary) with
    {
        Body = new Content(Json, "the commands")
        {
            Item = new("", "array", "the command name and its arguments") { Item = Argument },
            Examples = ["""[["SET","example:name","ann"],["INCR","example:name"]]"""],
        },
        Answers = [new(200, "a result or an error for each command", new(Json, "the replies", Result, Error) { IsArray = true }), Failed],
        Curl = $"""-d '[["INCR","example:visits"],["EXPIRE","example:visits",60]]' ADDRESS{path}""",
    };
}
