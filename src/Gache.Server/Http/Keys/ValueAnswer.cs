using System.Globalization;
using System.IO.Pipelines;
using Gache.Replication.Reads;
using Gache.Server.Http.Requests;

namespace Gache.Server.Http.Keys;

/// <summary>Answers with the value of an existing key.</summary>
internal static class ValueAnswer
{
    /// <summary>Sets the headers for the revision and for the time that the key has left.</summary>
    public static void Describe(IHeaderDictionary headers, ReadAnswer answer)
    {
        EntityTags.Set(headers, answer.Revision);
        if (answer.ExpiresInMilliseconds is { } left) headers[Headers.ExpiresIn] = left.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Sends the headers and the value, or only the headers for HEAD. Disposes the answer.</summary>
    /// <remarks>A large value is sent in slices, so that a slow reader does not make the server hold a second copy.</remarks>
    public static Task SendAsync(HttpContext context, ReadAnswer answer, int sliceBytes, PinnedValues pinned)
    {
        HttpResponse response = context.Response;
        Describe(response.Headers, answer);
        response.ContentType = Headers.OctetStream;
        response.ContentLength = answer.Value.Length;
        if (context.Request.Method == HttpMethods.Head)
        {
            answer.Dispose();
            return Task.CompletedTask;
        }

        if (answer.Value.Length > sliceBytes) return SendSlicesAsync(context, answer, pinned);

        // The pipe has copied the bytes when WriteAsync returns, so the memory can go back to the store.
        ValueTask<FlushResult> flush = response.BodyWriter.WriteAsync(answer.Value);
        answer.Dispose();
        if (!flush.IsCompletedSuccessfully) return flush.AsTask();
        _ = flush.Result;
        return Task.CompletedTask;
    }

    private static async Task SendSlicesAsync(HttpContext context, ReadAnswer answer, PinnedValues pinned)
    {
        long began = RequestTime.Now;
        await pinned.SendAsync(context, answer).ConfigureAwait(false);
        RequestTime.Note(context, RequestTime.Spent.ByClient, began);
    }
}
