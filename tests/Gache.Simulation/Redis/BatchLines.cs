using System.Globalization;
using System.Text;
using Gache.Node.Access;
using Gache.Node.Batches;
using Gache.Node.Commands;
using Gache.Replication.Node;
using Gache.Store;
using Gache.Store.Commands;

namespace Gache.Simulation.Redis;

/// <summary>Runs <c>INCRBY</c> and <c>GET</c> as the lines of an HTTP batch: as plain writes, whose results arise at apply.</summary>
/// <remarks><c>SET name value database id</c> writes in the database of an application, with an Idempotency-Key.</remarks>
internal static class BatchLines
{
    /// <summary>Executes the commands in the node's process, and returns their results as Redis would tell them.</summary>
    public static async Task<RedisReply[]> RunAsync(RedisProcess node, string[] commands)
    {
        if (node.Host.Shard is not IShard own) return [.. commands.Select(static _ => RedisSocket.NotConnected)];
        ShardOperation[] lines = Array.ConvertAll(commands, static command => LineOf(command.Split(' ')));
        var work = new ManyWork(node.Host.Router, node.Host.Settings.ForwardTimeout);
        await new BatchRun(work.RunAsync, node.Host.Router, followsLeader: true).RunAsync(own, lines).ConfigureAwait(false);
        return Array.ConvertAll(lines, ReplyOf);
    }

    private static ShardOperation LineOf(string[] parts)
    {
        byte[] key = Encoding.ASCII.GetBytes(parts[1]);
        if (parts is ["SET", _, var value, var database, var id])
        {
            key = Databases.KeyOf(int.Parse(database, CultureInfo.InvariantCulture), key).ToArray();
            var keyed = new WriteOptions { IdempotencyKey = Encoding.ASCII.GetBytes(id) };
            var set = new CommandDraft(CommandKind.Set, key.Length, value.Length, keyed);
            key.CopyTo(set.Key);
            Encoding.ASCII.GetBytes(value, set.Value.Span);
            set.Seal();
            return new ShardOperation(Grant.Open.Present, set.Bytes, key);
        }

        if (parts is not ["INCRBY", _, var delta]) return new ShardOperation(Grant.Open.Present, write: null, key);
        var options = new WriteOptions { Counter = new CounterTerms(long.Parse(delta, CultureInfo.InvariantCulture)) };
        var draft = new CommandDraft(CommandKind.Add, key.Length, valueLength: 0, options);
        key.CopyTo(draft.Key);
        return new ShardOperation(Grant.Open.Present, draft.Bytes, key);
    }

    private static RedisReply ReplyOf(ShardOperation line) =>
        line.Failure is { } failure ? RedisReply.Error($"{(failure.IsUnknown ? RedisErrors.Unknown : "TRYAGAIN")} ({failure.Detail})")
        : line.Result.Answer.Status == ApplyStatus.IdempotencyKeyReused ? RedisReply.Error("REUSED")
        : !line.IsRead ? new RedisReply($":{line.Result.Answer.Number}\r\n")
        : line.Result.Answer.Existed ? new RedisReply($"+{Encoding.ASCII.GetString(line.Result.Value.Span)}\r\n")
        : new RedisReply("$-1\r\n");
}
