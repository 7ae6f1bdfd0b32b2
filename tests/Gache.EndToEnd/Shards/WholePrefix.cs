using System.Text.Json;
using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>Deletes keys by prefix as a client does that wants all of them gone: it continues where an answer stopped.</summary>
internal static class WholePrefix
{
    /// <summary>Deletes all keys with a prefix.</summary>
    /// <param name="node">The node to ask.</param>
    /// <param name="prefix">The prefix.</param>
    /// <returns>The number of deleted keys. Null if an attempt had an unknown outcome, because no answer counts the keys that it deleted.</returns>
    public static async Task<int?> RunAsync(Node node, string prefix)
    {
        int? deleted = 0;
        for (string cursor = ""; ;)
        {
            Answer answer = await Wait.ForAnswerAsync(async () =>
            {
                Answer tried = await node.Client.FollowAsync(HttpMethod.Delete, $"{node.Url}/keys?prefix={prefix}{cursor}");
                if (tried.Outcome == RequestOutcome.Unknown) deleted = null;
                return tried;
            });
            Assert.True(answer.Status == 200, answer.ToString());
            deleted += answer.Json.GetProperty("deleted").GetInt32();
            if (answer.Json.TryGetProperty("error", out JsonElement error) && error.GetProperty("outcome").GetString() == "unknown") deleted = null;
            if (!answer.Json.TryGetProperty("cursor", out JsonElement next)) return deleted;
            cursor = $"&cursor={next.GetString()}";
        }
    }
}
