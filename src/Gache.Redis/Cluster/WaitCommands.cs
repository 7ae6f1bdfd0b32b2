using Gache.Commands;
using Gache.Primitives;
using Gache.Redis.Sessions;
using static Gache.Redis.Acl.ApplicationUse;

namespace Gache.Redis.Cluster;

/// <summary>Commands that wait for replicas. A follower reports only what it has synced (P2), so both count the same.</summary>
internal static class WaitCommands
{
    /// <summary>The rows of the table.</summary>
    public static IEnumerable<RedisCommand> All =>
    [
        Of("WAIT", "replicas ms", 3,
            "waits until `replicas` followers have this connection's writes on disk, and returns how many have them"),
        Of("WAITAOF", "local replicas ms", 4,
            "works like `WAIT`, but returns two numbers: 1 for the leader's disk, and the number of followers"),
    ];

    private static RedisCommand Of(string name, string syntax, int arity, string summary) =>
        new(name, CommandGroup.Connection, syntax, arity, summary)
        {
            Applications = ForApplications, Answer = AnswerInTransaction, Blocks = WaitAsync,
        };

    private static void AnswerInTransaction(RedisSession session, in RespArgs args, RespWriter reply)
    {
        if (Parse(session, args, out _, out _) is { } error) reply.Error(error);
        else Write(session, args, ShardsOf(session).Min(session.Host.Node.ReplicaWaits.CertainIn), reply);
    }

    private static async Task WaitAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        if (Parse(session, args, out long wanted, out long timeout) is { } error) reply.Error(error);
        else if (await BlockedClient.WaitAsync(session, timeout, CountAsync).ConfigureAwait(false) is { } counts)
            Write(session, args, counts.Min(), reply);
        else reply.Error(BlockedClient.Unblocked);

        Task<int[]> CountAsync(CancellationToken until) => Task.WhenAll(
            ShardsOf(session).Select(shard => session.Host.Node.ReplicaWaits.WaitAsync(shard, wanted, endsWithAll: timeout == 0, until)));
    }

    private static ShardId[] ShardsOf(RedisSession session) => session.Written.Present(session.Host.Shard?.Status.Shard ?? default);

    private static bool HasLocal(in RespArgs args) => args.Count == 4;

    /// <summary>Reads the arguments. Returns the error, or null.</summary>
    private static string? Parse(RedisSession session, in RespArgs args, out long replicas, out long timeout)
    {
        (replicas, timeout, long local) = (0, 0, 0);
        if (HasLocal(args) && !Numbers.TryParse(args.Span(1), out local)) return CommandErrors.NotANumber;
        if (!Numbers.TryParse(args.Span(args.Count - 2), out replicas)) return CommandErrors.NotANumber;
        if (local is not (0 or 1)) return "ERR value is out of range, value must between 0 and 1";
        if (HasLocal(args) && replicas < 0) return CommandErrors.NegativeCount;
        if (!Numbers.TryParse(args.Span(args.Count - 1), out timeout)) return "ERR timeout is not an integer or out of range";
        if (local == 1 && session.Host.Settings.IsTemporary)
            return "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.";
        return timeout < 0 ? "ERR timeout is negative" : null;
    }

    private static void Write(RedisSession session, in RespArgs args, int replicas, RespWriter reply)
    {
        if (HasLocal(args))
        {
            reply.Array(2);
            reply.Number(session.Host.Settings.IsTemporary ? 0 : 1);
        }

        reply.Number(replicas);
    }
}
