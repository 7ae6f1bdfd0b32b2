using Gache.Commands;
using Gache.Node.Applications;

namespace Gache.Redis.Metrics;

/// <summary>
/// Counts the reads that found their key, and those that did not. It learns this from the replies, so the client's node counts also
/// what another node has executed.
/// </summary>
internal sealed class KeyLookups
{
    private long hits;
    private long misses;

    /// <summary>The keys that were found.</summary>
    public long Hits => Interlocked.Read(ref hits);

    /// <summary>The keys that were not found.</summary>
    public long Misses => Interlocked.Read(ref misses);

    /// <summary>Counts keys, also for the client's application if it has one.</summary>
    public void Count(ApplicationCounters? own, bool areFound, long keys = 1)
    {
        Interlocked.Add(ref areFound ? ref hits : ref misses, keys);
        own?.CountLookups(areFound, keys);
    }

    /// <summary>Counts a command by its reply. A reply that does not tell whether the key exists, such as 0, does not count.</summary>
    public void Count(ApplicationCounters? own, CommandRow command, in RespArgs args, ReadOnlySpan<byte> reply)
    {
        if (reply is [] or [(byte)'-', ..] || !IsLookup(command)) return;
        if (command.Merge == ReplyMerge.None)
        {
            if (!reply.StartsWith(":0\r"u8)) Count(own, areFound: !IsMiss(reply));
            return;
        }

        long number = Replies.TakeHead(ref reply), found = number; // of EXISTS, or the number of values of MGET
        while (!reply.IsEmpty)
            if (Replies.IsNull(Replies.Take(ref reply))) found--;

        Count(own, areFound: true, found);
        Count(own, areFound: false, args.Count - 1 - found);
    }

    private static bool IsLookup(CommandRow command) => command.IsOnValues && (!command.IsWrite || command.Has(CommandTraits.Lookup));

    private static bool IsMiss(ReadOnlySpan<byte> reply)
    {
        if (reply[0] is not ((byte)'*' or (byte)'%'))
            return Replies.IsNull(reply) || reply.StartsWith(":-2\r"u8) || reply.StartsWith("+none"u8);

        Replies.TakeHead(ref reply);
        while (Replies.IsNull(reply)) Replies.Take(ref reply);
        return reply.IsEmpty;
    }
}
