namespace Gache.Store;

/// <summary>The classes of keyspace notifications, and their two kinds of channels. The values are in the log.</summary>
[Flags]
public enum KeyEvents
{
    /// <summary>No notifications.</summary>
    None = 0,

    /// <summary><c>g</c>: events of any type, such as <c>del</c>, <c>expire</c> and <c>restore</c>.</summary>
    Generic = 1 << 0,

    /// <summary><c>$</c>: commands on strings.</summary>
    Strings = 1 << 1,

    /// <summary><c>l</c>: commands on lists.</summary>
    Lists = 1 << 2,

    /// <summary><c>s</c>: commands on sets.</summary>
    Sets = 1 << 3,

    /// <summary><c>h</c>: commands on hashes, and the expiry of fields.</summary>
    Hashes = 1 << 4,

    /// <summary><c>z</c>: commands on sorted sets.</summary>
    SortedSets = 1 << 5,

    /// <summary><c>x</c>: <c>expired</c>.</summary>
    Expired = 1 << 6,

    /// <summary><c>e</c>: <c>evicted</c>.</summary>
    Evicted = 1 << 7,

    /// <summary><c>t</c>: commands on streams.</summary>
    Streams = 1 << 8,

    /// <summary><c>d</c>: commands on JSON documents, which are the type of a module in Redis.</summary>
    Modules = 1 << 9,

    /// <summary><c>n</c>: <c>new</c>.</summary>
    New = 1 << 10,

    /// <summary><c>K</c>: the channel names the key, and the message is the event.</summary>
    ByKey = 1 << 11,

    /// <summary><c>E</c>: the channel names the event, and the message is the key.</summary>
    ByEvent = 1 << 12,

    /// <summary><c>m</c>: reads of missing keys. They are never reported, because reads do not pass the log.</summary>
    Misses = 1 << 13,
}

/// <summary>Properties of <see cref="KeyEvents"/>.</summary>
public static class KeyEventSets
{
    private const KeyEvents Channels = KeyEvents.ByKey | KeyEvents.ByEvent;

    /// <summary>Returns true if any change is reported. That takes a kind of channel, and a class that has events.</summary>
    public static bool AreOn(this KeyEvents events) =>
        (events & Channels) != 0 && (events & ~(Channels | KeyEvents.Misses)) != 0;
}

/// <summary>Reads and writes <see cref="KeyEvents"/> as the letters that Redis has for them.</summary>
public static class KeyEventLetters
{
    private const string Classes = "g$lshzxetd";
    private const string Letters = Classes + "nKEm"; // one for each bit of KeyEvents

    /// <summary>Reads the letters of <c>notify-keyspace-events</c>. Returns null if one is unknown.</summary>
    public static KeyEvents? Parse(string letters)
    {
        letters = letters.Replace("A", Classes, StringComparison.Ordinal);
        return letters.All(Letters.Contains)
            ? (KeyEvents)letters.Aggregate(0, static (all, letter) => all | (1 << Letters.IndexOf(letter, StringComparison.Ordinal)))
            : null;
    }

    /// <summary>Returns the letters, in the order in which Redis shows them.</summary>
    public static string Of(KeyEvents events) =>
        string.Concat(Letters.Where((_, bit) => ((int)events & (1 << bit)) != 0)).Replace(Classes, "A", StringComparison.Ordinal);
}
