using Gache.Commands;
using Gache.Search;
using Gache.Search.Cursors;

namespace Gache.Redis.Search;

/// <summary>Lets the search library, which knows no protocol, write a reply.</summary>
/// <param name="reply">Gets the reply.</param>
/// <param name="cursors">Keeps the cursor of a query; null for other commands. A query's error is not written.</param>
/// <param name="user">The user to whom that cursor belongs.</param>
internal sealed class SearchReply(RespWriter reply, OpenCursors? cursors = null, CursorOwner user = default) : IReplyWriter
{
    /// <summary>The error of a query, or null. The caller may still try another way.</summary>
    public RespError? Refusal { get; private set; }

    /// <summary>True if the query has ended with an error that fewer or smaller rows would avoid.</summary>
    public bool IsTooLarge { get; private set; }

    /// <summary>The id of a cursor that keeps only keys, or null. The caller must load its first page.</summary>
    public long? UnreadCursor { get; private set; }

    /// <inheritdoc/>
    public bool IsResp3 => reply.IsVersion3;

    /// <inheritdoc/>
    public void Array(int count) => reply.Array(count);

    /// <inheritdoc/>
    public void Map(int pairs) => reply.Map(pairs);

    /// <inheritdoc/>
    public void Set(int count) => reply.Set(count);

    /// <inheritdoc/>
    public void Bulk(ReadOnlySpan<byte> value) => reply.Bulk(value);

    /// <inheritdoc/>
    public void Status(ReadOnlySpan<byte> value) => reply.Status(value);

    /// <inheritdoc/>
    public void Number(long value) => reply.Number(value);

    /// <inheritdoc/>
    public void Fraction(double value) => reply.Real(value);

    /// <inheritdoc/>
    public void Null() => reply.Null();

    /// <inheritdoc/>
    public void Open(Cursor cursor)
    {
        if (cursor is RowCursor rows) Refusal = cursors!.Open(rows, user, reply);
        else if ((Refusal = cursors!.TryAdd(cursor, user, out long id)) is null) UnreadCursor = id;
    }

    /// <inheritdoc/>
    public void Error(string message)
    {
        if (cursors is null) reply.Error(message);
        else Refusal = message;
    }

    /// <inheritdoc/>
    public void TooLarge(string message)
    {
        IsTooLarge = true;
        Error(message);
    }
}
