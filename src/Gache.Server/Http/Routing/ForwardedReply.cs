using Gache.Node.Requests;
using Gache.Primitives;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;

namespace Gache.Server.Http.Routing;

/// <summary>
/// The answer to a forwarded request. The dispatcher writes it directly into the bytes that are sent back, if there is room for them (P10).
/// </summary>
/// <param name="budget">The budget from which room is taken before a body is copied.</param>
/// <param name="mayBeRefused">True if the request changes nothing, so that "no room" is a true answer. Other answers are small, or their
/// room was reserved before.</param>
internal sealed class ForwardedReply(ByteBudget budget, bool mayBeRefused) : HttpResponseFeature, IHttpRequestLifetimeFeature, IDisposable
{
    private readonly BudgetShare share = new(budget);
    private ByteWriter? bytes;
    private int lengthAt;

    /// <summary>True once the body has begun. Status and headers are then final.</summary>
    public override bool HasStarted => bytes is not null;

    /// <summary>True if the dispatcher gave up. Then no answer may be sent, because the outcome of the request is unknown.</summary>
    public bool IsAborted { get; private set; }

    /// <summary>
    /// True if there was no room for the body. The <see cref="HttpResponseFeature.StatusCode"/> says so, and the rest of the answer must be
    /// written again.
    /// </summary>
    public bool IsRefused { get; private set; }

    /// <inheritdoc/>
    public CancellationToken RequestAborted { get; set; }

    /// <summary>The stream that takes the body.</summary>
    public Stream BodyStream => new BodyWriter(this);

    /// <inheritdoc/>
    public void Abort() => IsAborted = true;

    /// <summary>
    /// Reserves room for an answer before its request is carried out. Afterwards "no room" would not be a true answer. If the answer needs
    /// more, it takes more anyway.
    /// </summary>
    /// <param name="bytes">The number of bytes.</param>
    /// <returns>False if there is no room.</returns>
    public bool TryReserve(int bytes) => share.TryGrow(bytes);

    /// <summary>Starts a new, small answer after <see cref="IsRefused"/>.</summary>
    public void BeginAnew()
    {
        IsRefused = false;
        bytes = null;
        mayBeRefused = false;
    }

    /// <summary>Returns the whole answer, encoded. Call it last.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        ByteWriter whole = Begun(0);
        whole.PatchUInt32(lengthAt, (uint)(whole.Length - lengthAt - sizeof(uint)));
        return whole.WrittenMemory;
    }

    /// <summary>Returns the room to the budget. The answer was handed over, or there is none.</summary>
    public void Dispose() => share.Dispose();

    private void Write(ReadOnlySpan<byte> part)
    {
        if (IsRefused || part.IsEmpty) return;
        long written = bytes is null ? 0 : bytes.Length - lengthAt - sizeof(uint);
        long whole = Math.Max(Headers.ContentLength ?? 0, written + part.Length);
        if (!mayBeRefused) share.Become(Math.Max(share.Bytes, whole));
        else if (whole > share.Bytes && !share.TryGrow(whole - share.Bytes))
        {
            (IsRefused, StatusCode, bytes) = (true, StatusCodes.Status429TooManyRequests, null);
            return;
        }

        Begun((int)whole).WriteBytes(part);
    }

    private ByteWriter Begun(int bodyLength)
    {
        if (bytes is { } begun) return begun;
        bytes = new ByteWriter(bodyLength + 1024);
        var pairs = new List<KeyValuePair<string, string>>(Headers.Count);
        foreach ((string name, StringValues values) in Headers) pairs.Add(new(name, values.ToString()));
        lengthAt = ForwardedAnswer.WriteHead(bytes, StatusCode, pairs);
        return bytes;
    }

    private sealed class BodyWriter(ForwardedReply reply) : SequentialStream(FileAccess.Write)
    {
        public override void Write(ReadOnlySpan<byte> buffer) => reply.Write(buffer);

        public override void Write(byte[] buffer, int offset, int count) => reply.Write(buffer.AsSpan(offset, count));

        public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken)
        {
            reply.Write(buffer.AsSpan(offset, count));
            return Task.CompletedTask;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            reply.Write(buffer.Span);
            return ValueTask.CompletedTask;
        }
    }
}
