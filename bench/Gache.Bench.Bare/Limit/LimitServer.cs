using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using Gache.Store.Commands;

namespace Gache.Bench.Bare.Limit;

/// <summary>
/// Shows the highest speed that this way to serve can reach. It has the server's HTTP with the promised headers, writes that share a sync,
/// reads that share a round to the followers, and the server's store. It has no terms, elections, sessions, watches or recovery. Batches do
/// not overlap.
/// </summary>
internal static class LimitServer
{
    private const int KeyAt = 5; // the length of /key/

    /// <summary>Serves until the process is ended.</summary>
    /// <param name="args">
    /// The file, the followers' ports with commas (or -), and the host's arguments, such as <c>--urls http://127.0.0.1:8001</c>.
    /// </param>
    public static int Run(string[] args)
    {
        InlineHost.Prepare();
        using var shard = new LimitShard(args[0], args[1], certificate: null);
        return InlineHost.Run(
            args[2..], context => HttpMethods.IsGet(context.Request.Method) ? GetAsync(context, shard) : PostAsync(context, shard.Writes));
    }

    private static async Task GetAsync(HttpContext context, LimitShard shard)
    {
        byte[] key = KeyOf(context);
        await shard.ConfirmAsync();
        if (shard.State.Read(key, out ulong revision) is not { } value)
        {
            context.Response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }

        IHeaderDictionary headers = context.Response.Headers;
        TellRevision(headers, revision);
        headers.XContentTypeOptions = "nosniff";
        headers.ContentType = "application/octet-stream";
        headers.ContentLength = value.Length;
        await context.Response.Body.WriteAsync(value);
    }

    private static async Task PostAsync(HttpContext context, SharedWrites writes)
    {
        byte[] key = KeyOf(context);
        int length = (int)(context.Request.ContentLength ?? 0);
        PipeReader body = context.Request.BodyReader;
        ReadResult read = await body.ReadAtLeastAsync(length);
        byte[] command = Command.EncodeSet(key, read.Buffer.IsSingleSegment ? read.Buffer.FirstSpan : read.Buffer.ToArray());
        body.AdvanceTo(read.Buffer.End);
        ulong revision = await writes.WriteAsync(command);
        TellRevision(context.Response.Headers, revision);
        context.Response.ContentLength = 0;
    }

    private static byte[] KeyOf(HttpContext context) => Encoding.ASCII.GetBytes(context.Request.Path.Value![KeyAt..]);

    private static void TellRevision(IHeaderDictionary headers, ulong revision)
    {
        string number = revision.ToString(CultureInfo.InvariantCulture);
        headers.CacheControl = "no-cache, no-transform";
        headers.ETag = $"\"{number}\"";
        headers["Gache-Revision"] = number;
    }
}
