using Gache.Commands;
using Gache.Commands.Acl;
using Gache.Node.Access;
using Gache.Node.Requests;

namespace Gache.Redis.Acl;

/// <summary>ACL LOG. Like the slow log it covers all nodes, unless the client sees a cluster and asks each node itself.</summary>
internal static class AclLog
{
    private const int DefaultCount = 10;

    /// <summary>Lets a server reply to the questions of other nodes.</summary>
    public static void Serve(RedisHost server)
    {
        server.AllNodes.ReplyTo(NodeQuestion.ReadAclLog, _ => server.AccessLog?.History.Encode() ?? default);
        server.AllNodes.ReplyTo(NodeQuestion.ResetAclLog, _ =>
        {
            server.AccessLog?.History.Clear();
            return default;
        });
    }

    /// <summary>Records a command that got NOPERM, or the failed login of the user <paramref name="tried"/>.</summary>
    public static void Add(RedisSession session, RedisCommand command, RespError error, string? tried)
    {
        AclDenial denial = tried is not null ? new("auth", command.Name) : AclDenial.Read(error.Text) ?? AclDenial.OfCommand(command.Name);
        string context = error.Text.Contains(" on @user_", StringComparison.Ordinal) ? "lua"
            : session.Queue is not null || command.Has(CommandTraits.RunsTransaction) ? "multi"
            : "toplevel";
        var cause = new RefusalCause(denial.Reason, context, denial.Name, tried ?? session.Login.User);
        session.Host.AccessLog?.History.Add(cause, session.Details.Describe());
    }

    /// <summary>Answers the command.</summary>
    public static async Task AnswerAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        long count = DefaultCount;
        bool resets = args.Is(2, "RESET"u8);
        if (args.Count == 3 && !resets && !Numbers.TryParse(args.Span(2), out count))
        {
            reply.Error(CommandErrors.NotANumber);
            return;
        }

        NodeQuestion question = resets ? NodeQuestion.ResetAclLog : NodeQuestion.ReadAclLog;
        NodeReply[] replies = await session.Host.AllNodes.AskAsync(question, default, session.TimeForOtherNodes()).ConfigureAwait(false);
        if (resets)
        {
            session.LogOperation("ACL", "LOG RESET");
            reply.Ok();
            return;
        }

        RefusalEntry[] newest =
        [
            .. replies.SelectMany(static one => RefusalHistory.Decode(one.Body.Span)).OrderByDescending(static one => one.UpdatedAt)
                .Take((int)Math.Clamp(count, 0, RefusalHistory.MaxEntries)),
        ];
        long now = session.Host.Router.Time.GetUtcNow().ToUnixTimeMilliseconds();
        reply.Array(newest.Length);
        foreach (RefusalEntry entry in newest) Write(entry, now, reply);
    }

    private static void Write(RefusalEntry entry, long now, RespWriter reply)
    {
        (string reason, string context, string name, string user) = entry.Cause;
        reply.Map(10);
        reply.Field("count", entry.Count);
        foreach (string text in (string[])["reason", reason, "context", context, "object", name, "username", user]) reply.Bulk(text);
        reply.Bulk("age-seconds");
        reply.Real(Math.Max(0, now - entry.UpdatedAt) / 1_000.0);
        reply.Field("client-info", entry.Client);
        reply.Field("entry-id", entry.Id);
        reply.Field("timestamp-created", entry.CreatedAt);
        reply.Field("timestamp-last-updated", entry.UpdatedAt);
    }
}
