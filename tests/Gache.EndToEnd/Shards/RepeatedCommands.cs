using Gache.EndToEnd.Harness;

namespace Gache.EndToEnd.Shards;

/// <summary>Repeats Redis commands as clients do that were told to try again. A node that stood still for some seconds is not asked at first.</summary>
internal static class RepeatedCommands
{
    /// <summary>Returns true if a command was not carried out, and may succeed later.</summary>
    public static bool IsForLater(string reply) => reply.Split(' ')[0] is "-CLUSTERDOWN" or "-TRYAGAIN" or "-NOTAPPLIED";

    /// <summary>Sends a command until it is carried out or refused for good, and returns the reply.</summary>
    public static Task<string> RepeatAsync(this RespClient client, params string[] words) => Wait.ForAsync($"{words[0]} is answered", async () =>
        await client.AskAsync(words) is var reply && IsForLater(reply) ? null : reply);
}
