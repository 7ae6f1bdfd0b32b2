namespace Gache.Simulation.Workload;

/// <summary>The operations of the clients of a world. Values of type double are probabilities, 0 to 1.</summary>
public sealed record WorkloadOptions
{
    /// <summary>Many readers that ask any member, with keys that expire soon.</summary>
    public static WorkloadOptions ReadersAtAnyMember { get; } = new()
    {
        Clients = 6, MostThinking = TimeSpan.FromMilliseconds(300), Mix = [20, 5, 5, 65, 5], AsksLeader = 0.2,
        LongestTtl = TimeSpan.FromMilliseconds(500),
    };

    /// <summary>The number of clients. Each has one request at a time.</summary>
    public int Clients { get; init; } = 4;

    /// <summary>The number of keys that the clients share. There are few, so that clients use the same ones.</summary>
    public int Keys { get; init; } = 5;

    /// <summary>
    /// The number of <c>{tags}</c>, and so of slots, of the keys. With 0, keys have no tags, and clients remember one leader for all of
    /// them.
    /// </summary>
    public int Tags { get; init; }

    /// <summary>The longest pause of a client between two requests.</summary>
    public TimeSpan MostThinking { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The time after which a client without an answer closes the connection.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>How often a client asks the last known leader instead of any node.</summary>
    public double AsksLeader { get; init; } = 0.7;

    /// <summary>How often an answer is lost on its way to the client.</summary>
    public double LostAnswers { get; init; } = 0.01;

    /// <summary>How often a set or put has a time to live.</summary>
    public double Expiring { get; init; } = 0.15;

    /// <summary>The longest time to live.</summary>
    public TimeSpan LongestTtl { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>How often a write has an Idempotency-Key. It is then repeated unchanged while its outcome is unknown.</summary>
    public double Keyed { get; init; } = 0.3;

    /// <summary>How often the answer to a keyed write is lost on its way.</summary>
    public double LostKeyedAnswers { get; init; } = 0.1;

    /// <summary>How often an answered keyed write is sent again, to check that it gets the same answer.</summary>
    public double NeedlessRepeats { get; init; } = 0.2;

    /// <summary>The longest time between the answer and such a repeat. The client sends nothing else in that time.</summary>
    public TimeSpan LatestRepeat { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>The share of each kind of request, in the order of <see cref="OperationKind"/>.</summary>
    public IReadOnlyList<int> Mix { get; init; } = [25, 15, 12, 36, 12, 10];

    /// <summary>How often a write has a condition. This is mostly a revision that the client saw, as in a compare-and-set.</summary>
    public double Conditional { get; init; } = 0.25;

    /// <summary>
    /// How often a conditional write waits for its condition, and a linearizable read for another revision than the client's last one.
    /// </summary>
    public double Waiting { get; init; } = 0.4;

    /// <summary>The longest wait. With the time that an answer may take afterwards, it must be less than <see cref="Patience"/>.</summary>
    public TimeSpan LongestWait { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How often a stale read requires the last revision of the key that its client saw.</summary>
    public double NotBefore { get; init; } = 0.5;

    /// <summary>The most attempts of one request. Another attempt follows a redirect or a refusal.</summary>
    public int MostAttempts { get; init; } = 4;

    /// <summary>The number of counters that the clients share.</summary>
    public int Counters { get; init; } = 2;

    /// <summary>The most attempts of a keyed write.</summary>
    public int MostKeyedAttempts { get; init; } = 8;

    /// <summary>Returns the name of a counter, which is in the slot of a key.</summary>
    /// <param name="number">0 to <see cref="Counters"/> - 1.</param>
    public string CounterOf(int number) => Tags == 0 ? $"c{number}" : $"{{s{number % Tags}}}c{number}";

    /// <summary>Returns the name of a key.</summary>
    /// <param name="number">0 to <see cref="Keys"/> - 1.</param>
    public string KeyOf(int number) => Tags == 0 ? $"k{number}" : $"{{s{number % Tags}}}k{number}";
}
