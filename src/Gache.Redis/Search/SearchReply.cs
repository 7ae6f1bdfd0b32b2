using Gache.Commands;
using Gache.Search;

namespace Gache.Redis.Search;

/// <summary>Lets the search library, which knows no protocol, write a reply.</summary>
internal sealed class SearchReply(RespWriter reply) : IReplyWriter
{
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
    public void Error(string message) => reply.Error(message);
}
