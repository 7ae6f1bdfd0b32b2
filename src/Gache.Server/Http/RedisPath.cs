using Gache.Node.Access;

namespace Gache.Server.Http;

/// <summary>Answers a request with Redis commands, whose client has these rights.</summary>
internal delegate Task RedisRequestDelegate(HttpContext context, Grant grant);

/// <summary>The paths that take Redis commands.</summary>
internal static class RedisPath
{
    /// <summary>Takes one command.</summary>
    public const string Root = "/redis";

    /// <summary>Takes several commands.</summary>
    public const string Pipeline = Root + "/pipeline";

    /// <summary>Takes the commands of a transaction.</summary>
    public const string Transaction = Root + "/multi-exec";

    /// <summary>Stands for all other paths below <see cref="Root"/>. They spell a command with its arguments.</summary>
    public const string Spelled = Root + "/{command}";

    /// <summary>Returns the constant that a path belongs to; null if there is none.</summary>
    public static string? Of(ReadOnlySpan<char> path) => path.TrimEnd('/') switch
    {
        Root => Root,
        Pipeline => Pipeline,
        Transaction => Transaction,
        _ => path.StartsWith(Root + "/", StringComparison.Ordinal) ? Spelled : null,
    };

    /// <summary>Returns the constant that a request belongs to; null if there is none.</summary>
    public static string? Of(HttpContext context) => Of(Target.Parse(RawTarget.Of(context)).Path);
}
