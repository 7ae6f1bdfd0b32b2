using Gache.Cluster.Slots;
using Gache.Commands;
using Gache.Node.Access;
using Gache.Node.Requests;
using Gache.Primitives;
using Gache.Search.Cursors;

namespace Gache.Redis.Search;

/// <summary>Answers <c>FT.CURSOR</c> at any node, by asking the node that keeps the cursor.</summary>
internal static class CursorCommand
{
    /// <summary>Answers the command.</summary>
    public static async Task RunAsync(RedisSession session, RespArgs args, RespWriter reply)
    {
        session.Login.Identify(out Grant grant);
        long rows = args.Is(1, "DEL"u8) ? CursorRequest.Delete : 0;
        string user = CursorOwner.Of(grant).Name;
        RespError? error = null;
        if (args.Is(1, "GC"u8)) reply.Number(0); // a timer has deleted each idle cursor
        else if (rows == 0 && !args.Is(1, "READ"u8)) error = RedisCommands.UnknownSubcommand(args);
        else if (args.Count < 4) error = CommandErrors.WrongCount("FT.CURSOR");
        else if (!Numbers.TryParse(args.Span(3), out long id)) error = "Bad cursor ID";
        else if (args.Count > 4 && (rows != 0 || args.Count != 6 || !args.Is(4, "COUNT"u8))) error = "ERR syntax error";
        else if (args.Count > 4 && !(Numbers.TryParse(args.Span(5), out rows) && rows >= 0)) error = "Bad value for COUNT";
        else error = await UseAsync(session, grant, new CursorRequest(id, user, rows, reply.IsVersion3), reply).ConfigureAwait(false);
        if (error is not null) reply.Error(error);
    }

    /// <summary>Answers a query with the first page of the cursor that it has opened. Returns the error, or null.</summary>
    public static async Task<RespError?> ReadFirstAsync(RedisSession session, Grant grant, long id, RespWriter reply)
    {
        var read = new CursorRequest(id, CursorOwner.Of(grant).Name, Rows: 0, reply.IsVersion3);
        if (await UseAsync(session, grant, read, reply).ConfigureAwait(false) is not { } error) return null;

        // The client never learns the id.
        ReadOnlyMemory<byte> deletion = (read with { Rows = CursorRequest.Delete }).Encode();
        await session.Host.AllNodes.AskAsync(null, NodeQuestion.UseCursor, deletion, AllNodes.Timeout).ConfigureAwait(false);
        return error;
    }

    private static async Task<RespError?> UseAsync(RedisSession session, Grant grant, CursorRequest request, RespWriter reply)
    {
        AllNodes nodes = session.Host.AllNodes;
        ReadOnlyMemory<byte> body = request.Encode();
        (ClusterPeer? keeper, NodeReply answer) = await AskAsync(session, request.Id, body).ConfigureAwait(false);
        var outcome = (CursorAnswer)new ByteReader(answer.Body.Span).ReadByte();
        bool isDeletion = request.Rows == CursorRequest.Delete;
        if (outcome == CursorAnswer.NotFound)
        {
            string missing = isDeletion ? "Cursor does not exist" : "Cursor not found";
            return answer.IsUnreachable ? $"{missing}: {answer.Node} may have it, but does not answer" : missing;
        }

        if (outcome == CursorAnswer.TooLarge) return "ERR the cursor has ended, because a page exceeds 15 MiB. Load fewer fields";
        if (outcome == CursorAnswer.Keys)
        {
            KeyPage page = CursorPages.Read(answer.Body.Span[1..]);
            (int keys, RespError? error) = await CursorPages.LoadAsync(session, grant, request.Id, page, reply).ConfigureAwait(false);
            body = (request with { Rows = error is null ? keys : CursorRequest.Failed }).Encode();

            // After a failure the cursor still has these keys, so the client may read again.
            if (error is null) session.BeforeReply = ConfirmAsync;
            else await ConfirmAsync().ConfigureAwait(false);
            return error;
        }

        // The cursor cannot give this page again, so the page may exceed the memory for replies. The memory of cursors bounds that.
        if (answer.Body.Length > Math.Max(session.Host.FlushAt, session.ReplyMemory.Bytes)) session.ReplyMemory.Become(answer.Body.Length);
        if (isDeletion) reply.Ok();
        else if (WritePage(answer.Body.Span[1..], grant, reply) is { } forbidden) return forbidden;
        if (outcome == CursorAnswer.Page) session.BeforeReply = ConfirmAsync;
        return null;

        Task ConfirmAsync() => nodes.AskAsync(keeper, NodeQuestion.ConfirmCursor, body, session.Host.Settings.RedisTimeout);
    }

    /// <summary>Returns the node that has the cursor, where null is this one. If none has it, the answer names a silent node.</summary>
    private static async Task<(ClusterPeer? Keeper, NodeReply Answer)> AskAsync(RedisSession session, long id, ReadOnlyMemory<byte> body)
    {
        RedisHost host = session.Host;
        string own = host.Settings.AdvertisedApi;
        ClusterPeer?[] all = [null, .. host.AllNodes.Others()];
        ClusterPeer?[] asked = [.. all.Where(peer => OpenCursors.MayHave(peer?.ApiAddress ?? own, id))];
        List<Task<NodeReply>> pending =
            [.. asked.Select(peer => host.AllNodes.AskAsync(peer, NodeQuestion.UseCursor, body, session.Deadline.LeftToStart))];
        NodeReply missing = default;
        for (int i = 0; i < pending.Count; i++)
        {
            NodeReply answer = await pending[i].ConfigureAwait(false);
            if (!answer.Body.IsEmpty) return (asked[i], answer);
            if (answer.IsUnreachable) missing = answer;
        }

        return (null, missing);
    }

    /// <summary>The user may have lost rights since the cursor was opened (P13). Returns the error, or null.</summary>
    private static RespError? WritePage(ReadOnlySpan<byte> answer, Grant grant, RespWriter reply)
    {
        var reader = new ByteReader(answer);
        RespError? error = SearchCommands.ErrorOfRights(grant, CursorPages.ReadList(ref reader), KeyAccess.Read);
        if (error is null) reply.Raw(reader.ReadBytes(reader.Remaining));
        return error;
    }
}
