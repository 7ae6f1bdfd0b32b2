using Gache.Commands;
using Gache.Node.Access;
using Gache.Primitives;
using Gache.Search.Cursors;

namespace Gache.Redis.Search;

/// <summary>Encodes and loads the pages of a <see cref="KeyCursor"/>.</summary>
/// <remarks>The client's node loads them, with the client's present rights.</remarks>
internal static class CursorPages
{
    /// <summary>At least the bytes of a reply around its rows.</summary>
    private const int FrameBytes = 32;

    /// <summary>Writes the rest of a <see cref="CursorAnswer.Keys"/>.</summary>
    public static void Write(KeyPage page, ByteWriter answer)
    {
        foreach (byte[][] list in (byte[][][])[page.Query, page.Keys])
        {
            answer.WriteUInt32((uint)list.Length);
            foreach (byte[] item in list) answer.WriteBlob(item);
        }

        answer.WriteBoolean(page.IsLast);
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public static KeyPage Read(ReadOnlySpan<byte> answer)
    {
        var reader = new ByteReader(answer);
        return new KeyPage(ReadList(ref reader), ReadList(ref reader), reader.ReadBoolean());
    }

    /// <summary>Reads a count, and so many byte strings.</summary>
    public static byte[][] ReadList(ref ByteReader reader)
    {
        List<byte[]> items = [];
        for (uint left = reader.ReadUInt32(); left > 0 && reader.IsValid; left--) items.Add([.. reader.ReadBlob()]);
        return [.. items];
    }

    /// <summary>Writes the reply with the rows of as many keys as fit. Returns their number, or else the error.</summary>
    public static async Task<(int Keys, RespError? Error)> LoadAsync(
        RedisSession session, Grant grant, long id, KeyPage page, RespWriter reply)
    {
        for (int count = page.Keys.Length; ; count /= 2)
        {
            var rows = new ByteWriter();
            var run = new SearchRun(session, grant, page.Loading(count));
            if (await run.RunAsync(new RespWriter(rows) { IsVersion3 = reply.IsVersion3 }).ConfigureAwait(false) is { } error)
            {
                if (count <= 1 || !run.IsTooLarge(error)) return (0, error);
                session.Deadline.TryRenew();
                continue;
            }

            // The caller must learn of a refusal now, while it can still give the keys back.
            if (session.ReserveReply(rows.Length + FrameBytes) is { } full) return (0, full);
            reply.Array(2);
            reply.Raw(rows.Written);
            reply.Number(page.IsLast && count == page.Keys.Length ? 0 : id);
            return (count, null);
        }
    }
}
