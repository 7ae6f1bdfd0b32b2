using System.Text.Json;
using Gache.Client.Transport;
using Gache.Client.Wire;

namespace Gache.Client.Calls;

/// <summary>Deletes the keys with a prefix, request by request.</summary>
internal static class PrefixDeletionCall
{
    public static async Task<long> RunAsync(RequestSender sender, GacheBytes prefix, bool isDryRun, CancellationToken cancel)
    {
        long total = 0;
        string? cursor = null;
        bool mayBeApplied = false;
        var budget = new RetryBudget(sender, sender.Timeout);
        while (true)
        {
            TargetText target = new TargetText("/keys").With("prefix", prefix).WithText("dry-run", isDryRun ? "true" : null);
            var request = new ApiRequest("delete-prefix", HttpMethod.Delete, target.WithText("cursor", cursor).ToString())
            {
                IsWrite = !isDryRun,
                IsRepeatable = true,
                TryTimeout = sender.Timeout, // one request deletes many slices
            };
            ApiReply reply = await sender.SendAsync(request, budget, cancel).ConfigureAwait(false);
            if (reply.Error is { } failure) throw Stopped(failure);
            (long deleted, string? next, GacheException? error) = reply.ReadJson(json => (
                json.GetProperty("deleted"u8).GetInt64(),
                json.TryGetProperty("cursor"u8, out JsonElement position) ? position.GetString() : null,
                json.TryGetProperty("error"u8, out JsonElement problem) ? ApiErrors.Read(problem, reply.Address) : null));
            total += deleted;
            mayBeApplied |= deleted > 0 || reply.FollowsUnknownTry || error?.Outcome == GacheOutcome.Unknown;
            if (error is null && next is null) return total;
            if (error is null || deleted > 0) budget = new RetryBudget(sender, sender.Timeout);
            cursor = next ?? cursor;
            if (error is not null && !(ApiErrors.IsTemporary(error) && await budget.PauseAsync(error, cancel).ConfigureAwait(false)))
                throw Stopped(error);
        }

        GacheException Stopped(GacheException error) => !isDryRun && (mayBeApplied || error.Outcome == GacheOutcome.Unknown)
            ? ApiErrors.WithUnknownOutcome(error, isRetryable: true)
            : error;
    }
}
