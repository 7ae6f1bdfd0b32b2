using Gache.Lua;

namespace Gache.Commands;

/// <summary>Returns how many waiting commands like this one a key could serve now. It only reads, and writes no reply.</summary>
/// <param name="context">The applied state.</param>
/// <param name="keyIndex">The index of one of the keys that the command waits for.</param>
/// <returns>0 if a try would find nothing there; <see cref="long.MaxValue"/> if a try would take nothing away, or would fail.</returns>
public delegate long Availability(CommandContext context, int keyIndex);

/// <summary>The items that one command waits for. Its arguments are read once, so the work for a key does not grow with them.</summary>
/// <param name="KeyIndexes">The indexes of the keys.</param>
/// <param name="Available">Tells the leader when another try is worth it.</param>
/// <param name="QuestionOf">
/// Returns a few bytes that are equal for commands that wait for the same items of a key, given the key's index. They begin with the type.
/// </param>
public sealed record AwaitedItems(IReadOnlyList<int> KeyIndexes, Availability Available, Func<int, byte[]> QuestionOf);

/// <summary>How a command waits. Its function is one try: it never waits, and replies with a null if it finds nothing.</summary>
/// <remarks>The client's node owns the loop of tries and waits. In <c>MULTI</c> and in scripts there is one try, as in Redis.</remarks>
/// <param name="TimeoutOf">Returns the milliseconds that a command waits, 0 for no limit; null if it does not wait or is wrong.</param>
/// <param name="ItemsOf">Returns what a command waits for, given its arguments and its keys.</param>
public sealed record Blocking(Func<RespArgs, long?> TimeoutOf, Func<RespArgs, KeyIndexes, AwaitedItems> ItemsOf)
{
    /// <summary>
    /// For a command with arguments that mean "from now on", returns a command that reads their present values; else null. That command
    /// replies with an error, or with an array: the name and the arguments of the command for all tries.
    /// </summary>
    public Func<RespArgs, RespArgs?>? PinnedBy { get; init; }

    /// <summary>For a command that mere time can give items, returns the most milliseconds between two tries; else null.</summary>
    public Func<RespArgs, long?>? PollIntervalOf { get; init; }

    /// <summary>Returns the blocking of a command that takes elements from a key of one type, and has its timeout in seconds.</summary>
    /// <param name="kind">The type.</param>
    /// <param name="timeoutAt">The index of the timeout; -1 for the last argument.</param>
    /// <param name="isForFirstKey">True if the command waits only for its first key, because the other one is a target.</param>
    public static Blocking Popping(Store.ValueKind kind, int timeoutAt, bool isForFirstKey = false)
    {
        byte[] question = [(byte)kind];
        return new(TimeoutOf, ItemsOf);

        long? TimeoutOf(RespArgs args) =>
            ReadSeconds(args.Span(timeoutAt < 0 ? args.Count - 1 : timeoutAt), out long milliseconds) is null ? milliseconds : null;

        AwaitedItems ItemsOf(RespArgs args, KeyIndexes keys)
        {
            List<int> indexes = new(keys.Count);
            foreach (int at in keys)
                if (indexes.Count == 0 || !isForFirstKey) indexes.Add(at);

            return new(indexes, Available, _ => question);

            long Available(CommandContext context, int at) =>
                context.SizeOf(context.Keys.Find(args[at])) is var size && size.Kind == kind ? size.Count : 0;
        }
    }

    /// <summary>Reads a timeout in seconds, which may have a fraction.</summary>
    /// <returns>The error, or null.</returns>
    internal static string? ReadSeconds(ReadOnlySpan<byte> text, out long milliseconds)
    {
        const int MaxBytes = 128;
        milliseconds = 0;
        if (text.Length is 0 or > MaxBytes || LuaNumber.ParsePrefix(text, out double seconds) < text.Length || double.IsNaN(seconds))
            return "ERR timeout is not a float or out of range";

        if (seconds * 1_000 >= long.MaxValue / 2) return "ERR timeout is out of range";
        milliseconds = (long)Math.Ceiling(seconds * 1_000);
        return milliseconds < 0 ? "ERR timeout is negative" : null;
    }
}
