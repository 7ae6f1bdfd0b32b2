using System.Text;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Primitives;

namespace Gache.Redis.Connections;

/// <summary>Lists, disconnects and unblocks the Redis clients of all nodes. It has both ends of these questions.</summary>
internal static class ConnectedClients
{
    /// <summary>Lets a server reply for its own clients.</summary>
    public static void Serve(RedisHost server)
    {
        server.AllNodes.ReplyTo(NodeQuestion.ListClients, body => List(ClientFilter.Decode(body.Span)?.Find(server) ?? []));
        server.AllNodes.ReplyTo(NodeQuestion.KillClients, body => Encode(Kill(server, ClientFilter.Decode(body.Span))));
        server.AllNodes.ReplyTo(NodeQuestion.UnblockClient, body => Encode(Unblock(server, new ByteReader(body.Span)) ? 1 : 0));
    }

    /// <summary>Disconnects the clients that pass a filter, and returns their number.</summary>
    public static Task<long> KillAsync(RedisSession caller, ClientFilter filter) =>
        SumAsync(caller.Host.AllNodes.AskAsync(NodeQuestion.KillClients, filter.Encode(), caller.TimeForOtherNodes()));

    /// <summary>Ends the wait of a client. Returns 1 if it was blocked, and else 0.</summary>
    public static async Task<long> UnblockAsync(RedisSession caller, long id, bool withError)
    {
        if (caller.Scope.IsApplication && !await IsOfCallerAsync(caller, id).ConfigureAwait(false)) return 0;
        var body = new ByteWriter();
        body.WriteUInt64((ulong)id);
        body.WriteBoolean(withError);
        TimeSpan timeout = caller.Host.Sessions.ContainsKey(id) ? TimeSpan.Zero : caller.TimeForOtherNodes();
        Task<NodeReply[]> asking = caller.Host.AllNodes.AskAsync(NodeQuestion.UnblockClient, body.WrittenMemory, timeout);
        return await SumAsync(asking).ConfigureAwait(false);
    }

    /// <summary>Returns true if a connection is of the caller's application. The question to unblock names no application.</summary>
    private static async Task<bool> IsOfCallerAsync(RedisSession caller, long id)
    {
        ReadOnlyMemory<byte> filter = ClientFilter.Of(id, caller.Scope).Encode();
        TimeSpan timeout = caller.Host.Sessions.ContainsKey(id) ? TimeSpan.Zero : caller.TimeForOtherNodes();
        NodeReply[] lists = await caller.Host.AllNodes.AskAsync(NodeQuestion.ListClients, filter, timeout).ConfigureAwait(false);
        return Array.Exists(lists, static list => !list.Body.IsEmpty);
    }

    private static async Task<long> SumAsync(Task<NodeReply[]> asking) =>
        (await asking.ConfigureAwait(false)).Sum(static reply => (long)new ByteReader(reply.Body.Span).ReadUInt32());

    private static ReadOnlyMemory<byte> Encode(int count)
    {
        var writer = new ByteWriter(sizeof(uint));
        writer.WriteUInt32((uint)count);
        return writer.WrittenMemory;
    }

    private static ReadOnlyMemory<byte> List(RedisSession[] sessions)
    {
        var lines = new ByteWriter();
        foreach (RedisSession session in sessions)
        {
            byte[] line = Encoding.UTF8.GetBytes(session.Details.Describe() + PasswordField(session) + "\n");
            if (lines.Length + line.Length > AllNodes.MaxReplyBytes) break;
            lines.WriteBytes(line);
        }

        return lines.WrittenMemory;
    }

    /// <summary>CLIENT INFO lacks this field, because libraries parse its reply, and may refuse a field that Redis does not have.</summary>
    private static string PasswordField(RedisSession session) => session.Login.Password switch
    {
        PasswordLine.Second => " password=second",
        PasswordLine.Removed => " password=removed",
        PasswordLine.OldOfApplication => " password=old",
        _ => "",
    };

    private static int Kill(RedisHost server, ClientFilter? filter)
    {
        RedisSession[] found = filter?.Find(server) ?? [];
        foreach (RedisSession one in found)
        {
            if (one.Id == filter!.CallerId) one.HasKilledItself = true;
            else one.Connection.Abort();
        }

        return found.Length;
    }

    private static bool Unblock(RedisHost server, ByteReader body) =>
        server.Sessions.GetValueOrDefault((long)body.ReadUInt64())?.Blocked?.TryUnblock(body.ReadBoolean()) is true;
}
