using Gache.Node.Access;
using Gache.Node.Problems;
using Gache.Server.Http.Access;
using Gache.Server.Http.Parameters;
using static Gache.Node.Problems.ProblemTable;

namespace Gache.Server.Http.Docs;

/// <summary>The rows of <see cref="Operations"/> for applications.</summary>
internal static class ApplicationOperations
{
    private const string Group = "Applications";
    private const string One = ApplicationEndpoint.Path + "/{name}";

    private static readonly string Json = Headers.Json.ToString();
    private static readonly Parameter Name = new("name", Place.Path, "string", "the application's name")
    {
        IsRequired = true, Example = "billing", Offered = "",
    };

    private static readonly Field[] Options =
    [
        new("memoryBytes", "integer", "its memory quota in each shard; 0 for none"),
        new("evict", "string", "its keys that may be evicted, in the form of the option --evict"),
        new("connections", "integer", "the most connections at each node; 0 for half of the node's limit"),
        new("suspended", "boolean", "true if its passwords and its users cannot log in"),
        new("forbid", "array", "the commands that none of its logins may run")
        {
            Item = new("", "string", "a command, a subcommand such as config|set, or a category such as @dangerous"),
        },
    ];

    private static readonly Field[] Chosen =
    [
        new("password", "string", "a password of at least 22 characters that no other login has. It replaces the present ones"),
        new("oldPassword", "string", "a second password that is valid beside the first, during a rotation"),
    ];

    private static readonly Field OldPasswordUse = new("oldPasswordUse", "object", "the use of the older password, if it has two")
    {
        Fields =
        [
            Figure("connections", "the number of open connections that have logged in with it"),
            new("clients", "array", "at most 32 machines that have used it since the rotation, the most recent first")
            {
                IsRequired = true,
                Item = new("", "object", "a machine")
                {
                    Fields =
                    [
                        new("address", "string", "its IP address") { IsRequired = true },
                        Figure("connections", "the number of its open connections with that password"),
                        Figure("idleSeconds", "the time since it last sent the password; 0 while it has a connection"),
                    ],
                },
            },
            new("silentNodes", "array", "the nodes that have not answered, and may have further clients")
            {
                IsRequired = true, Item = new("", "string", "an API address"),
            },
        ],
    };

    private static readonly Parameter OnlyAdds = new(
        "If-None-Match", Place.Header, "string", "with *, an application that exists with other options or passwords is not changed")
    {
        Example = "*",
    };

    private static readonly Field Spread = new("spread", "boolean", "true if its keys are spread over all shards. It cannot be changed");

    private static readonly Field[] Stored =
    [
        new("name", "string", "the application's name") { IsRequired = true },
        new("passwords", "integer", "the number of its passwords: 2 during a rotation") { IsRequired = true },
        .. Options,
        Spread,
        new("slot", "integer", "the slot of all its keys, unless they are spread"),
        new("removing", "boolean", "true if its removal has begun, and has not deleted all keys yet"),
    ];

    private static readonly Field[] Figures =
    [
        OldPasswordUse,
        new("shard", "string", "the shard that has its slot, if the node knows it"),
        Figure("keys", "the number of its keys"),
        Figure("usedBytes", "the memory of its keys, counted once for each shard"),
        Figure("usedBytesOfFullestShard", "the memory of its keys in the shard that has the most"),
        Figure("openConnections", "the number of its connections at all nodes"),
        Figure("calls", "the number of its commands since the nodes started"),
        Figure("refusals", "the number of its commands and logins that were refused for a permission or a limit"),
        Figure("runMicroseconds", "the time for which its commands have run"),
        Figure("hits", "the number of keys that its Redis commands have found"),
        Figure("misses", "the number of keys that they have not found"),
        Figure("evictedKeys", "the number of its keys that were evicted"),
        Figure("expiredKeys", "the number of its keys that have expired"),
        Figure("receivedBytes", "the bytes that its Redis clients have sent"),
        Figure("sentBytes", "the bytes that they were sent"),
    ];

    private static readonly ApiAnswer Changed = new(200, "the application", new Content(Json, "the application",
    [
        .. Stored,
        new("password", "string", "the new password, if this request has made one. It is shown only here"),
        new("warning", "string", "something that the operator should know"),
    ]));

    /// <summary>Returns the rows.</summary>
    /// <param name="ofAccess">The problems of a request that changes the list of users.</param>
    public static ApiOperation[] All(Problem[] ofAccess) =>
    [
        .. Operations.Read(ApplicationEndpoint.Path, Rights.Observe, Apps.No, Group, "List the applications with their figures", [],
            [new(200, "the applications", new Content(Json, "the applications", new Field("applications", "array", "sorted by name")
            {
                IsRequired = true, Item = new("", "object", "an application") { Fields = [.. Stored, .. Figures] },
            }))],
            [ParameterUnknown], "-K op.curl ADDRESS/apps"),
        .. Operations.Read(One, Rights.Observe, Apps.No, Group, "Show an application with its figures", [Name],
            [new(200, "the application", new Content(Json, "the application", [.. Stored, .. Figures]))],
            [ParameterUnknown, BodyMalformed, UserUnknown], "-K op.curl ADDRESS/apps/billing"),
        new("PUT", One, Rights.Admin, Apps.No, Group, "Add an application, or change its options")
        {
            Words = "An application that exists gets the given options. It keeps the others, and its passwords unless you give one.",
            Parameters = [Name, OnlyAdds],
            Body = new Content(Json, "the options", [.. Options, Spread, .. Chosen])
            {
                IsRequired = false,
                Examples =
                [
                    """{"memoryBytes":2147483648,"evict":"cache:","connections":500,"spread":false,"suspended":false,"forbid":["keys"]}""",
                    """{"password":"the new one of your own choice","oldPassword":"the old one of your own choice"}""",
                ],
            },
            Answers = [Changed],
            Problems = [.. ofAccess, PathUnknown, PreconditionFailed],
            Curl = "-K op.curl -X PUT ADDRESS/apps/billing",
        },
        new("PATCH", One, Rights.Admin, Apps.No, Group, "Change an application's options or passwords")
        {
            Parameters = [Name],
            Body = new Content(Json, "the changes",
            [
                .. Options,
                .. Chosen,
                new("revokeOld", "boolean", "true to revoke the older of two passwords, and to end its connections"),
                new("revokeNew", "boolean", "true to revoke the newer of two passwords, such as one whose answer was lost"),
                new("rotate", "boolean", "true to add a second password: the given one, or else a random one"),
            ])
            {
                Examples =
                [
                    """{"revokeOld":true,"rotate":true}""", """{"memoryBytes":0,"evict":"none","connections":0}""",
                    """{"revokeNew":true}""", """{"suspended":true,"forbid":["@dangerous"]}""",
                    """{"password":"the new one of your own choice","oldPassword":"the old one of your own choice"}""",
                ],
            },
            Answers = [Changed],
            Problems = [.. ofAccess, UserUnknown],
            Curl = """-K op.curl -X PATCH -d '{"revokeOld":true}' ADDRESS/apps/billing""",
        },
        new("DELETE", One, Rights.Admin, Apps.No, Group, "Remove an application with all its keys")
        {
            Parameters = [Name],
            Answers = [new(204, "the application is removed"), new(202, "its logins have ended, but keys are left: repeat the request")],
            Problems = [.. ofAccess, UserUnknown],
            Curl = "-K op.curl -X DELETE ADDRESS/apps/billing",
        },
    ];

    private static Field Figure(string name, string meaning) => new(name, "integer", meaning) { IsRequired = true };
}
