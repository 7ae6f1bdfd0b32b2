using System.Globalization;
using Gache.Simulation.Checker;

namespace Gache.Simulation.Redis;

/// <summary>The kinds of values to which clients add.</summary>
internal enum TallyKind
{
    /// <summary>A number. Each addition is another power of two.</summary>
    Number,

    /// <summary>A string. Each addition appends two digits.</summary>
    Text,

    /// <summary>A hash. Each addition is another field.</summary>
    Hash,

    /// <summary>A list. Each addition is another item.</summary>
    List,

    /// <summary>A stream. Each addition is another entry, and the last part of its id counts the entries.</summary>
    Stream,
}

/// <summary>A command on a tally, with its reply.</summary>
/// <param name="Line">The command.</param>
/// <param name="Adds">The number of the addition; null for a read.</param>
internal sealed record TallyCommand(string Line, int? Adds = null)
{
    /// <summary>The reply.</summary>
    public RedisReply Reply { get; init; } = null!;

    /// <inheritdoc/>
    public override string ToString() => $"{Line} -> {Reply} ({Reply.Places.Sent} to {Reply.Places.Answered})";
}

/// <summary>One key to which clients only add. Its value shows which additions it has, so its last value explains every reply.</summary>
/// <param name="key">The key.</param>
/// <param name="kind">The kind of its value.</param>
internal sealed class CountedKey(string key, TallyKind kind)
{
    private const int Enough = 36; // a set of additions has 63 bits, and some more may begin while the tally is closed

    private readonly List<TallyCommand> commands = []; // those of one request in their order
    private int additions;

    /// <summary>The key.</summary>
    public string Key => key;

    /// <summary>The kind of the value.</summary>
    public TallyKind Kind => kind;

    /// <summary>True if the tally should get no more additions.</summary>
    public bool IsFull => additions >= Enough;

    /// <summary>The command that reads the whole value.</summary>
    public TallyCommand Read => new(kind switch
    {
        TallyKind.Hash => $"HGETALL {key}",
        TallyKind.List => $"LRANGE {key} 0 -1",
        TallyKind.Stream => $"XRANGE {key} - +",
        _ => $"GET {key}",
    });

    /// <summary>Returns the command for a new addition.</summary>
    /// <param name="before">The value of a string that the client has read, to set it again with the addition; else null.</param>
    public TallyCommand Add(string? before = null)
    {
        int number = additions++;
        return new TallyCommand(
            kind switch
            {
                TallyKind.Number => $"INCRBY {key} {1L << number}",
                TallyKind.Text => before is null ? $"APPEND {key} {number:D2}" : $"SET {key} {before}{number:D2}",
                TallyKind.Hash => $"HSET {key} {number} x",
                TallyKind.Stream => $"XADD {key} 0-* n {number}",
                _ => $"RPUSH {key} {number}",
            },
            number);
    }

    /// <summary>Records a reply. Call this for the commands of a request in their order.</summary>
    public void Record(TallyCommand command, RedisReply reply) => commands.Add(command with { Reply = reply });

    /// <summary>Checks all replies.</summary>
    /// <param name="last">The reply to a <see cref="Read"/> that was sent after all other replies had come.</param>
    public Violation? Check(RedisReply last)
    {
        int[] order = kind == TallyKind.Number ? [] : AdditionsIn(last);
        long all = kind == TallyKind.Number ? last.Number : SetOf(order);
        if (order.Distinct().Count() != order.Length || all >> additions != 0) return Broken("a command was applied twice");
        var seen = new long?[commands.Count];
        for (int i = 0; i < commands.Count; i++)
        {
            TallyCommand command = commands[i];
            bool isApplied = (all & BitOf(command)) != 0;
            if (isApplied && command.Reply.IsRefused) return Broken("a refused command was applied", command);
            if (!command.Reply.IsExecuted) continue;
            if (command.Adds is not null && !isApplied) return Broken("an acknowledged command is lost, or was applied twice", command);
            seen[i] = SeenBy(command, order);
            if (seen[i] is not { } state || !Contains(all, state) || !Contains(state, BitOf(command)))
                return Broken("a reply shows a state that never committed", command);
        }

        for (int a = 0; a < commands.Count; a++)
        {
            for (int b = 0; b < commands.Count; b++)
            {
                if (a != b && seen[a] is { } state && RuleBrokenBy(a, state, b, seen[b]) is { } rule)
                    return Broken(rule, commands[a], commands[b]);
            }
        }

        return null;

        Violation Broken(string rule, params TallyCommand[] by) =>
            new(rule, $"{string.Concat(by.Select(one => $"{one}; "))}{key} ends as {last}");
    }

    private static bool Contains(long set, long part) => (set & part) == part;

    private static long BitOf(TallyCommand command) => command.Adds is { } number ? 1L << number : 0;

    private static long SetOf(IEnumerable<int> numbers) => numbers.Aggregate(0L, static (set, number) => set | (1L << number));

    /// <summary>Compares an executed command with another one, each with the additions that the key had after it.</summary>
    private string? RuleBrokenBy(int a, long afterA, int b, long? afterB)
    {
        ((long Sent, long Answered) first, (long Sent, long Answered) second) = (commands[a].Reply.Places, commands[b].Reply.Places);
        bool isEarlier = first == second ? a < b : first.Answered < second.Sent;
        if (isEarlier && ((afterA & BitOf(commands[b])) != 0 || (afterB is { } later && !Contains(later, afterA))))
            return first == second ? "the commands of a connection changed their order" : "a command took effect before an earlier reply";

        bool isOneHistory = afterB is not { } other || Contains(afterA, other) || Contains(other, afterA);
        return isOneHistory ? null : "two replies show different histories";
    }

    /// <summary>Returns the additions that the key had after a command; null if the reply does not fit the last value.</summary>
    private long? SeenBy(TallyCommand command, int[] order)
    {
        RedisReply reply = command.Reply;
        if (kind == TallyKind.Number) return reply.Number;
        if (command.Adds is not { } number) return AdditionsIn(reply) is var read && order.AsSpan().StartsWith(read) ? SetOf(read) : null;
        int count = Array.IndexOf(order, number) + 1;
        bool fits = kind switch
        {
            TallyKind.Text => reply.Text == "OK" || reply.Number == 2 * count,
            TallyKind.Hash => reply.Number == 1,
            TallyKind.Stream => reply.Text == $"0-{count}",
            _ => reply.Number == count,
        };
        return fits ? SetOf(order[..count]) : null;
    }

    private int[] AdditionsIn(RedisReply value) => kind == TallyKind.Text
        ? [.. value.Text.Chunk(2).Select(static digits => int.Parse(digits, CultureInfo.InvariantCulture))]
        : kind == TallyKind.Stream ? [.. value.Items().Select(static entry => (int)entry.Items()[1].Items()[1].Number)]
        : [.. value.Items().Where((_, i) => kind == TallyKind.List || i % 2 == 0).Select(static item => (int)item.Number)];
}
